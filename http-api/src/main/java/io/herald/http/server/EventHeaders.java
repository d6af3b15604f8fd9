package io.herald.http.server;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import java.util.Optional;

/** Recognizes the requests that carry CloudEvents. */
public final class EventHeaders {
  /** The prefix of the headers that carry attributes in binary mode. */
  public static final String PREFIX = "ce-";

  /** The prefix of the content types of structured events and their batches. */
  public static final String MEDIA_TYPE = "application/cloudevents";

  /**
   * The header in which {@link RequestFraming} repeats the Content-Type of such a request. Akka
   * HTTP normalizes the original and supplies a default, either of which would change the event.
   */
  static final String EXACT_TYPE = "herald-event-content-type";

  private EventHeaders() {}

  /** The Content-Type as it was sent, which may be blank; empty if the request has no event. */
  public static Optional<String> contentType(HttpRequest request) {
    return request.getHeader(EXACT_TYPE).map(HttpHeader::value);
  }
}
