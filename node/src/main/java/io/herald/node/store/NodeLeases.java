package io.herald.node.store;

import static java.util.stream.Collectors.joining;

import akka.Done;
import akka.actor.typed.ActorSystem;
import io.herald.broker.LocalBroker;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.lease.LeaseLeadership;
import io.herald.cluster.lease.LeaseLeadership.LeaseHolder;
import io.herald.cluster.lease.LeaseTable;
import io.herald.cluster.lease.LeaseThread;
import io.herald.cluster.lease.SessionFile;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.GoDuration;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Manages the shard leases of a node with the Cassandra store, from startup to shutdown. */
public final class NodeLeases implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeLeases.class);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);

  private final LeaseThread thread = new LeaseThread();
  private final LeaseTable table;
  private final Settings settings;
  private final SessionFile sessionFile;
  private final CompletionStage<Boolean> formerEnded;
  private final CompletableFuture<Done> joined = new CompletableFuture<>();
  private volatile String obstacle = "waiting for a lease from Cassandra"; // ignored once joined
  private volatile LeaseLeadership leadership; // null until open() is called
  private Supplier<Set<Endpoint>> reachable;
  private TransferDamper damper;

  /** Releases the leases of the node's previous run. The data directory must be locked. */
  public NodeLeases(LeaseTable table, Settings settings, Path directory) {
    this.table = table;
    this.settings = settings;
    this.sessionFile = new SessionFile(directory);
    this.formerEnded = sessionFile.endFormer(table); // early, to speed up failover
  }

  /** Creates the leader election, which acquires no shard until {@link #join} is called. */
  public Leadership open(ActorSystem<?> system) {
    var holder =
        new LeaseHolder(
            Endpoint.parse(NodeActors.endpoint(system.address())),
            settings.node().nodeName(),
            settings.cassandra().leaseDuration());
    leadership = new LeaseLeadership(table, thread, holder, () -> newSession(holder));
    return leadership;
  }

  private String newSession(LeaseHolder holder) {
    String session = holder.session(UUID.randomUUID().toString());
    sessionFile.write(session);
    return session;
  }

  void observe(Supplier<Set<Endpoint>> reachable, TransferDamper damper) {
    this.reachable = reachable;
    this.damper = damper;
  }

  CompletionStage<Done> join(LocalBroker broker) {
    broker.stats().leases(() -> Optional.of(leadership.metrics()));
    CompletionStage<?> unused =
        formerEnded
            .exceptionally(failure -> false) // if not released, the old lease just expires
            .thenCompose(
                isEnded -> {
                  if (isEnded) {
                    LOG.info("Released the partitions that this node's previous run still led");
                  }
                  return leadership.start(reachable, damper);
                })
            .thenAccept(joined::complete);
    Duration timeout = settings.cluster().clusterJoinTimeout();
    String error = "could not join the cluster within " + GoDuration.format(timeout) + ": ";
    thread.after(
        timeout,
        () -> {
          if (!joined.isDone()) {
            joined.completeExceptionally(new IllegalStateException(error + obstacle()));
          }
        });
    thread.after(LOG_INTERVAL, () -> logWaiting(LOG_INTERVAL));
    return joined;
  }

  private void logWaiting(Duration waited) {
    if (!joined.isDone()) {
      obstacle = obstacle(); // may block on DNS
      LOG.info("Still trying to join the cluster after {} s: {}", waited.toSeconds(), obstacle);
      thread.after(LOG_INTERVAL, () -> logWaiting(waited.plus(LOG_INTERVAL)));
    }
  }

  private String obstacle() {
    String nodes = leadership.nodes().stream().map(Endpoint::toString).collect(joining(", "));
    if (nodes.isEmpty()) {
      return "waiting for a lease from Cassandra. Check that it accepts writes";
    }
    return ClusterView.noResponseFromSeeds(settings)
        .map(silence -> silence + ". Running nodes of the cluster: " + nodes)
        .orElse(
            "other nodes use the same Cassandra keyspace: "
                + nodes
                + ". To join them, use one of them as --cluster-seed; to start a separate"
                + " cluster, use another --cassandra-keyspace");
  }

  /** The nodes that have a lease session; empty until this node has joined the cluster. */
  Set<Endpoint> nodes() {
    return joined.isDone() ? Set.copyOf(leadership.nodes()) : Set.of();
  }

  /** Why this node cannot serve although it reaches Cassandra; empty if it can. */
  Optional<String> unhealthyBecause() {
    if (!joined.isDone()) {
      return Optional.of("this node is starting: " + obstacle);
    }
    return leadership.isCutOff()
        ? Optional.of("this node cannot reach the nodes that run the topics")
        : Optional.empty();
  }

  @Override
  public void close() {
    try {
      if (leadership != null) {
        leadership
            .close()
            .toCompletableFuture()
            .get(Timeouts.LEASE_RELEASE.toMillis(), TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException failure) {
      LOG.warn(
          "Could not release this node's partitions ({});"
              + " other nodes will take them over when the lease expires",
          failure.toString());
    }
    thread.close();
  }
}
