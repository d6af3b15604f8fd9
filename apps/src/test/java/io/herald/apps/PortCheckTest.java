package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.node.PortCheck;
import io.herald.testkit.FreePort;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Starting Herald alongside a running nsqd must not touch nsqd's data directory. */
class PortCheckTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--tcp-address",
        "--http-address",
        "--lookup-tcp-address",
        "--lookup-http-address"
      })
  void aNodeWhosePortIsInUseWritesNothing(String flag) throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String address = "127.0.0.1:" + taken.getLocalPort();
      assertThatThrownBy(() -> new NodeUnderTest(directory, flag + "=" + address))
          .hasMessage(flag + ": cannot listen on " + address)
          .hasStackTraceContaining("Address already in use");
    }
    assertThat(directory).isEmptyDirectory();
  }

  @ParameterizedTest
  @CsvSource({"0, --cluster-address", "1, --cluster-address (the next port is for Raft)"})
  void aReplicatedNodeChecksBothClusterPorts(int next, String flag) throws Exception {
    int port = FreePort.pairOnLoopback().getPort();
    Settings settings =
        settings(
            "--store=replicated",
            "--cluster-address=127.0.0.1:" + port,
            "--cluster-seed=127.0.0.1:" + port,
            "--cluster-seed=127.0.0.1:1",
            "--cluster-seed=127.0.0.1:3");
    try (ServerSocket taken = new ServerSocket(port + next, 1, InetAddress.getLoopbackAddress())) {
      assertThatThrownBy(() -> PortCheck.reserve(settings))
          .hasMessage(flag + ": cannot listen on 127.0.0.1:" + taken.getLocalPort());
    }
  }

  @Test
  void twoSettingsOfOneNodeCannotShareAPort() {
    int port = FreePort.onLoopback().getPort();
    Settings settings = settings("--tcp-address=:" + port, "--http-address=127.0.0.1:" + port);
    assertThatThrownBy(() -> PortCheck.reserve(settings))
        .hasMessage(
            "--http-address: cannot listen on 127.0.0.1:%d, because --tcp-address uses that port",
            port);
  }

  @Test
  void aNodeThatWaitsForItsStoreKeepsOtherNodesOffItsPorts() {
    Settings settings = settings("--store=cassandra", "--tcp-address=" + FreePort.address());
    PortCheck waiting = PortCheck.reserve(settings);
    try (waiting) {
      assertThatThrownBy(() -> PortCheck.reserve(settings))
          .hasMessageStartingWith("--tcp-address: cannot listen on ");
    }
    PortCheck.reserve(settings).close();
  }

  private static Settings settings(String... flags) {
    Map<String, String> anyPort = new HashMap<>();
    for (String port : List.of("TCP", "HTTP", "LOOKUP_TCP", "LOOKUP_HTTP", "CONSOLE")) {
      anyPort.put("HERALD_" + port + "_ADDRESS", "127.0.0.1:0");
    }
    return SettingsLoader.load(List.of(flags), anyPort).settings();
  }

  @Test
  void aNodeBesideItsNsqlookupdIsToldWhatToDo() throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String address = "127.0.0.1:" + taken.getLocalPort();
      Settings settings =
          Settings.ofFlags(
              "--tcp-address=:0",
              "--http-address=:0",
              "--lookup-tcp-address=" + address,
              "--lookupd-tcp-address=" + address);
      assertThatThrownBy(() -> PortCheck.reserve(settings))
          .hasMessageContainingAll("Address already in use", "--lookup-http-address=,");
    }
  }
}
