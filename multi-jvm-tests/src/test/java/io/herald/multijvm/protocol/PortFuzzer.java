package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.FreePort;
import io.herald.testkit.Volume;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;

/** Sends malformed input to every port of a node, and of a syslog pipe that publishes to it. */
public final class PortFuzzer {
  private static final int INPUTS = Volume.of(1_800, 100_000);
  private static final int CLIENTS = 8;
  private static final int SILENCE_MILLIS = 100;
  private static final Duration LIMIT = Duration.ofMinutes(3);

  /** Requests that by design stop the node, hide its log or take a long time. */
  private static final Pattern MEANT = Pattern.compile("/cluster/|loglevel|log_level|profile");

  private static final Path ROUTES = Path.of("../http-api/src/test/resources/access-matrix.csv");

  /** A port and samples of valid input for it. */
  private record Door(InetSocketAddress address, List<byte[]> valid, boolean isUdp) {}

  private final List<Door> doors = new ArrayList<>();

  private PortFuzzer(ClusterNode target, InetSocketAddress syslog) throws Exception {
    BrokerProcess node = target.process();
    doors.add(new Door(node.tcp(), commands(), false));
    doors.add(new Door(node.http(), requests("nsqd"), false));
    doors.add(new Door(node.lookupHttp(), requests("nsqlookupd"), false));
    doors.add(new Door(node.console(), pages(), false));
    doors.add(new Door(node.lookupTcp(), registrations(), false));
    for (int next = 0; next < 2; next++) { // the Akka and Raft ports
      var address = new InetSocketAddress(node.tcp().getAddress(), target.clusterPort() + next);
      doors.add(new Door(address, betweenNodes(), false));
    }
    doors.add(new Door(syslog, syslogLines(), false));
    doors.add(new Door(syslog, syslogLines(), true));
  }

  /** Checks that the pipe survives. The caller checks the node and its messages. */
  public static void fuzz(ClusterNode node, long seed) throws Exception {
    InetSocketAddress syslog = FreePort.onLoopback();
    String listen = NodeAddresses.text(syslog);
    try (PipeProcess pipe =
        new PipeProcess(
            List.of(
                "from",
                "syslog",
                "--udp=" + listen,
                "--tcp=" + listen,
                "--rejects=/dev/null",
                "to",
                "topic",
                "log",
                "--nsqd-tcp-address=" + NodeAddresses.text(node.tcp())))) {
      Await.until(pipe::logTail, LIMIT, () -> isOpen(syslog));
      new PortFuzzer(node, syslog).attack(seed);
      assertThat(pipe.stop()).as(pipe::logTail).isZero();
    }
  }

  private static boolean isOpen(InetSocketAddress address) {
    try (Socket socket = new Socket(address.getAddress(), address.getPort())) {
      return socket.isConnected();
    } catch (IOException notYet) {
      return false;
    }
  }

  private void attack(long seed) throws Exception {
    List<Callable<Void>> clients = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      long own = seed + i;
      clients.add(() -> send(own));
    }
    ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    try {
      for (Future<Void> client : threads.invokeAll(clients)) {
        client.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private Void send(long seed) throws IOException {
    List<FrameMutator> mutators = new ArrayList<>();
    for (Door door : doors) {
      mutators.add(new FrameMutator(seed + mutators.size() * 1000L, door.valid));
    }
    for (int i = 0; i < INPUTS / CLIENTS; i++) {
      int at = i % doors.size();
      Door door = doors.get(at);
      byte[] input = mutators.get(at).next();
      if (door.isUdp) {
        try (DatagramSocket socket = new DatagramSocket()) {
          socket.send(new DatagramPacket(input, Math.min(input.length, 60_000), door.address));
        }
      } else {
        exchange(door.address, input);
      }
    }
    return null;
  }

  /** Reads any response until the node closes the connection or stays silent for a long time. */
  private static void exchange(InetSocketAddress address, byte[] input) throws IOException {
    try (Socket socket = new Socket(address.getAddress(), address.getPort())) {
      socket.setSoTimeout(SILENCE_MILLIS);
      try {
        socket.getOutputStream().write(input);
        socket.shutdownOutput();
        socket.getInputStream().transferTo(ByteArrayOutputStream.nullOutputStream());
      } catch (IOException closedOrSilent) {
        return;
      }
    }
  }

  /** Each is sent on a separate connection that starts with the magic. */
  private static List<byte[]> commands() {
    List<byte[]> all = new ArrayList<>(FrameMutator.commands());
    all.add(
        CommandBytes.identify(
            "{\"client_id\":\"m\",\"user_agent\":\"m\",\"feature_negotiation\":true,"
                + "\"ext_support\":true,\"ext_filter\":{\"type\":2,\"filter_ext_key\":\"k\","
                + "\"filter_data\":\"a{10}\"},\"snappy\":true}"));
    return all.stream().map(command -> join("  V2".getBytes(UTF_8), command)).toList();
  }

  /** Covers every route of a port, so that new routes are fuzzed automatically. */
  private static List<byte[]> requests(String port) throws IOException {
    return Files.readAllLines(ROUTES).stream()
        .filter(line -> line.startsWith(port + "|") && !MEANT.matcher(line).find())
        .map(line -> line.split("\\|"))
        .map(route -> request(route[1], route[2].replace("TOPIC", "m%23ephemeral")))
        .toList();
  }

  private static List<byte[]> pages() {
    return Stream.of("/", "/topics/m", "/static/main.js", "/view/topics", "/view/topic?topic=m")
        .map(path -> request("GET", path))
        .toList();
  }

  private static byte[] request(String method, String path) {
    return (method
            + " "
            + path
            + " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbody")
        .getBytes(UTF_8);
  }

  private static List<byte[]> registrations() {
    byte[] body =
        ("{\"broadcast_address\":\"m\",\"hostname\":\"m\",\"tcp_port\":1,\"http_port\":2,"
                + "\"version\":\"1\"}")
            .getBytes(UTF_8);
    byte[] identify = join("  V1".getBytes(UTF_8), CommandBytes.withBody("IDENTIFY", body));
    return Stream.of("", "REGISTER m c\n", "UNREGISTER m c\n", "PING\n")
        .map(line -> join(identify, line.getBytes(UTF_8)))
        .toList();
  }

  /** The opening bytes of Artery, HTTP/2 and TLS. */
  private static List<byte[]> betweenNodes() throws Exception {
    SSLEngine client = SSLContext.getDefault().createSSLEngine();
    client.setUseClientMode(true);
    ByteBuffer hello = ByteBuffer.allocate(client.getSession().getPacketBufferSize());
    client.wrap(ByteBuffer.allocate(0), hello);
    byte[] http2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(ISO_8859_1);
    return List.of(
        Arrays.copyOf(hello.array(), hello.position()),
        http2,
        new byte[] {'A', 'K', 'K', 'A', 1, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0},
        new byte[] {'A', 'K', 'K', 'A', 3, (byte) 0xdc, (byte) 0xdd, (byte) 0xde, (byte) 0xdf});
  }

  private static List<byte[]> syslogLines() {
    String line = "<34>1 2026-12-22T12:00:00.003Z host app 17 ID47 [a@1 k=\"v\"] hello";
    return Stream.of(
            line + "\n", line.length() + " " + line, "<13>Dec 22 12:00:00 host app: hello\n")
        .map(text -> text.getBytes(UTF_8))
        .toList();
  }

  private static byte[] join(byte[] first, byte[] second) {
    return ByteBuffer.allocate(first.length + second.length).put(first).put(second).array();
  }
}
