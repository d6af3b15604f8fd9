package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** An auth server that sends the same configurable response to every request. */
final class AuthServer implements AutoCloseable {
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final HttpServer server;
  private volatile Answer answer = Answer.EVERYTHING;

  /** The response to send. */
  enum Answer {
    /** All topics, for a second. */
    EVERYTHING(
        "[{\"topic\":\".*\",\"channels\":[\".*\"],"
            + "\"permissions\":[\"publish\",\"subscribe\"]}]"),
    /** No authorizations. */
    NOTHING("[]"),
    /** 500. */
    FAILURE("");

    private final String authorizations;

    Answer(String authorizations) {
      this.authorizations = authorizations;
    }
  }

  AuthServer() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 100);
    server.createContext("/auth", this::handle);
    server.setExecutor(threads);
    server.start();
  }

  String address() {
    return "127.0.0.1:" + server.getAddress().getPort();
  }

  void answer(Answer next) {
    answer = next;
  }

  /** The bodies of all requests so far. */
  List<String> requests() {
    return requests;
  }

  private void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      Answer now = answer;
      requests.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
      String json =
          "{\"ttl\":1,\"identity\":\"ann\",\"identity_url\":\"\",\"authorizations\":"
              + now.authorizations
              + "}";
      byte[] body = json.getBytes(UTF_8);
      exchange.sendResponseHeaders(now == Answer.FAILURE ? 500 : 200, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
