package io.herald.config;

import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Rules that involve more than one setting. */
final class SettingRules {

  private static final String NEEDS_CERTIFICATE = "needs --tls-cert and --tls-key";

  private static final String CANNOT_JOIN =
      "cluster host names cannot contain _ or have a last label that starts with"
          + " a digit; use another name for the host, or its IP address";

  private final Settings settings;
  private final ClusterSettings cluster;
  private final Function<Setting<?>, LoadedSettings.Value> given;

  /** Creates the rules; {@code given} returns each setting's text and origin. */
  SettingRules(Settings settings, Function<Setting<?>, LoadedSettings.Value> given) {
    this.settings = settings;
    this.cluster = settings.cluster();
    this.given = given;
  }

  /** Throws a SettingException for the first violated rule. */
  void check() {
    checkCluster();
    checkReplication();
    if (cluster.clusterBindAddress().isPresent() && cluster.clusterAddress().isEmpty()) {
      throw reject(
          ClusterSettings.CLUSTER_BIND_ADDRESS,
          "also needs --cluster-address, which other nodes use to reach this one");
    }
    checkArchive();
    checkSecret();
    checkTls();
    checkAuth();
    checkLookup();
    if (settings.console().proxyGraphite() && settings.console().graphiteUrl().isEmpty()) {
      throw reject(ConsoleSettings.PROXY_GRAPHITE, "also needs --graphite-url");
    }
  }

  private void checkCluster() {
    if (cluster.advertisedAddress().host().matches("0\\.0\\.0\\.0|::|")) {
      throw reject(
          ClusterSettings.CLUSTER_ADDRESS,
          "must name a host or an IP address that the other nodes can connect to");
    }
    if (cluster.clusterSeed().stream().anyMatch(seed -> seed.port() == 0)) {
      throw reject(
          ClusterSettings.CLUSTER_SEED,
          "must be the --cluster-address of another node, with its port");
    }
    if (!cluster.clusterAddress().map(SettingRules::canJoin).orElse(true)) {
      throw reject(ClusterSettings.CLUSTER_ADDRESS, CANNOT_JOIN);
    }
    if (!cluster.clusterSeed().stream().allMatch(SettingRules::canJoin)) {
      throw reject(ClusterSettings.CLUSTER_SEED, CANNOT_JOIN);
    }
  }

  private void checkArchive() {
    ArchiveSettings archive = settings.archive();
    if (archive.isEnabled() && settings.store().store() == StoreSettings.Kind.CASSANDRA) {
      throw reject(
          ArchiveSettings.ARCHIVE,
          "needs the embedded or replicated store,"
              + " because Cassandra has no segment files to upload");
    }
    requireBucket(ArchiveSettings.ARCHIVE_ENDPOINT, archive.archiveEndpoint());
    requireBucket(ArchiveSettings.ARCHIVE_VIRTUAL_HOST, archive.archiveVirtualHost());
    requireBucket(ArchiveSettings.ARCHIVE_CHUNKED_ENCODING, archive.archiveChunkedEncoding());
    requireBucket(ArchiveSettings.ARCHIVE_SSE, archive.archiveSse());
    if (!archive.archiveSseKmsKey().isEmpty()
        && archive.archiveSse() != ArchiveSettings.Encryption.KMS) {
      throw reject(ArchiveSettings.ARCHIVE_SSE_KMS_KEY, "also needs --archive-sse=kms");
    }
    Path data = settings.node().dataPath().toAbsolutePath().normalize();
    if (archive.directory().filter(at -> at.startsWith(data) || data.startsWith(at)).isPresent()) {
      throw reject(
          ArchiveSettings.ARCHIVE,
          "must be outside the data directory and not contain it: " + data);
    }
  }

  private <T> void requireBucket(Setting<T> setting, T value) {
    if (!value.equals(setting.defaultValue()) && settings.archive().bucket().isEmpty()) {
      throw reject(setting, "also needs --archive=s3://bucket/prefix");
    }
  }

  private void checkSecret() {
    boolean isOpen = !cluster.isAuthenticated() && !cluster.clusterOpen();
    if (isOpen && cluster.listenAddress().isExternal()) {
      throw reject(
          ClusterSettings.CLUSTER_ADDRESS,
          "other machines can reach this port, so set HERALD_CLUSTER_SECRET to the"
              + " same value on all nodes (generate one with openssl rand -hex 16), or add"
              + " --cluster-open to allow unauthenticated access");
    }
  }

