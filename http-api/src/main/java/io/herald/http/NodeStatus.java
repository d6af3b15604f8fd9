package io.herald.http;

import io.herald.cluster.membership.RemovalResult;
import io.herald.http.response.ClusterResponse;
import java.io.InputStream;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** The node behind the endpoints: its health, its view of the cluster, and its shutdown. */
public interface NodeStatus {
  /** Whether clients should be routed to this node. The stage never fails. */
  CompletionStage<HealthResult> ready();

  /** Whether the process is working; if not, it should be restarted. The stage never fails. */
  CompletionStage<HealthResult> alive();

  /** The cluster as this node sees it, without querying other nodes. */
  ClusterResponse cluster();

  /**
   * Removes a node that is permanently lost from every node's member list.
   *
   * @param node its name or its cluster address
   */
  CompletionStage<RemovalResult> forget(String node);

  /**
   * Removes a permanently lost node from the Raft groups in which it held replicas.
   *
   * @param node its name or its cluster address
   */
  CompletionStage<RemovalResult> removeMember(String node);

  /**
   * Moves a node's replicas to other nodes, so that it can be shut down.
   *
   * @param node its name or its cluster address
   * @return completes with the number of replicas that remain on it; fails with an
   *     IllegalStateException with a message for the operator if they cannot be moved
   */
  CompletionStage<Integer> remove(String node);

  /**
   * A backup of all stored data, which starts on the first read. Blocks.
   *
   * @param topics the topics to include; empty for all
   * @throws IllegalStateException with a message for the operator if this store does not support
   *     backups
   */
  InputStream backup(Set<String> topics);

  /** Starts the same shutdown as SIGTERM and returns immediately. */
  void drain();

  /**
   * Rejects publishes and starts the shutdown once consumers have finished all messages. Returns
   * immediately. Calling {@link #drain} cuts the wait short.
   */
  void drainUntilEmpty();

  /**
   * The outcome of a health check.
   *
   * @param problems the failures, keyed by check name; empty if healthy
   */
  record HealthResult(boolean ok, Map<String, String> problems) {
    public HealthResult {
      problems = Map.copyOf(problems);
    }
  }
}
