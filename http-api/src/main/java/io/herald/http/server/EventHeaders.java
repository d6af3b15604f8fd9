package io.herald.http.server;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import java.util.Optional;

/** Reads what {@link RequestFraming} found in the headers: CloudEvents and invalid UTF-8. */
public final class EventHeaders {
  /** The prefix of the headers that carry attributes in binary mode. */
  public static final String PREFIX = "ce-";

  /** The prefix of the content types of structured events and their batches. */
  public static final String MEDIA_TYPE = "application/cloudevents";

  /**
   * The header in which {@link RequestFraming} repeats the Content-Type of such a request. Akka
   * HTTP normalizes the original and supplies a default, either of which would change the event.
   */
  static final String EXACT_TYPE = "x-herald-event-content-type";

  private EventHeaders() {}

  /** The Content-Type as it was sent, which may be blank; empty if the request has no event. */
  public static Optional<String> contentType(HttpRequest request) {
    return request.getHeader(EXACT_TYPE).map(HttpHeader::value);
  }

  /** Whether a header value arrived as UTF-8. Other values must not be stored with a message. */
  public static boolean isIntact(String value) {
    return value.indexOf('\ufffd') < 0;
  }
}
