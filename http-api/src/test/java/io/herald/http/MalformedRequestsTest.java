package io.herald.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Any input gets a status code or a closed connection, and only rejections are logged. */
@Isolated("reads the whole log")
class MalformedRequestsTest {
  private static final long SEED = 20261121;
  private static final int CLIENTS = 4;
  private static final int REQUESTS_EACH = Volume.of(250, 5_000);
  private static final int SILENCE_MILLIS = 20_000;

  @Test
  void malformedRequestsGetAResponseOrAreClosed() throws Exception {
    ExecutorService clients = Executors.newFixedThreadPool(CLIENTS);
    try (CapturedLog log = CapturedLog.all();
        TestNode node = TestNode.start("--max-body-size=2000", "--max-msg-size=1000")) {
      node.broker.remembers = false;
      List<Callable<Integer>> work = new ArrayList<>();
      for (int client = 0; client < CLIENTS; client++) {
        long seed = SEED + client;
        work.add(() -> sendAll(node.port(), seed));
      }
      int answered = 0;
      for (Future<Integer> done : clients.invokeAll(work)) {
        answered += done.get(5, TimeUnit.MINUTES);
      }
      assertThat(answered).isGreaterThan(CLIENTS * REQUESTS_EACH / 2);
      assertThat(node.probe().get("/ping").text()).isEqualTo("OK");
      assertThat(log.events())
          .filteredOn(event -> event.getLevel().isGreaterOrEqual(Level.WARN))
          .allMatch(event -> event.getLoggerName().equals(Rejections.class.getName()));
    } finally {
      clients.shutdownNow();
    }
  }

  @Test
  void aHeadThatIsTooLargeOnlyWhileMemoryIsLowCanBeRetried() throws Exception {
    String head = "GET /ping HTTP/1.1\r\nHost: h\r\nce-a: ";
    long bytes = HeapBudget.CLIENTS.bytesMax() / 10 * 9;
    try (TestNode node = TestNode.start()) {
      byte[] tooLarge = (head + "x".repeat(65_537 - head.length())).getBytes(ISO_8859_1);
      assertThat(new String(exchange(node.port(), tooLarge), ISO_8859_1))
          .startsWith("HTTP/1.1 431");
      HeapBudget.CLIENTS.add(bytes);
      try {
        byte[] large = (head + "x".repeat(30_000) + "\r\n\r\n").getBytes(ISO_8859_1);
        assertThat(new String(exchange(node.port(), large), ISO_8859_1)).startsWith("HTTP/1.1 503");
      } finally {
        HeapBudget.CLIENTS.add(-bytes);
      }
    }
  }

  /** Returns how many requests got a response rather than just a closed connection. */
  private static int sendAll(int port, long seed) throws IOException {
    RandomRequest requests = new RandomRequest(seed);
    int answered = 0;
    for (int i = 0; i < REQUESTS_EACH; i++) {
      byte[] request = requests.next();
      String answer = new String(exchange(port, request), ISO_8859_1);
      if (!answer.isEmpty()) {
        answered++;
        assertThat(answer)
            .as("request %d of seed %d: %s", i, seed, new String(request, ISO_8859_1))
            .matches("(?s)HTTP/1\\.[01] [1-5]\\d\\d .*")
            .doesNotContainPattern("Exception|\\tat |HTTP/1\\.1 5(?!03|05)");
      }
    }
    return answered;
  }

  private static byte[] exchange(int port, byte[] request) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      socket.setSoTimeout(SILENCE_MILLIS);
      InputStream in = socket.getInputStream();
      try {
        socket.getOutputStream().write(request);
        socket.shutdownOutput();
      } catch (SocketException closedAlready) {
        return new byte[0];
      }
      return readToEnd(in);
    }
  }

  private static byte[] readToEnd(InputStream in) throws IOException {
    try {
      return in.readAllBytes();
    } catch (SocketException reset) {
      return new byte[0];
    }
  }
}
