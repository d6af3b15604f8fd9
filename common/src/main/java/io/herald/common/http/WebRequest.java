package io.herald.common.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** A request for {@link WebClient}. It must not be changed once it has been sent. */
public final class WebRequest {
  /** The client sets the excluded headers itself, or does not support them. */
  private static final Pattern NAME =
      Pattern.compile("(?i)(?!(connection|content-length|expect|upgrade)$)[-!#$%&'*+.^`|~\\w]+");

  private static final Pattern VALUE = Pattern.compile("[\\t -~\\x80-\\xff]*");
  private static final Pattern FOR_ONE_HOST = Pattern.compile("(?i)authorization|cookie|host");

  final HttpUrl url;
  final Duration timeout;
  final Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
  String method = "GET";
  byte[] body = {};
  Limit limit = (status, bodyBytes) -> {};
  long keptBytesMax = Long.MAX_VALUE;

  /** Decides whether the body of a response may grow. */
  @FunctionalInterface
  public interface Limit {
    /**
     * Called with 0 before the body, and with its new size in bytes before each part is buffered.
     *
     * @throws Exception to reject the response, which then fails with this exception
     */
    void check(int status, long bodyBytes) throws Exception;
  }

  /**
   * A GET with the URL's credentials.
   *
   * @param timeout the limit for the whole exchange
   * @throws IllegalArgumentException see {@link HttpUrl#of}
   */
  public WebRequest(String url, Duration timeout) {
    this(HttpUrl.of(url), timeout);
  }

  /** For a caller that sends many requests to one URL. */
  public WebRequest(HttpUrl url, Duration timeout) {
    this.url = url;
    this.timeout = timeout;
    if (!url.credentials().isEmpty()) {
      byte[] credentials = url.credentials().getBytes(UTF_8);
      header("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials));
    }
  }

  public static boolean isAllowed(String name, String value) {
    return NAME.matcher(name).matches() && VALUE.matcher(value).matches();
  }

  /** Sets or replaces a header. */
  public WebRequest header(String name, String value) {
    if (!isAllowed(name, value)) {
      throw new IllegalArgumentException("invalid header " + name); // the value may be secret
    }
    headers.put(name, value);
    return this;
  }

  public WebRequest method(String name, byte[] content) {
    method = name;
    body = content;
    return this;
  }

  public WebRequest post(String contentType, byte[] content) {
    return method("POST", content).header("Content-Type", contentType);
  }

  public WebRequest limit(Limit ofResponse) {
    limit = ofResponse;
    return this;
  }

  /** Fails a response with an {@link IOException} if its body is larger than {@code bytesMax}. */
  public WebRequest upTo(long bytesMax) {
    return limit((status, bodyBytes) -> require(bodyBytes, bytesMax));
  }

  /** Keeps the start of the response's body, and discards the rest. */
  public WebRequest keeping(int bytesMax) {
    keptBytesMax = bytesMax;
    return this;
  }

  /** The same request for another URL. A different host does not get the credentials. */
  public WebRequest redirected(URI to) {
    WebRequest copy = new WebRequest(to.toString(), timeout).method(method, body).limit(limit);
    headers.forEach(
        (name, value) -> {
          if (copy.url.host().equalsIgnoreCase(url.host())
              || !FOR_ONE_HOST.matcher(name).matches()) {
            copy.headers.put(name, value);
          }
        });
    copy.keptBytesMax = keptBytesMax;
    return copy;
  }

  /** A GET for the result of this request. A different host gets none of its headers. */
  public WebRequest resultAt(URI to) {
    WebRequest get = new WebRequest(to.toString(), timeout);
    if (get.url.host().equalsIgnoreCase(url.host())) {
      get.headers.putAll(headers);
      get.headers.remove("Content-Type");
    }
    return get;
  }

  /** Throws an {@link IOException} if a body is too large. */
  public static void require(long bodyBytes, long bytesMax) throws IOException {
    if (bodyBytes > bytesMax) {
      throw new IOException("the response is larger than " + bytesMax + " bytes");
    }
  }
}
