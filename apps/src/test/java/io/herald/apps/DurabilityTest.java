package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.testkit.Await;
import io.herald.testkit.DiskTrace;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The flags of a node reach its embedded store, and result in real fsyncs. */
@Isolated // records the fsyncs of the whole JVM
class DurabilityTest {
  private static final String COMMIT_LOG = "/commit/.+";
  private static final Duration INTERVAL = Duration.ofMillis(217);

  @TempDir Path data;
  private final NodeRuntime runtime = NodeRuntime.current();
  private NodeUnderTest node;

  @AfterEach
  void stop() throws Exception {
    node.stop();
    NodeRuntime.install(runtime);
  }

  @Test
  void byDefaultPublishesAndChangesAreFsyncedBeforeTheirOk() throws Throwable {
    node = new NodeUnderTest(data, "--sync-interval=1m");
    try (var trace = new DiskTrace();
        NsqConnection producer = node.connection()) {
      producer.pub("orders", "first"); // a new log is written directly
      String segment = "/journal/segment[^/]+";
      String log = segment + "/.+\\.log";
      assertThat(trace.completed().in(data))
          .matches(disk -> disk.has("fsync " + log, "fsync " + segment, "fsync /journal"));

      assertFsyncs(COMMIT_LOG, () -> producer.pub("orders", "second"));
      assertThat(trace.completed().in(data)).matches(disk -> disk.has("fsync /commit"));
    }
    node.post("/channel/create?topic=orders&channel=c");
    assertFsyncs(COMMIT_LOG, () -> node.post("/channel/pause?topic=orders&channel=c"));
    assertFsyncs(
        COMMIT_LOG + "|/journal/cursor.+\\.log",
        () -> node.post("/channel/empty?topic=orders&channel=c"));
  }

  private void assertFsyncs(String files, Executable request) throws Throwable {
    try (var trace = new DiskTrace()) {
      request.execute();
      assertThat(trace.completed().in(data))
          .matches(disk -> disk.has("fsync (" + files + ")"), files);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"power", "process"})
  void messagesAndFinishesAreFsyncedAtTheSyncInterval(String durability) throws Exception {
    Set<Duration> delays = ConcurrentHashMap.newKeySet();
    NodeRuntime.install(
        new NodeRuntime() {
          @Override
          public Future<?> schedule(long delayNanos, Runnable task) {
            delays.add(Duration.ofNanos(delayNanos));
            return super.schedule(delayNanos, task);
          }
        });
    String interval = "--sync-interval=" + INTERVAL.toMillis() + "ms";
    try (var trace = new DiskTrace()) {
      node = new NodeUnderTest(data, "--durability=" + durability, interval);
      node.post("/topic/create?topic=orders");
      node.post("/channel/create?topic=orders&channel=c");
      node.publish("orders", "one");
      awaitFsync(trace, "segment");
      awaitFsync(trace, "cursor");
    }
    try (var trace = new DiskTrace();
        NsqConnection consumer = node.consumer("orders", "c", 1)) {
      consumer.fin(NodeUnderTest.next(consumer).id());
      awaitFsync(trace, "cursor");
    }
    assertThat(delays).contains(INTERVAL);
  }

  private void awaitFsync(DiskTrace trace, String kind) throws IOException {
    String log = "/journal/" + kind + ".*\\.log";
    Await.until(
        "the " + kind + " is fsynced",
        () -> trace.completed().in(data),
        disk -> disk.has("fsync " + log));
  }
}
