package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.tools.pipe.Output;
import io.herald.tools.sink.OutputContract.Trouble;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;

/** The receivers of {@link OutputContract} for an output that uses HTTP. */
final class HttpReceiver implements OutputContract.Receiver {
  /** Finds the bodies of the messages in a request. */
  interface Decoder {
    List<String> messages(byte[] request) throws IOException;
  }

  private final Queue<String> stored = new ConcurrentLinkedQueue<>();
  private final HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 200);
  private final Function<String, Output> outputs;
  private final Decoder decoder;
  private final String success;
  private volatile Trouble trouble; // null once it has recovered
  private volatile boolean hasRefused;

  /** {@code outputs} creates the output for a URL; {@code success} is the body of a 200. */
  HttpReceiver(Trouble trouble, Function<String, Output> outputs, Decoder decoder, String success)
      throws IOException {
    this.trouble = trouble;
    this.outputs = outputs;
    this.decoder = decoder;
    this.success = success;
    server.createContext("/", this::respond);
    server.start();
  }

  private void respond(HttpExchange exchange) throws IOException {
    byte[] request = exchange.getRequestBody().readAllBytes();
    Trouble now = trouble;
    hasRefused = true;
    // An output can understand a 413, so the size limit is enforced in the less helpful way.
    if (now == Trouble.CLOSES
        || (now == Trouble.LIMITS_SIZE && request.length > OutputContract.SIZE_LIMIT)) {
      throw new IOException("the server closes the connection after an exception");
    }
    try (exchange) {
      List<String> messages = decoder.messages(request);
      exchange.getResponseHeaders().add("Connection", "close"); // avoids a delayed ACK
      if (now == Trouble.THROTTLES) {
        exchange.getResponseHeaders().add("Retry-After", "1");
        exchange.sendResponseHeaders(429, -1);
      } else if (messages.stream().anyMatch(each -> each.contains(OutputContract.POISON))) {
        exchange.sendResponseHeaders(400, -1);
      } else {
        stored.addAll(messages);
        exchange.sendResponseHeaders(200, 0);
        exchange.getResponseBody().write(success.getBytes(UTF_8));
      }
    }
  }

  @Override
  public Output output() {
    return outputs.apply("http://127.0.0.1:" + server.getAddress().getPort());
  }

  @Override
  public Collection<String> stored() {
    return List.copyOf(stored);
  }

  @Override
  public boolean hasRefused() {
    return hasRefused;
  }

  @Override
  public void recover() {
    trouble = null;
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
