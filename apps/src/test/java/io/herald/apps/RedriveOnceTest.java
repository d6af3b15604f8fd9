package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A dead letter is redriven once, whatever else happens to it at the same time. */
@Tag("long")
class RedriveOnceTest {
  private static final String REDRIVE = "/channel/redrive?topic=t&channel=c";

  @TempDir private Path directory;
  private NodeUnderTest node;

  /** Starts a node with the dead letters m0, m1 and so on. */
  private void start(int letters, String... flags) throws Exception {
    node = new NodeUnderTest(directory, flags);
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=c");
    node.post("/channel/config?topic=t&channel=c&max-attempts=1");
    for (int n = 0; n < letters; n++) {
      node.publish("t", "m" + n);
    }
    failAll(letters, letters);
  }

  private void failAll(int count, int deadAfterwards) throws Exception {
    try (NsqConnection consumer = node.consumer("t", "c", count)) {
      for (int n = 0; n < count; n++) {
        consumer.req(next(consumer).id(), Duration.ZERO);
      }
      Await.until(
          "they are dead",
          () -> node.counts("t", "c").path("dead_lettered").asLong(),
          dead -> dead == deadAfterwards);
    }
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  private long depth(String topic, String channel) throws Exception {
    return node.get("/stats?format=json&topic=" + topic + "&channel=" + channel)
        .at("/topics/0/channels/0/depth")
        .asLong();
  }

  private long redrive(String filter) throws Exception {
    return node.post(REDRIVE + filter).path("redriven").asLong();
  }

  @ParameterizedTest
  @ValueSource(strings = {"--dedup-window=10m", "--dedup-window=0s"})
  void overlappingRedrivesStoreEachMessageOnce(String flag) throws Exception {
    start(30, flag);
    List<Callable<Long>> redrives =
        Stream.of("", "&contains=1", "", "&limit=7")
            .<Callable<Long>>map(filter -> () -> redrive(filter))
            .toList();
    ExecutorService threads = Executors.newCachedThreadPool();
    long redriven = 0;
    try {
      for (Future<Long> each : threads.invokeAll(redrives)) {
        redriven += each.get();
      }
    } finally {
      threads.shutdown();
    }
    assertThat(redriven).isEqualTo(30);
    assertThat(depth("t", "c")).isEqualTo(30);
    assertThat(depth("t.c.dead", "redrive")).isZero();
  }

  @Test
  void aMessageThatFailsAgainOrIsRewoundCanBeRedrivenAgain() throws Exception {
    start(2);
    assertThat(redrive("")).isEqualTo(2);
    failAll(2, 4);
    assertThat(redrive("")).isEqualTo(2);

    node.post("/channel/seek?topic=t.c.dead&channel=redrive&to=beginning");
    assertThat(redrive("")).isEqualTo(4);
    assertThat(depth("t", "c")).isEqualTo(6);
  }

  @Test
  void deadLettersThatCouldNotBeFinishedAreNotRedriven() throws Exception {
    start(12, "--max-deferred-per-channel=2");
    node.post(400, REDRIVE + "&contains=m1");
    assertThat(depth("t", "c")).isZero();

    assertThat(redrive("&contains=m1&limit=2")).isEqualTo(2);
    assertThat(redrive("")).isEqualTo(10);
    assertThat(depth("t.c.dead", "redrive")).isZero();
  }
}
