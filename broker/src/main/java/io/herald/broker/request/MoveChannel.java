package io.herald.broker.request;

import io.herald.broker.delivery.Seek;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.protocol.name.ChannelName;

/** The part of a seek that happens in the channel; returns {@link SeekResult}. */
public record MoveChannel(ChannelName channel, Destination to, DiscardPolicy policy)
    implements ChannelTask {
  /** Whether a seek may finish the messages before its offset. */
  public enum Direction {
    /** Never: the target is the oldest message that can be replayed. */
    BACKWARD,
    /** Always: the target is the end. */
    FORWARD,
    /** Only if the channel has not read up to the offset yet. */
    EITHER
  }

  /** Where a channel continues in one partition. */
  public record Destination(int partition, long offset, Direction direction) {}

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    Seek seek = seekIn(access);
    SeekResult effect = SeekResult.from(access, seek);
    if (policy == DiscardPolicy.DRY_RUN) {
      replyTo.answer(effect);
    } else if (policy == DiscardPolicy.REFUSE && effect.skipped() > 0) {
      // The caller has just counted none.
      replyTo.refuse(Reason.NOT_AVAILABLE, "the channel was moved in the meantime; try again");
    } else {
      access.seek(seek, replyTo::answer, replyTo::refuse);
    }
  }

  private Seek seekIn(ChannelAccess access) {
    long read = access.ledger().readOffset();
    boolean isRewind =
        switch (to.direction()) {
          case BACKWARD -> true;
          case FORWARD -> false;
          case EITHER -> to.offset() <= read || access.restores().count(read, to.offset()) == 0;
        };
    return isRewind ? Seek.rewindTo(Math.min(to.offset(), read)) : Seek.skipTo(to.offset());
  }
}
