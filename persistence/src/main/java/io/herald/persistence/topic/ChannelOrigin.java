package io.herald.persistence.topic;

import java.util.List;

/**
 * When and where a durable channel was created.
 *
 * @param revision the topic's first revision after the creation was requested. It distinguishes the
 *     channel from a deleted one with the same name; 0 if no such channel can have existed
 * @param from the channel's first offset in each partition; empty = start at the next message. If
 *     the list is not empty, a partition that is not listed or has offset 0 starts at its oldest
 *     message
 * @param isPending whether some partition may not have created the channel yet, so that the channel
 *     could miss messages published there. While this is true, even after a failover, a request to
 *     create the channel succeeds only if all partitions reply
 */
public record ChannelOrigin(long revision, List<PartitionOffset> from, boolean isPending) {
  public static final ChannelOrigin NONE = new ChannelOrigin(0, List.of(), false);

  /**
   * Whether the channel's creation is complete once all partitions have applied this topic
   * revision.
   */
  public boolean isConfirmedBy(long reported) {
    return isPending && revision <= reported;
  }
}
