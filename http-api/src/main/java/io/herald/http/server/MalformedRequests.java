package io.herald.http.server;

import akka.event.LoggingAdapter;
import akka.http.ParsingErrorHandler;
import akka.http.javadsl.model.HttpResponse;
import akka.http.scaladsl.model.ErrorInfo;
import akka.http.scaladsl.model.StatusCode;
import akka.http.scaladsl.settings.ServerSettings;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;

/**
 * Responds to malformed HTTP with its status and {@code INVALID_REQUEST}, without echoing any
 * input. Does not log, because any client could flood the log. Configured in reference.conf.
 */
public final class MalformedRequests extends ParsingErrorHandler {
  /** The status that Akka HTTP returns for a nonstandard method; nsqd returns 405. */
  private static final int UNKNOWN_METHOD = 501;

  @Override
  public HttpResponse handle(
      StatusCode status, ErrorInfo error, LoggingAdapter log, ServerSettings settings) {
    return status.intValue() == UNKNOWN_METHOD
        ? Responses.error(new HttpError(405, "METHOD_NOT_ALLOWED"))
        : Responses.error(new HttpError(status.intValue(), "INVALID_REQUEST"));
  }
}
