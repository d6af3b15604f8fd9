package io.herald.http.route;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.config.Endpoint;
import io.herald.config.Host;
import io.herald.config.Settings;
import io.herald.http.response.HttpError;
import io.netty.util.NetUtil;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The host names that browsers may use for this node. Any web page can make its visitor's browser
 * send simple requests to any address. It can even point its own host name at this node (DNS
 * rebinding), so that the browser treats the node as the same origin and lets the page read the
 * responses. The Origin and Host headers reveal both cases, because scripts cannot change them.
 * Non-browser clients send no Origin.
 */
record AllowedHosts(
    Set<String> allowed, Set<String> own, CompletableFuture<String> nameWithDomain) {
  /**
   * The names of Docker Compose and Kubernetes services, and others that public DNS cannot serve. A
   * web page on the internet cannot have such a name.
   */
  private static final Pattern SERVICE_NAME =
      Pattern.compile("[\\w-]+|[\\w.-]+\\.(svc|cluster\\.local|internal|localhost)");

  /**
   * Collects the names of a node.
   *
   * @param resolver runs DNS lookups, which may block
   */
  static AllowedHosts of(Settings settings, Executor resolver) {
    Stream<String> bound =
        Stream.of(
                Optional.of(settings.broker().tcpAddress()),
                Optional.of(settings.http().httpAddress()),
                settings.http().httpsAddress(),
                settings.lookup().lookupHttpAddress(),
                settings.console().consoleAddress(),
                Optional.of(settings.cluster().advertisedAddress()))
            .flatMap(Optional::stream)
            .map(Endpoint::host);
    Stream<String> named = Stream.of(Host.name(), settings.broker().broadcastAddress());
    return new AllowedHosts(
        lowerCase(settings.http().allowedHost().stream()),
        lowerCase(Stream.concat(bound, named)),
        CompletableFuture.supplyAsync(Host::nameWithDomain, resolver));
  }

  private static Set<String> lowerCase(Stream<String> names) {
    return names.map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet());
  }

  /** The error for a request sent to another host name; empty if the name belongs to this node. */
  Optional<HttpError> foreignHost(HttpRequest request) {
    String host = host(header(request, "host"));
    return host.isEmpty() || allowed.contains(host) || isOwn(host)
        ? Optional.empty()
        : Optional.of(
            new HttpError(
                403,
                "FOREIGN_HOST",
                ("%s is not a known name for this node; use its host name or IP address, or"
                        + " start it with --allowed-host=%s")
                    .formatted(host, host)));
  }

  /** The error for a cross-site request; empty for any other request. */
  Optional<HttpError> foreignPage(HttpRequest request) {
    String origin = header(request, "origin");
    String site = header(request, "sec-fetch-site");
    String page = origin.replaceFirst("^[\\w.+-]+://", "");
    boolean isOurs =
        site.isEmpty()
            ? origin.isEmpty() || page.equals(header(request, "host"))
            : site.equals("same-origin") || site.equals("none");
    return isOurs || allowed.contains(host(page))
        ? Optional.empty()
        : Optional.of(
            new HttpError(
                403,
                "FOREIGN_ORIGIN",
                "a web page on another site sent this request; to allow it, start this node"
                    + " with --allowed-host set to that site's name"));
  }

  /** Any IP address counts, such as that of a load balancer, because only names can be rebound. */
  private boolean isOwn(String host) {
    return own.contains(host)
        || SERVICE_NAME.matcher(host).matches()
        || host.equals(nameWithDomain.getNow("").toLowerCase(Locale.ROOT))
        || NetUtil.createByteArrayFromIpAddressString(host) != null;
  }

  /** The name in {@code host:port} or {@code [address]:port}. */
  private static String host(String authority) {
    return authority
        .replaceFirst(":\\d*$", "")
        .replaceAll("^\\[|]$|\\.$", "")
        .toLowerCase(Locale.ROOT);
  }

  private static String header(HttpRequest request, String name) {
    return request.getHeader(name).map(HttpHeader::value).orElse("");
  }
}
