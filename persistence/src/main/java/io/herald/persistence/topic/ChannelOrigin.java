package io.herald.persistence.topic;

import java.util.List;

/**
 * When and where a durable channel was created.
 *
 * @param revision the topic's first revision after the creation was requested. It distinguishes the
 *     channel from a deleted one with the same name; 0 if there can be none
 * @param from the first offset in each partition; empty = the next message. If it is not empty, a
 *     partition that it lacks, or whose offset is 0, starts at its oldest message
 * @param isPending whether a partition may still accept messages without the channel. Until all
 *     have reported it, its creation is acknowledged only if all reply, even after a failover
 */
public record ChannelOrigin(long revision, List<PartitionOffset> from, boolean isPending) {
  public static final ChannelOrigin NONE = new ChannelOrigin(0, List.of(), false);

  /** Whether the channel stops being pending once all partitions have reported this revision. */
  public boolean isConfirmedBy(long reported) {
    return isPending && revision <= reported;
  }
}
