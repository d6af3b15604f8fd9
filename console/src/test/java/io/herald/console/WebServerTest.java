package io.herald.console;

import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpServer;
import io.herald.common.http.WebClient;
import io.herald.testkit.Await;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** Misbehaving servers. */
class WebServerTest {
  @Test
  void timesOutIfAServerHangsAfterItsHeaders() throws Exception {
    HttpServer hanging =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    hanging.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, 10);
          exchange.getResponseBody().flush();
        });
    hanging.start();
    try {
      String url = "http://127.0.0.1:" + hanging.getAddress().getPort();
      var client =
          new WebClient(WebClient.Servers.NODES, null, null, Duration.ofSeconds(2), Runnable::run);
      WebServer server = new WebServer(() -> client, url, Duration.ofSeconds(2));
      // If the headers are late, the request fails with another exception.
      Await.until(
          "the body times out",
          () ->
              catchThrowable(() -> server.get("/").toCompletableFuture().get(30, TimeUnit.SECONDS)),
          failure -> failure.getCause() instanceof TimeoutException);
    } finally {
      hanging.stop(0);
    }
  }
}
