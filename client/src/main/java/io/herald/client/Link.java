package io.herald.client;

import static io.herald.client.ClientSettings.MAX_RECONNECT_DELAY;

import io.herald.common.retry.Backoff;
import java.io.EOFException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;

/**
 * Maintains the connection to one broker on a dedicated thread, and reconnects with increasing
 * backoff.
 */
abstract class Link {
  private static final Duration RECONNECT_DELAY_MIN = Duration.ofMillis(75);
  private static final String USE_TLS =
      "; set tls_v1 and tls_root_ca_file (for a command, use --server=https://HOST:4152 and"
          + " --tls-root-ca-file)";

  private final String address;
  private final ClientSettings settings;
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile Connection connection;
  private volatile boolean hasWorked;
  private volatile String lastReason = "";
  private CompletableFuture<Void> notified =
      CompletableFuture.completedFuture(null); // set by this thread

  Link(String address, ClientSettings settings) {
    this.address = address;
    this.settings = settings;
  }

  /** Called after the handshake; returns the handler for the connection. */
  abstract Connection.Handler opened(Connection opened) throws IOException;

  /** Called once per attempt, when the connection closes or cannot be opened. */
  abstract void lost(IOException reason);

  /** Marks the connection as working, which resets the reconnect backoff. */
  final void worked() {
    hasWorked = true;
    lastReason = "";
  }

  /** Logs why the connection was lost, unless the reason is the same as last time. */
  final void logLoss(Logger log, String subject, IOException reason) {
    String text = String.valueOf(reason.getMessage());
    if (text.endsWith("(TLS required)")) {
      text += USE_TLS;
    }
    if (text.equals(lastReason)) {
      log.debug("{}{}: {}", subject, address, text);
    } else {
      log.warn("{}{}: {}; reconnecting", subject, address, text);
    }
    lastReason = text;
  }

  /** The broker's address and last error; empty if the connection has recovered. */
  final String problem() {
    String reason = lastReason;
    return reason.isEmpty() ? "" : address + ": " + reason;
  }

  /**
   * Calls the listener sequentially on a separate thread, because the listener may block waiting
   * for data from this link.
   */
  final void notifyListener(Logger log, Runnable event) {
    notified =
        notified.thenRunAsync(
            () -> {
              try {
                event.run();
              } catch (RuntimeException | Error e) {
                log.warn("{}: ClientListener threw an exception; ignoring it", address, e);
              }
            },
            task -> daemon("herald-client-listener-" + address, task).start());
  }

  final String address() {
    return address;
  }

  /** Starts connecting. Call this only once. */
  final void start() {
    daemon("herald-client-link-" + address, this::run).start();
  }

  /** Creates a daemon thread. */
  static Thread daemon(String name, Runnable code) {
    Thread thread = new Thread(code, name);
    thread.setDaemon(true);
    return thread;
  }

  private void run() {
    var backoff = new Backoff(RECONNECT_DELAY_MIN, settings.value(MAX_RECONNECT_DELAY));
    long retries = 0;
    while (!isStopped()) {
      hasWorked = false;
      lost(serve());
      retries = hasWorked ? 0 : retries + 1;
      rest(backoff.delay(retries).toNanos());
    }
    ended.countDown();
  }

  private IOException serve() {
    try (Connection opened = Connection.open(address, settings)) {
      connection = opened;
      if (isStopped()) {
        return new EOFException("the connection is no longer needed");
      }
      opened.run(opened(opened));
      return new EOFException("the broker closed the connection");
    } catch (IOException e) {
      return e;
    } catch (RuntimeException | Error e) { // e.g. a snappy library built for another platform
      return new IOException(e.toString(), e);
    } finally {
      connection = null;
    }
  }

  /** Sleeps, returning early if the link is stopped. */
  private void rest(long nanos) {
    try {
      var unused = stopped.await(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      stop(); // an interrupt stops this thread
    }
  }

  /** Stops reconnecting. An existing connection stays open until {@link #cut}. */
  final void stop() {
    stopped.countDown();
  }

  final boolean isStopped() {
    return stopped.getCount() == 0;
  }

  /** Stops reconnecting and closes the connection immediately. */
  final void cut() {
    stop();
    Connection open = connection;
    if (open != null) {
      open.close();
    }
  }

  final void check(long nowNanos) {
    Connection open = connection;
    if (open != null) {
      open.check(nowNanos);
    }
  }

  /** Waits for the connection to close after {@link #stop}; returns false on timeout. */
  final boolean awaitEnd(long nanos) throws InterruptedException {
    return ended.await(nanos, TimeUnit.NANOSECONDS);
  }
}
