package io.herald.http.route;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.config.Endpoint;
import io.herald.config.Host;
import io.herald.config.Settings;
import io.herald.http.answer.HttpError;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The names by which browsers may know this node. A web page can send simple requests to any
 * address, on behalf of its visitor. It can even have a host name of its own point to this node
 * (DNS rebinding): then the browser takes the node for a part of the page's site, and lets the page
 * read the answers. The headers Origin and Host reveal both cases, because no script can change
 * them. Programs that are no browsers send no Origin.
 */
record OwnNames(Set<String> allowed, Set<String> own, CompletableFuture<String> nameWithDomain) {
  /**
   * Collects the names of a node.
   *
   * @param resolver may wait for DNS
   */
  static OwnNames of(Settings settings, Executor resolver) {
    Stream<String> bound =
        Stream.of(
                Optional.of(settings.broker().tcpAddress()),
                Optional.of(settings.http().httpAddress()),
                settings.http().httpsAddress(),
                Optional.of(settings.lookup().lookupHttpAddress()),
                settings.console().consoleAddress(),
                Optional.of(settings.cluster().announcedAddress()))
            .flatMap(Optional::stream)
            .map(Endpoint::host);
    Stream<String> named =
        Stream.of("localhost", Host.name(), settings.broker().broadcastAddress());
    return new OwnNames(
        lowerCase(settings.http().allowedHost().stream()),
        lowerCase(Stream.concat(bound, named)),
        CompletableFuture.supplyAsync(Host::nameWithDomain, resolver));
  }

  private static Set<String> lowerCase(Stream<String> names) {
    return names.map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet());
  }

  /** The refusal of a request that was sent to another name; empty if the name is the node's. */
  Optional<HttpError> foreignHost(HttpRequest request) {
    String host = host(header(request, "host"));
    return host.isEmpty() || allowed.contains(host) || isOwn(host)
        ? Optional.empty()
        : Optional.of(
            new HttpError(
                403,
                "FOREIGN_HOST",
                ("%s is not known as a name of this node; use its host name or IP address, or start"
                        + " it with --allowed-host=%s")
                    .formatted(host, host)));
  }

  /** The refusal of a request by a page of another site; empty if there is no such page. */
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
                "a web page of another site sent this request; to allow that, start this node with"
                    + " --allowed-host and the name of that site"));
  }

  private boolean isOwn(String host) {
    return own.contains(host)
        || host.equals(nameWithDomain.getNow("").toLowerCase(Locale.ROOT))
        || isAddressOfThisMachine(host);
  }

  private static boolean isAddressOfThisMachine(String host) {
    byte[] bytes = NetUtil.createByteArrayFromIpAddressString(host);
    if (bytes == null) {
      return false;
    }
    try {
      InetAddress address = InetAddress.getByAddress(bytes);
      return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
    } catch (IOException unknown) {
      return false;
    }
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
