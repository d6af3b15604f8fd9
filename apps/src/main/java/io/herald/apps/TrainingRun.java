package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.config.Endpoint;
import io.herald.node.RunningNode;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The work from which the JVM learns what a {@link StartupCache} must hold. The arguments are one
 * of:
 *
 * <ul>
 *   <li>{@code nodes DIRECTORY [SETTING...]} runs a single node and three replicas. With settings,
 *       such as a different store, it runs one more node.
 *   <li>{@code commands ADDRESS} runs the most common commands against a node.
 * </ul>
 */
final class TrainingRun {
  static final String NODES = "nodes";
  static final String COMMANDS = "commands";

  private static final int FAILED = 1;
  private static final int ERROR_FRAME = 1;
  private static final int REPLICAS = 3;

  /** The wait for a frame, which ends before the first heartbeat. */
  private static final Duration TIMEOUT = Duration.ofSeconds(25);

  private TrainingRun() {}

  public static void main(String[] arguments) {
    ProcessHandle.current().parent().ifPresent(TrainingRun::endWith);
    try {
      if (arguments[0].equals(COMMANDS)) {
        runCommands(Endpoint.parse(arguments[1]));
      } else {
        runNodes(Path.of(arguments[1]), List.of(arguments).subList(2, arguments.length));
      }
    } catch (Exception failure) {
      failure.printStackTrace();
      Runtime.getRuntime().halt(FAILED);
    }
    System.exit(0);
  }

  private static void endWith(ProcessHandle parent) {
    var unused = parent.onExit().thenRun(() -> Runtime.getRuntime().halt(FAILED));
  }

  private static void runNodes(Path directory, List<String> settings) throws Exception {
    Main.setUp("start");
    TrainedNode single = new TrainedNode(directory.resolve("single"), List.of());
    use(single.running(), single.running());
    StartupCache.create(directory, COMMANDS, List.of(single.running().http().toString()));
    single.drain().join();
    if (!settings.isEmpty()) {
      TrainedNode custom = new TrainedNode(directory.resolve("custom"), settings);
      use(custom.running(), custom.running());
      custom.drain().join();
    }
    if (!Boolean.getBoolean("herald.training-without-replicas")) {
      runReplicas(directory);
    }
  }

  /** Publishes and consumes through each replica, so that leaders and followers both take part. */
  private static void runReplicas(Path directory) throws IOException {
    List<String> seeds = clusterAddresses();
    List<TrainedNode> replicas = new ArrayList<>();
    for (String address : seeds) {
      String name = "replica" + replicas.size();
      List<String> settings =
          List.of(
              "--store=replicated",
              "--node-name=" + name,
              "--cluster-failure-after=1m", // a busy machine must not cause failovers
              "--cluster-address=" + address,
              "--cluster-seed=" + String.join(",", seeds));
      replicas.add(new TrainedNode(directory.resolve(name), settings));
    }
    for (int i = 0; i < REPLICAS; i++) {
      try {
        use(replicas.get(i).running(), replicas.get((i + 1) % REPLICAS).running());
      } catch (IOException election) {
        System.err.println("The caches will be less complete: " + election);
      }
    }
    replicas.get(0).drain().join();
  }

  /** Unused addresses whose next ports, which Raft takes, are unused too. */
  private static List<String> clusterAddresses() throws IOException {
    InetAddress host = InetAddress.getLoopbackAddress();
    List<ServerSocket> held = new ArrayList<>();
    List<String> addresses = new ArrayList<>();
    while (addresses.size() < REPLICAS) {
      held.add(new ServerSocket(0, 1, host));
      int port = held.get(held.size() - 1).getLocalPort() - 1;
      try {
        held.add(new ServerSocket(port, 1, host));
        addresses.add("127.0.0.1:" + port);
      } catch (BindException taken) {
        // Try the next pair.
      }
    }
    for (ServerSocket socket : held) {
      socket.close();
    }
    return addresses;
  }

  /** A node that {@code herald start} runs on a thread of this JVM. */
  private static final class TrainedNode {
    private final CompletableFuture<RunningNode> started = new CompletableFuture<>();
    private final CompletableFuture<Boolean> ended;

