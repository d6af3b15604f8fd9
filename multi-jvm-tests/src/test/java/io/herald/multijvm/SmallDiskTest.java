package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.SocketException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A node with its default settings on a disk of 200 MB, which is mounted in a user namespace of its
 * own. No rights are needed for that, but some machines forbid it.
 */
@HeraldOnly("nsqd keeps no history and fills the disk")
@Timeout(900)
@Tag("long")
class SmallDiskTest {
  private static final int BODY_BYTES = 500_000;
  private static final String PUB = "/pub?topic=orders";
  private static final Duration AT_ONCE = Duration.ofSeconds(2);

  private Path mount;
  private BrokerProcess node;
  private HttpProbe http;

  private List<String> onSmallDisk() {
    return List.of(
        "unshare",
        "-rm",
        "sh",
        "-c",
        "mount -t tmpfs -o size=200m none \"$0\" && exec \"$@\"",
        mount.toString());
  }

  @BeforeEach
  void start() throws Exception {
    mount = WorkDirectory.create();
    List<String> probe = new java.util.ArrayList<>(onSmallDisk());
    probe.add("true");
    assumeTrue(
        new ProcessBuilder(probe).start().waitFor() == 0, "this machine forbids user namespaces");
    node =
        BrokerProcess.start(
            LaunchOptions.defaults().withWrapper(onSmallDisk()).withDataPath(mount));
    http = new HttpProbe(node.http());
    assertThat(http.post("/topic/create?topic=orders").status()).isEqualTo(200);
    assertThat(http.post("/channel/create?topic=orders&channel=c").status()).isEqualTo(200);
  }

  @AfterEach
  void stop() throws Exception {
    if (node != null) {
      node.close();
    }
    WorkDirectory.delete(mount);
  }

  private NsqConnection consumer() throws IOException {
    NsqConnection consumer = NsqConnection.open(node.tcp());
    consumer.sub("orders", "c");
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
    try (NsqConnection consumer = consumer()) {
      CompletableFuture<Void> finishing = CompletableFuture.runAsync(() -> finishAll(consumer));
      byte[] body = new byte[BODY_BYTES];
      for (int n = 0; n < 1500; n++) {
        HttpProbe.Answer answer = http.post(PUB, body);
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
  void unfinishedMessagesDoUntilTheyAreFinished() throws Exception {
    byte[] body = new byte[BODY_BYTES];
    HttpProbe.Answer answer = http.post(PUB, body);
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
    assertThat(Duration.ofNanos(System.nanoTime() - before)).isLessThan(Await.patience(AT_ONCE));
    assertThat(http.post("/pub?topic=another", "small").text()).contains("the disk is full");
    assertThat(http.get("/ready").status()).isEqualTo(503);
    assertThat(http.get("/ready").text()).contains("the disk is full");
    try (NsqConnection consumer = consumer()) {
      for (int n = 0; n < stored; n++) {
        consumer.fin(consumer.delivery().id());
      }
      Await.until("space", () -> http.post(PUB, body).status(), status -> status == 200);
    }
    Await.until("readiness", () -> http.get("/ready").status(), status -> status == 200);
    assertThat(node.loggedFailures()).isEmpty();
  }
}
