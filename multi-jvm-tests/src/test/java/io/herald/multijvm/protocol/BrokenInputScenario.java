package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sproutsocial.nsq.Client;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.RawClient;
import io.herald.protocol.error.ErrorCode;
import io.herald.testkit.Await;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import io.herald.testkit.Volume;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Sends broken handshakes, compressed streams and frames. A node must close each connection, never
 * execute plaintext sent after an upgrade, keep serving other clients, and leak nothing.
 */
abstract class BrokenInputScenario {
  static final int HEAP_MEBIBYTES = 256;
  static final Duration FIRST_COMMAND_TIMEOUT = Duration.ofSeconds(8);

  private static final int HANDSHAKES = Volume.of(400, 5000); // in each of two rounds
  private static final int FRAMES = Volume.of(1000, 50_000);
  private static final int CLIENTS = 4;
  private static final long MEBIBYTE = 1024 * 1024;

  /** Non-heap JVM memory: code, metaspace, threads and direct buffers. */
  private static final int OUTSIDE_HEAP_MEBIBYTES = 350;

  /** Not only the codes of nsqd, because a mutation can turn a command into an extended one. */
  private static final List<String> DOCUMENTED =
      Stream.of(ErrorCode.values()).map(ErrorCode::name).toList();

  private final BrokerProcess node;
  private final BrokerProcess strictNode;
  private final TestCertificates authority;
  private final BrokenHandshakes.UntrustedClients untrusted;
  private final long seed;

  /** Both nodes offer TLS, and the strict one requires a certificate from the authority. */
  BrokenInputScenario(
      BrokerProcess node, BrokerProcess strictNode, TestCertificates authority, long seed) {
    this.node = node;
    this.strictNode = strictNode;
    this.authority = authority;
    this.untrusted = BrokenHandshakes.UntrustedClients.of(authority);
    this.seed = seed;
  }

  @AfterEach
  void noForbiddenCommandHasRunAndNothingHasFailed() throws Exception {
    for (BrokerProcess broker : List.of(node, strictNode)) {
      cleanUp(broker);
      assertThat(broker.loggedFailures()).isEmpty();
    }
  }

  @Test
  void brokenHandshakesAndFramesLeakNothingAndDoNotAffectOtherClients() throws Exception {
    attack(seed);
    ProcessUsage usage = new ProcessUsage(node.pid());
    long filesBefore = usage.openFiles();
    long threadsBefore = usage.threads();
    long heapBefore = heapInUse(node);

    attack(seed + 1000);

    Await.until("no files leak", usage::openFiles, files -> files <= filesBefore + 8);
    Await.until("no threads leak", usage::threads, threads -> threads <= threadsBefore + 8);
    assertThat(heapInUse(node)).as("heap").isLessThan(heapBefore + 16 * MEBIBYTE);
    SSLContext welcome = authority.clientContext(authority.issue("client", KeyKind.EC_P256));
    for (BrokerProcess broker : List.of(node, strictNode)) {
      heapInUse(broker); // runs a GC; Netty reports leaks on later allocations
      try (NsqConnection client = TransportMode.TLS_1_3.open(broker.tcp(), welcome)) {
        for (int i = 0; i < 200; i++) {
          client.pub("leaks#ephemeral", "x");
        }
      }
      assertThat(broker.logged("LEAK:")).isEmpty();
    }
  }

  private void attack(long first) throws Exception {
    inParallel(
        number -> {
          var handshakes =
              new BrokenHandshakes(first + number, node.tcp(), strictNode.tcp(), untrusted);
          for (int i = 0; i < HANDSHAKES / CLIENTS; i++) {
            handshakes.next();
          }
          try (NsqConnection normal = NsqConnection.open(node.tcp())) {
            FrameMutator mutator = new FrameMutator(first + number);
            for (int i = 0; i < FRAMES / CLIENTS; i++) {
              normal.pub("normal#ephemeral", "x");
              sendMalformed(mutator);
            }
          }
        });
    cleanUp(node);
  }

