package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SmallDisk;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A node with default settings on a small disk. */
@HeraldOnly("nsqd keeps no history and fills the disk")
@Timeout(900)
@Tag("long")
class SmallDiskTest {
  private static final int DISK_MEBIBYTES = 100;
  private static final int BODY_BYTES = 500_000;
  private static final int FILLS_DISK = (DISK_MEBIBYTES << 20) / BODY_BYTES;
  private static final int EXCEEDS_DISK = FILLS_DISK * 5 / 4;
  private static final String PUB = "/pub?topic=orders";

  /** Incompressible, and larger than a compression frame, so that repeating it does not help. */
  private final byte[] noise = new byte[BODY_BYTES];

  private HttpProbe http;

  @Test
  void publishesAreRejectedOnlyIfUnfinishedMessagesFillTheDisk(@TempDir Path mount)
      throws Exception {
    new Random(1).nextBytes(noise);
    Optional<SmallDisk> mounted = SmallDisk.mount(mount, DISK_MEBIBYTES);
    assumeTrue(mounted.isPresent(), "this machine forbids user namespaces");
    try (SmallDisk disk = mounted.get();
        BrokerProcess node =
            BrokerProcess.start(
                LaunchOptions.defaults().withWrapper(disk.wrapper()).withDataPath(mount))) {
      http = new HttpProbe(node.http());
      aCompressibleBacklogMayBeLargerThanTheDisk();
      int stored = unfinishedMessagesStopPublishing();

      try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
        consumer.sub("orders", "c");
        consumer.rdy(10);
        for (int n = 0; n < stored; n++) {
          finishNext(consumer);
        }
        Await.until("there is space", () -> http.get("/ready?access=w").status() == 200);
        for (int n = 0; n < EXCEEDS_DISK; n++) {
          assertThat(http.post(PUB, noise).text()).as("publish %d", n).isEqualTo("OK");
          finishNext(consumer);
        }
      }

      assertThat(earlyDeletedBytes()).isGreaterThan((long) EXCEEDS_DISK * BODY_BYTES / 2);
      assertThat(node.logged("deleting finished messages")).hasSize(1);
      assertThat(node.loggedFailures()).isEmpty();
    }
  }

  private void aCompressibleBacklogMayBeLargerThanTheDisk() throws Exception {
    createChannel("logs");
    byte[] body = Arrays.copyOf(Arrays.copyOf(noise, BODY_BYTES / 20), BODY_BYTES);
    for (int n = 0; n < EXCEEDS_DISK; n++) {
      assertThat(http.post("/pub?topic=logs", body).text()).as("publish %d", n).isEqualTo("OK");
    }
    long bytes = (long) EXCEEDS_DISK * BODY_BYTES;
    for (String sizes : List.of("/topic/describe?topic=logs", "/stats?format=json&topic=logs")) {
      Await.until(
          "the size on disk in " + sizes,
          () -> http.get(sizes).json().findPath("disk_bytes").asLong(),
          onDisk -> onDisk > 0 && onDisk < bytes / 4);
    }
    assertThat(http.get("/topic/describe?topic=logs").json().path("bytes").asLong())
        .isGreaterThan(bytes);
    assertThat(earlyDeletedBytes()).isZero();
    http.change("/topic/delete?topic=logs");
  }

  /** Returns the number of messages that were stored. */
  private int unfinishedMessagesStopPublishing() throws Exception {
    createChannel("orders");
    HttpProbe.Response answer = http.post(PUB, noise);
    int stored = 0;
    for (; answer.status() == 200 && stored < EXCEEDS_DISK; stored++) {
      answer = http.post(PUB, noise);
    }
    assertThat(answer.text()).contains("the disk is full", "let consumers finish");
    assertThat(answer.status()).isEqualTo(503);
    assertThat(stored).isGreaterThan(FILLS_DISK / 2);
    assertThat(http.post(PUB, "small").text()).contains("the disk is full");
    assertThat(http.post("/pub?topic=another", "small").text()).contains("the disk is full");
    assertThat(http.get("/ready").status()).as("consumers must get here").isEqualTo(200);
    HttpProbe.Response writable = http.get("/ready?access=w");
    assertThat(writable.status()).isEqualTo(503);
    assertThat(writable.text()).contains("the disk is full");
    return stored;
  }

  private void createChannel(String topic) throws Exception {
    http.change("/topic/create?topic=" + topic);
    http.change("/channel/create?channel=c&topic=" + topic);
  }

  private void finishNext(NsqConnection consumer) throws IOException {
    ReceivedMessage message = consumer.delivery();
    assertThat(Arrays.equals(message.body(), noise)).as("it is intact").isTrue();
    consumer.fin(message.id());
  }

  private long earlyDeletedBytes() throws Exception {
    return http.get("/stats?format=json").json().at("/disk/early_deleted_bytes").asLong();
  }
}
