package io.herald.common.http;

import io.herald.common.net.HostName;
import java.util.Collection;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Keeps web pages away from a server. Any page can make its visitor's browser send simple requests
 * to any address. It can even point its own host name at the server (DNS rebinding), so that the
 * browser lets it read the responses. Other clients are not restricted, whatever Host they send.
 *
 * <p>The rules rely only on what a page cannot suppress:
 *
 * <pre>
 *   Origin            always on a POST or a WebSocket; not on a link, an image or a same-origin GET
 *   Sec-Fetch-Site    only to HTTPS and to loopback addresses
 *   Referer           a page can remove it, but cannot name another site in it
 *   Accept-Language   a page can change it, but cannot remove it
 *   Accept-Encoding   a page cannot change it, except to "identity" by asking for a range
 *   User-Agent        a page can change it in some browsers
 * </pre>
 */
public final class BrowserCheck {
  /** The headers of a request. */
  public interface Headers {
    /** The first value of a header, whose name is given in lower case. */
    Optional<String> find(String name);
  }

  /** Why a request gets 403, as an error code and a sentence. */
  public record Rejection(String code, String message) {}

  /**
   * The names of Docker Compose and Kubernetes services, and others that public DNS cannot serve. A
   * web page on the internet cannot have such a name.
   */
  private static final Pattern SERVICE_NAME =
      Pattern.compile("[\\w-]+|[\\w.-]+\\.(svc|cluster\\.local|internal|localhost)");

  /** Any IP address counts, such as that of a load balancer, because only names can be rebound. */
  private static final Pattern ADDRESS = Pattern.compile("[\\d.]+|[\\da-f]*:[\\da-f:.]*(%.*)?");

  private static final String FOREIGN_ORIGIN = "FOREIGN_ORIGIN";

  private final Set<String> allowed;
  private final Set<String> own;
  private final CompletableFuture<String> nameWithDomain;

  /**
   * Creates the check of a server.
   *
   * @param allowed the sites whose pages may use the server, and by whose names it may be reached
   * @param own the server's names, other than those of the machine
   * @param resolver runs a DNS lookup, which may block
   */
  public BrowserCheck(Collection<String> allowed, Collection<String> own, Executor resolver) {
    this.allowed = lowerCase(allowed.stream());
    this.own = lowerCase(Stream.concat(own.stream(), Stream.of(HostName.get())));
    this.nameWithDomain = CompletableFuture.supplyAsync(HostName::withDomain, resolver);
  }

  private static Set<String> lowerCase(Stream<String> names) {
    return names.map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Applies both checks.
   *
   * @param isLinkable see {@link #foreignPage}
   */
  public Optional<Rejection> check(String method, Headers headers, boolean isLinkable) {
    return foreignPage(method, headers, isLinkable)
        .or(() -> isBrowser(headers) ? foreignHost(headers) : Optional.empty());
  }

  /** Rejects a request, from any client, for a host name that is not the server's. */
  public Optional<Rejection> foreignHost(Headers headers) {
    String host = host(value(headers, "host"));
    return host.isEmpty() || allowed.contains(host) || isOwn(host)
        ? Optional.empty()
        : rejection(
            "FOREIGN_HOST",
            ("%s is not a known name for this server; use its host name or IP address, or"
                    + " start it with --allowed-host=%s")
                .formatted(host, host));
  }

  /**
   * Rejects a request that another site's page has caused, or may have caused.
   *
   * @param isLinkable whether a GET is cheap and has no effect, so that any site may link to it
   */
  public Optional<Rejection> foreignPage(String method, Headers headers, boolean isLinkable) {
    boolean isQuery = method.equals("GET") || method.equals("HEAD");
    String origin = value(headers, "origin");
    if (!isBrowser(headers) || (isLinkable && isQuery && origin.isEmpty() && mayBeLink(headers))) {
      return Optional.empty();
    }
    String site = value(headers, "sec-fetch-site");
    String page = authority(origin.isEmpty() ? value(headers, "referer") : origin);
    if (site.isEmpty() && page.isEmpty()) {
      // Over plain HTTP, a page that hides its address looks like a URL that the user has typed.
      return isQuery
          ? rejection(
              FOREIGN_ORIGIN,
              "the browser does not say which site sent this request; use curl, HTTPS or"
                  + " localhost")
          : Optional.empty();
    }
    boolean isOurs =
        site.isEmpty()
            ? page.equalsIgnoreCase(value(headers, "host"))
            : site.equals("same-origin") || site.equals("none");
    return isOurs || allowed.contains(host(page))
        ? Optional.empty()
        : rejection(
            FOREIGN_ORIGIN,
            "a web page on another site sent this request; to allow it, start this server"
                + " with --allowed-host set to that site's name");
  }

  private static boolean mayBeLink(Headers headers) {
    return headers.find("sec-fetch-mode").orElse("navigate").equals("navigate");
  }

  private static boolean isBrowser(Headers headers) {
    String agent = value(headers, "user-agent");
    return headers.find("origin").isPresent()
        || headers.find("sec-fetch-site").isPresent()
        || agent.contains(" Gecko/") // PowerShell also begins with "Mozilla/"
        || agent.contains(" AppleWebKit/")
        || (headers.find("accept-language").isPresent() && !isFetchOfServer(headers));
  }

  /**
   * Whether a request without Sec-Fetch-Site comes from the {@code fetch} of Node.js or Deno. They
   * also send Accept-Language, but differ from browsers in headers that a page cannot set.
   */
  private static boolean isFetchOfServer(Headers headers) {
    String encodings = headers.find("accept-encoding").orElse("identity");
    return headers.find("sec-fetch-mode").isPresent()
        || (value(headers, "accept-language").equals("*")
            && !encodings.contains("deflate")
            && !encodings.contains("identity"));
  }

  private boolean isOwn(String host) {
    return own.contains(host)
        || SERVICE_NAME.matcher(host).matches()
        || ADDRESS.matcher(host).matches()
        || host.equalsIgnoreCase(nameWithDomain.getNow(""));
  }

  /** The {@code host:port} in a URL. */
  private static String authority(String url) {
    return url.replaceFirst("^[\\w.+-]+://([^/?#]*).*", "$1");
  }

  /** The name in {@code host:port} or {@code [address]:port}. */
  private static String host(String authority) {
    return authority
        .replaceFirst(":\\d*$", "")
        .replaceAll("^\\[|]$|\\.$", "")
        .toLowerCase(Locale.ROOT);
  }

  private static String value(Headers headers, String name) {
    return headers.find(name).orElse("");
  }

  private static Optional<Rejection> rejection(String code, String message) {
    return Optional.of(new Rejection(code, message));
  }
}
