package io.herald.broker.request;

import io.herald.protocol.name.ChannelName;

/** Asks the first partition whether a channel is paused. The reply is {@link Paused}. */
public record AskPaused(ChannelName channel) implements PartitionRequest {

  /** A channel that does not exist is not paused. */
  public record Paused(boolean isPaused) implements PartitionResult {}

  @Override
  public int partition() {
    return 0;
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    replyTo.answer(new Paused(partition.isPaused(channel)));
  }
}