    TrainedNode(Path data, List<String> settings) {
      List<String> words = new ArrayList<>(List.of("start", "--data-path=" + data));
      words.add("--broadcast-address=127.0.0.1");
      Stream.of("tcp", "http", "lookup-tcp", "lookup-http", "console")
          .forEach(port -> words.add("--" + port + "-address=127.0.0.1:0"));
      words.addAll(settings);
      RunningNode.Starter starter =
          (loaded, serving) -> {
            started.complete(Main.NODE.start(loaded, serving));
            return running();
          };
      ended =
          CompletableFuture.supplyAsync(
              () -> {
                herald(starter, words.toArray(String[]::new));
                return true;
              },
              task -> new Thread(task, "training").start());
      var unused = ended.exceptionally(started::completeExceptionally);
    }

    RunningNode running() {
      return started.join();
    }

    CompletableFuture<?> drain() throws IOException {
      request(running().lookupHttp().orElseThrow(), "POST /cluster/drain?confirm=true", "");
      return ended;
    }
  }

  private static void use(RunningNode node, RunningNode other) throws IOException {
    request(node.http(), "GET /ready", "");
    request(node.http(), "POST /topic/create?topic=training", "");
    publishAndConsume(node.tcp(), other.tcp());
    request(node.http(), "GET /ping", "");
    request(node.http(), "POST /pub?topic=created", "hello");
    request(node.http(), "GET /stats?format=json", "");
    request(node.http(), "GET /metrics", "");
    request(node.console().orElseThrow(), "GET /", "");
    request(node.lookupHttp().orElseThrow(), "GET /lookup?topic=training", "");
  }

  private static void runCommands(Endpoint node) {
    Main.setUp("topic");
    String server = "--server=" + node;
    herald(Main.NODE, "topic", "list", server, "--interval=1ms");
    System.setIn(new ByteArrayInputStream("message".getBytes(US_ASCII)));
    herald(Main.NODE, "publish", server, "tools");
    System.setIn(new ByteArrayInputStream("message".getBytes(US_ASCII)));
    String post = "--post=" + node.url("http") + "/pub?topic=tools";
    herald(Main.NODE, "pipe", "from", "stdin", "to", "http", post);
    herald(Main.NODE, "tail", server, "-n", "1", "tools");
    herald(Main.NODE, "tail", server, "-n", "1", "tools", "--channel=training");
    herald(Main.NODE, "--help");
  }

  private static void herald(RunningNode.Starter starter, String... words) {
    int code = HeraldCommand.run(starter, System.out, System.err, words);
    if (code != 0) {
      throw new IllegalStateException("herald " + words[0] + " exited with " + code);
    }
  }

  private static void request(Endpoint http, String line, String body) throws IOException {
    try (Socket socket = new Socket()) {
      socket.connect(http.socketAddress());
      String headers =
          " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\nConnection: close\r\n\r\n"
              .formatted(body.length());
      send(socket, line + headers + body);
      socket.getInputStream().readAllBytes();
    }
  }

  private static void publishAndConsume(Endpoint to, Endpoint from) throws IOException {
    try (Socket publisher = identified(to);
        Socket consumer = identified(from)) {
      send(consumer, "SUB training all\nRDY 1\n");
      frame(consumer);
      send(publisher, "PUB training\n\0\0\0\5hello");
      frame(publisher);
      String id = frame(consumer).substring(10, 26); // after the timestamp and attempts
      send(consumer, "FIN " + id + "\nCLS\n");
      frame(consumer);
    }
  }

  private static Socket identified(Endpoint tcp) throws IOException {
    Socket socket = new Socket();
    socket.setTcpNoDelay(true);
    socket.setSoTimeout((int) TIMEOUT.toMillis());
    socket.connect(tcp.socketAddress());
    String identity = "{\"feature_negotiation\":true,\"heartbeat_interval\":60000}";
    send(socket, "  V2IDENTIFY\n\0\0\0" + (char) identity.length() + identity);
    frame(socket);
    return socket;
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(US_ASCII));
  }

  private static String frame(Socket socket) throws IOException {
    DataInputStream in = new DataInputStream(socket.getInputStream());
    int bytes = in.readInt();
    int type = in.readInt();
    String content = new String(in.readNBytes(bytes - Integer.BYTES), US_ASCII);
    if (type == ERROR_FRAME) {
      throw new IOException(content);
    }
    return content;
  }
}
