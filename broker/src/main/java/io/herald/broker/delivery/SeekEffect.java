package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;

/**
 * The effect of a seek on a channel's messages.
 *
 * @param replayed finished messages that will be redelivered
 * @param skipped unfinished messages that will not be delivered
 * @param dropped in-flight messages whose FIN will fail
 */
public record SeekEffect(long replayed, long skipped, int dropped) {

  static SeekEffect of(UnfinishedMessages messages, ParkedMessages parked, long target) {
    int[] counts = new int[3]; // below the target, at or after it, in flight
    messages.forEach(
        (offset, slots, index) -> {
          counts[offset < target ? 0 : 1]++;
          counts[2] += slots.state[index] == IN_FLIGHT ? 1 : 0;
        });
    long parkedBelow = parked.countBelow(target);
    long skipped = counts[0] + parkedBelow + Math.max(0, target - messages.end());
    long replayed =
        Math.max(0, messages.end() - target) - counts[1] - (parked.count() - parkedBelow);
    return new SeekEffect(Math.max(0, replayed), skipped, counts[2]);
  }
}
