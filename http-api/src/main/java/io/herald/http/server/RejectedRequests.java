package io.herald.http.server;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.util.ByteString;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Finds the rejections among the responses of one connection. Akka HTTP responds by itself to
 * requests that are malformed or time out, without a hook that identifies the connection, so those
 * responses are recognized in its output. Used only within the connection's stream.
 */
final class RejectedRequests {
  private static final ByteString STATUS_LINE = ByteString.fromString("HTTP/1.1 ");
  private static final Pattern ERROR_STATUS = Pattern.compile("[45][0-9][0-9]");
  private static final Set<String> PROBES = Set.of("/ping", "/ready", "/alive");

  private final HttpConnection connection;
  private HttpRequest request; // null unless one awaits its response
  private int unwrittenErrors; // from the site

  RejectedRequests(HttpConnection connection) {
    this.connection = connection;
  }

  void received(HttpRequest next) {
    request = next;
  }

  /** Examines a response from the site. */
  void responded(HttpResponse response) {
    int status = response.status().intValue();
    HttpError error = response.getAttribute(Responses.REJECTION).orElse(null);
    if (status >= 400) {
      unwrittenErrors++;
      error = error == null ? new HttpError(status, response.status().reason()) : error;
    }
    if (error != null && request != null && isRejection(error)) {
      record(response.getAttribute(Responses.TOPIC).orElseGet(this::topic), error);
    }
    request = null;
  }

  /** Examines the next part of the output. */
  void written(ByteString bytes) {
    if (!bytes.take(STATUS_LINE.size()).equals(STATUS_LINE)) {
      return;
    }
    String digits = bytes.drop(STATUS_LINE.size()).take(3).utf8String();
    if (!ERROR_STATUS.matcher(digits).matches()) {
      return;
    }
    int status = Integer.parseInt(digits);
    if (unwrittenErrors > 0) {
      unwrittenErrors--;
    } else if (request != null && status >= 500) {
      record(topic(), new HttpError(status, "TIMEOUT"));
      request = null;
    } else {
      connection.rejected("", "", "request", MalformedRequests.error(status));
    }
  }

  /** Excludes the negative results of probes and lookups, and work for a client that has left. */
  private boolean isRejection(HttpError error) {
    return error.status() >= 500
        ? !PROBES.contains(request.getUri().getPathString()) && !connection.isClosed()
        : !(request.method().value().equals("GET") && error.code().endsWith("_NOT_FOUND"));
  }

  /** Omits the query, which may contain keys, message headers and credentials. */
  private void record(String topic, HttpError error) {
    String agent = request.getHeader("user-agent").map(HttpHeader::value).orElse("");
    connection.rejected(
        topic, agent, request.method().value() + " " + request.getUri().getPathString(), error);
  }

  private String topic() {
    for (String pair : request.getUri().rawQueryString().orElse("").split("&", -1)) {
      if (pair.startsWith("topic=")) { // RequestFraming has replaced any bad escape
        return URLDecoder.decode(pair.substring("topic=".length()), StandardCharsets.UTF_8);
      }
    }
    return "";
  }
}
