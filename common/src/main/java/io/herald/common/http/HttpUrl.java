package io.herald.common.http;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The URL of a web server. It supports hostnames that {@link URI} treats as no host. For example,
 * Docker names containers {@code my_nsqd_1} and {@code nsqd.1}.
 */
public final class HttpUrl {
  private static final Pattern AUTHORITY =
      Pattern.compile("(?:[^@]*@)?(?<host>[\\w.-]+|\\[.*])(?::(?:0*(?<port>\\d{1,5}))?)?");

  private static final Pattern SHOWN =
      Pattern.compile(
          "(?s)(?<scheme>(?:\\w+://)?+)(?<user>[^/?#]*@)?"
              + "(?<server>(?:[\\w.-]*|\\[[^]/]*])(?::\\d*)?)(?<rest>[/?#].*)?");

  private static final String NO_URL = "is not a URL such as http://host:port";

  private static final int PORT_MAX = 65_535;

  private final URI plain;
  private final String server;
  private final String credentials;

  private HttpUrl(URI uri, String server) {
    String path = uri.getRawPath().isEmpty() ? "/" : uri.getRawPath();
    String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
    URI parsed = URI.create(uri.getScheme() + "://" + server + path + query);
    String authority = uri.getAuthority();
    this.plain = URI.create(parsed.toASCIIString());
    this.server = server;
    this.credentials = authority.substring(0, Math.max(0, authority.lastIndexOf('@')));
  }

  /**
   * Parses a URL.
   *
   * @throws IllegalArgumentException if it is not a usable URL. The message is a sentence without a
   *     subject, which the caller prepends. It omits the URL, which may contain a password
   */
  public static HttpUrl of(String url) {
    URI uri;
    try {
      uri = new URI(url);
    } catch (URISyntaxException broken) {
      throw new IllegalArgumentException(NO_URL, broken);
    }
    Matcher parts = AUTHORITY.matcher(Objects.requireNonNullElse(uri.getRawAuthority(), ""));
    if (!("http".equals(uri.getScheme()) || "https".equals(uri.getScheme())) || !parts.matches()) {
      throw new IllegalArgumentException(NO_URL);
    }
    if (uri.getHost() == null && uri.getScheme().equals("https")) {
      throw new IllegalArgumentException(
          "has a host name that Java cannot use with https because it contains _ or"
              + " its last part starts with a digit; use a different host name");
    }
    String port = parts.group("port");
    if (port != null && Integer.parseInt(port) > PORT_MAX) {
      throw new IllegalArgumentException(NO_URL);
    }
    return new HttpUrl(uri, parts.group("host") + (port == null ? "" : ":" + port));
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
    return server;
  }

  String host() {
    return server.replaceFirst(":\\d+$", "");
  }

  /** The decoded user and password; empty if there are none. */
  String credentials() {
    return credentials;
  }

  URI withoutCredentials() {
    return plain;
  }
}
