package io.herald.http;

import io.herald.http.answer.ClusterAnswer;
import java.io.InputStream;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** The node behind the endpoints: its health, its view of the cluster, and its shutdown. */
public interface NodeStatus {
  /** Whether clients should be sent here. The stage does not fail. */
  CompletionStage<HealthAnswer> ready();

  /** Whether the process works; if not, it should be restarted. The stage does not fail. */
  CompletionStage<HealthAnswer> alive();

  /** The cluster as this node sees it, without asking other nodes. */
  ClusterAnswer cluster();

  /**
   * Removes a node that is gone for good from the lists of all nodes.
   *
   * @param node its name or its cluster address
   */
  CompletionStage<Forgotten> forget(String node);

  /**
   * Frees the place of a node that kept a copy of all messages and is gone for good.
   *
   * @param node its name or its cluster address
   */
  CompletionStage<Forgotten> free(String node);

  /**
   * Moves a node's replicas to other nodes, so that it can be switched off.
   *
   * @param node its name or its cluster address
   * @return completes with the number of replicas that remain on it; fails with an
   *     IllegalStateException for the operator if that is impossible
   */
  CompletionStage<Integer> remove(String node);

  /**
   * A backup of everything that is stored, which begins when it is first read. Blocks.
   *
   * @param topics only these; empty for all
   * @throws IllegalStateException with a sentence for the operator if this store has none
   */
  InputStream backup(Set<String> topics);

  /** Starts the same shutdown as SIGTERM and returns at once. */
  void drain();

  /**
   * Refuses publishes, and starts the shutdown when consumers have finished all messages; returns
   * at once. {@link #drain} does not wait any longer.
   */
  void drainUntilEmpty();

  /** The result of removing a node for good, by {@code POST /cluster/forget}. */
  enum Forgotten {
    /** The node did not answer, and has been removed from all lists. */
    DONE,
    /** There is no such node on any list. */
    UNKNOWN,
    /** The node still answers, so it would return immediately. It must be stopped first. */
    REACHABLE
  }

  /**
   * The outcome of a health check.
   *
   * @param problems what is wrong, by the name of the check; empty if all is well
   */
  record HealthAnswer(boolean ok, Map<String, String> problems) {
    public HealthAnswer {
      problems = Map.copyOf(problems);
    }
  }
}
