package io.herald.http.route;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.common.http.BrowserCheck;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.http.response.HttpError;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/** Applies {@link BrowserCheck} to the requests of a node, with the names in its settings. */
record AllowedHosts(BrowserCheck browsers) {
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
    List<String> own =
        Stream.concat(bound, Stream.of(settings.broker().broadcastAddress())).toList();
    return new AllowedHosts(new BrowserCheck(settings.http().allowedHost(), own, resolver));
  }

  /** The error for a request sent to another host name; empty if the name belongs to this node. */
  Optional<HttpError> foreignHost(HttpRequest request) {
    return browsers.foreignHost(headers(request)).map(AllowedHosts::error);
  }

  /**
   * The error for a request from another site's page; empty for any other request.
   *
   * @param mayBeRebound whether such a page could use this node under its own host name
   */
  Optional<HttpError> foreignPage(HttpRequest request, boolean isLinkable, boolean mayBeRebound) {
    String method = request.method().value();
    return (mayBeRebound
            ? browsers.check(method, headers(request), isLinkable)
            : browsers.foreignPage(method, headers(request), isLinkable))
        .map(AllowedHosts::error);
  }

  private static BrowserCheck.Headers headers(HttpRequest request) {
    return name -> request.getHeader(name).map(HttpHeader::value);
  }

  private static HttpError error(BrowserCheck.Rejection rejection) {
    return new HttpError(403, rejection.code(), rejection.message());
  }
}
