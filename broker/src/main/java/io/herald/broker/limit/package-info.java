/**
 * Publish limits, and the busiest publishers of each topic. Both are tracked by the node that
 * receives a publish, wherever its partition runs.
 *
 * <pre>
 *   PublishTraffic               one per node; exchanges usage with the other nodes
 *     └─ TopicTraffic            one per topic; thread-safe, reads the clock, counts
 *          ├─ BusiestPublishers
 *          └─ PublishLimiter     only if the topic has a limit
 *               ├─ GroupTable    a Group, with its token buckets, per publisher or header value
 *               ├─ FairShare     which of the publishers that share a limit are below their share
 *               └─ ClusterShare  the part of a limit that the other nodes leave to this one
 * </pre>
 *
 * <p>The classes below {@code TopicTraffic} have no clock and are not thread-safe. Their times are
 * milliseconds of a monotonic clock.
 */
package io.herald.broker.limit;
