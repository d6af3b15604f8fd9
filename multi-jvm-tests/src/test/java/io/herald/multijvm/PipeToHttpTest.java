package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** An HTTP server eventually accepts each message despite crashes, delays and rejections. */
@Tag("long")
class PipeToHttpTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final int ACCEPTED = 200;
  private static final int BUSY = 503;

  private final InetSocketAddress address = FreePort.onLoopback();
  private final Queue<String> accepted = new ConcurrentLinkedQueue<>();
  private volatile int status = ACCEPTED;
  private volatile Duration pause = Duration.ZERO;

  private HttpServer listen(ExecutorService threads) throws IOException {
    HttpServer server = HttpServer.create(address, 0);
    server.createContext("/", this::answer);
    server.setExecutor(threads);
    server.start();
    return server;
  }

  private void answer(HttpExchange request) throws IOException {
    try (request) {
      String body = new String(request.getRequestBody().readAllBytes(), UTF_8);
      Await.pass(pause);
      int given = status;
      if (given == ACCEPTED) {
        accepted.add(body);
      }
      request.sendResponseHeaders(given, -1);
    }
  }

  @Test
  void everyMessageIsAcceptedDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "http", "--http-client-request-timeout=5s"));
    words.add("--post=http://" + address.getHostString() + ":" + address.getPort() + "/");
    ExecutorService threads = Executors.newCachedThreadPool();
    HttpServer server = listen(threads);
    try (PipeProcess pipe = new PipeProcess(words)) {
      source.publish(0.2);
      source.awaitProgress();
      pipe.kill9();
      pipe.restart();
      source.publish(0.2);
      source.awaitProgress();
      server.stop(0); // breaks all connections
      source.publish(0.2);
      Await.pass(Duration.ofSeconds(1));
      server = listen(threads);
      source.awaitProgress();
      pause = Duration.ofMillis(500);
      source.publish(0.1);
      Await.pass(Duration.ofSeconds(1));
      pause = Duration.ZERO;
      status = BUSY;
      source.publish(0.1);
      Await.pass(Duration.ofSeconds(1));
      status = ACCEPTED;
      source.publish(1);
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
    } finally {
      server.stop(0);
      threads.shutdownNow();
    }
    PipeSource.check("the HTTP server", accepted);
    assertThat(source.dead()).isZero();
  }
}
