package io.herald.persistence.topic;

import java.util.List;

/**
 * When and where a durable channel was created.
 *
 * @param revision the topic's first revision after the creation was requested. It distinguishes the
 *     channel from a deleted one with the same name; 0 if there can be none
 * @param from the first offset in each partition; empty = the next message. If it is not empty, a
 *     partition that it lacks starts at its oldest message
 */
public record ChannelOrigin(long revision, List<PartitionOffset> from) {
  public static final ChannelOrigin NONE = new ChannelOrigin(0, List.of());
}
