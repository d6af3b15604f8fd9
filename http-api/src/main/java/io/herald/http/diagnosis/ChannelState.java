package io.herald.http.diagnosis;

import io.herald.broker.stats.Count;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * What the nodes report about a channel.
 *
 * @param parts by node; at least one
 */
public record ChannelState(String topic, Map<String, ChannelPart> parts, Coverage coverage) {
  /** Which nodes have contributed. */
  public enum Coverage {
    ALL_NODES,
    /** All nodes were asked, but some have not responded or are still loading topics. */
    RESPONDING_NODES,
    /** The others were not asked. */
    ONE_NODE;

    public static Coverage of(boolean isOneNode, boolean haveAllResponded) {
      return isOneNode ? ONE_NODE : haveAllResponded ? ALL_NODES : RESPONDING_NODES;
    }
  }

  public String channel() {
    return parts.values().iterator().next().channel();
  }

  /** The combined value on all nodes. */
  long value(Count count) {
    return parts.values().stream()
        .mapToLong(part -> part.counts().value(count))
        .reduce(0, count::combine);
  }

  long sum(ToLongFunction<ChannelPart> number) {
    return parts.values().stream().mapToLong(number).sum();
  }

  int totalPartitions() {
    return parts.values().stream().mapToInt(ChannelPart::totalPartitions).max().orElse(0);
  }

  /** The partitions of a shared store that no node reports. */
  long missingPartitions() {
    return Math.max(0, totalPartitions() - sum(ChannelPart::partitions));
  }

  /** Whether no other node can have a part of the channel. */
  boolean isComplete() {
    return totalPartitions() > 0 ? missingPartitions() == 0 : coverage == Coverage.ALL_NODES;
  }
}
