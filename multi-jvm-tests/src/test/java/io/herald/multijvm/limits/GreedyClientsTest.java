package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A node with 300 MB survives clients that send as fast as they can and never read. */
@Tag("long")
@HeraldOnly("nsqd's memory has no limit")
@Timeout(900)
class GreedyClientsTest {
  private static final int MEBIBYTE = 1 << 20;
  private static final int METRICS_BYTES = 256 << 10; // the stream that reports the number
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(LaunchOptions.defaults().withMaxHeapMebibytes(300));

  /** A way to exhaust memory, and a number of clients that would exhaust it without a limit. */
  @SuppressWarnings("ImmutableEnumChecker") // the functions are stateless
  private enum Door {
    IDENTITIES(
        100,
        BrokerProcess::tcp,
        () ->
            join("  V2", CommandBytes.identify("{\"client_id\":\"" + letters(5_000_000) + "\"}"))),

    TINY_MESSAGES(
        20,
        BrokerProcess::tcp,
        () -> join("  V2NOP\n", CommandBytes.mpub("greedy", messages(750_000, 1)))),
    UNREAD_ERRORS(
        40,
        BrokerProcess::tcp,
        () -> join("  V2SUB greedy channel\n", "FIN 0123456789abcdef\n".repeat(300_000))),
    BEGUN_BODIES(
        400, BrokerProcess::http, () -> allButTheEnd(post("/pub?topic=greedy", letters(MEBIBYTE)))),
    TINY_LINES(80, BrokerProcess::http, () -> post("/mpub?topic=greedy", "a\n".repeat(2_500_000))),
    UNREAD_HISTORY(200, BrokerProcess::http, () -> get("/message/read?topic=history")),
    UNREAD_MESSAGES(
        80,
        BrokerProcess::http,
        () -> get("/channel/peek?topic=history&channel=channel&body=full&limit=100")),
    BEGUN_HEADS(1000, BrokerProcess::lookupHttp, () -> allButTheEnd(get("/ping", 8))),
    HEADS(1000, BrokerProcess::console, () -> get("/ping", 3)),
    REGISTRATIONS(
        100,
        BrokerProcess::lookupTcp,
        () ->
            join(
                "  V1",
                CommandBytes.identify(
                    "{\"broadcast_address\":\"a\",\"tcp_port\":1,\"http_port\":1,\"version\":\"1\"}"),
                IntStream.range(0, 20_000)
                    .mapToObj(n -> "REGISTER topic" + n + " channel\n")
                    .collect(joining())));

    private final int clients;
    private final Function<BrokerProcess, InetSocketAddress> port;
    private final Supplier<byte[]> bytes;

    Door(int clients, Function<BrokerProcess, InetSocketAddress> port, Supplier<byte[]> bytes) {
      this.clients = Volume.of(clients, 1000);
      this.port = port;
      this.bytes = bytes;
    }
  }

  private static byte[] join(Object... parts) {
    int size = 0;
    byte[][] all = new byte[parts.length][];
    for (int n = 0; n < parts.length; n++) {
      all[n] = parts[n] instanceof byte[] bytes ? bytes : parts[n].toString().getBytes(US_ASCII);
      size += all[n].length;
    }
    ByteBuffer joined = ByteBuffer.allocate(size);
    for (byte[] part : all) {
      joined.put(part);
    }
    return joined.array();
  }

  private static String letters(int count) {
    return "a".repeat(count);
  }

  private static List<byte[]> messages(int count, int size) {
    return Collections.nCopies(count, new byte[size]);
  }

  private static byte[] allButTheEnd(byte[] bytes) {
    return Arrays.copyOf(bytes, bytes.length - 1);
  }

  private static byte[] post(String path, String body) {
    String head = "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n";
    return join(head.formatted(path, body.length()), body);
  }

  private static byte[] get(String path) {
    return get(path, 0);
  }

  /** A GET request with this many long headers. */
  private static byte[] get(String path, int headers) {
    String rest = ("X-Long: " + letters(8000) + "\r\n").repeat(headers);
    return join("GET ", path, " HTTP/1.1\r\nHost: localhost\r\n", rest, "\r\n");
  }

