package io.herald.cluster.membership;

import java.util.List;

/**
 * How much of a publish limit one node uses. With a shared store, heartbeats carry this record, so
 * that the limit applies to the whole cluster. The values are rates, so a lost or duplicated
 * heartbeat does no harm.
 *
 * @param group the publisher or header value; empty if the limit is for the whole topic
 * @param isLimited whether the node has received more publishes than it allowed
 * @param competitors the average number of publishers that competed for the limit; below 1 counts
 *     as 1
 */
public record PublishUsage(
    String topic,
    String group,
    double messagesPerSecond,
    double bytesPerSecond,
    boolean isLimited,
    double competitors) {

  /** Exchanges usage with other nodes. It is called for each heartbeat and must not block. */
  public interface Exchange {
    List<PublishUsage> own();

    /** Replaces the usage of another node. */
    void received(String node, List<PublishUsage> usages);
  }
}
