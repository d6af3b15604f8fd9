package io.herald.apps.server;

import io.herald.config.AuthSettings;
import io.herald.config.CassandraSettings;
import io.herald.config.Durability;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Program;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import io.herald.http.server.HttpPort;
import io.herald.node.RunningNode;
import io.herald.node.StandaloneServer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** What {@code herald start} prints when the node is ready: addresses, store and warnings. */
public final class StartScreen {
  /** The last line; scripts and tests wait for it. */
  public static final String READY = "READY";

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
    Listeners listeners = new Listeners(settings, node);
    listeners.all().forEach(each -> lines.add(line(each.name(), each.description())));
    closedConsole(settings).ifPresent(console -> lines.add(line("console", console)));
    admin(settings).ifPresent(access -> lines.add(line("admin", access)));
    listeners.warnings().forEach(warning -> lines.add(line("warning", warning)));
    warnings.forEach(warning -> lines.add(line("warning", warning)));
    node.warnings().forEach(warning -> lines.add(line("warning", warning)));
    node.repairs().forEach(repair -> lines.add(line("repaired", repair)));
    lines.add(READY);
    return lines;
  }

  /** The lines of a standalone nsqlookupd or nsqadmin. */
  static List<String> lines(
      Program program, StandaloneServer.Running server, List<String> warnings) {
    List<String> lines =
        new ArrayList<>(List.of(versionLine(program), line("HTTP", server.http())));
    server.tcp().ifPresent(address -> lines.add(line("TCP", address)));
    warnings.forEach(warning -> lines.add(line("warning", warning)));
    lines.add(READY);
    return lines;
  }

  /** The version line. It starts with the same prefix as in NSQ, because scripts parse it. */
  public static String versionLine(Program program) {
    return "%s v%s (Herald %s, Java %s)"
        .formatted(
            program.word(),
            HeraldVersion.NSQ_VERSION,
            HeraldVersion.HERALD_VERSION,
            Runtime.version().feature());
  }

  static String line(String label, Object value) {
    return String.format(Locale.ROOT, "  %-12s %s", label, value);
  }

  /** Who may read stored messages and administer, unless {@code --auth} decides that. */
  private static Optional<String> admin(Settings settings) {
    if (settings.auth().auth() != AuthSettings.Auth.NONE) {
      return Optional.empty();
    }
    Path file = settings.auth().namedAdminTokenFile().orElse(settings.node().adminTokenFile());
    return Optional.of(
        settings.auth().adminOpen()
            ? "anyone who can reach a port (--admin-open)"
            : "this user on 127.0.0.1, or the token in " + file.toAbsolutePath().normalize());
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

  private static String cassandra(CassandraSettings cassandra) {
    String addresses =
        cassandra.cassandra().stream().map(Endpoint::toString).collect(Collectors.joining(", "));
    return addresses + ", keyspace " + cassandra.cassandraKeyspace();
  }

  private static String durability(StoreSettings store) {
    if (store.store() == StoreSettings.Kind.CASSANDRA) {
      return store.durability() == Durability.POWER
          ? "power (OK after fsync on a majority of Cassandra replicas; survives power loss)"
          : "process (OK once a majority of Cassandra replicas has the message, maybe before fsync)";
    }
    return store.durability() == Durability.POWER
        ? "power (OK after fsync; survives power loss)"
        : "process (OK before fsync; survives kill -9, not power loss)";
  }
}