  @BeforeAll
  static void storeSomeHistory() throws Exception {
    HttpProbe http = BROKER.http();
    assertThat(http.post("/topic/create?topic=history").status()).isEqualTo(200);
    assertThat(http.post("/channel/create?topic=history&channel=channel").status()).isEqualTo(200);
    for (int n = 0; n < 8; n++) {
      assertThat(http.post("/pub?topic=history", new byte[MEBIBYTE]).status()).isEqualTo(200);
    }
  }

  @ParameterizedTest
  @EnumSource
  void cannotFillTheMemoryWith(Door door) throws Exception {
    String topic = BROKER.topic();
    assertThat(BROKER.http().post("/pub?topic=" + topic, "acknowledged").status()).isEqualTo(200);

    try (Selector clients = Selector.open()) {
      connect(clients, door);
      flood(clients, ByteBuffer.wrap(door.bytes.get()));
      Await.until("it answers", TIMEOUT, GreedyClientsTest::isHealthy, yes -> yes);
      for (SelectionKey client : clients.keys()) {
        client.channel().close();
      }
    }

    Await.until(
        "it has its memory back",
        TIMEOUT,
        GreedyClientsTest::filledBytes,
        bytes -> bytes <= METRICS_BYTES);
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "channel");
      consumer.rdy(1);
      assertThat(consumer.delivery().text()).isEqualTo("acknowledged");
    }
  }

  @Test
  void onlyPublishesThatCanBeReadBackAreStored() throws Exception {
    HttpProbe http = BROKER.http();
    String topic = BROKER.topic();
    HttpProbe.Response rejected = http.post("/mpub?topic=" + topic, "a\n".repeat(2_621_440));
    assertThat(rejected.status()).isEqualTo(413);
    assertThat(rejected.text()).contains("messages in one publish");
    assertThat(http.post("/mpub?topic=" + topic, "a\n".repeat(750_000)).status()).isEqualTo(200);

    ExecutorService readers = Executors.newFixedThreadPool(6);
    try {
      Callable<Integer> read = () -> http.get("/message/read?topic=" + topic).status();
      for (Future<Integer> status : readers.invokeAll(Collections.nCopies(6, read))) {
        assertThat(status.get()).isEqualTo(200);
      }
    } finally {
      readers.shutdown();
    }
  }

  private static void connect(Selector clients, Door door) throws IOException {
    for (int n = 0; n < door.clients; n++) {
      SocketChannel client = SocketChannel.open();
      client.setOption(
          StandardSocketOptions.SO_RCVBUF, 1024); // forces the node to buffer its responses
      client.connect(door.port.apply(BROKER.process()));
      client.configureBlocking(false);
      client.register(clients, SelectionKey.OP_WRITE);
    }
  }

  /** Sends the same bytes from all clients until the node closes them or stops reading. */
  private static void flood(Selector clients, ByteBuffer bytes) throws IOException {
    for (SelectionKey client : clients.keys()) {
      client.attach(bytes.duplicate());
    }
    while (clients.select(1000) > 0) {
      for (SelectionKey client : clients.selectedKeys()) {
        ByteBuffer left = (ByteBuffer) client.attachment();
        try {
          ((SocketChannel) client.channel()).write(left);
        } catch (IOException rejected) {
          left.position(left.limit());
        }
        if (!left.hasRemaining()) {
          client.interestOps(0);
        }
      }
      clients.selectedKeys().clear();
    }
  }

  private static boolean isHealthy() throws Exception {
    assertThat(BROKER.process().isAlive()).isTrue();
    return BROKER.http().get("/ping").status() == 200;
  }

  private static long filledBytes() throws Exception {
    return BROKER
        .http()
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith("herald_memory_budget_bytes{budget=\"clients\"} "))
        .mapToLong(line -> (long) Double.parseDouble(line.substring(line.indexOf(' '))))
        .findFirst()
        .orElse(Long.MAX_VALUE); // the page needs memory too, and may be rejected
  }
}
