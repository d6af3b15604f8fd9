package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * An nsqlookupd with one registered nsqd, whose HTTP endpoints fail on demand. It acknowledges and
 * ignores registrations.
 */
final class FakeNsqlookupd implements AutoCloseable {
  /** The status for {@link #fail} that leaves requests without a response. */
  static final int HANG = 0;

  private static final int MAGIC_BYTES = 4;

  private record Topic(boolean isPaused, Map<String, Boolean> pausedByChannel) {}

  private final ServerSocket tcp = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final HttpServer http =
      HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
  private final Map<String, Topic> topics = new ConcurrentHashMap<>();
  private final Map<String, Integer> failures = new ConcurrentHashMap<>();
  private final Map<String, Integer> requestCounts = new ConcurrentHashMap<>();

  /** Starts it on free loopback ports. */
  FakeNsqlookupd() throws IOException {
    http.createContext("/", this::respond);
    http.start();
    inBackground(this::accept);
  }

  /** The value for {@code --lookupd-tcp-address}. */
  String tcpAddress() {
    return "127.0.0.1:" + tcp.getLocalPort();
  }

  /** Gives the nsqd a topic with these channels. */
  void has(String topic, boolean isPaused, Map<String, Boolean> pausedByChannel) {
    topics.put(topic, new Topic(isPaused, pausedByChannel));
  }

  /** Makes {@code /channels}, {@code /lookup} or {@code /stats} return a status, or hang. */
  void fail(String path, int status) {
    failures.put(path, status);
  }

  /** Ends all failures. */
  void recover() {
    failures.clear();
  }

  int requestCount(String path) {
    return requestCounts.getOrDefault(path, 0);
  }

  private void respond(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath();
    int status = failures.getOrDefault(path, 200);
    requestCounts.merge(path, 1, Integer::sum);
    if (status == HANG) {
      return;
    }
    String name = exchange.getRequestURI().getQuery().replaceFirst(".*topic=([^&]*).*", "$1");
    byte[] body =
        json(path, name, topics.getOrDefault(name, new Topic(false, Map.of()))).getBytes(UTF_8);
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  private String json(String path, String name, Topic topic) {
    Map<String, Boolean> channels = topic.pausedByChannel();
    return switch (path) {
      case "/channels" ->
          channels.keySet().stream()
              .map(channel -> '"' + channel + '"')
              .collect(joining(",", "{\"channels\":[", "]}"));
      case "/lookup" -> "{\"producers\":[" + identity() + "]}";
      default ->
          "{\"topics\":[{\"topic_name\":\"%s\",\"paused\":%s,\"channels\":[%s]}]}"
              .formatted(
                  name,
                  topic.isPaused(),
                  channels.entrySet().stream()
                      .map(
                          it ->
                              "{\"channel_name\":\"%s\",\"paused\":%s}"
                                  .formatted(it.getKey(), it.getValue()))
                      .collect(joining(",")));
    };
  }

  private String identity() {
    return "{\"broadcast_address\":\"127.0.0.1\",\"http_port\":"
        + http.getAddress().getPort()
        + "}";
  }

  private void accept() {
    try {
      while (true) {
        Socket socket = tcp.accept();
        inBackground(() -> acknowledge(socket));
      }
    } catch (IOException closed) {
      // The test is over.
    }
  }

  private void acknowledge(Socket socket) {
    try (socket) {
      DataInputStream in = new DataInputStream(socket.getInputStream());
      DataOutputStream out = new DataOutputStream(socket.getOutputStream());
      in.skipNBytes(MAGIC_BYTES);
      while (true) {
        boolean isIdentify = line(in).equals("IDENTIFY");
        in.skipNBytes(isIdentify ? in.readInt() : 0);
        byte[] reply = (isIdentify ? identity() : "OK").getBytes(UTF_8);
        out.writeInt(reply.length);
        out.write(reply);
      }
    } catch (IOException closed) {
      // The node has stopped.
    }
  }

  private static String line(DataInputStream in) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (byte next = in.readByte(); next != '\n'; next = in.readByte()) {
      line.write(next);
    }
    return line.toString(UTF_8);
  }

  private static void inBackground(Runnable task) {
    Thread thread = new Thread(task, "fake-nsqlookupd");
    thread.setDaemon(true);
    thread.start();
  }

  @Override
  public void close() throws IOException {
    tcp.close();
    http.stop(0);
  }
}
