package io.herald.protocol.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.net.http.HttpRequest;
import java.util.Base64;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The URL of a web server. It supports hostnames that the JDK HTTP client rejects. For example,
 * Docker names containers {@code my_nsqd_1} and {@code nsqd.1}, and {@link URI} treats such a URL
 * as having no host.
 */
public final class HttpUrl {
  private static final Pattern AUTHORITY =
      Pattern.compile("(?<user>[^@]*@)?(?<host>[\\w.-]+)(?<port>:\\d*)?");

  /** A placeholder host name that never resolves (RFC 2606). */
  private static final String NOWHERE = "host.invalid";

  private static final String NO_URL = "is not a URL such as http://host:port";

  private static final int PORT_MAX = 65_535;

  private final URI uri; // with a placeholder host if the JDK rejects the real one
  private final String host;

  private HttpUrl(URI uri, String host) {
    this.uri = uri;
    this.host = host;
  }

  /**
   * Parses a URL.
   *
   * @throws IllegalArgumentException if it is not a usable URL. The message is a sentence without a
   *     subject, which the caller prepends. It omits the URL, which may contain a password
   */
  public static HttpUrl of(String url) {
    HttpUrl read;
    try {
      URI uri = new URI(url);
      if (!String.valueOf(uri.getScheme()).matches("https?")) {
        throw new IllegalArgumentException(NO_URL);
      }
      read = uri.getHost() == null ? withOddHost(uri) : new HttpUrl(uri, uri.getHost());
    } catch (URISyntaxException broken) {
      throw new IllegalArgumentException(NO_URL, broken);
    }
    if (read.uri.getPort() > PORT_MAX) {
      throw new IllegalArgumentException(NO_URL);
    }
    return read;
  }

  private static HttpUrl withOddHost(URI uri) throws URISyntaxException {
    Matcher server = AUTHORITY.matcher(Objects.requireNonNullElse(uri.getRawAuthority(), ""));
    if (!server.matches()) {
      throw new IllegalArgumentException(NO_URL);
    }
    if (uri.getScheme().equals("https")) {
      throw new IllegalArgumentException(
          "has a host name that Java cannot use with https because it contains _ or"
              + " its last part starts with a digit; use a different host name");
    }
    String authority = server.replaceFirst("${user}" + NOWHERE + "${port}");
    URI plain = new URI(uri.toString().replace("//" + uri.getRawAuthority(), "//" + authority));
    return new HttpUrl(plain, server.group("host"));
  }

  /** Starts building a request to a URL, like {@link #request()}. */
  public static HttpRequest.Builder request(String url) {
    return of(url).request();
  }

  /** Host and port, without user and password. */
  public String server() {
    return host + (uri.getPort() < 0 ? "" : ":" + uri.getPort());
  }

  /**
   * Starts building a request with the URL's credentials. A hostname that the JDK rejects is
   * resolved on the caller's thread.
   */
  public HttpRequest.Builder request() {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(host.equals(uri.getHost()) ? uri : found());
    if (!host.equals(uri.getHost())) {
      nameHost(request);
    }
    if (uri.getUserInfo() != null) {
      byte[] credentials = uri.getUserInfo().getBytes(UTF_8);
      request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials));
    }
    return request;
  }

  /**
   * The URL with the host's address in place of its name. If the name cannot be resolved, the
   * request fails like any other.
   */
  private URI found() {
    try {
      InetAddress address = InetAddress.getByName(host);
      String text = address.getHostAddress();
      return URI.create(
          uri.toString()
              .replaceFirst(NOWHERE, address instanceof Inet6Address ? "[" + text + "]" : text));
    } catch (UnknownHostException unknown) {
      return uri;
    }
  }

  /** Sends the original hostname, because the server may use virtual hosts. */
  private void nameHost(HttpRequest.Builder request) {
    try {
      request.setHeader("Host", server());
    } catch (IllegalArgumentException restricted) {
      // the JDK allows this only if enabled at startup, which Herald does
    }
  }
}
