package io.herald.multijvm.faults;

import io.herald.multijvm.faults.Scenario.Step;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.history.Limits;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Disk faults on a single node, each followed by a power cut. Everything that the node acknowledged
 * before or during the fault must survive the restart.
 */
final class PowerFaults {
  static final Step ANY_CHANGE = cutAfter("any change", PowerFaults::cutAtAnyChange);
  static final Step FAILED_FSYNCS = cutAfter("failed fsyncs", PowerFaults::failFsyncs);
  static final Step FAILED_WRITES = cutAfter("failed writes", stage -> fail("eiowrite ", stage));
  static final Step STARTING = cutAfter("part of a start", PowerFaults::cutStarts);
  static final Step STOPPING = cutAfter("part of a shutdown", PowerFaults::cutStop);
  static final Step FULL_DISK = cutAfter("a full disk", PowerFaults::fill);
  static final Step SLOW_DISK = cutAfter("slow fsyncs", PowerFaults::slowDown);
  static final Step CRASH = cutAfter("kill -9", PowerFaults::kill);
  static final Step READ_ONLY = cutAfter("a read-only disk", PowerFaults::forbidWrites);
  static final Step COMPRESSING = cutAfter("part of a compression", PowerFaults::cutCompression);

  private static final List<String> CUT_MODES = List.of("drop", "prefix", "random");

  /** The operations at which the power is cut; an empty string matches any. */
  private static final List<String> CHANGES =
      List.of("", "write", "fsync", "fsyncdir", "create", "rename", "mkdir", "unlink", "truncate");

  private static final List<String> COMPRESSION_STEPS =
      List.of(
          "write /srv/herald/node0/trash/compress",
          "fsync /srv/herald/node0/trash/compress",
          "rename /srv/herald/node0/journal/segment",
          "unlink /srv/herald/node0/journal/segment",
          "fsyncdir /srv/herald/node0/trash");

  /** The paths whose fsyncs or writes fail; an empty string matches all. */
  private static final List<String> FILES =
      List.of(
          "",
          "",
          "",
          "journal/segment",
          "journal/segment",
          "journal/cursor",
          "journal/manifest",
          "journal/topic",
          "commit",
          "snapshots",
          "trash/compress",
          "deleted");

  private static final List<Integer> FAILURES = List.of(1, 1, 3, 3, 10, 1_000_000);

  /** A FIN is persisted after about a second, which is a large part of a short round. */
  static final Limits LIMITS =
      new Limits(
          Duration.ofSeconds(10),
          Limits.DEFAULT.late(),
          Limits.DEFAULT.recovery(),
          1,
          Limits.DEFAULT.residentBytes(),
          Duration.ZERO);

  private static final Duration HARM_LIMIT = Duration.ofSeconds(5);
  private static final Duration CUT_LIMIT = Duration.ofSeconds(2);
  private static final Duration END_LIMIT = Duration.ofSeconds(20);

  private PowerFaults() {}

