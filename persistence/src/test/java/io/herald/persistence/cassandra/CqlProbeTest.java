package io.herald.persistence.cassandra;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Errors for addresses where no Cassandra responds. Tests against a real server are in
 * multi-jvm-tests.
 */
class CqlProbeTest {
  @Test
  void anUnknownHostIsReported() {
    assertThat(CqlProbe.problem(InetSocketAddress.createUnresolved("missing.invalid", 9042)))
        .contains("unknown host missing.invalid");
  }

  @Test
  void aClosedPortIsReported() throws IOException {
    try (var bound = new Socket()) { // reserves the port
      bound.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      assertThat(CqlProbe.problem((InetSocketAddress) bound.getLocalSocketAddress()))
          .contains("Connection refused");
    }
  }

  @Test
  void aServerWithAnotherProtocolIsRejected() throws Exception {
    assertThat(problemOfServerThatSays("HTTP/1.1 400 Bad Request\r\n\r\n"))
        .contains("it does not speak CQL");
    assertThat(problemOfServerThatSays("")).contains("it closed the connection");
  }

  @Test
  void aServerThatSupportsCqlHasNoProblem() throws Exception {
    assertThat(problemOfServerThatSays("\u0004\0\0\0\u0006\0\0\0\0")).isEmpty();
  }

  private static Optional<String> problemOfServerThatSays(String answer) throws IOException {
    try (FixedResponseServer server = new FixedResponseServer(answer)) {
      return CqlProbe.problem(server.address());
    }
  }
}
