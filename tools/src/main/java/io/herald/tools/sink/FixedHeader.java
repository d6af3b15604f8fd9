package io.herald.tools.sink;

import io.herald.client.Secret;
import java.net.http.HttpRequest;

/** The value of a {@code --header} option: NAME:VALUE, or a file with that, which may change. */
record FixedHeader(Secret line) {
  static {
    // Some load balancers need a custom Host header, which the JDK rejects by default.
    System.setProperty("jdk.httpclient.allowRestrictedHeaders", "host");
  }

  /** Throws an IllegalArgumentException, which does not quote the header, if it is invalid. */
  static FixedHeader parse(String option) {
    return new FixedHeader(
        Secret.parse(option)
            .requiring(
                text -> text.matches("(?s)\\s*[^:\\s][^:]*:\\s*\\S.*"),
                "--header value format should be 'key: value'")
            .requiring(FixedHeader::isAllowed, "--header: the name or the value is not allowed"));
  }

  private static boolean isAllowed(String text) {
    try {
      set(HttpRequest.newBuilder(), text);
      return true;
    } catch (IllegalArgumentException invalid) {
      return false;
    }
  }

  void addTo(HttpRequest.Builder request) {
    set(request, line.value());
  }

  private static void set(HttpRequest.Builder request, String text) {
    int colon = text.indexOf(':');
    request.setHeader(text.substring(0, colon).strip(), text.substring(colon + 1).strip());
  }
}
