package io.herald.cluster.membership;

/** The result of {@link ClusterView#forget}. */
public enum RemovalResult {
  /** The node did not respond and has been removed from all member lists. */
  DONE,
  /** The node is not on any member list. */
  UNKNOWN,
  /** The node still responds, so it would rejoin immediately. It must be stopped first. */
  REACHABLE
}