  private void checkReplication() {
    List<Endpoint> seeds = cluster.clusterSeed();
    if (settings.store().store() != StoreSettings.Kind.REPLICATED) {
      return;
    }
    if (seeds.isEmpty()) {
      throw reject(
          StoreSettings.STORE,
          "needs --cluster-seed: any running node to join a cluster, or three or more nodes,"
              + " including this one, to bootstrap a new one");
    }
    if (Set.copyOf(seeds).size() != seeds.size()) {
      throw reject(ClusterSettings.CLUSTER_SEED, "lists a node twice");
    }
    for (Endpoint seed : seeds) {
      Endpoint raft = seed.withPort(seed.port() + 1);
      if (seeds.contains(raft)) {
        throw reject(
            ClusterSettings.CLUSTER_SEED,
            "%s cannot be a seed, because the node at %s also uses that port, for Raft"
                .formatted(raft, seed));
      }
    }
    checkOwnAddress(seeds);
  }

  private void checkOwnAddress(List<Endpoint> seeds) {
    if (cluster.clusterAddress().isEmpty() && mayBecomeClear(seeds)) {
      throw new SettingException(
          "cannot tell yet which --cluster-seed is this node; set --cluster-address to specify it"
              + Endpoint.unresolvedAmong(seeds),
          settings);
    }
    if (cluster.clusterAddress().isEmpty()) {
      throw reject(
          StoreSettings.STORE,
          "needs --cluster-address, because it is not clear at which address the other nodes"
              + " can reach this one");
    }
    Endpoint own = cluster.advertisedAddress();
    if (own.port() == 0) {
      throw reject(ClusterSettings.CLUSTER_ADDRESS, "needs a fixed port with --store=replicated");
    }
    if (seeds.contains(own.withPort(own.port() + 1))
        || seeds.contains(own.withPort(own.port() - 1))) {
      throw reject(
          ClusterSettings.CLUSTER_ADDRESS,
          "overlaps with a seed, because each node also uses the next port, for Raft");
    }
  }

  /** Whether a later DNS lookup may show which seed is this machine. */
  private static boolean mayBecomeClear(List<Endpoint> seeds) {
    return !Endpoint.unresolvedAmong(seeds).isEmpty()
        || (seeds.size() >= OwnAddress.BOOTSTRAP_SEEDS
            && seeds.stream().filter(Endpoint::isHere).count() == 1);
  }

  /**
   * Whether Akka can use this address. Akka parses addresses with {@code java.net.URI} and drops
   * all messages to a host name that it rejects.
   */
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
      throw reject(TlsSettings.TLS_CERT, "also needs --tls-key");
    }
    if (tls.isEnabled()) {
      return;
    }
    if (!tls.tlsKey().isEmpty()) {
      throw reject(TlsSettings.TLS_KEY, "also needs --tls-cert");
    }
    if (tls.tlsClientAuthPolicy() != TlsSettings.ClientAuthPolicy.NONE) {
      throw reject(TlsSettings.TLS_CLIENT_AUTH_POLICY, NEEDS_CERTIFICATE);
    }
    if (tls.tlsRequired() != TlsSettings.Required.FALSE) {
      throw reject(TlsSettings.TLS_REQUIRED, NEEDS_CERTIFICATE);
    }
  }

  private void checkAuth() {
    AuthSettings.Auth auth = settings.auth().auth();
    boolean hasFile = !settings.auth().authFile().isEmpty();
    if (auth == AuthSettings.Auth.NONE && hasFile) {
      throw reject(AuthSettings.AUTH_FILE, "also needs --auth=token or --auth=certificate");
    }
    if (auth != AuthSettings.Auth.NONE && !hasFile) {
      throw reject(AuthSettings.AUTH, "also needs --auth-file");
    }
    if (auth != AuthSettings.Auth.NONE && settings.auth().adminOpen()) {
      throw reject(AuthSettings.ADMIN_OPEN, "cannot be combined with --auth");
    }
    if (auth != AuthSettings.Auth.NONE && !settings.auth().adminTokenFile().isEmpty()) {
      throw reject(
          AuthSettings.ADMIN_TOKEN_FILE,
          "cannot be combined with --auth; list a caller with the admin role in --auth-file");
    }
    if (auth == AuthSettings.Auth.CERTIFICATE && !settings.tls().verifiesClients()) {
      throw reject(
          AuthSettings.AUTH,
          "also needs --tls-client-auth-policy=require-verify, because an unverified certificate"
              + " does not identify its owner");
    }
  }

  private void checkLookup() {
    LookupSettings lookup = settings.lookup();
    if (lookup.lookupTcpAddress().isPresent() && lookup.lookupHttpAddress().isEmpty()) {
      throw reject(
          LookupSettings.LOOKUP_TCP_ADDRESS,
          "also needs --lookup-http-address, which registered nsqds query for channels");
    }
  }

  private SettingException reject(Setting<?> setting, String problem) {
    LoadedSettings.Value value = given.apply(setting);
    return new SettingException(
        "--%s=%s (%s): %s".formatted(value.key(), value.value(), value.origin(), problem));
  }
}
