package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.SocketException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests nodes with default settings on small disks, each mounted in a separate user namespace. This
 * needs no privileges, but some machines forbid it.
 */
@HeraldOnly("nsqd keeps no history and fills the disk")
@Timeout(900)
@Tag("long")
class SmallDiskTest {
  private static final int BODY_BYTES = 500_000;
  private static final int COPY_MEBIBYTES = 300;
  private static final String PUB = "/pub?topic=orders";
  private static final Duration AT_ONCE = Duration.ofSeconds(2);

  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final List<BrokerProcess> nodes = new CopyOnWriteArrayList<>();
  private Path mount;
  private LaunchOptions lastOptions;
  private BrokerProcess last;
  private BrokerProcess node;
  private HttpProbe http;
  private String topic = "orders";

  private List<String> onDiskOf(int mebibytes) {
    return List.of(
        "unshare",
        "-rm",
        "sh",
        "-c",
        "mount -t tmpfs -o size=" + mebibytes + "m none \"$0\" && exec \"$@\"",
        mount.toString());
  }

  @BeforeEach
  void checkNamespaces() throws Exception {
    mount = WorkDirectory.create();
    List<String> probe = new ArrayList<>(onDiskOf(1));
    probe.add("true");
    assumeTrue(
        new ProcessBuilder(probe).start().waitFor() == 0, "this machine forbids user namespaces");
  }

  private BrokerProcess start(LaunchOptions options, int mebibytes) throws Exception {
    BrokerProcess started =
        BrokerProcess.start(options.withWrapper(onDiskOf(mebibytes)).withDataPath(mount));
    nodes.add(started);
    return started;
  }

  private void startAlone() throws Exception {
    node = start(LaunchOptions.defaults(), 200);
    http = new HttpProbe(node.http());
    assertThat(http.post("/topic/create?topic=orders").status()).isEqualTo(200);
    assertThat(http.post("/channel/create?topic=orders&channel=c").status()).isEqualTo(200);
  }

