package io.herald.broker.request;

import io.herald.broker.delivery.Seek;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.protocol.name.ChannelName;

/** The part of a seek that happens in the channel; returns {@link SeekResult}. */
public record MoveChannel(ChannelName channel, Destination to, DiscardPolicy policy)
    implements ChannelTask {
  /** Whether a seek may mark the messages before its target offset as finished. */
  public enum Direction {
    /**
     * Never skips messages, because the target is the start of the retained range. Earlier messages
     * that compaction has kept are part of the replay.
     */
    BACKWARD,
    /** Always skips the unfinished messages, because the target is the end of the log. */
    FORWARD,
    /** Skips the earlier messages only if the channel has not read up to the target offset yet. */
    EITHER
  }

  /** Where a channel continues in one partition. */
  public record Destination(int partition, long offset, Direction direction) {}

  /**
   * Adjusts this request for a log that now starts at {@code first}. Only a rewind to the start of
   * the log is affected.
   */
  public MoveChannel startingAt(long first) {
    return to.direction() == Direction.BACKWARD && to.offset() < first
        ? new MoveChannel(channel, new Destination(to.partition(), first, to.direction()), policy)
        : this;
  }

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    Seek seek = seekIn(access);
    SeekResult effect = SeekResult.from(access, seek);
    if (policy == DiscardPolicy.DRY_RUN) {
      replyTo.answer(effect);
    } else if (policy == DiscardPolicy.REJECT && effect.skipped() > 0) {
      // The caller's dry run found no messages to skip, so the channel has moved since.
      replyTo.reject(Reason.NOT_AVAILABLE, "the channel was moved in the meantime; try again");
    } else {
      access.seek(seek, replyTo::answer, replyTo::reject);
    }
  }

  private Seek seekIn(ChannelAccess access) {
    long read = access.ledger().readOffset();
    long rewound = Math.min(to.offset(), read);
    return switch (to.direction()) {
      case BACKWARD -> new Seek(rewound, Seek.Earlier.RETRIED);
      case FORWARD -> Seek.skipTo(to.offset());
      case EITHER ->
          access.restores().count(rewound, to.offset()) == 0
              ? new Seek(rewound, Seek.Earlier.UNCHANGED)
              : Seek.skipTo(to.offset());
    };
  }
}
