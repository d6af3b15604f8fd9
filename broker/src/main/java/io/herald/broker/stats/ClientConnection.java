package io.herald.broker.stats;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** An open client connection, which an operator can list and close. Thread-safe. */
public final class ClientConnection {
  private final long id;
  private final Protocol protocol;
  private final ClientStats stats;
  private final Runnable closer;
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private Sample older;
  private Sample newer;

  public enum Protocol {
    TCP,
    HTTP
  }

  /** The rates, in messages per second, at which the client publishes and receives. */
  public record Rates(double published, double delivered) {}

  private record Sample(Instant at, long published, long delivered) {}

  /** {@code id} is unique in the cluster; {@code closer} closes the socket from any thread. */
  public ClientConnection(long id, Protocol protocol, ClientStats stats, Runnable closer) {
    this.id = id;
    this.protocol = protocol;
    this.stats = stats;
    this.closer = closer;
    this.older = new Sample(stats.connectedAt(), 0, 0);
    this.newer = older;
  }

  public long id() {
    return id;
  }

  public Protocol protocol() {
    return protocol;
  }

  public ClientStats stats() {
    return stats;
  }

  /** Samples the counters; called once per {@link MetricsSampler#INTERVAL}. */
  public synchronized void sample(Instant now) {
    older = newer;
    newer = new Sample(now, stats.publishedCount(), stats.deliveredCount());
  }

  /** The average rates since the second-to-last sample. */
  public synchronized Rates rates(Instant now) {
    double seconds = Math.max(1, Duration.between(older.at, now).toMillis() / 1000.0);
    return new Rates(
        Math.round(100 * (stats.publishedCount() - older.published) / seconds) / 100.0,
        Math.round(100 * (stats.deliveredCount() - older.delivered) / seconds) / 100.0);
  }

  /** Closes the connection at once; completes when it is no longer listed. */
  public CompletionStage<Void> close() {
    closer.run();
    return closed;
  }

  void removed() {
    closed.complete(null);
  }
}
