package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.testkit.Await;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A close cancels a waiting request and a half-close does not, with and without the fast path. */
class WaitingRequestTest {
  @RegisterExtension static final TestNode node = TestNode.start();

  private final CompletableFuture<Published> outcome = new CompletableFuture<>();

  @ParameterizedTest
  @ValueSource(strings = {"", "&key=k", "&cluster=false"})
  void aCloseCancelsIt(String options) throws Exception {
    publish(options).close();
    Await.until("it is canceled", () -> node.broker.latestCancellation.isCanceled());
    outcome.completeExceptionally(Cancellation.error());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "&key=k", "&cluster=false"})
  void aHalfCloseDoesNot(String options) throws Exception {
    try (Socket client = publish(options)) {
      client.shutdownOutput();
      assertThat(client.getInputStream().readNBytes(2))
          .asString(UTF_8)
          .as("probes")
          .isEqualTo("HT");
      assertThat(node.broker.latestCancellation.isCanceled()).isFalse();
      outcome.complete(new Published(1, false));
      assertThat(client.getInputStream().readAllBytes())
          .asString(UTF_8)
          .startsWith("TP/1.1 200 OK")
          .endsWith("\r\nOK");
    }
  }

  private Socket publish(String options) throws Exception {
    node.broker.gate.set(outcome);
    Socket client = node.probe().connect();
    String request = "POST /pub?topic=t%s HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx";
    client.getOutputStream().write(request.formatted(options).getBytes(UTF_8));
    Await.until("it waits", () -> node.broker.gate.get() == null);
    return client;
  }
}
