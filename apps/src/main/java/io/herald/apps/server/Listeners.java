package io.herald.apps.server;

import static java.util.stream.Collectors.joining;

import io.herald.config.AuthSettings.Auth;
import io.herald.config.ClusterSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import io.herald.config.TlsSettings.ClientAuthPolicy;
import io.herald.config.TlsSettings.Required;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpPort.Scheme;
import io.herald.node.RunningNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The open ports of a node and what protects each, for the startup banner. */
record Listeners(Settings settings, RunningNode node) {
  private static final String TLS = "TLS";
  private static final String TLS_OPTIONAL = "TLS optional";
  private static final String NO_TLS = "no TLS";
  private static final String CERTIFICATE = "client certificate";

  /**
   * One open port.
   *
   * @param shown the address as the banner shows it
   * @param encryption whether its clients use TLS, as a phrase
   * @param credential what its clients must present; empty if anyone can use it
   */
  record Listener(
      String name, Endpoint address, String shown, String encryption, Optional<String> credential) {

    Listener(String name, Endpoint address, String encryption, Optional<String> credential) {
      this(name, address, address.toString(), encryption, credential);
    }

    String description() {
      return shown + " (" + encryption + ", " + credential.orElse("no authentication") + ")";
    }
  }

  List<Listener> all() {
    return Stream.of(
            Optional.of(tcp()),
            Optional.of(http("HTTP", node.http(), HttpPort.NSQD)),
            node.https().map(address -> http("HTTPS", address, HttpPort.NSQD_TLS)),
            node.lookupTcp()
                .map(address -> new Listener("lookup TCP", address, NO_TLS, Optional.empty())),
            node.lookupHttp().map(this::lookup),
            node.console().map(this::console),
            node.cluster().map(this::cluster))
        .flatMap(Optional::stream)
        .toList();
  }

  /** Warnings about settings that undermine the node's authentication, one line each. */
  List<String> warnings() {
    List<String> warnings = new ArrayList<>();
    Auth auth = settings.auth().auth();
    String open = external(each -> each.credential.isEmpty());
    if (tcp().credential.isPresent() && !open.isEmpty()) {
      warnings.add(
          "NSQ clients must authenticate, but anyone can bypass that through %s; %s"
              .formatted(
                  open,
                  auth == Auth.NONE
                      ? "add --auth=token, or bind each to 127.0.0.1"
                      : "admit only trusted machines there, or bind each to 127.0.0.1"));
    }
    String plain =
        external(each -> !each.encryption.equals(TLS) && each.credential.equals(fromFile()));
    if (auth == Auth.TOKEN && settings.tls().tlsRequired() != Required.TRUE && !plain.isEmpty()) {
      warnings.add(
          "tokens can cross the network unencrypted; set --tls-cert, --tls-key and --tls-required");
    }
    if (auth == Auth.CERTIFICATE && settings.tls().tlsRootCaFile().isEmpty()) {
      warnings.add(
          "--auth=certificate accepts certificates from any public CA; set --tls-root-ca-file to your own CA");
    }
    return warnings;
  }

  /** Lists, comma-separated, the externally reachable listeners that meet a condition. */
  private String external(Predicate<Listener> condition) {
    return all().stream()
        .filter(each -> each.address.isExternal() && condition.test(each))
        .map(each -> each.name + " " + each.address)
        .collect(joining(", "));
  }

  /** The credential that {@code --auth} requires on every client port; empty if none is needed. */
  private Optional<String> fromFile() {
    String servers = settings.auth().hasServers() ? " or auth server" : "";
    return switch (settings.auth().auth()) {
      case NONE -> Optional.empty();
      case TOKEN -> Optional.of("token" + servers);
      case CERTIFICATE -> Optional.of(CERTIFICATE + servers);
    };
  }

  private Listener tcp() {
    String offered = settings.tls().isEnabled() ? TLS_OPTIONAL : NO_TLS;
    return new Listener(
        "TCP",
        node.tcp(),
        settings.tls().tlsRequired() == Required.FALSE ? offered : TLS,
        fromFile()
            .or(() -> Optional.of("auth server").filter(any -> settings.auth().hasServers()))
            .or(() -> Optional.of(CERTIFICATE).filter(any -> settings.tls().verifiesClients())));
  }

  private Listener http(String name, Endpoint address, HttpPort port) {
    HttpPort.Requirements required = port.requirements(settings);
    if (required.scheme() == Scheme.HTTPS_ELSEWHERE) {
      return new Listener(name, address, NO_TLS, Optional.of("rejects every request"));
    }
    boolean isVerified = required.certificate() == ClientAuthPolicy.REQUIRE_VERIFY;
    return new Listener(
        name,
        address,
        switch (required.scheme()) {
          case HTTPS, HTTPS_TO_AUTHENTICATE -> TLS;
          case HTTP_OR_HTTPS -> TLS_OPTIONAL;
          case HTTPS_TO_CHANGE -> "TLS for changes";
          default -> NO_TLS;
        },
        fromFile().or(() -> Optional.of(CERTIFICATE).filter(any -> isVerified)));
  }

  private Listener lookup(Endpoint address) {
    return http(
        isHttps(HttpPort.LOOKUP) ? "lookup HTTPS" : "lookup HTTP", address, HttpPort.LOOKUP);
  }

  private boolean isHttps(HttpPort port) {
    Scheme scheme = port.requirements(settings).scheme();
    return scheme == Scheme.HTTPS || scheme == Scheme.HTTPS_TO_AUTHENTICATE;
  }

  /** The console's listener, shown as a URL that a browser on this machine can open. */
  private Listener console(Endpoint address) {
    Listener port = http("console", address, HttpPort.CONSOLE);
    boolean isEverywhere = address.socketAddress().getAddress().isAnyLocalAddress();
    String url =
        (isHttps(HttpPort.CONSOLE) ? "https://" : "http://")
            + (isEverywhere ? "localhost:" + address.port() : address)
            + settings.console().root().replaceFirst("^/$", "");
    String shown = isEverywhere ? url + " on " + address.host() : url;
    return new Listener(port.name, address, shown, port.encryption, port.credential);
  }

  private Listener cluster(Endpoint address) {
    boolean isReplicated = settings.store().store() == StoreSettings.Kind.REPLICATED;
    ClusterSettings cluster = settings.cluster();
    String flag = cluster.clusterTlsPath().isEmpty() ? "--cluster-secret" : "--cluster-tls-path";
    return new Listener(
        "cluster",
        address,
        address + (isReplicated ? " and " + (address.port() + 1) : ""),
        TLS,
        Optional.of(flag).filter(any -> cluster.isAuthenticated()));
  }
}
