package io.herald.tools.sink;

import io.herald.client.Secret;
import io.herald.common.http.WebRequest;

/** The value of a {@code --header} option: NAME:VALUE, or a file with that, which may change. */
record FixedHeader(Secret line) {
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
    int colon = text.indexOf(':');
    return WebRequest.isAllowed(
        text.substring(0, colon).strip(), text.substring(colon + 1).strip());
  }

  void addTo(WebRequest request) {
    String text = line.value();
    int colon = text.indexOf(':');
    request.header(text.substring(0, colon).strip(), text.substring(colon + 1).strip());
  }
}
