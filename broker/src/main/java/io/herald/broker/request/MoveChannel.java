package io.herald.broker.request;

import io.herald.broker.delivery.Seek;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.protocol.name.ChannelName;
import java.util.List;

/** The part of a seek that happens in the channel; returns {@link SeekResult}. */
public record MoveChannel(ChannelName channel, Destination to, DiscardPolicy policy)
    implements ChannelTask {
  /** The direction of a seek, which decides whether messages before the target are skipped. */
  public enum Direction {
    /** A seek to the start of the log. Any older unfinished messages are still delivered. */
    BACKWARD,
    /** A seek to the end of the log. All unfinished messages are skipped. */
    FORWARD,
    /** Skips the messages before the target only if the target is ahead of the read position. */
    EITHER
  }

  /** Where a channel continues in one partition. */
  public record Destination(int partition, long offset, Direction direction) {
    /** The destination in a partition, which must be among them. */
    public static Destination in(List<Destination> all, int partition) {
      return all.stream().filter(each -> each.partition == partition).findFirst().orElseThrow();
    }
  }

  /**
   * Raises the target offset to at least {@code first}, for a seek to the start of the log only.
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
