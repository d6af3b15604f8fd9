package io.herald.broker.redrive;

import io.herald.broker.request.Applied;
import io.herald.broker.request.Change;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.protocol.name.ChannelName;
import java.util.List;

/**
 * Finishes redriven messages in a channel of the dead-letter topic, except those that a consumer
 * has received in the meantime; returns {@link Applied} once that is stored.
 */
public record FinishDeadLetters(int partition, ChannelName channel, List<Long> offsets)
    implements ChannelRequest, Change {
  /** The redriven copies are already stored, so a rejection would leave duplicates. */
  @Override
  public boolean isSettlement() {
    return true;
  }

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    access.drop(offsets, () -> replyTo.answer(Applied.INSTANCE), replyTo::reject);
  }
}
