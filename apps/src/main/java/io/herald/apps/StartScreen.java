package io.herald.apps;

import io.herald.config.CassandraSettings;
import io.herald.config.ClusterSettings;
import io.herald.config.Durability;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpPort.Scheme;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** What {@code herald start} prints when the node is ready: addresses, store and warnings. */
final class StartScreen {
  /** The last line; scripts and tests wait for it. */
  static final String READY = "READY";

  private StartScreen() {}

  static List<String> lines(Settings settings, RunningNode node, List<String> warnings) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "Herald %s (Java %d, pid %d)"
            .formatted(
                HeraldVersion.HERALD_VERSION,
                Runtime.version().feature(),
                ProcessHandle.current().pid()));
    lines.add(line("node", settings.node().nodeName()));
    lines.add(line("data", settings.node().dataPath().toAbsolutePath().normalize()));
    lines.add(line("store", settings.store().store().name().toLowerCase(Locale.ROOT)));
    if (settings.store().store() == StoreSettings.Kind.CASSANDRA) {
      lines.add(line("cassandra", cassandra(settings.cassandra())));
    }
    lines.add(line("durability", durability(settings.store())));
    lines.add(line("transport", node.transport()));
    lines.add(line("TCP", node.tcp()));
    lines.add(line("HTTP", node.http()));
    node.https().ifPresent(https -> lines.add(line("HTTPS", https)));
    lines.add(line("lookup TCP", node.lookupTcp()));
    lines.add(lookup(HttpPort.LOOKUP.requirements(settings).scheme(), node.lookupHttp()));
    node.console()
        .map(console -> url(settings, console))
        .or(() -> closedConsole(settings))
        .ifPresent(console -> lines.add(line("console", console)));
    node.cluster().ifPresent(address -> lines.add(line("cluster", cluster(settings, address))));
    warnings.forEach(warning -> lines.add(line("warning", warning)));
    node.warnings().forEach(warning -> lines.add(line("warning", warning)));
    node.repairs().forEach(repair -> lines.add(line("repaired", repair)));
    lines.add(READY);
    return lines;
  }

  static String line(String label, Object value) {
    return String.format(Locale.ROOT, "  %-12s %s", label, value);
  }

  private static String lookup(Scheme scheme, Endpoint address) {
    return switch (scheme) {
      case HTTPS -> line("lookup HTTPS", address);
      case HTTPS_TO_CHANGE -> line("lookup HTTP", address + " (HTTPS for changes)");
      default -> line("lookup HTTP", address);
    };
  }

  /** Explains why the settings make the console inaccessible. */
  private static Optional<String> closedConsole(Settings settings) {
    HttpPort.Requirements required = HttpPort.CONSOLE.requirements(settings);
    return settings
        .console()
        .consoleAddress()
        .filter(address -> !required.isOpen())
        .map(address -> address + " is closed: " + required.closedBecause());
  }

  /** The URL for a browser on this machine. */
  private static String url(Settings settings, Endpoint console) {
    boolean isEverywhere = console.socketAddress().getAddress().isAnyLocalAddress();
    boolean isSecure = HttpPort.CONSOLE.requirements(settings).scheme() == Scheme.HTTPS;
    String scheme = isSecure ? "https://" : "http://";
    return scheme
        + (isEverywhere ? "localhost:" + console.port() : console)
        + settings.console().root().replaceFirst("^/$", "");
  }

  /** The ports for other nodes, and who can use them. */
  private static String cluster(Settings settings, Endpoint address) {
    boolean isReplicated = settings.store().store() == StoreSettings.Kind.REPLICATED;
    ClusterSettings cluster = settings.cluster();
    String users = "open to anyone who can reach it";
    if (cluster.isAuthenticated()) {
      users =
          "protected by "
              + (cluster.clusterTlsPath().isEmpty() ? "--cluster-secret" : "--cluster-tls-path");
    } else if (!address.isExternal()) {
      users = "open to anyone on this machine";
    }
    return address + (isReplicated ? " and " + (address.port() + 1) : "") + ", " + users;
  }

  private static String cassandra(CassandraSettings cassandra) {
    String addresses =
        cassandra.cassandra().stream().map(Endpoint::toString).collect(Collectors.joining(", "));
    return addresses + ", keyspace " + cassandra.cassandraKeyspace();
  }

  private static String durability(StoreSettings store) {
    if (store.store() == StoreSettings.Kind.CASSANDRA) {
      return "quorum (OK once a majority of Cassandra replicas has the message)";
    }
    return store.durability() == Durability.POWER
        ? "power (OK after fsync; survives power loss)"
        : "process (OK before fsync; survives kill -9, not power loss)";
  }
}
