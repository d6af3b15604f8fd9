package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpRequest;
import io.herald.broker.auth.Caller;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.Responses;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The memory that a message query reserves while it runs. */
class QueryMemoryTest {
  @RegisterExtension static final TestNode node = TestNode.start();

  @Test
  void aResponseWithFullBodiesDoesNotRaiseTheReservationOfPreviews() {
    List<Long> reservedMebibytes = new CopyOnWriteArrayList<>();
    RouteTable routes =
        new RouteTable(node.runtime, node.gate)
            .addNow(
                MessageOperations.PEEK,
                exchange -> {
                  reservedMebibytes.add(node.runtime.memory().bytes() >> 20);
                  return Responses.binary(
                      new byte[exchange.queryOrEmpty("body").equals("full") ? 5 << 20 : 1]);
                });
    for (String body : List.of("full", "preview", "full")) {
      HttpRequest local =
          HttpRequest.GET("/channel/peek?topic=t&body=" + body)
              .addAttribute(HttpGate.ON_BEHALF, Caller.ANONYMOUS);
      routes.handle(local).toCompletableFuture().join();
    }
    assertThat(reservedMebibytes).containsExactly(10L, 10L, 20L);
  }
}
