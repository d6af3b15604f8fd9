package io.herald.node;

import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.SocketApi;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * A started node, as seen by the command line.
 *
 * @param transport the socket API that the event loops use
 * @param tcp the bound TCP address; like the other addresses, it contains the actual port
 * @param https the HTTPS address; empty if TLS is disabled
 * @param lookupTcp where nsqds register; empty if the port is closed
 * @param lookupHttp where consumers look up topics; empty if the port is closed
 * @param console the console address; empty if the console is disabled or its port was in use
 * @param cluster the address on which the node listens for other nodes, if any
 * @param warnings warnings for the operator, one line each
 * @param repairs the repairs made during recovery, one line each
 * @param stop drains and stops the node; returns when everything is on disk and the ports are free
 * @param stopLimit how long {@code stop} may take before the process is killed
 * @param ended completes when the node must stop without a signal: normally after {@code POST
 *     /cluster/drain}, exceptionally if it failed or the cluster removed it
 */
public record RunningNode(
    SocketApi transport,
    Endpoint tcp,
    Endpoint http,
    Optional<Endpoint> https,
    Optional<Endpoint> lookupTcp,
    Optional<Endpoint> lookupHttp,
    Optional<Endpoint> console,
    Optional<Endpoint> cluster,
    List<String> warnings,
    List<String> repairs,
    Runnable stop,
    Supplier<Duration> stopLimit,
    CompletionStage<?> ended) {
  public RunningNode {
    warnings = List.copyOf(warnings);
    repairs = List.copyOf(repairs);
  }

  /** Starts a node; the interface between the command line and the broker. */
  @FunctionalInterface
  public interface Starter {
    /**
     * Recovers the store and binds all ports. Exception messages are meant for the operator.
     *
     * @throws java.util.concurrent.CancellationException if the node is drained during startup
     */
    RunningNode start(LoadedSettings settings, Serving serving) throws Exception;
  }

  /**
   * Notified when a starting node begins to serve clients. From then on, a stop must be graceful.
   */
  @FunctionalInterface
  public interface Serving {
    /**
     * Called at most once, before the node's startup completes.
     *
     * @param stop makes the node drain and cancel its startup; does not block
     * @param stopLimit how long stopping may take before the process is killed
     */
    void begins(Runnable stop, Duration stopLimit);
  }
}
