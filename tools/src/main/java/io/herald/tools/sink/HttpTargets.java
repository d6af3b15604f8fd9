package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Reloaded;
import io.herald.client.TlsFiles;
import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebClient;
import io.herald.common.retry.Backoff;
import io.herald.common.tls.CertificateExpiry;
import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * Chooses among addresses. A failed one is skipped with a backoff of 30 s to 15 minutes. If all
 * have failed, all are tried.
 */
final class HttpTargets {
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofSeconds(30), Duration.ofMinutes(15));

  /** How often "epsilon-greedy" picks a random address, to detect that a slow one has recovered. */
  private static final double EXPLORED = 0.1;

  private static final double WEIGHT_OF_NEWEST = 0.1;

  /** Resolving a host name blocks. The outputs limit their requests, and thus these threads. */
  private static final Executor SENDERS =
      Executors.newCachedThreadPool(
          task -> {
            Thread thread = new Thread(task, "herald-http-sender");
            thread.setDaemon(true);
            return thread;
          });

  private final List<Target> targets;
  private final boolean prefersFast;
  private long turn; // guarded by this

  HttpTargets(List<String> addresses, boolean prefersFast) {
    this.targets = addresses.stream().map(Target::new).toList();
    this.prefersFast = prefersFast;
  }

  /**
   * Throws IllegalArgumentException if the address is not an HTTP URL, or would not use the CA file
   * {@code authority}, which may be null.
   */
  static void check(String address, Path authority) {
    try {
      HttpUrl.of(address);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(HttpUrl.shown(address) + " " + e.getMessage(), e);
    }
    require(
        authority == null || address.toLowerCase(Locale.ROOT).startsWith("https://"),
        "--tls-root-ca-file needs an https:// URL");
  }

  /**
   * A client that is replaced when the CAs change.
   *
   * @param authority a PEM file with the CAs to trust; null selects the JVM trust store
   */
  static Reloaded<WebClient> client(Duration connectTimeout, Path authority) throws IOException {
    Reloaded.Loader<WebClient> loader =
        () -> {
          SSLContext tls = authority == null ? null : TlsFiles.context(trusting(authority));
          return new WebClient(WebClient.Servers.CONFIGURED, tls, null, connectTimeout, SENDERS);
        };
    List<Path> files = Stream.ofNullable(authority).toList();
    return new Reloaded<>(loader.load(), files, loader);
  }

  static List<CertificateExpiry> expiries(Path authority) throws IOException {
    return TlsFiles.expiries(trusting(authority));
  }

  private static ClientSettings trusting(Path authority) {
    return ClientSettings.DEFAULTS.with(
        ClientSettings.TLS_ROOT_CA_FILE, Optional.ofNullable(authority));
  }

  static IOException away(String url, Throwable failure) {
    String address = HttpUrl.shown(url);
    Throwable reason = failure instanceof CompletionException ? failure.getCause() : failure;
    if (reason instanceof IOException problem && TlsFiles.explained(problem) != problem) {
      return new IOException(address + ": " + TlsFiles.explained(problem).getMessage(), reason);
    }
    if (reason instanceof TimeoutException) { // while reading the response body
      return new IOException(address + ": timeout while reading the response", reason);
    }
    if (reason instanceof ConnectException) { // has no message
      boolean isUnknown = reason.getCause() instanceof UnknownHostException;
      String problem = isUnknown ? ": unknown host" : ": connection refused";
      return new IOException(address + problem, reason);
    }
    if (reason instanceof IllegalArgumentException) { // other URLs were checked at the start
      return new IOException(
          address
              + ": it redirects to a host name that Java does not accept;"
              + " use the target URL directly",
          reason);
    }
    return new IOException(address + ": " + reason, reason);
  }

  /** An address and its recent health and latency. */
  static final class Target {
    private final String address;
    private boolean isResting;
    private int retries;
    private long restsUntil;
    private double averageNanos = 1;

    private Target(String address) {
      this.address = address;
    }

    String address() {
      return address;
    }
  }

  /** The next target to use; {@code now} is a {@link System#nanoTime} value. */
  synchronized Target next(long now) {
    List<Target> awake =
        targets.stream().filter(each -> !each.isResting || now - each.restsUntil >= 0).toList();
    if (awake.isEmpty()) {
      targets.forEach(each -> each.isResting = false);
      awake = targets;
    }
    ThreadLocalRandom random = ThreadLocalRandom.current();
    Target chosen =
        prefersFast && random.nextDouble() > EXPLORED
            ? fast(awake, random.nextDouble())
            : awake.get(Math.floorMod(turn++, awake.size()));
    if (chosen.isResting) { // probe it with a single request
      chosen.restsUntil = now + BACKOFF.delay(++chosen.retries).toNanos();
    }
    return chosen;
  }

  /** Chooses a target; faster ones are chosen more often. */
  private static Target fast(List<Target> awake, double random) {
    double left = random * awake.stream().mapToDouble(each -> 1 / each.averageNanos).sum();
    for (Target target : awake) {
      left -= 1 / target.averageNanos;
      if (left <= 0) {
        return target;
      }
    }
    return awake.get(0);
  }

  synchronized void succeeded(Target target, long nanos) {
    target.isResting = false;
    target.averageNanos += WEIGHT_OF_NEWEST * (nanos - target.averageNanos);
  }

  synchronized void failed(Target target, long now) {
    if (!target.isResting) {
      target.isResting = true;
      target.retries = 0;
      target.restsUntil = now + BACKOFF.delay(0).toNanos();
    }
  }
}
