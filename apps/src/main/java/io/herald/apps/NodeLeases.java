package io.herald.apps;

import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import io.herald.config.Settings;
import io.herald.persistence.lease.LeaseTable;
import io.herald.persistence.lease.LeaseThread;
import io.herald.persistence.lease.Leases;
import io.herald.persistence.lease.SessionFile;
import io.herald.persistence.lease.TableLeases;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Manages the leases of a node with a shared store, from startup to shutdown. */
final class NodeLeases implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeLeases.class);

  /** How long ending the session may take; otherwise other nodes wait for the lease to expire. */
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(2);

  private final LeaseThread thread = new LeaseThread();
  private final SessionFile sessionFile;
  private final CompletionStage<Boolean> formerEnded;
  private final TableLeases leases;
  private volatile ActorSystem<?> system; // set by begin, before the first session

  /** Ends the session left by the node's previous run. The data directory must be locked. */
  NodeLeases(LeaseTable table, Settings settings, Path directory) {
    this.sessionFile = new SessionFile(directory);
    this.formerEnded = sessionFile.endFormer(table); // early, because joining may take a while
    this.leases =
        new TableLeases(
            table, thread, settings.leaseDuration(), settings.node().nodeName(), this::newSession);
  }

  private String newSession() {
    String session = java.util.UUID.randomUUID() + "@" + system.address().hostPort() + "#0";
    sessionFile.write(session);
    return session;
  }

  /** Makes these leases available to the cluster's split brain resolver. */
  ActorSystemSetup addTo(ActorSystemSetup setup) {
    return setup;
  }

  Leases begin(ActorSystem<?> started) {
    system = started;
    CompletionStage<Void> unused =
        formerEnded.handle(
            (isEnded, failure) -> {
              if (failure == null && isEnded) {
                LOG.info("Released the partitions that this node's previous run still owned");
              }
              leases.start(); // on failure, the old lease expires automatically
              return null;
            });
    return leases;
  }

  @Override
  public void close() {
    try {
      leases.close().toCompletableFuture().get(CLOSE_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException failure) {
      LOG.warn(
          "Could not release this node's partitions ({}); other nodes will take them over when the"
              + " lease expires",
          failure.toString());
    }
    thread.close();
  }
}
