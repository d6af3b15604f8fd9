package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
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
}
