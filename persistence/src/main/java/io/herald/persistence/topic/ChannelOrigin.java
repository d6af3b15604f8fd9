package io.herald.persistence.topic;

import java.util.List;

/**
 * When and where a durable channel was created.
 *
 * @param revision the topic's first revision after the creation was requested. It distinguishes the
 *     channel from a deleted channel with the same name; 0 if the name cannot have been used before
 * @param from the channel's first offset in each partition; empty = start at the next message. If
 *     the list is not empty, a partition that is not listed or has offset 0 starts at its oldest
 *     message
 * @param isPending whether some partition may not have created the channel yet. The channel could
 *     miss messages published to that partition. While this flag is set, a request to create the
 *     channel succeeds only if all partitions reply. The flag survives a failover
 */
public record ChannelOrigin(long revision, List<PartitionOffset> from, boolean isPending) {
  public static final ChannelOrigin NONE = new ChannelOrigin(0, List.of(), false);

  /**
   * Whether a pending creation is complete, given that all partitions have revision {@code
   * reported}.
   */
  public boolean isConfirmedBy(long reported) {
    return isPending && revision <= reported;
  }
}
