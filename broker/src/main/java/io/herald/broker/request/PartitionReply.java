package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import io.herald.protocol.message.MessageId;
import java.util.stream.IntStream;

/** A message to a {@link ReplyCollector}. */
public sealed interface PartitionReply extends NodeMessage {
  /** The partition index in a {@link Refused} that stands for the topic itself. */
  int TOPIC = -1;

  /**
   * The topic has forwarded the request to these partitions.
   *
   * @param to the end index, exclusive
   * @param isStored whether the topic has already stored a change
   * @param withOverflow whether the overflow partition has received it too
   */
  record Expected(int from, int to, boolean isStored, boolean withOverflow)
      implements PartitionReply {
    public Expected(int from, int to, boolean isStored) {
      this(from, to, isStored, false);
    }

    public IntStream partitions() {
      IntStream range = IntStream.range(from, to);
      return withOverflow
          ? IntStream.concat(range, IntStream.of(MessageId.OVERFLOW_PARTITION))
          : range;
    }
  }

  record Answered(int partition, PartitionResult answer) implements PartitionReply {}

  /** A rejection from a partition or from the {@link #TOPIC}. */
  record Refused(int partition, BrokerException reason) implements PartitionReply {}
}
