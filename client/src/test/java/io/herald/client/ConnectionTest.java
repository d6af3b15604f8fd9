package io.herald.client;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.protocol.frame.FrameEncoder;
import io.herald.testkit.Await;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** The handshake with a broker. */
class ConnectionTest {
  @Test
  void aBrokerThatDeclinesTlsIsNotUsed() throws Exception {
    ClientSettings settings = ClientSettings.DEFAULTS.with("tls_v1", "true");
    try (var broker = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      broker.setSoTimeout(Await.limitMillis());
      var opening =
          new FutureTask<>(() -> Connection.open("127.0.0.1:" + broker.getLocalPort(), settings));
      new Thread(opening).start();
      try (Socket client = broker.accept()) {
        client.getOutputStream().write(FrameEncoder.response("{}"));

        assertThatThrownBy(opening::get).hasMessageContaining("does not offer TLS");
      }
    }
  }
}
