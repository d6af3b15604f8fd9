package io.herald.http;

import akka.Done;
import io.herald.broker.imports.ImportService;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.config.Settings;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** The node behind the endpoints: its health, its view of the cluster, and its shutdown. */
public interface NodeStatus {
  /**
   * Whether clients should be routed to this node, and its own state lets another node stop. The
   * stage never fails.
   *
   * @param toPublish whether the node must also accept messages; otherwise serving consumers is
   *     enough
   */
  CompletionStage<HealthResult> ready(boolean toPublish);

  /** Whether the process is working; if not, it should be restarted. The stage never fails. */
  CompletionStage<HealthResult> alive();

  /** The cluster as this node sees it, without querying other nodes. */
  ClusterResponse cluster();

  /**
   * Removes a node from the cluster, after moving its replicas to other nodes if it has any.
   *
   * @param node its name or its cluster address
   * @return fails with an HttpError, with an IllegalStateException for the operator if the store
   *     rejects, or with an IOException if a retry may help
   */
  CompletionStage<RemovalProgress> remove(String node);

  /**
   * Reports the progress of a removal, without changing anything. Fails like {@link #remove}.
   *
   * @param disk from the result of that method
   */
  CompletionStage<RemovalProgress> removal(String disk);

  /** Lets a node that is being removed stay. Fails like {@link #remove}. */
  CompletionStage<Done> cancelRemoval(String node);

  /**
   * The node's settings with the values that its cluster has agreed on; empty if it has no store.
   */
  default Optional<Settings> settingsInEffect() {
    return Optional.empty();
  }

  /**
   * Restarts the Raft groups that have lost their quorum. Fails like {@link #remove}.
   *
   * @param lost the names or cluster addresses of the nodes that will never return
   */
  CompletionStage<RecoveryReport> recover(List<String> lost, boolean isDryRun);

  /**
   * The source of backups.
   *
   * @throws io.herald.http.response.HttpError if this store does not support them
   */
  Points backups();

  /**
   * Opens backup points, which are taken as they are read. The methods block, and throw an
   * IllegalStateException with a message for the operator if the store is unavailable for now.
   */
  interface Points {
    /** A whole point of some topics and their dead letters, or of all topics if none is given. */
    InputStream open(Set<String> topics);

    /**
     * What a follower lacks of a point.
     *
     * @param previous the ID of the last point that it has received from this node
     * @param positions the request's body
     */
    InputStream follow(OptionalLong previous, byte[] positions);
  }

  /**
   * Records that a backup of all topics has been stored. Throws or fails with an HttpError.
   *
   * @param interval how often a continuous backup stores a point; zero for a single backup
   * @param destination identifies the directory that has the backup
   */
  CompletionStage<Done> backupStored(
      long beganMillis, Duration interval, Optional<String> destination);

  /** Records that backups are no longer in use. Fails like {@link #backupStored}. */
  CompletionStage<Done> forgetBackups();

  /**
   * Starts to freeze the site, unless that has been done, and waits a few seconds for the freeze to
   * complete. Throws or fails with an HttpError that says what is pending, or why it cannot start.
   */
  CompletionStage<Done> freeze();

  /**
   * Like {@link #freeze}, because a standby has been promoted. Fails if an operator has unfrozen
   * the site despite that promotion.
   *
   * @param promotion identifies it; 0 if it is unknown
   */
  CompletionStage<Done> supersede(long promotion);

  /**
   * Ends or cancels a freeze on all reachable nodes. Fails like {@link #freeze}, and for a
   * superseded site unless the request is confirmed.
   */
  CompletionStage<Done> unfreeze(boolean isConfirmed);

  /** The store, as an import sees it. */
  ImportService.Store store();

  /**
   * Starts the same shutdown as SIGTERM, without waiting for it. Fails with an HttpError if that
   * would make a shared store unavailable, unless the request is confirmed.
   *
   * @param untilEmpty whether to reject publishes and wait until consumers have finished all
   *     messages. A later call without it cuts the wait short
   */
  CompletionStage<Done> drain(boolean untilEmpty, boolean isConfirmed);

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
