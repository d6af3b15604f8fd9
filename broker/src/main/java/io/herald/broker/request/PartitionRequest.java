package io.herald.broker.request;

import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;

/** A request to the partitions of a topic. */
public interface PartitionRequest extends TopicRequest {
  /** The {@link #partition} value that selects all partitions. */
  int ALL = -1;

  /** The zero-based index of the target partition, or {@link #ALL}. */
  default int partition() {
    return ALL;
  }

  /** The indexes of the partitions that receive the request. */
  default int[] partitionsIn(TopicSpec topic) {
    return partition() == ALL ? topic.indexes() : new int[] {partition()};
  }

  /** Runs in the partition's actor, so it must not block. Must reply exactly once, now or later. */
  void handle(PartitionAccess partition, ReplyTarget replyTo);

  @Override
  default PartitionRequest inPartitions() {
    return this;
  }

  /** Cancels the running query that has the same reply address. Only that query replies. */
  record Cancel(int partition) implements PartitionRequest {
    @Override
    public void handle(PartitionAccess access, ReplyTarget replyTo) {
      access.cancel(replyTo);
    }
  }

  /** Waits until a partition is running. The reply is {@link Applied}. */
  record AwaitPartition(int partition) implements PartitionRequest, Retryable {
    @Override
    public boolean isUse() {
      return false;
    }

    /** Replies immediately, because a partition accepts requests only after it has recovered. */
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      replyTo.answer(Applied.INSTANCE);
    }
  }

  /** Waits until a channel has applied its latest settings. The reply is {@link Applied}. */
  record AwaitChannel(ChannelName channel) implements ChannelRequest {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      replyTo.answer(Applied.INSTANCE);
    }
  }

  /** Requests the topic's number of partitions. The reply is {@link Expanded}. */
  record ShowExpansion() implements PartitionRequest {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      replyTo.answer(Expanded.of(partition.topic()));
    }
  }

  /** Waits until all channels have recovered their state. The reply is {@link Applied}. */
  record AwaitChannels() implements PartitionRequest {
    @Override
    public boolean isUse() {
      return false;
    }

    /** Sends each channel an empty task, which the channel runs only after it has recovered. */
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.<Boolean>visitAll(
          replyTo,
          (name, channel, seen) -> seen.complete(true),
          all -> replyTo.answer(Applied.INSTANCE));
    }
  }
}
