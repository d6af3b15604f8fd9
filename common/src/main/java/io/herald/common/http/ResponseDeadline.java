package io.herald.common.http;

import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Limits the time for a complete HTTP response. The JDK request timeout covers only the headers, so
 * a server that hangs while sending the body would block the caller forever.
 */
public final class ResponseDeadline {
  /**
   * The grace period added to the request's timeout, so that the JDK client fails first with a more
   * precise message.
   */
  private static final Duration GRACE = Duration.ofSeconds(1);

  private ResponseDeadline() {}

  /**
   * Sends a request. If the body is not complete one second after the request's timeout, the future
   * fails with a {@code TimeoutException} and the connection is closed. Failing the future also
   * closes it.
   *
   * @param request the request, which must have a timeout
   */
  public static <T> CompletableFuture<HttpResponse<T>> to(
      HttpClient client, HttpRequest request, HttpResponse.BodyHandler<T> body) {
    Duration limit = request.timeout().orElseThrow().plus(GRACE);
    return HttpDialer.send(client, request, body).orTimeout(limit.toNanos(), TimeUnit.NANOSECONDS);
  }
}
