package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.config.Endpoint;
import io.herald.node.RunningNode;
import io.herald.protocol.name.TopicName;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Starts, uses and stops a node, first alone and then in a cluster of two. The first use of {@code
 * ./herald} runs this class with {@code -XX:ArchiveClassesAtExit}, so that the JVM archives the
 * classes that a node needs. Nodes then start in half the time. The first argument is an empty data
 * directory. Any further arguments are settings for an additional run, such as a different store.
 */
public final class TrainingRun {
  private static final int ERROR = 1;
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /**
   * The training run is aborted after this time. Nodes can also start without the class archive.
   */
  private static final int LIMIT_MINUTES = Integer.getInteger("herald.training-minutes", 2);

  private TrainingRun() {}

  public static void main(String[] arguments) throws IOException {
    Main.prepare();
    CompletableFuture.delayedExecutor(LIMIT_MINUTES, TimeUnit.MINUTES)
        .execute(() -> Runtime.getRuntime().halt(ERROR));
    String data = arguments[0];
    int status = run(data + "/alone", List.of(), TrainingRun::useAndStop);
    if (status == 0) {
      status = runCluster(data);
    }
    if (status == 0 && arguments.length > 1) {
      List<String> settings = List.of(arguments).subList(1, arguments.length);
      status = run(data + "/custom", settings, TrainingRun::useAndStop);
    }
    System.exit(status); // a node that failed to start may have left threads running
  }

  /** Runs two nodes, because only a node with a peer loads Akka Cluster and the TLS handshake. */
  private static int runCluster(String data) throws IOException {
    String address = "127.0.0.1:" + freePort();
    String seed = "--cluster-seed=" + address;
    return run(
        data + "/seed",
        List.of("--cluster-address=" + address, seed),
        node -> {
          run(data + "/peer", List.of(seed), TrainingRun::stop);
          stop(node);
        });
  }

  private static int freePort() throws IOException {
    try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return probe.getLocalPort();
    }
  }

  private static int run(String data, List<String> settings, Consumer<RunningNode> use) {
    List<String> words =
        new ArrayList<>(
            List.of(
                "start",
                "--data-path=" + data,
                "--tcp-address=127.0.0.1:0",
                "--http-address=127.0.0.1:0",
                "--lookup-tcp-address=127.0.0.1:0",
                "--lookup-http-address=127.0.0.1:0",
                "--console-address=127.0.0.1:0"));
    words.addAll(settings);
    return HeraldCommand.run(
        (loaded, serving) -> {
          RunningNode node = Main.NODE.start(loaded, serving);
          new Thread(() -> use.accept(node), "training").start();
          return node;
        },
        System.out,
        System.err,
        words.toArray(String[]::new));
  }

  private static void useAndStop(RunningNode node) {
    try {
      publishAndConsume(node.tcp(), new TopicName("training"));
      request(node.http(), "GET /ping", "");
      request(node.http(), "POST /pub?topic=training", "hello");
      request(node.http(), "POST /topic/create?topic=created", "");
      request(node.http(), "GET /stats?format=json", "");
      request(node.http(), "GET /metrics", "");
      request(node.console().orElseThrow(), "GET /", "");
      request(node.lookupHttp().orElseThrow(), "GET /lookup?topic=training", "");
      useTools(node.http());
    } catch (IOException failure) {
      abort(failure);
    }
    stop(node);
  }

  private static void stop(RunningNode node) {
    try {
      request(node.lookupHttp().orElseThrow(), "POST /cluster/drain?confirm=true", "");
    } catch (IOException failure) {
      abort(failure);
    }
  }

  private static void abort(IOException failure) {
    failure.printStackTrace();
    System.exit(ERROR);
  }

  /** Runs the most common commands, so that their classes are archived and they start faster. */
  private static void useTools(Endpoint node) {
    String address = "--server=" + node;
    InputStream input = new ByteArrayInputStream("message".getBytes(US_ASCII));
    InputStream console = System.in;
    System.setIn(input);
    herald("publish", address, "tools");
    System.setIn(new ByteArrayInputStream("message".getBytes(US_ASCII)));
    herald(
        "pipe", "from", "stdin", "to", "http", "--post=" + node.url("http") + "/pub?topic=tools");
    System.setIn(console);
    herald("tail", address, "-n", "1", "tools");
    herald("tail", address, "-n", "1", "tools", "--channel=training");
    herald("topic", "list", address, "--interval=0");
    herald("--help");
  }

  private static void herald(String... words) {
    HeraldCommand.run(Main.NODE, System.out, System.err, words);
  }

  private static void request(Endpoint http, String line, String body) throws IOException {
    try (Socket socket = new Socket()) {
      socket.connect(http.socketAddress(), (int) TIMEOUT.toMillis());
      socket.setSoTimeout((int) TIMEOUT.toMillis());
      String headers =
          " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\nConnection: close\r\n\r\n"
              .formatted(body.length());
      socket.getOutputStream().write((line + headers + body).getBytes(US_ASCII));
      socket.getInputStream().readAllBytes();
    }
  }

  /** Uses IDENTIFY, PUB, SUB, RDY and FIN once each. */
  private static void publishAndConsume(Endpoint tcp, TopicName topic) throws IOException {
    try (Socket socket = identified(tcp, "{\"feature_negotiation\":true}")) {
      DataInputStream in = new DataInputStream(socket.getInputStream());
      send(socket, "PUB " + topic + "\n\0\0\0\5hello");
      frame(in);
      send(socket, "SUB " + topic + " all\nRDY 1\n");
      frame(in);
      String id = new String(frame(in), 10, 16, US_ASCII); // after the timestamp and attempts
      send(socket, "FIN " + id + "\nCLS\n");
      frame(in);
    }
  }

  private static Socket identified(Endpoint tcp, String identity) throws IOException {
    Socket socket = new Socket();
    socket.connect(tcp.socketAddress(), (int) TIMEOUT.toMillis());
    socket.setSoTimeout((int) TIMEOUT.toMillis());
    send(socket, "  V2IDENTIFY\n\0\0\0" + (char) identity.length() + identity);
    frame(new DataInputStream(socket.getInputStream()));
    return socket;
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(US_ASCII));
  }

  private static byte[] frame(DataInputStream in) throws IOException {
    int bytes = in.readInt();
    int type = in.readInt();
    byte[] content = in.readNBytes(bytes - Integer.BYTES);
    if (type == ERROR) {
      throw new IOException(new String(content, US_ASCII));
    }
    return content;
  }
}
