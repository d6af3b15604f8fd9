package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.HeraldVersion;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import io.netty.channel.unix.DomainDatagramSocketAddress;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.Socket;
import io.netty.channel.uring.IoUring;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URL;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Output and exit codes of {@code herald start} as a process. */
@Order(1)
class StartCommandTest {
  @TempDir private Path directory;

  @Test
  void theStartScreenSaysWhereToConnectAndEndsWithReady() throws Exception {
    try (Fork node = start("--durability=process", "--sync-every=5").awaitLine("READY")) {
      List<String> lines = node.lines();
      assertThat(lines.get(0)).startsWith("Herald " + HeraldVersion.HERALD_VERSION + " (Java ");
      assertThat(String.join("\n", lines))
          .containsPattern("(?m)^  data +" + directory.toRealPath() + "/data$")
          .containsPattern("(?m)^  store +embedded$")
          .containsPattern("(?m)^  durability +process ")
          .containsPattern("(?m)^  transport +nio$")
          .containsPattern("(?m)^  TCP +127\\.0\\.0\\.1:[1-9]\\d* \\(no TLS, no authentication\\)$")
          .containsPattern(
              "(?m)^  HTTP +127\\.0\\.0\\.1:[1-9]\\d* \\(no TLS, no authentication\\)$")
          .containsPattern(
              "(?m)^  lookup TCP +127\\.0\\.0\\.1:[1-9]\\d* \\(no TLS, no authentication\\)$")
          .containsPattern(
              "(?m)^  lookup HTTP +127\\.0\\.0\\.1:[1-9]\\d* \\(no TLS, no authentication\\)$")
          .containsPattern("(?m)^  warning +--sync-every has no effect \\(flag\\): ")
          .containsPattern("(?m)^  repaired +cut 17 bytes of a torn record off topic a$");
      assertThat(lines).last().isEqualTo("READY");
      assertThat(node.errors()).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void theStartScreenShowsWhatSpeaksTls() throws Exception {
    String[] secure = {
      "--tls-cert=c", "--tls-key=k", "--tls-required", "--auth=token", "--auth-file=f"
    };
    try (Fork node = start(secure).awaitLine("READY")) {
      assertThat(String.join("\n", node.lines()))
          .containsPattern("(?m)^  TCP +\\S+ \\(TLS, token\\)$")
          .containsPattern("(?m)^  HTTP +\\S+ \\(no TLS, rejects every request\\)$")
          .containsPattern("(?m)^  HTTPS +\\S+ \\(TLS, token\\)$")
          .containsPattern("(?m)^  lookup HTTPS +\\S+ \\(TLS, token\\)$");
    }
    try (Fork node = start("--auth-http-address=127.0.0.1:1").awaitLine("READY")) {
      assertThat(String.join("\n", node.lines()))
          .doesNotContain("HTTPS")
          .containsPattern(
              "(?m)^  console +127\\.0\\.0\\.1:4171 is closed: NSQ clients must AUTH ");
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  @Tag("long")
  void systemdIsNotifiedWhenTheNodeIsReadyAndWhenItStops() throws Exception {
    assertThat(toldSystemd()).containsExactly("READY=1", "STOPPING=1");
  }

  /**
   * Starts a node, stops it once it is ready, and returns the notifications that systemd received.
   */
  private List<String> toldSystemd() throws Exception {
    var unused = IoUring.isAvailable(); // loads the native library
    String path = directory.resolve("notify").toString();
    Socket systemd = Socket.newSocketDomainDgram();
    try {
      systemd.bind(new DomainSocketAddress(path));
      List<String> told = new ArrayList<>();
      try (Fork node = start(Map.of("NOTIFY_SOCKET", path))) {
        told.add(received(systemd));
        node.signal("TERM");
        assertThat(node.exitCode()).isZero();
        told.add(received(systemd));
      }
      return told;
    } finally {
      systemd.close();
    }
  }

  private static String received(Socket socket) throws IOException {
    ByteBuffer message = ByteBuffer.allocateDirect(100);
    DomainDatagramSocketAddress sender =
        Await.until(
            "systemd is told",
            () -> socket.recvFromDomainSocket(message, 0, message.capacity()),
            Objects::nonNull);
    return UTF_8.decode(message.limit(sender.receivedAmount())).toString();
  }

  @ParameterizedTest
  @ValueSource(strings = {"TERM", "INT", "HUP"})
  @Tag("long")
  void aSignalStopsTheNodeAndTheExitCodeIsZero(String signal) throws Exception {
    try (Fork node = start().awaitLine("READY")) {
      node.signal(signal);
      assertThat(node.exitCode()).isZero();
      assertThat(node.lines()).endsWith("READY", "stopping", "stopped");
    }
  }

  /** The parent is killed, as often happens to a test that hangs. */
  @Test
  @Tag("long")
  void aTestNodeExitsWithItsParentProcess() throws Exception {
    List<String> command = new ArrayList<>(List.of("sh", "-c", "\"$@\" & wait", "sh"));
    command.addAll(JavaCommand.shortLived());
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("start", "--test", "--log-level=warn"));
    Map<String, String> ofRealNode = Map.of("HERALD_STORE", "replicated");
    try (Fork program = Fork.start(directory, ofRealNode, command)) {
      String line = Await.until("it is ready", program::lines, lines -> !lines.isEmpty()).get(0);
      JsonNode addresses = new ObjectMapper().readTree(line);
      URL ping = new URL("http://" + addresses.path("http_address").asText() + "/ping");
      try (InputStream answer = ping.openStream()) {
        assertThat(answer.readAllBytes()).asString().isEqualTo("OK");
      }
      Path data = Path.of(addresses.path("data_path").asText());
      assertThat(data).isNotEmptyDirectory();
      ProcessHandle node = program.child().orElseThrow();
      program.signal("KILL");
      node.onExit().get(60, SECONDS);
      assertThat(data).doesNotExist();
    }
  }

  @Test
  @Tag("long")
  void aSignalDuringStartupExitsImmediately() throws Exception {
    try (Fork node = start("--node-name=slow-start").awaitLine("starting")) {
      node.signal("TERM");
      assertThat(node.exitCode()).isZero();
    }
  }

  @Test
  @Tag("long")
  void aSignalDrainsAStartingNodeThatAlreadyServesClients() throws Exception {
    try (Fork node = start("--node-name=serves-early").awaitLine("serving")) {
      node.signal("TERM");
      node.awaitLine("drained");
      assertThat(node.exitCode()).isZero();
    }
  }

  @Test
  @Tag("long")
  void aSecondSignalDoesNotWait() throws Exception {
    try (Fork node = start("--node-name=slow-stop", "--drain-timeout=10m").awaitLine("READY")) {
      node.signal("TERM");
      node.awaitLine("stopping").signal("TERM");
      assertThat(node.exitCode()).isEqualTo(130);
    }
  }

  /** A closed terminal's shell sends the signal again, and {@code --supervise} adds a SIGTERM. */
  @Test
  @Tag("long")
  void aClosedTerminalDoesNotCutTheStopShort() throws Exception {
    try (Fork node = start("--node-name=slow-stop", "--drain-timeout=10ms").awaitLine("READY")) {
      node.signal("HUP");
      node.awaitLine("stopping").signal("HUP");
      node.signal("TERM");
      assertThat(node.exitCode()).as("by the limit of the stop").isEqualTo(1);
    }
  }

  @Test
  @Tag("long")
  void aHungShutdownIsAbortedAfterTheDrainTimeout() throws Exception {
    try (Fork node = start("--node-name=slow-stop", "--drain-timeout=10ms").awaitLine("READY")) {
      node.signal("TERM");
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.errors())
          .containsExactly("herald: shutdown took longer than 1 s, exiting now");
    }
  }

  @Test
  @Tag("long")
  void anUnrequestedStopIsAFailure() throws Exception {
    try (Fork node = start("--node-name=dies")) {
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.lines()).contains("READY", "stopped");
    }
  }

  @Test
  @Tag("long")
  void aPortInUseIsReportedInOneLine() throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Fork node = start("--tcp-address=127.0.0.1:" + taken.getLocalPort())) {
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.errors()).containsExactly("herald: cannot start: Address already in use");
      assertThat(node.lines()).isEmpty();
    }
  }

  /** Libraries quote what they could not read, which may be messages. */
  @Test
  @Tag("long")
  void aLongReasonIsOneShortLine() throws Exception {
    try (Fork node = start("--node-name=quotes")) {
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.errors())
          .last()
          .satisfies(line -> assertThat(line).hasSizeLessThan(600).doesNotContain("\u001b"))
          .satisfies(line -> assertThat(line).startsWith("herald: cannot start: cannot read ? me"));
    }
  }

  private Fork start(String... flags) throws Exception {
    return start(Map.of(), flags);
  }

  private Fork start(Map<String, String> environment, String... flags) throws Exception {
    List<String> arguments = new ArrayList<>(List.of("start"));
    for (String server : List.of("tcp", "http", "https", "lookup-tcp", "lookup-http")) {
      arguments.add("--" + server + "-address=127.0.0.1:0");
    }
    arguments.addAll(List.of(flags));
    return Fork.main(directory, environment, SocketNode.class, arguments.toArray(String[]::new));
  }
}
