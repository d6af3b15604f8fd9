package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.Volume;
import io.herald.testkit.tls.KeyKind;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Random, truncated or corrupted handshakes are closed, leaving at most one log line per second.
 */
@Isolated("reads the whole log")
@Tag("long")
class BrokenHandshakesTest {
  private static final long SEED = 20261123;
  private static final int CLIENTS = 4;
  private static final int HANDSHAKES_EACH = Volume.of(100, 2_500);
  private static final int SILENCE_MILLIS = 20_000;

  @TempDir private Path directory;

  @Test
  void brokenHandshakesLeaveNothingBehind() throws Exception {
    ExecutorService clients = Executors.newFixedThreadPool(CLIENTS);
    Tls tls = new Tls(directory, KeyKind.EC_P256);
    try (CapturedLog log = CapturedLog.all();
        TestNode node = TestNode.start(tls.flags("--first-command-timeout=500ms"))) {
      byte[] hello = clientHello(tls);
      List<Callable<Integer>> work = new ArrayList<>();
      for (int client = 0; client < CLIENTS; client++) {
        Random random = new Random(SEED + client);
        work.add(() -> breakAll(node.securePort(), hello, random));
      }
      for (Future<Integer> done : clients.invokeAll(work)) {
        assertThat(done.get(5, TimeUnit.MINUTES)).isEqualTo(HANDSHAKES_EACH);
      }
      Await.until(
          "all connections are closed",
          () -> node.broker.stats().connectionCounters().open(),
          open -> open == 0);
      Await.until("a good one is answered", tls.probe(node)::answersPing);
      assertThat(log.events())
          .as("seed %d", SEED)
          .filteredOn(event -> event.getLevel().isGreaterOrEqual(Level.WARN))
          .allMatch(event -> event.getThrowableProxy() == null)
          .extracting(ILoggingEvent::getFormattedMessage)
          .allMatch(line -> line.startsWith("client 127.0.0.1:"));
    } finally {
      clients.shutdownNow();
    }
  }

  /** Returns how many connections were closed in time. */
  private static int breakAll(int port, byte[] hello, Random random) throws IOException {
    int closed = 0;
    byte[] sink = new byte[16 << 10];
    for (int i = 0; i < HANDSHAKES_EACH; i++) {
      try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
        socket.setSoTimeout(SILENCE_MILLIS);
        try {
          socket.getOutputStream().write(broken(hello, random));
          if (random.nextInt(100) > 0) {
            socket.shutdownOutput();
          }
          while (socket.getInputStream().read(sink) >= 0) {
            // an alert, or its own hello
          }
        } catch (java.net.SocketException reset) {
          // closed as well
        }
        closed++;
      }
    }
    return closed;
  }

  private static byte[] broken(byte[] hello, Random random) {
    byte[] bytes = hello.clone();
    switch (random.nextInt(4)) {
      case 0 -> random.nextBytes(bytes);
      case 1 -> bytes = Arrays.copyOf(bytes, random.nextInt(bytes.length));
      case 2 -> bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
      default -> {
        bytes = Arrays.copyOf(bytes, bytes.length + random.nextInt(2000));
        for (int at = hello.length; at < bytes.length; at++) {
          bytes[at] = (byte) random.nextInt();
        }
      }
    }
    return bytes;
  }

  private static byte[] clientHello(Tls tls) throws SSLException {
    SSLEngine engine = tls.authority.clientContext().createSSLEngine();
    engine.setUseClientMode(true);
    ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    engine.wrap(ByteBuffer.allocate(0), hello);
    return Arrays.copyOf(hello.array(), hello.position());
  }
}
