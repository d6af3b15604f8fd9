package io.herald.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Only backups that are still being sent count toward the limit. */
@Tag("long")
class BackupLimitTest {
  private static final String REST = " HTTP/1.1\r\nHost: localhost\r\n\r\n";

  @Test
  void clientsThatResetTheirConnectionsDoNotLowerTheLimit() throws IOException {
    try (TestNode node = TestNode.start()) {
      for (int i = 0; i < 150; i++) {
        try (Socket client = send(node, ("GET /backup" + REST).repeat(6))) {
          client.getInputStream().skipNBytes(1 + 3L * i); // so it resets at various moments
        }
      }
      Await.until("four backups run at once", () -> acceptsBackups(node, 4));
    }
  }

  private static boolean acceptsBackups(TestNode node, int count) throws IOException {
    try (Socket client = send(node, "GET /backup?topic=endless" + REST)) {
      String status = new String(client.getInputStream().readNBytes(12), US_ASCII);
      return status.equals("HTTP/1.1 200") && (count == 1 || acceptsBackups(node, count - 1));
    }
  }

  private static Socket send(TestNode node, String requests) throws IOException {
    Socket client = new Socket(InetAddress.getLoopbackAddress(), node.port());
    client.setSoTimeout(Await.limitMillis());
    client.setSoLinger(true, 0);
    client.getOutputStream().write(requests.getBytes(US_ASCII));
    return client;
  }
}
