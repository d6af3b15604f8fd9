package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.tools.pipe.HostPort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import org.junit.jupiter.api.Test;

class MetricsServerTest {
  @Test
  void aScraperMayUseAnyHostNameButABrowserMayNot() throws IOException {
    int port = FreePort.onLoopback().getPort();
    MetricsServer server = new MetricsServer(new HostPort("127.0.0.1", port));
    try (server) {
      assertThat(get(port, "User-Agent: Prometheus/3.0")).startsWith("HTTP/1.1 200");
      assertThat(get(port, "Accept-Language: en")).startsWith("HTTP/1.1 403");
    }
  }

  private static String get(int port, String header) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      String head = "GET /metrics HTTP/1.1\r\nHost: page.example\r\nConnection: close\r\n";
      socket.getOutputStream().write((head + header + "\r\n\r\n").getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }
}
