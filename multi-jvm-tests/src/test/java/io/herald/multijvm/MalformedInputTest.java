package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.protocol.error.ErrorCode;
import io.herald.testkit.Await;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import io.herald.testkit.Volume;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Sends malformed frames after valid ones, each on a separate connection. The node must return a
 * documented error or close the connection, and be unaffected afterward. The seed is printed;
 * {@code -Dseed=N} reproduces a run.
 */
@Tag("long")
class MalformedInputTest {
  private static final int FRAMES = Volume.of(12_000, 102_000);
  private static final int ROUNDS = 3;
  private static final int CLIENTS = 12;
  private static final int LIMIT_SECONDS = 90;
  private static final Duration SOON = Duration.ofSeconds(10);
  private static final long MEBIBYTE = 1024 * 1024;

  /** Not only the codes of nsqd, because a mutation can turn a command into an extended one. */
  private static final List<String> DOCUMENTED =
      Stream.of(ErrorCode.values()).map(ErrorCode::name).toList();

  @Test
  void malformedFramesAreRejectedAndLeakNothing() throws Exception {
    long seed = Long.getLong("seed", System.nanoTime());
    System.out.println("MalformedInputTest: -Dseed=" + seed);
    try (BrokerProcess node = BrokerProcess.start(LaunchOptions.defaults())) {
      ProcessUsage usage = new ProcessUsage(node.pid());
      attack(node, seed);
      awaitNoClients(node);
      deleteTopics(node);
      long filesBefore = usage.openFiles();
      long heapBefore = heapInUse(node);
      for (int round = 1; round < ROUNDS; round++) {
        attack(node, seed + round * 1000L);
      }

      awaitNoClients(node);
      deleteTopics(node);
      Await.until(
          "as many open files as before",
          SOON,
          usage::openFiles,
          files -> files <= filesBefore + CLIENTS);
      assertThat(heapInUse(node)).as("heap").isLessThan(heapBefore + 24 * MEBIBYTE);
      assertThat(node.loggedFailures()).isEmpty();
      aNormalClientStillWorks(node);
    }
  }

  private static void attack(BrokerProcess node, long seed) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    try {
      List<Future<?>> clients = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        FrameMutator mutator = new FrameMutator(seed + i);
        clients.add(
            threads.submit(
                () -> {
                  for (int frame = 0; frame < FRAMES / ROUNDS / CLIENTS; frame++) {
                    sendOne(node, mutator);
                  }
                  return null;
                }));
      }
      for (Future<?> client : clients) {
        client.get(LIMIT_SECONDS, TimeUnit.SECONDS);
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static void sendOne(BrokerProcess node, FrameMutator mutator) throws IOException {
    byte[] prefix = mutator.prefix();
    byte[] wrong = mutator.next();
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.readTimeout(SOON);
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

  private static void awaitNoClients(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    Await.until(
        "no clients are left",
        SOON,
        () -> clients(http.get("/stats?format=json").json()),
        clients -> clients == 0);
  }

  private static int clients(JsonNode stats) {
    int count = stats.path("producers").size();
    for (JsonNode topic : stats.get("topics")) {
      for (JsonNode channel : topic.get("channels")) {
        count += channel.get("client_count").asInt();
      }
    }
    return count;
  }

  /** Mutated names that happen to be valid have created topics. */
  private static void deleteTopics(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    for (JsonNode topic : http.get("/stats?format=json").json().get("topics")) {
      String name = topic.get("topic_name").asText();
      assertThat(http.post("/topic/delete?topic=" + name.replace("#", "%23")).status())
          .as(name)
          .isEqualTo(200);
    }
  }

  private static long heapInUse(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    http.post("/debug/freememory");
    return http.get("/stats?format=json").json().at("/memory/heap_in_use_bytes").asLong();
  }

  private static void aNormalClientStillWorks(BrokerProcess node) throws IOException {
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.sub("normal", "channel");
      connection.rdy(1);
      connection.pub("normal", "x");
      assertThat(connection.delivery().text()).isEqualTo("x");
    }
  }
}
