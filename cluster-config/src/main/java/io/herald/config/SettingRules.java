package io.herald.config;

import io.herald.protocol.text.GoDuration;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Rules that involve more than one setting. */
final class SettingRules {
  /** With --store=replicated. */
  private static final int NODES_MIN = 3;

  private static final String NEEDS_CERTIFICATE = "needs --tls-cert and --tls-key";

  private static final String CANNOT_JOIN =
      "nodes cannot reach each other by a host name that contains _, or whose last part begins with"
          + " a digit; use another name of the host, or its IP address";

  private final Settings settings;
  private final ClusterSettings cluster;
  private final Function<Setting<?>, LoadedSettings.Value> given;

  /** Rules for settings, of which {@code given} knows the texts and origins. */
  SettingRules(Settings settings, Function<Setting<?>, LoadedSettings.Value> given) {
    this.settings = settings;
    this.cluster = settings.cluster();
    this.given = given;
  }

  /** Throws a SettingException for the first rule that is broken. */
  void check() {
    checkCluster();
    checkCopies();
    if (cluster.clusterBindAddress().isPresent() && cluster.clusterAddress().isEmpty()) {
      throw refuse(
          ClusterSettings.CLUSTER_BIND_ADDRESS,
          "also needs --cluster-address, by which other nodes reach this one");
    }
    checkSecret();
    checkTls();
    checkHttpAuth();
    if (settings.console().proxyGraphite() && settings.console().graphiteUrl().isEmpty()) {
      throw refuse(ConsoleSettings.PROXY_GRAPHITE, "also needs --graphite-url");
    }
    BrokerSettings broker = settings.broker();
    if (broker.minOutputBufferTimeout().compareTo(broker.maxOutputBufferTimeout()) > 0) {
      throw refuse(
          BrokerSettings.MIN_OUTPUT_BUFFER_TIMEOUT,
          "must be at most max-output-buffer-timeout, which is "
              + GoDuration.format(broker.maxOutputBufferTimeout()));
    }
  }

  private void checkCluster() {
    if (cluster.announcedAddress().host().matches("0\\.0\\.0\\.0|::|")) {
      throw refuse(
          ClusterSettings.CLUSTER_ADDRESS,
          "must name a host or an IP address that the other nodes can connect to");
    }
    if (cluster.clusterSeed().stream().anyMatch(seed -> seed.port() == 0)) {
      throw refuse(
          ClusterSettings.CLUSTER_SEED,
          "must be the --cluster-address of another node, with its port");
    }
    if (!cluster.clusterAddress().map(SettingRules::canJoin).orElse(true)) {
      throw refuse(ClusterSettings.CLUSTER_ADDRESS, CANNOT_JOIN);
    }
    if (!cluster.clusterSeed().stream().allMatch(SettingRules::canJoin)) {
      throw refuse(ClusterSettings.CLUSTER_SEED, CANNOT_JOIN);
    }
  }

  private void checkSecret() {
    boolean isOpen = !cluster.isClosed() && !cluster.clusterOpen();
    if (isOpen && cluster.listenAddress().isForOtherMachines()) {
      throw refuse(
          ClusterSettings.CLUSTER_ADDRESS,
          "other machines can reach this port, so set HERALD_CLUSTER_SECRET, the same on all nodes"
              + " (openssl rand -hex 16 makes a good one), or add --cluster-open to let everybody in");
    }
  }

  private void checkCopies() {
    List<Endpoint> seeds = cluster.clusterSeed();
    if (settings.store().store() != StoreSettings.Kind.REPLICATED) {
      return;
    }
    int nodes = Set.copyOf(seeds).size();
    if (nodes != seeds.size()
        || nodes < NODES_MIN
        || nodes > ClusterSettings.REPLICATED_NODES_MAX) {
      throw refuse(
          StoreSettings.STORE,
          "needs three to nine different --cluster-seed: the nodes that keep the copies, this one"
              + " included");
    }
    if (cluster.clusterAddress().isEmpty() && mayBecomeClear(seeds)) {
      throw new SettingException(
          "it is not clear yet which --cluster-seed this node is, unless --cluster-address says so"
              + Endpoint.unknownAmong(seeds),
          true);
    }
    if (!seeds.contains(cluster.announcedAddress())) {
      throw refuse(
          StoreSettings.STORE,
          "needs --cluster-address, because it is not clear which --cluster-seed this node is");
    }
  }

  /** Whether a later DNS lookup may show which seed is this machine. */
  private static boolean mayBecomeClear(List<Endpoint> seeds) {
    return !Endpoint.unknownAmong(seeds).isEmpty()
        || seeds.stream().filter(Endpoint::isHere).count() == 1;
  }

  /** Akka reads addresses with Java's URI class, and drops every message to a name it refuses. */
  private static boolean canJoin(Endpoint node) {
    try {
      return new URI("akka://herald@" + node).getHost() != null;
    } catch (URISyntaxException broken) {
      return false;
    }
  }

  private void checkTls() {
    TlsSettings tls = settings.tls();
    if (tls.isEnabled() && tls.tlsKey().isEmpty()) {
      throw refuse(TlsSettings.TLS_CERT, "also needs --tls-key");
    }
    if (tls.isEnabled()) {
      return;
    }
    if (!tls.tlsKey().isEmpty()) {
      throw refuse(TlsSettings.TLS_KEY, "also needs --tls-cert");
    }
    if (tls.tlsClientAuthPolicy() != TlsSettings.ClientAuthPolicy.NONE) {
      throw refuse(TlsSettings.TLS_CLIENT_AUTH_POLICY, NEEDS_CERTIFICATE);
    }
    if (tls.tlsRequired() != TlsSettings.Required.FALSE) {
      throw refuse(TlsSettings.TLS_REQUIRED, NEEDS_CERTIFICATE);
    }
  }

  private void checkHttpAuth() {
    HttpSettings http = settings.http();
    if (http.httpAuth() == HttpSettings.Auth.NONE) {
      return;
    }
    if (http.httpAuthFile().isEmpty()) {
      throw refuse(HttpSettings.HTTP_AUTH, "also needs --http-auth-file");
    }
    boolean verified =
        settings.tls().tlsClientAuthPolicy() == TlsSettings.ClientAuthPolicy.REQUIRE_VERIFY;
    if (http.httpAuth() == HttpSettings.Auth.CERTIFICATE && !verified) {
      throw refuse(
          HttpSettings.HTTP_AUTH,
          "also needs --tls-client-auth-policy=require-verify, because an unverified certificate"
              + " does not identify its owner");
    }
  }

  private SettingException refuse(Setting<?> setting, String problem) {
    LoadedSettings.Value value = given.apply(setting);
    return new SettingException(
        "--%s=%s (%s): %s".formatted(value.key(), value.value(), value.origin(), problem));
  }
}
