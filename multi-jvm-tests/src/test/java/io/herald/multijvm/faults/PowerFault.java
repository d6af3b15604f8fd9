package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I1_KEPT;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.PowerDisk;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.faults.load.Workload;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.journal.StoreCheck;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Injects a disk fault into a node and then cuts the power. Everything that the node acknowledged
 * before or during the fault must survive the restart.
 */
record PowerFault(String name, Harm harm) implements Fault {
  /** The fault to inject under load. If the power is still on afterward, it is then cut. */
  interface Harm {
    void strike(Stage stage) throws Exception;
  }

  /** Picks one of the other faults each time, for the best coverage in a limited time. */
  static final PowerFault ANY = new PowerFault("any failure, power cut", PowerFault::strikeAny);

  static final List<PowerFault> ALL =
      List.of(
          ANY,
          new PowerFault("power cut", PowerFault::cutAtAnyChange),
          new PowerFault("fsyncs fail, power cut", PowerFault::failFsyncs),
          new PowerFault("power cuts while starting", PowerFault::cutStarts),
          new PowerFault("writes fail, power cut", PowerFault::failWrites),
          new PowerFault("power cut while stopping", PowerFault::cutStop),
          new PowerFault("full disk, power cut", PowerFault::fill),
          new PowerFault("slow disk, power cut", PowerFault::slowDown),
          new PowerFault("kill -9, power cut", PowerFault::kill),
          new PowerFault("read-only disk, power cut", PowerFault::forbidWrites),
          new PowerFault("power cut while compressing", PowerFault::cutCompression));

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

  @Override
  public ClusterShape shape() {
    return ClusterShape.ONE_POWERED;
  }

  /** A high rate, so that segments and the commit log roll. */
  @Override
  public Workload.Plan plan() {
    return new Workload.Plan(2, 1, 800, 2000, true);
  }

  /** A FIN is persisted after about a second, which is a large part of a short round. */
  @Override
  public Limits limits() {
    return LIMITS;
  }

  @Override
  public void strike(Stage stage) throws Exception {
    PowerDisk disk = node(stage).disk();
    try (ChannelChanges changes = ChannelChanges.begin(stage)) {
      Path format = node(stage).dataPath().resolve("format");
      Await.until(
          "a segment is compressed", END_LIMIT, () -> Files.readString(format), "2\n"::equals);
      stage.go(200, 1500);
      stage.during(
          name,
          () -> {
            harm.strike(stage);
            if (disk.isOn()) {
              order(stage, "cut " + cutMode(stage));
            }
            node(stage).kill9();
            stage.history().note(disk.report());
            disk.heal();
            stage.cluster().recover();
          });
      changes.check();
    }
    stage.go(200, 1000);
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

  static <T> T any(List<T> list, Stage stage) {
    return list.get(stage.random().nextInt(list.size()));
  }

  static String cutMode(Stage stage) {
    return any(CUT_MODES, stage) + " " + stage.random().nextInt(Integer.MAX_VALUE);
  }

  /** The power will be cut at one of the next changes. */
  private static void armCut(Stage stage, int latest) throws IOException {
    armCut(stage, node(stage), latest);
  }

  static void armCut(Stage stage, ClusterNode node, int latest) throws IOException {
    int number = 1 + stage.random().nextInt(latest);
    order(stage, node, "cutat " + number + " " + cutMode(stage) + " " + any(CHANGES, stage));
  }

  private static void awaitCut(Stage stage) throws IOException {
    awaitCut(node(stage));
  }

  static void awaitCut(ClusterNode node) throws IOException {
    Await.isMetWithin(CUT_LIMIT, () -> !node.disk().isOn());
  }

  private static void strikeAny(Stage stage) throws Exception {
    PowerFault fault = any(ALL.subList(1, ALL.size()), stage);
    stage.history().note(fault.name());
    fault.harm().strike(stage);
  }

  private static void cutAtAnyChange(Stage stage) throws Exception {
    armCut(stage, 100);
    awaitCut(stage);
  }

  /** Cuts the power while the temporary file is written, or just before or after its rename. */
  private static void cutCompression(Stage stage) throws Exception {
    String step = any(COMPRESSION_STEPS, stage);
    order(stage, "cutat 1 " + cutMode(stage) + " " + step);
    Await.isMetWithin(HARM_LIMIT, () -> !node(stage).disk().isOn());
  }

  private static void failFsyncs(Stage stage) throws Exception {
    order(stage, "failed " + any(List.of("lost", "evicted", "torn"), stage));
    fail("eiofsync ", stage);
  }

  private static void failWrites(Stage stage) throws Exception {
    fail("eiowrite ", stage);
  }

  /** Fails once, several times or permanently. A graceful shutdown does not help. */
  private static void fail(String command, Stage stage) throws Exception {
    order(stage, command + any(FAILURES, stage) + " " + any(FILES, stage));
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
      node(stage).kill9();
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
    int fsync = stage.random().nextInt(500);
    order(stage, "fsyncms " + fsync, "writems " + stage.random().nextInt(20));
    stage.go(500, 3000);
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

  /** Stops the node and reads all that it has stored. */
  @Override
  public void inspect(Stage stage) throws Exception {
    node(stage).stop();
    StoreCheck.run(
        node(stage).dataPath(),
        damage -> stage.history().found(I1_KEPT, "damage: " + damage),
        new MissingSegments());
  }
}
