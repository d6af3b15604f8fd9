package io.herald.common.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpRequest;
import java.util.Base64;
import java.util.HexFormat;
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

  /**
   * Stands in for a name that the JDK rejects, and contains it in hexadecimal. It never resolves
   * (RFC 2606); {@link HttpDialer} replaces it with an address.
   */
  private static final Pattern PLACEHOLDER =
      Pattern.compile("((?:\\p{XDigit}{2})+)\\.herald\\.invalid");

  private static final Pattern SHOWN =
      Pattern.compile(
          "(?s)(?<scheme>(?:\\w+://)?+)(?<user>[^/?#]*@)?"
              + "(?<server>(?:[\\w.-]*|\\[[^]/]*])(?::\\d*)?)(?<rest>[/?#].*)?");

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
    String host = server.group("host");
    String placeholder = HexFormat.of().formatHex(host.getBytes(UTF_8)) + ".herald.invalid";
    String authority = server.replaceFirst("${user}" + placeholder + "${port}");
    URI plain = new URI(uri.toString().replace("//" + uri.getRawAuthority(), "//" + authority));
    return new HttpUrl(plain, host);
  }

  /** Starts building a request to a URL, like {@link #request()}. */
  public static HttpRequest.Builder request(String url) {
    return of(url).request();
  }

  /**
   * A URL, valid or not, as logs, errors and settings show it. The path is hidden along with the
   * password and the query, because that is where a webhook has its secret.
   */
  public static String shown(String url) {
    Matcher parts = SHOWN.matcher(url);
    if (!parts.matches()) { // as with a slash in the password
      return url.replaceFirst("(?s)^(\\w+://)?.*", "$1...");
    }
    String rest = Objects.requireNonNullElse(parts.group("rest"), "");
    return parts.group("scheme")
        + (parts.group("user") == null ? "" : "...@")
        + parts.group("server")
        + (rest.length() > 1 ? rest.charAt(0) + "..." : rest);
  }

  /** Host and port, without user and password. */
  public String server() {
    return host + (uri.getPort() < 0 ? "" : ":" + uri.getPort());
  }

  /** Starts building a request with the URL's credentials, for {@link HttpDialer} to send. */
  public HttpRequest.Builder request() {
    HttpRequest.Builder request = HttpRequest.newBuilder(uri);
    if (uri.getUserInfo() != null) {
      byte[] credentials = uri.getUserInfo().getBytes(UTF_8);
      request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials));
    }
    return request;
  }

  static boolean hasPlaceholder(URI uri) {
    return PLACEHOLDER.matcher(uri.getHost()).matches();
  }

  /** The real host of a request's URL. */
  static String host(URI uri) {
    Matcher placeholder = PLACEHOLDER.matcher(uri.getHost());
    return placeholder.matches()
        ? new String(HexFormat.of().parseHex(placeholder.group(1)), UTF_8)
        : uri.getHost();
  }

  /** A copy of a request with an address in place of its host name. */
  static HttpRequest sentTo(InetAddress address, HttpRequest request) {
    URI uri = request.uri();
    String text = address.getHostAddress();
    String port = uri.getPort() < 0 ? "" : ":" + uri.getPort();
    String server = (address instanceof Inet6Address ? "[" + text + "]" : text) + port;
    String url = uri.toString().replaceFirst("//[^/?#]*", Matcher.quoteReplacement("//" + server));
    HttpRequest.Builder copy =
        HttpRequest.newBuilder(request, (name, value) -> true).uri(URI.create(url));
    if (request.headers().firstValue("Host").isEmpty()) {
      try {
        copy.setHeader("Host", host(uri) + port); // the server may use virtual hosts
      } catch (IllegalArgumentException restricted) {
        // the JDK allows this only if enabled at startup, which Herald does
      }
    }
    return copy.build();
  }
}
