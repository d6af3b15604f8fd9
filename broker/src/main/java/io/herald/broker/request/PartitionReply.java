package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import java.util.List;

/** A message to a {@link ReplyCollector}. */
public sealed interface PartitionReply extends NodeMessage {
  /** The partition index in a {@link Rejected} that stands for the topic itself. */
  int TOPIC = -1;

  /**
   * The topic has forwarded the request to the partitions with these indexes.
   *
   * @param isStored whether the topic has already stored a change
   */
  record Expected(List<Integer> partitions, boolean isStored) implements PartitionReply {}

  /** The topic has ignored the request, because it was meant for another version of the topic. */
  record Outdated(TopicVersion current) implements PartitionReply {}

  record Answered(int partition, PartitionResult answer) implements PartitionReply {}

  /** A rejection from a partition or from the {@link #TOPIC}. */
  record Rejected(int partition, BrokerException reason) implements PartitionReply {}
}