  /** The topic's owner has much more disk space than the other two nodes. */
  private void startThree() throws Exception {
    List<String> seeds =
        Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort()).limit(3).toList();
    LaunchOptions common =
        LaunchOptions.defaults()
            .withJavaOption("-XX:TieredStopAtLevel=4") // only C2 has fast TLS code
            .withHerald("--store", "replicated")
            .withHerald("--cluster-failure-after", "10s");
    for (String seed : seeds) {
      common = common.withHerald("--cluster-seed", seed);
    }
    List<FutureTask<BrokerProcess>> starts = new ArrayList<>();
    for (String seed : seeds) {
      LaunchOptions options = common.withHerald("--cluster-address", seed);
      lastOptions = options;
      int mebibytes = starts.isEmpty() ? 2000 : COPY_MEBIBYTES;
      var start =
          new FutureTask<>(() -> start(options, mebibytes)); // a single node never becomes ready
      starts.add(start);
      new Thread(start).start();
    }
    for (FutureTask<BrokerProcess> start : starts.subList(1, 3)) {
      last = start.get();
    }
    node = starts.get(0).get();
    http = new HttpProbe(node.http());
    for (int n = 1; n <= 3; n++) { // one in each Raft group
      http.change("/topic/create?topic=orders" + n);
      http.change("/channel/create?channel=c&topic=orders" + n);
    }
    // Until the leaders are balanced, which a slow start delays by a minute, the topic may move.
    topic =
        Await.until(
                "the first node leads one group",
                Duration.ofMinutes(3),
                () ->
                    http.get("/stats?format=json&local=true").json().findValuesAsText("topic_name"),
                local -> local.size() == 1)
            .get(0);
  }

  @AfterEach
  void stop() throws Exception {
    for (BrokerProcess each : nodes) {
      each.close();
    }
    WorkDirectory.delete(mount);
  }

  /** Larger than a compression frame, so that repeating it does not help either. */
  private static byte[] incompressible() {
    byte[] body = new byte[BODY_BYTES];
    new Random(1).nextBytes(body);
    return body;
  }

  private NsqConnection consumer() throws IOException {
    NsqConnection consumer = NsqConnection.open(node.tcp());
    consumer.sub(topic, "c");
    consumer.rdy(10);
    return consumer;
  }

  /** Finishes everything until the connection is closed. */
  private static void finishAll(NsqConnection consumer) {
    try {
      while (true) {
        Optional<ReceivedMessage> delivery = consumer.delivery(Duration.ofSeconds(60));
        if (delivery.isPresent()) {
          consumer.fin(delivery.get().id());
        }
      }
    } catch (IOException closed) {
      assertThat(closed).isInstanceOfAny(SocketException.class, java.io.EOFException.class);
    }
  }

  @Test
  void finishedMessagesNeverStopPublishing() throws Exception {
    startAlone();
    try (NsqConnection consumer = consumer()) {
      CompletableFuture<Void> finishing = CompletableFuture.runAsync(() -> finishAll(consumer));
      byte[] body = incompressible();
      for (int n = 0; n < 1500; n++) {
        HttpProbe.Response answer = http.post(PUB, body);
        assertThat(answer.status()).as("publish %d: %s", n, answer.text()).isEqualTo(200);
        assertThat(finishing).isNotDone();
      }
    }
    assertThat(http.get("/stats?format=json").json().at("/disk/early_deleted_bytes").asLong())
        .isGreaterThan(400_000_000);
    assertThat(node.logged("deleting finished messages")).hasSize(1);
    assertThat(node.loggedFailures()).isEmpty();
  }

  @Test
  void aCompressibleBacklogLargerThanTheDiskIsNotRejected() throws Exception {
    startAlone();
    byte[] body = compressible();
    for (int n = 0; n < 1000; n++) {
      HttpProbe.Response answer = http.post(PUB, body);
      assertThat(answer.status()).as("publish %d: %s", n, answer.text()).isEqualTo(200);
    }
    awaitCompressed(1000);
    assertThat(http.get("/stats?format=json").json().at("/disk/early_deleted_bytes").asLong())
        .isZero();
    assertThat(node.loggedFailures()).isEmpty();
  }

  @Test
  void replicasCompressABacklogLargerThanTheirDisks() throws Exception {
    startThree();
    byte[] body = compressible();
    for (int n = 0; n < 700; n++) { // the Raft log can fill a small disk for a few seconds
      Await.until(
          node::logTail, LIMIT, () -> http.post("/pub?topic=" + topic, body).status() == 200);
    }
    awaitCompressed(700);

    last.kill9(); // its disk disappears with its namespace, so the next node must catch up
    HttpProbe fresh = new HttpProbe(start(lastOptions, COPY_MEBIBYTES).http());
    Await.until(
        () -> "the new replica is not in sync",
        LIMIT,
        () -> fresh.get("/metrics").text().contains("\nherald_in_sync_replicas 3"));
    assertThat(nodes).allSatisfy(each -> assertThat(each.logged("stopped replicating")).isEmpty());
  }

  private static byte[] compressible() {
    return Arrays.copyOf(Arrays.copyOf(incompressible(), BODY_BYTES / 20), BODY_BYTES);
  }

  private void awaitCompressed(int count) throws Exception {
    long bytes = (long) count * BODY_BYTES;
    for (String sizes : List.of("/topic/describe?topic=", "/stats?format=json&topic=")) {
      Await.until(
          "the size on disk in " + sizes,
          () -> http.get(sizes + topic).json().findPath("disk_bytes").asLong(),
          onDisk -> onDisk > 0 && onDisk < bytes / 4);
    }
    assertThat(http.get("/topic/describe?topic=" + topic).json().path("bytes").asLong())
        .isGreaterThan(bytes);
  }

  @Test
  void unfinishedMessagesStopPublishingUntilTheyAreFinished() throws Exception {
    startAlone();
    byte[] body = incompressible();
    HttpProbe.Response answer = http.post(PUB, body);
    int stored = 0;
    while (answer.status() == 200) {
      stored++;
      answer = http.post(PUB, body);
    }
    assertThat(stored).isBetween(300, 400);
    assertThat(answer.status()).isEqualTo(503);
    assertThat(answer.text()).contains("the disk is full").contains("let consumers finish");
    long before = System.nanoTime();
    assertThat(http.post(PUB, "small").text()).contains("the disk is full");
    assertThat(Duration.ofNanos(System.nanoTime() - before)).isLessThan(Await.scaled(AT_ONCE));
    assertThat(http.post("/pub?topic=another", "small").text()).contains("the disk is full");
    assertThat(http.get("/ready").status()).as("consumers must get here").isEqualTo(200);
    assertThat(http.get("/ready?access=w").status()).isEqualTo(503);
    assertThat(http.get("/ready?access=w").text()).contains("the disk is full");
    try (NsqConnection consumer = consumer()) {
      for (int n = 0; n < stored; n++) {
        consumer.fin(consumer.delivery().id());
      }
      Await.until("space", () -> http.post(PUB, body).status(), status -> status == 200);
    }
    Await.until("readiness", () -> http.get("/ready?access=w").status(), status -> status == 200);
    assertThat(node.loggedFailures()).isEmpty();
  }

  @Test
  void anOwnerDoesNotFillTheDisksOfItsReplicas() throws Exception {
    startThree();
    byte[] body = incompressible();
    String pub = "/pub?topic=" + topic;
    int fillsCopy = (COPY_MEBIBYTES << 20) / BODY_BYTES;
    HttpProbe.Response answer = http.post(pub, body);
    for (int n = 0; n < fillsCopy && !answer.text().contains("is full"); n++) {
      assertThat(answer.status()).as("publish %d: %s", n, answer.text()).isEqualTo(200);
      answer = http.post(pub, body);
    }
    assertThat(answer.text()).contains("the disk of 127.0.0.1:", "is full");
    Await.until(
        "a full replica is ready", () -> new HttpProbe(last.http()).get("/ready").status() == 200);

    try (NsqConnection consumer = consumer()) {
      CompletableFuture<Void> finishing = CompletableFuture.runAsync(() -> finishAll(consumer));
      for (int n = 0; n < fillsCopy; n++) {
        Await.until(node::logTail, LIMIT, () -> http.post(pub, body).status() == 200);
      }
      assertThat(finishing).isNotDone();
    }
    assertThat(nodes).allSatisfy(each -> assertThat(each.logged("stopped replicating")).isEmpty());
  }
}
