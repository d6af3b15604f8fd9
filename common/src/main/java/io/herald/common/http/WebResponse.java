package io.herald.common.http;

import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Optional;
import org.apache.hc.client5.http.utils.DateUtils;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpResponse;

/** A complete response, with the method and the URL of its request. */
public final class WebResponse {
  public final String method;
  public final URI uri;
  public final int status;
  public final byte[] body;
  private final HttpResponse head;

  WebResponse(WebRequest request, HttpResponse head, byte[] body) {
    this.method = request.method;
    this.uri = request.url.withoutCredentials();
    this.status = head.getCode();
    this.body = body;
    this.head = head;
  }

  public Optional<String> header(String name) {
    return Optional.ofNullable(head.getFirstHeader(name)).map(Header::getValue);
  }

  /**
   * How long the {@code Retry-After} header asks to wait; zero if it is missing, malformed or past.
   * A date is compared with the response's {@code Date}, because the two clocks may differ.
   */
  public Duration retryAfter(Instant now) {
    String value = header("Retry-After").orElse("").strip();
    if (value.matches("\\d{1,18}")) {
      return Duration.ofSeconds(Long.parseLong(value));
    }
    Instant until = date(value);
    Instant from = header("Date").map(WebResponse::date).orElse(now);
    return until == null || until.isBefore(from) ? Duration.ZERO : Duration.between(from, until);
  }

  /** Reads the three formats of RFC 9110, 5.6.7; null if malformed. */
  private static Instant date(String text) {
    return DateUtils.parseDate(
        text.replace("  ", " "), // asctime pads the day, and has no time zone
        DateUtils.FORMATTER_RFC1123,
        DateUtils.FORMATTER_RFC1036,
        DateUtils.FORMATTER_ASCTIME.withZone(ZoneOffset.UTC));
  }
}
