package io.herald.broker.request;

/** A request to one channel, in each partition of its topic. */
public interface ChannelRequest extends PartitionRequest, ChannelTask {
  @Override
  default void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.ask(this, replyTo);
  }
}
