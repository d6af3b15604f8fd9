package io.herald.common.http;

import java.net.URI;
import java.util.Optional;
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
}
