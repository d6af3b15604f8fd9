package io.herald.broker.request;

import io.herald.broker.delivery.Seek;
import io.herald.broker.delivery.SeekEffect;
import io.herald.persistence.cursor.OffsetRanges;

/**
 * The effect of moving a channel in one partition.
 *
 * @param was previous offset below which every message was finished
 * @param offset the offset at which the channel resumes
 * @param end offset after the last readable message
 * @param replayed number of finished messages that will be redelivered
 * @param skipped number of unfinished messages that will not be delivered
 * @param dropped number of messages in flight, whose FIN will be ignored
 */
public record SeekResult(long was, long offset, long end, long replayed, long skipped, int dropped)
    implements PartitionResult {

  /** Calculates the effect of moving this channel, without moving it. */
  public static SeekResult from(ChannelAccess channel, Seek seek) {
    long offset = seek.offset();
    SeekEffect effect = channel.ledger().seekEffect(seek);
    long read = channel.ledger().readOffset();
    OffsetRanges gaps = channel.restores().gaps().union(channel.ledger().lost());
    OffsetRanges notForIt = gaps.union(channel.foreign());
    return new SeekResult(
        channel.ledger().ackFloor(),
        offset,
        channel.readableTo(),
        Math.max(0, effect.replayed() - notForIt.within(offset, read).offsetCount()),
        effect.skipped() - notForIt.within(read, offset).offsetCount(),
        effect.dropped());
  }

  /** This result without replayed messages that will not be delivered. */
  public SeekResult withoutUndelivered(long count) {
    return new SeekResult(was, offset, end, Math.max(0, replayed - count), skipped, dropped);
  }
}
