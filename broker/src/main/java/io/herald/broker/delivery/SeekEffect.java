package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;

import io.herald.persistence.cursor.OffsetRanges;

/**
 * The effect of a seek on a channel's messages.
 *
 * @param replayed finished messages that will be redelivered
 * @param skipped unfinished messages that will not be delivered
 * @param dropped in-flight messages whose FIN will fail
 */
public record SeekEffect(long replayed, long skipped, int dropped) {

  static SeekEffect of(ChannelLedger ledger, Seek seek) {
    long target = seek.offset();
    long unchangedTo = seek.earlier() == Seek.Earlier.UNCHANGED ? target : 0;
    UnfinishedMessages messages = ledger.messages;
    ParkedMessages parked = ledger.parked;
    OffsetRanges cancelled = ledger.cancelledUnread();
    int[] counts = new int[3]; // messages: [0] below target, [1] others, [2] in flight
    counts[0] = ledger.order.waiting.countBelow(target);
    counts[1] = ledger.order.waiting.size() - counts[0];
    messages.forEach(
        (offset, slots, index) -> {
          counts[offset < target ? 0 : 1]++;
          counts[2] += slots.state[index] == IN_FLIGHT && offset >= unchangedTo ? 1 : 0;
        });
    long parkedBelow = parked.countBelow(target);
    long cancelledBelow = cancelled.within(0, target).offsetCount();
    long skipped = counts[0] + parkedBelow + Math.max(0, target - messages.end()) - cancelledBelow;
    long replayed =
        Math.max(0, messages.end() - target) - counts[1] - (parked.count() - parkedBelow);
    long restored = cancelled.offsetCount() - cancelledBelow; // a seek clears the cancellations
    return new SeekEffect(
        Math.max(0, replayed) + restored, seek.isRewind() ? 0 : skipped, counts[2]);
  }
}
