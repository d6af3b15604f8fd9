package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.apps.server.LocalClusterNode;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.node.PortCheck;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.yaml.snakeyaml.Yaml;

/** {@code herald cluster local}, and the Compose file for the same cluster. */
class LocalClusterTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String READY = "The cluster is ready. In another terminal, try:";

  @TempDir private Path directory;

  @Test
  @Tag("long")
  void aMessageSurvivesAFailoverAndTheNodesEndWithTheirSupervisor() throws Exception {
    int offset = freeOffset();
    List<ProcessHandle> nodes;
    try (Fork cluster = local("--port-offset=" + offset)) {
      awaitEvent(cluster, "Raft leaders: .*node1.*");
      assertThat(cluster.lines()).contains(READY).allMatch(line -> line.length() <= 80);
      assertThat(cluster.lines())
          .contains(
              "  export HERALD_SERVER=127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d"
                  .formatted(4151 + offset, 4251 + offset, 4351 + offset));
      assertThat(inProcess()).contains("a cluster is already running");
      try (NsqConnection publisher = NsqConnection.open(loopback(4150 + offset))) {
        publisher.pub("orders", "before the failover");
      }

      node(1).destroyForcibly();
      awaitEvent(cluster, "node1 was killed");
      awaitEvent(cluster, "Raft leaders: (group \\d on node[23](, )?){3}");
      assertThat(inProcess("--restart=1")).startsWith("Restarting node1.");
      awaitEvent(cluster, "node1 is ready again");
      try (NsqConnection consumer = NsqConnection.open(loopback(4350 + offset))) {
        consumer.sub("orders", "billing");
        consumer.rdy(1);
        assertThat(consumer.delivery().text()).isEqualTo("before the failover");
      }

      nodes = List.of(node(1), node(2), node(3));
      cluster.signal("TERM");
      assertThat(cluster.exitCode()).isZero();
      assertThat(nodes).noneMatch(ProcessHandle::isAlive);
    }
    try (Fork cluster = local()) { // the directory remembers the ports
      Await.until(() -> "a node has begun to start", LIMIT, () -> isOpen(4550 + offset));
      nodes = List.of(node(1), node(2), node(3));
      try {
        cluster.signal("KILL");
        // Where nothing reaps orphans, they remain in the process table.
        Await.until("the nodes exit with their supervisor", () -> areFree(offset));
      } finally {
        nodes.forEach(ProcessHandle::destroyForcibly);
      }
    }
  }

  @Test
  void aPortInUseIsReportedBeforeAnythingStarts() throws Exception {
    int offset = freeOffset();
    try (ServerSocket taken =
        new ServerSocket(4751 + offset, 1, InetAddress.getLoopbackAddress())) {
      assertThat(inProcess("--port-offset=" + offset))
          .startsWith("herald: cannot start node3: ")
          .contains("127.0.0.1:" + taken.getLocalPort(), "--port-offset");
    }
    assertThat(directory).isEmptyDirectory();
    assertThat(inProcess("--restart=2")).startsWith("herald: no cluster is running in ");
  }

  @Test
  void aDirectoryWithForeignFilesIsLeftAlone() throws Exception {
    Path shared = Files.createDirectory(directory.resolve("local-cluster"));
    Path foreign = Files.writeString(shared.resolve("node2.pid"), "4711");

    assertThat(inProcess("--port-offset=" + freeOffset()))
        .startsWith("herald: " + foreign + " does not belong to a local cluster");
    assertThat(shared.toFile().list()).containsExactly("node2.pid");
  }

  @Test
  void theComposeFileDescribesTheSameClusterAndPublishesItsPorts() throws IOException {
    Object yaml = new Yaml().load(Files.readString(Path.of("src/package/compose.yaml")));
    JsonNode services = new ObjectMapper().valueToTree(yaml).get("services");
    List<String> published = new ArrayList<>();
    services.at("/network/ports").forEach(ports -> published.add(ports.asText()));
    for (int number = 1; number <= LocalClusterNode.COUNT; number++) {
      Settings local = new LocalClusterNode(directory, number, 0, List.of()).settings();
      Settings composed = settings(services.get("node" + number));
      assertThat(composed.cluster()).isEqualTo(local.cluster());
      assertThat(composed.store()).isEqualTo(local.store());
      assertThat(composed.node().nodeName()).isEqualTo(local.node().nodeName());
      assertThat(composed.broker().broadcastAddress()).isEqualTo("127.0.0.1");
      assertThat(clientPorts(composed)).isEqualTo(clientPorts(local));
      for (int port : clientPorts(composed)) {
        assertThat(published).anyMatch(ports -> ports.matches("127.0.0.1:(.*" + port + ".*):\\1"));
      }
    }
  }

  private static Settings settings(JsonNode service) {
    List<String> command = new ArrayList<>();
    service.get("command").forEach(word -> command.add(word.asText()));
    Map<String, String> variables = new HashMap<>();
    service
        .get("environment")
        .properties()
        .forEach(each -> variables.put(each.getKey(), each.getValue().asText()));
    return SettingsLoader.load(command.subList(2, command.size()), variables).settings();
  }

  private static List<Integer> clientPorts(Settings settings) {
    return Stream.of(
            settings.broker().tcpAddress(),
            settings.http().httpAddress(),
            settings.lookup().lookupTcpAddress().orElseThrow(),
            settings.lookup().lookupHttpAddress().orElseThrow(),
            settings.console().consoleAddress().orElseThrow())
        .map(Endpoint::port)
        .toList();
  }

  /** An offset that puts all ports below those of {@link FreePort}. */
  private int freeOffset() {
    int offset = 6000 + FreePort.onLoopback().getPort() % 8000;
    return areFree(offset) ? offset : freeOffset();
  }

  private boolean areFree(int offset) {
    try {
      for (int number = 1; number <= LocalClusterNode.COUNT; number++) {
        LocalClusterNode node = new LocalClusterNode(directory, number, offset, List.of());
        PortCheck.reserveWithConsole(node.settings()).close();
      }
      return true;
    } catch (IllegalStateException taken) {
      return false;
    }
  }

  private Fork local(String... flags) throws IOException {
    return Fork.main(directory, Main.class, arguments(flags));
  }

  private String inProcess(String... flags) {
    List<String> all = new ArrayList<>(List.of(arguments(flags)));
    all.add("--data-path=" + directory.resolve("local-cluster"));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, UTF_8);
    HeraldCommand.run(Main.NODE, out, out, all.toArray(String[]::new));
    return bytes.toString(UTF_8);
  }

  private static String[] arguments(String... flags) {
    return Stream.concat(Stream.of("cluster", "local"), Stream.of(flags)).toArray(String[]::new);
  }

  private ProcessHandle node(int number) throws IOException {
    String pid = Files.readString(directory.resolve("local-cluster/node" + number + ".pid"));
    return ProcessHandle.of(Long.parseLong(pid.strip())).orElseThrow();
  }

  private static boolean isOpen(int port) {
    try (Socket socket = new Socket()) {
      socket.connect(loopback(port));
      return true;
    } catch (IOException closed) {
      return false;
    }
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }

  private static void awaitEvent(Fork cluster, String event) throws IOException {
    Await.until(
        event,
        LIMIT,
        () -> {
          assertThat(cluster.errors()).isEmpty();
          return cluster.lines();
        },
        lines -> lines.stream().anyMatch(line -> line.matches("[\\d:]{8} " + event)));
  }
}
