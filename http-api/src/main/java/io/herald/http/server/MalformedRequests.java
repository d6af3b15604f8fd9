package io.herald.http.server;

import akka.event.LoggingAdapter;
import akka.http.ParsingErrorHandler;
import akka.http.javadsl.model.HttpResponse;
import akka.http.scaladsl.model.ErrorInfo;
import akka.http.scaladsl.model.StatusCode;
import akka.http.scaladsl.settings.ServerSettings;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;

/**
 * Responds to malformed HTTP with its status and {@code INVALID_REQUEST}, without echoing any
 * input. The path is unknown here, and nsqd has no JSON form for these errors, so they have
 * Herald's format on all paths. {@link RejectedRequests} counts them. Configured in reference.conf.
 */
public final class MalformedRequests extends ParsingErrorHandler {
  /** The status that Akka HTTP returns for a nonstandard method; nsqd returns 405. */
  private static final int UNKNOWN_METHOD = 501;

  private static final int HEAD_TOO_LARGE = 431;

  @Override
  public HttpResponse handle(
      StatusCode status, ErrorInfo error, LoggingAdapter log, ServerSettings settings) {
    if (status.intValue() == UNKNOWN_METHOD) {
      return Responses.json(new InBothFormats("METHOD_NOT_ALLOWED", "METHOD_NOT_ALLOWED"))
          .withStatus(405);
    }
    return Responses.problem(error(status.intValue()));
  }

  static HttpError error(int status) {
    if (status == HEAD_TOO_LARGE && ClientMemory.ofThisProcess().isLow()) {
      return HttpError.lowOnMemory(); // RequestFraming has lowered the limit for now
    }
    return new HttpError(
        status, "INVALID_REQUEST", "the request is not valid HTTP, or its head is too large");
  }

  /** An error that has Herald's code, and nsqd's word as its message. */
  private record InBothFormats(String code, String message) {}
}