  private static boolean isCompressed(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(8), StandardCharsets.ISO_8859_1).equals("HERALDZS");
    } catch (IOException deleted) {
      return false;
    }
  }

  /** Injects a fault while channels are changing, and cuts the power if it is still on. */
  private static Step cutAfter(String name, Step harm) {
    return stage -> {
      try (ChannelChanges changes = ChannelChanges.begin(stage)) {
        Path journal = node(stage).dataPath().resolve("journal");
        Await.until(
            "a segment is compressed",
            () -> LiveFiles.below(journal).anyMatch(PowerFaults::isCompressed));
        stage.go(200, 1500);
        stage.during(
            "power cut after " + name,
            () -> {
              harm.strike(stage);
              cutAndRestart(stage, stage.cluster().nodes());
            });
        changes.check();
      }
    };
  }

  static void cutAndRestart(Stage stage, List<ClusterNode> nodes) throws Exception {
    for (ClusterNode node : nodes) {
      if (node.disk().isOn()) {
        order(stage, node, "cut " + cutMode(stage));
      }
    }
    restart(stage, nodes);
  }

  /** Repairs the disks of these nodes and restarts them. They may have exited by themselves. */
  static void restart(Stage stage, List<ClusterNode> nodes) throws Exception {
    for (ClusterNode node : nodes) {
      node.killAfterDiskFault();
      stage.history().note(node + ": " + node.disk().report());
      node.disk().heal();
    }
    stage.cluster().recover();
  }

  private static ClusterNode node(Stage stage) {
    return stage.cluster().nodes().get(0);
  }

  private static void order(Stage stage, String... commands) throws IOException {
    order(stage, node(stage), commands);
  }

  static void order(Stage stage, ClusterNode node, String... commands) throws IOException {
    stage.history().note("disk of " + node + ": " + String.join(", ", commands));
    node.disk().order(commands);
  }

  private static String cutMode(Stage stage) {
    return stage.any(CUT_MODES) + " " + stage.random().nextInt(Integer.MAX_VALUE);
  }

  /** The power will be cut at one of the next changes. */
  private static void armCut(Stage stage, int latest) throws IOException {
    armCut(stage, node(stage), latest);
  }

  static void armCut(Stage stage, ClusterNode node, int latest) throws IOException {
    int number = 1 + stage.random().nextInt(latest);
    order(stage, node, "cutat " + number + " " + cutMode(stage) + " " + stage.any(CHANGES));
  }

  private static void awaitCut(Stage stage) throws IOException {
    awaitCut(node(stage));
  }

  static void awaitCut(ClusterNode node) throws IOException {
    Await.isMetWithin(CUT_LIMIT, () -> !node.disk().isOn());
  }

  private static void cutAtAnyChange(Stage stage) throws Exception {
    armCut(stage, 100);
    awaitCut(stage);
  }

  /** Cuts the power while the temporary file is written, or just before or after its rename. */
  private static void cutCompression(Stage stage) throws Exception {
    String step = stage.any(COMPRESSION_STEPS);
    order(stage, "cutat 1 " + cutMode(stage) + " " + step);
    Await.isMetWithin(HARM_LIMIT, () -> !node(stage).disk().isOn());
  }

  private static void failFsyncs(Stage stage) throws Exception {
    order(stage, "failed " + stage.any(List.of("lost", "evicted", "torn")));
    fail("eiofsync ", stage);
  }

  /** Fails once, several times or permanently. A graceful shutdown does not help. */
  private static void fail(String command, Stage stage) throws Exception {
    order(stage, command + stage.any(FAILURES) + " " + (Volume.isLong() ? stage.any(FILES) : ""));
    runForAWhile(stage);
    if (stage.random().nextBoolean()) {
      end(stage);
    }
  }

  /**
   * Runs for a time ranging from before the commit log fills to after it is emptied once or twice.
   */
  private static void runForAWhile(Stage stage) {
    long wanted = stage.history().acknowledgedCount() + stage.random().nextInt(6000);
    Await.isMetWithin(HARM_LIMIT, () -> stage.history().acknowledgedCount() >= wanted);
  }

  private static void end(Stage stage) throws Exception {
    node(stage).terminate();
    node(stage).endsWithin(END_LIMIT);
  }

  /** Cuts the power during startup, which aborts some starts but not others. */
  private static void cutStarts(Stage stage) throws Exception {
    order(stage, "cut " + cutMode(stage));
    int cuts = 1 + stage.random().nextInt(2);
    for (int i = 0; i < cuts; i++) {
      node(stage).killAfterDiskFault();
      node(stage).disk().heal();
      armCut(stage, 60);
      try {
        node(stage).start();
        awaitCut(stage);
      } catch (AssertionError ended) {
        stage.history().note("did not start: " + ended.getMessage());
      }
    }
  }

  private static void cutStop(Stage stage) throws Exception {
    armCut(stage, 60);
    end(stage);
  }

  private static void fill(Stage stage) throws Exception {
    order(stage, "room " + stage.random().nextInt(4 << 20));
    runForAWhile(stage);
  }

  private static void slowDown(Stage stage) throws Exception {
    int fsync = stage.variant(300, 10, 100, 500);
    order(stage, "fsyncms " + fsync, "writems " + stage.random().nextInt(20));
    stage.go(1000, 3000);
    armCut(stage, 20);
    awaitCut(stage);
  }

  /** The page cache survives, but reaches the disk only if the next process syncs it. */
  private static void kill(Stage stage) throws Exception {
    node(stage).kill9();
    node(stage).start();
    stage.go(0, 500);
  }

  /** Turns read-only, like a file system that has detected an error. */
  private static void forbidWrites(Stage stage) throws Exception {
    order(stage, "readonly 1");
    stage.go(500, 2000);
  }
}
