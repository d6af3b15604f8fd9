package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Reloaded;
import io.herald.client.TlsFiles;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.concurrent.Failures;
import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Output.RetryLaterException;
import io.herald.tools.pipe.Output.UnansweredException;
import io.herald.tools.sink.HttpTargets.Target;
import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * Sends the requests of all outputs that use HTTP. It follows {@link HttpRedirects}, and sends
 * nothing to an address until its {@code Retry-After} has passed. Thread-safe.
 */
final class HttpSender {
  /** A mistaken header must not stop a pipe for days. */
  private static final Duration RETRY_AFTER_MAX = Duration.ofHours(1);

  /** Resolving a host name blocks. The outputs limit their requests, and thus these threads. */
  private static final Executor SENDERS =
      Executors.newCachedThreadPool(new DaemonThread("herald-http-sender"));

  private final HttpTargets targets;
  private final Reloaded<WebClient> client;

  /** {@code authority} is a PEM file with the CAs to trust; null selects the JVM trust store. */
  HttpSender(HttpTargets targets, Duration connectTimeout, Path authority) throws IOException {
    this.targets = targets;
    this.client = client(connectTimeout, authority);
  }

  /**
   * Sends a request to one of the targets.
   *
   * @return the response to the message, which is a redirect if that did not lead to a receiver;
   *     fails with an exception that tells the pipe how to retry
   */
  CompletionStage<WebResponse> send(Target target, WebRequest request) {
    return sendCopy(target, request).thenCompose(response -> compared(target, response));
  }

  /** What one target accepts is no evidence against the messages that a broken one refuses. */
  private CompletionStage<WebResponse> compared(Target target, WebResponse response) {
    if (response.status / 100 == 2) {
      targets.accepted(target);
    } else if (HttpFaults.of(response) == Fault.SUSPECT && targets.refusedAlone(target)) {
      targets.failed(target, System.nanoTime());
      return CompletableFuture.failedStage(
          new IOException(
              "%s: got status code %d, while another URL accepts messages"
                  .formatted(HttpUrl.shown(target.address()), response.status)));
    }
    return CompletableFuture.completedStage(response);
  }

  /** Like {@link #send}, for a message that every target gets. */
  CompletionStage<WebResponse> sendCopy(Target target, WebRequest request) {
    if (targets.isThrottled(target, System.nanoTime())) {
      return later(HttpUrl.shown(target.address()) + ": waiting as its Retry-After header asks");
    }
    return HttpRedirects.send(client.current(), request)
        .exceptionallyCompose(
            failure -> CompletableFuture.failedStage(away(target.address(), failure)))
        .thenCompose(response -> afterRetryAfter(target, response));
  }

  /**
   * Whether a redirect in response to this POST confirms it. See {@link HttpRedirects#confirms}.
   */
  CompletionStage<Boolean> isConfirmedBy(WebRequest request, WebResponse response) {
    return HttpRedirects.confirms(client.current(), request, response);
  }

  private CompletionStage<WebResponse> afterRetryAfter(Target target, WebResponse response) {
    Fault fault = response.status < 400 ? Fault.NONE : HttpFaults.of(response);
    boolean mayRetry =
        fault == Fault.DESTINATION || fault == Fault.UNANSWERED || fault == Fault.EITHER;
    Duration asked = mayRetry ? response.retryAfter(Instant.now()) : Duration.ZERO;
    if (asked.isZero()) {
      return CompletableFuture.completedStage(response);
    }
    Duration delay = Collections.min(List.of(asked, RETRY_AFTER_MAX));
    targets.throttle(target, delay, System.nanoTime());
    return fault == Fault.EITHER // the message may still be the cause
        ? CompletableFuture.completedStage(response)
        : later(
            "%s: got status code %d, and waits %d s as its Retry-After header asks"
                .formatted(HttpUrl.shown(target.address()), response.status, delay.toSeconds()));
  }

  private CompletionStage<WebResponse> later(String reason) {
    return CompletableFuture.failedStage(
        new RetryLaterException(reason, targets.shortestThrottle(System.nanoTime())));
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

  /** A client that is replaced when the CAs change. */
  private static Reloaded<WebClient> client(Duration connectTimeout, Path authority)
      throws IOException {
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

  private static IOException away(String url, Throwable failure) {
    String address = HttpUrl.shown(url);
    Throwable reason = Failures.unwrap(failure);
    if (reason instanceof IOException problem && TlsFiles.explained(problem) != problem) {
      return new IOException(address + ": " + TlsFiles.explained(problem).getMessage(), reason);
    }
    if (reason instanceof TimeoutException) { // while reading the response body
      return new IOException(address + ": timeout while reading the response", reason);
    }
    if (reason instanceof HttpTimeoutException
        && !(reason instanceof HttpConnectTimeoutException)) {
      return new UnansweredException(address + ": request timed out");
    }
    if (reason.getClass() == IOException.class && reason.getCause() instanceof IOException) {
      return new UnansweredException(address + ": the connection was closed without a response");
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
}