  /** The node must return a documented error or close the connection. */
  private void sendMalformed(FrameMutator mutator) throws IOException {
    byte[] prefix = mutator.prefix();
    byte[] wrong = mutator.next();
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.send(prefix);
      connection.send(wrong);
      connection.shutdownOutput();
      while (true) {
        Frame frame = connection.read();
        if (frame.type() == Frame.ERROR) {
          assertThat(frame.errorCode()).isIn(DOCUMENTED);
        } else {
          assertThat(frame.type()).isIn(Frame.RESPONSE, Frame.MESSAGE);
        }
      }
    } catch (EOFException | SocketException e) {
      // Closed as expected, because this side had finished sending.
    } catch (SocketTimeoutException silence) {
      String sent = new String(prefix, ISO_8859_1) + new String(wrong, ISO_8859_1);
      throw new AssertionError("not closed after: " + sent.replaceAll("[^ -~]", "."), silence);
    }
  }

  @Test
  @HeraldOnly("waits for two heartbeats")
  void clientsThatStallInAHandshakeOrBeforeTheirFirstCommandAreDisconnected() throws Exception {
    long timeoutsBefore = connections(node).path("first_command_timeouts").asLong();
    long start = System.nanoTime();
    try (NsqConnection silent = NsqConnection.open(node.tcp())) {
      silent.nop();
      List<RawClient> handshakes = new ArrayList<>();
      for (int i = 0; i < untrusted.hellos().size(); i++) {
        byte[] hello = Arrays.copyOf(untrusted.hellos().get(i), 10 * i);
        handshakes.add(stall(RawClient.identify("tls_v1"), hello));
      }
      List<RawClient> commands = new ArrayList<>();
      for (String begun : List.of("", "  V", "  V2", "  V2IDENTIFY\n\0", "  V2PUB t\n\0\0\0\4ab")) {
        commands.add(stall(begun.getBytes(US_ASCII)));
      }
      try (RawClient trickling = stall("  V2PUB t\n\0\1\0\0".getBytes(US_ASCII))) {
        Await.until(
            () -> "trickling bytes extends the deadline",
            Duration.ofSeconds(25), // less than the default timeout
            () -> !trickling.send(new byte[1]));
      }
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(FIRST_COMMAND_TIMEOUT);
      for (RawClient client : commands) {
        try (client) {
          assertThat(client.drain()).isEmpty();
        }
      }
      for (RawClient client : handshakes) {
        try (client) {
          client.drain();
        }
      }
      Expect.open(silent);
      assertThat(connections(node).path("first_command_timeouts").asLong() - timeoutsBefore)
          .isEqualTo(commands.size() + 1);
    }
  }

  private RawClient stall(byte[]... input) throws IOException {
    RawClient client = new RawClient(node.tcp());
    client.send(input);
    return client;
  }

  @Test
  void aBombIsCutOffBeforeItIsExpanded() throws Exception {
    for (String start : List.of("", "PUB t\n\177\177\177\177")) {
      explode("deflate", Bombs.deflatedZeros(start.getBytes(US_ASCII), 4096));
      explode("snappy", Bombs.snappyZeros(start.getBytes(US_ASCII), 512));
    }
    explode("snappy", Bombs.snappyBoast());
    assertMemoryIsBounded();
  }

  private void explode(String feature, byte[] bomb) throws Exception {
    inParallel(
        number -> {
          try (RawClient client = stall(RawClient.identify(feature))) {
            client.awaitSomething();
            client.send(bomb);
            client.drain();
          }
        });
  }

  /** On each connection, 80 KiB of valid deflate data expands to 80 MiB of publishes. */
  @Test
  void highlyCompressedPublishesAreReadNoFasterThanTheyCanBeStored() throws Exception {
    int count = 80;
    byte[] publishes = Bombs.deflatedPublishes("expanded#ephemeral", count);
    inParallel(
        number -> {
          try (NsqConnection client = TransportMode.DEFLATE.open(node.tcp(), null)) {
            client.sendBeneath(publishes);
            for (int i = 0; i < count; i++) {
              assertThat(client.reply().text()).isEqualTo("OK");
            }
          }
        });
    assertMemoryIsBounded();
  }

  private void assertMemoryIsBounded() {
    long peak = new ProcessUsage(node.pid()).residentBytesPeak() / MEBIBYTE;
    assertThat(peak).as("MiB resident at most").isLessThan(HEAP_MEBIBYTES + OUTSIDE_HEAP_MEBIBYTES);
  }

  private interface Client {
    void run(int number) throws Exception;
  }

  private static void inParallel(Client client) throws Exception {
    List<Callable<Void>> clients = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      int number = i;
      clients.add(
          () -> {
            client.run(number);
            return null;
          });
    }
    ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    try {
      for (Future<Void> done : threads.invokeAll(clients)) {
        done.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  /** Waits until all clients are gone, and deletes the topics that they have created. */
  private static void cleanUp(BrokerProcess broker) throws Exception {
    Await.until(
        "only the connection that asks is open",
        () -> connections(broker),
        connections -> connections.path("open").asLong() == 1);
    HttpProbe http = new HttpProbe(broker.http());
    JsonNode stats = http.get("/stats?format=json").json();
    for (String name : stats.path("topics").findValuesAsText("topic_name")) {
      assertThat(name).doesNotStartWith(BrokenHandshakes.NEVER);
      http.post("/topic/delete?topic=" + name.replace("#", "%23"));
    }
  }

  private static JsonNode connections(BrokerProcess broker) throws Exception {
    return new HttpProbe(broker.http()).get("/stats?format=json").json().path("connections");
  }

  private static long heapInUse(BrokerProcess broker) throws Exception {
    HttpProbe http = new HttpProbe(broker.http());
    http.post("/debug/freememory");
    return http.get("/stats?format=json").json().at("/memory/heap_in_use_bytes").asLong();
  }
}
