package io.herald.apps.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.tools.StopSignals;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Supervises the nodes of {@code herald cluster local}, and reports what happens to them. */
final class LocalCluster {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final String ROW = "%-6s %-8s %-15s %-15s %-15s %s";

  /** A process killed by a signal exits with this code plus the signal number. */
  private static final int SIGNALED = 128;

  private enum Phase {
    STARTING,
    READY,
    /** Shutting down gracefully, to be started again. */
    RESTARTING,
    EXITED
  }

  private final List<LocalClusterNode> nodes;
  private final String secret;
  private final Path directory;
  private final String restartCommand;
  private final PrintStream out;
  private final Map<LocalClusterNode, Phase> phases = new LinkedHashMap<>();
  private boolean wasReady;
  private String leaders = "";

  LocalCluster(
      List<LocalClusterNode> nodes,
      String secret,
      Path directory,
      String restartCommand,
      PrintStream out) {
    this.nodes = nodes;
    this.secret = secret;
    this.directory = directory;
    this.restartCommand = restartCommand;
    this.out = out;
  }

  /**
   * Runs the nodes until a signal arrives.
   *
   * @throws IllegalStateException if a node fails before the cluster is ready for the first time
   */
  void run(StopSignals signals) throws IOException, InterruptedException {
    try {
      for (LocalClusterNode node : nodes) {
        Files.deleteIfExists(node.restartFile());
        start(node);
      }
      printAddresses();
      while (!signals.await(POLL_INTERVAL)) {
        for (LocalClusterNode node : nodes) {
          supervise(node);
        }
        if (!wasReady && phases.values().stream().allMatch(Phase.READY::equals)) {
          wasReady = true;
          printReady();
        }
        if (wasReady) {
          reportLeaders();
        }
      }
    } finally {
      killAll();
    }
    out.println();
    out.println("All nodes have stopped. Their data remains in " + directory + ".");
  }

  private void start(LocalClusterNode node) throws IOException {
    node.start(secret);
    phases.put(node, Phase.STARTING);
  }

  /**
   * Kills all nodes, because a graceful shutdown would wait for a quorum that is also shutting
   * down. This is safe, because acknowledged messages are already on disk.
   */
  private void killAll() throws IOException, InterruptedException {
    phases.keySet().forEach(node -> node.process().destroyForcibly());
    for (LocalClusterNode node : phases.keySet()) {
      node.process().waitFor();
      Files.deleteIfExists(node.pidFile());
    }
  }

  private void supervise(LocalClusterNode node) throws IOException {
    Phase phase = phases.get(node);
    boolean isAlive = node.process().isAlive();
    if (!isAlive && phase == Phase.RESTARTING) {
      start(node);
      report(node.name() + " is starting with PID " + node.process().pid());
    } else if (!isAlive && phase != Phase.EXITED) {
      onExited(node);
    } else if (Files.deleteIfExists(node.restartFile()) && phase != Phase.RESTARTING) {
      phases.put(node, Phase.RESTARTING);
      if (isAlive) {
        report(node.name() + " is shutting down for a restart");
        node.process().toHandle().destroy(); // Process.destroy would also close its stdin
      }
    } else if (phase == Phase.STARTING && node.isReady()) {
      phases.put(node, Phase.READY);
      if (wasReady) {
        report(node.name() + " is ready again");
      }
    }
  }

  private void onExited(LocalClusterNode node) throws IOException {
    phases.put(node, Phase.EXITED);
    Files.deleteIfExists(node.pidFile());
    int code = node.process().exitValue();
    if (code == 0 || code > SIGNALED) {
      report(node.name() + (code == 0 ? " has stopped" : " was killed"));
    } else {
      String failure =
          "%s exited with code %d. The last line of %s is: %s"
              .formatted(node.name(), code, node.log(), lastLine(node.log()));
      if (!wasReady) {
        throw new IllegalStateException(failure);
      }
      report(failure);
    }
    report("To restart it: " + restartCommand + (nodes.indexOf(node) + 1));
    if (phases.values().stream().filter(Phase.EXITED::equals).count() > nodes.size() / 2) {
      report("No quorum: the cluster is unavailable until two nodes are running");
      leaders = "";
    }
  }

