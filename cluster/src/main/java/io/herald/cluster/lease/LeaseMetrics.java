package io.herald.cluster.lease;

/**
 * Lease metrics for one node. The counters reset when the node starts.
 *
 * @param held number of shards that the node leads
 * @param failedRenewals number of failed attempts to create or renew its session
 * @param lost number of shards lost because the session was not renewed in time
 * @param secondsLeft time until the session expires unless renewed; 0 if it has expired, in which
 *     case the node cannot store anything
 */
public record LeaseMetrics(long held, long failedRenewals, long lost, double secondsLeft) {}
