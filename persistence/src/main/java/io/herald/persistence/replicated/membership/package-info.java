/**
 * Cluster membership and the placement of Raft groups on nodes. Contains only rules and records,
 * without clocks, threads or Ratis types.
 */
package io.herald.persistence.replicated.membership;