  private static String lastLine(Path log) throws IOException {
    return new String(Files.readAllBytes(log), UTF_8)
        .lines()
        .reduce("", (last, line) -> line.isBlank() ? last : line);
  }

  /** Prints the Raft leaders if they have changed, but only once every group has a leader. */
  private void reportLeaders() throws IOException {
    Set<Integer> groups = new HashSet<>();
    Map<Integer, Long> terms = new HashMap<>();
    Map<Integer, String> leaderByGroup = new TreeMap<>();
    int responding = 0;
    for (LocalClusterNode node : nodes) {
      List<ReplicaSummary> replicas = node.process().isAlive() ? node.replicas() : List.of();
      responding += replicas.isEmpty() ? 0 : 1;
      for (ReplicaSummary replica : replicas) {
        int group = replica.group();
        groups.add(group);
        // A deposed leader may still report itself as leader, so the highest term wins.
        if (replica.role().equals("leader") && replica.term() > terms.getOrDefault(group, -1L)) {
          terms.put(group, replica.term());
          leaderByGroup.put(group, node.name());
        }
      }
    }
    String now =
        leaderByGroup.entrySet().stream()
            .filter(each -> each.getKey() != KeySpace.METADATA) // the metadata group has no topics
            .map(each -> "group " + each.getKey() + " on " + each.getValue())
            .collect(joining(", "));
    boolean isComplete = responding > nodes.size() / 2 && leaderByGroup.size() == groups.size();
    if (isComplete && !now.equals(leaders)) {
      leaders = now;
      report("Raft leaders: " + now);
    }
  }

  private void printAddresses() {
    out.println("Starting three replicated nodes, with data and logs in " + directory);
    out.println();
    out.println(ROW.formatted("NODE", "PID", "TCP", "HTTP", "LOOKUP HTTP", "CONSOLE"));
    for (LocalClusterNode node : nodes) {
      Settings settings = node.settings();
      out.println(
          ROW.formatted(
              node.name(),
              node.process().pid(),
              settings.broker().tcpAddress(),
              settings.http().httpAddress(),
              settings.lookup().lookupHttpAddress().map(Endpoint::toString).orElse(""),
              settings.console().consoleAddress().map(Endpoint::toString).orElse("")));
    }
    out.println();
    out.flush();
  }

  private void printReady() {
    Settings first = nodes.get(0).settings();
    String http = first.http().httpAddress().url("http");
    LocalClusterNode second = nodes.get(1);
    out.println("The cluster is ready. In another terminal, try:");
    out.println("  curl -d hello '" + http + "/pub?topic=greetings'");
    out.println("  curl '" + http + "/stats?topic=greetings'");
    first
        .console()
        .consoleAddress()
        .ifPresent(console -> out.println("or open the console at " + console.url("http") + "."));
    out.println();
    out.println("To let herald commands use any node that is up:");
    out.println("  export HERALD_SERVER=" + servers());
    out.println();
    out.println("To watch a failover, kill a node and then restart it:");
    out.println("  kill -9 $(cat " + second.pidFile() + ")");
    out.println("  " + restartCommand + 2);
    out.println();
    out.println("Give your clients the addresses of all nodes. Ctrl-C stops the cluster.");
    out.println();
    out.flush();
  }

  private String servers() {
    return nodes.stream()
        .map(node -> node.settings().http().httpAddress().toString())
        .collect(joining(","));
  }

  private void report(String event) {
    out.println("%tT %s".formatted(LocalTime.now(ZoneId.systemDefault()), event));
    out.flush();
  }
}
