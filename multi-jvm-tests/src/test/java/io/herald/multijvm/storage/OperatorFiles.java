package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.FailedStart;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The files that a release leaves beside its store: those of an imported nsqd, a callers file, and
 * the positions of a pipe. One node uses all of them.
 */
final class OperatorFiles {
  private static final Path NSQD = Path.of("../node/src/test/resources/nsqd-1.3.0/first");
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final Path directory;
  private final Path dataPath;
  private final NodeAddresses node;
  private final Path callers;
  private final Path log;
  private final Path positions;

  OperatorFiles(Path directory, Path dataPath, NodeAddresses node) {
    this.directory = directory;
    this.dataPath = dataPath;
    this.node = node;
    callers = directory.resolve("callers");
    log = directory.resolve("app.log");
    positions = directory.resolve("positions");
  }

  LaunchOptions withCallers(LaunchOptions options) {
    return options.withHerald("--auth", "token").withHerald("--auth-file", callers.toString());
  }

  /** Creates what the writing node needs to start. */
  void prepare(List<String> writer) throws Exception {
    Files.createDirectories(dataPath);
    try (Stream<Path> files = Files.list(NSQD)) {
      for (Path file : files.toList()) {
        Files.copy(file, dataPath.resolve(file.getFileName().toString().replace('+', ':')));
      }
    }
    String file = "--file=" + callers;
    Files.writeString(
        token("ops"),
        HeraldTool.runWith(writer, "token", "ops", "--roles=admin,publish,consume,read", file));
    Files.writeString(
        token("pipe"),
        HeraldTool.runWith(writer, "token", "pipe", "--roles=publish", "--topics=app", file));
  }

  /** Changes what the node has imported, so that a second import would show, and ships a log. */
  void write(List<String> writer) throws Exception {
    HttpProbe http = http("ops");
    http.change("/channel/empty?topic=orders&channel=mail");
    assertThat(http.post("/pub?topic=orders", "after the import").status()).isEqualTo(200);
    http.change("/topic/create?topic=app");
    http.change("/channel/create?topic=app&channel=c");
    Files.writeString(log, "first\nsecond\n");
    List<String> command = new ArrayList<>(writer);
    command.add("pipe");
    command.addAll(pipe());
    ChildProcess pipe = ChildProcess.start(command, WorkDirectory.newLog("pipe"));
    try {
      assertThat(linesUpTo("second")).containsExactly("first", "second");
      pipe.signalTerminate();
      assertThat(pipe.awaitEnd(LIMIT)).as(pipe::logTail).isZero();
    } finally {
      pipe.kill9();
    }
    Files.writeString(log, "unread\n", StandardOpenOption.APPEND);
    http.awaitStoredCursors();
  }

  /** Before 1.0.0, a caller without topic patterns had access to all topics. */
  void upgradeCallers(LaunchOptions options) throws IOException {
    FailedStart.expect(options, "--auth-file " + callers + " line 1")
        .contains("Add * after its roles");
    Files.writeString(callers, Files.readString(callers).replaceAll("(?m)^ops .*", "$0 *"));
  }

  /** Checks the callers and the backlogs, and lets the pipe continue. */
  void verify() throws Exception {
    assertThat(new HttpProbe(node.http()).post("/pub?topic=app", "x").status()).isEqualTo(401);
    assertThat(http("pipe").post("/pub?topic=orders", "x").status()).isEqualTo(403);
    verifyBacklogs();
    relinkLog();
    try (PipeProcess pipe = new PipeProcess(pipe())) {
      assertThat(linesUpTo("unread")).containsExactly("first", "second", "unread");
      assertThat(pipe.stop()).as(pipe::logTail).isZero();
    }
  }

  /** An upgrade keeps the log's inode and creation time, but an archive cannot. */
  private void relinkLog() throws IOException {
    BasicFileAttributes file = Files.readAttributes(log, BasicFileAttributes.class);
    Files.writeString(
        positions,
        Files.readString(positions)
            .replaceFirst("(?<=\"key\":\")[^\"]+", file.fileKey().toString())
            .replaceFirst("(?<=\"born\":)\\d+", "0")); // unknown
  }

  /** Checks that each channel has nsqd's messages exactly once. */
  void verifyBacklogs() throws Exception {
    Map<String, String> expected =
        Map.of(
            "logs", "7",
            "orders", "0",
            "orders:audit", "31 paused",
            "orders:billing", "16",
            "orders:idle", "1",
            "orders:mail", "1",
            "payments", "6 paused",
            "payments:bank", "3",
            "unused", "0");
    Await.until("the depths are " + expected, LIMIT, this::depths, expected::equals);
    List<String> billing = new ArrayList<>(List.of("after the import"));
    IntStream.concat(IntStream.of(3, 9, 17), IntStream.rangeClosed(19, 30))
        .forEach(number -> billing.add("orders " + number));
    assertThat(peek("orders", "billing")).containsExactlyInAnyOrderElementsOf(billing);
    assertThat(peek("orders", "mail")).containsExactly("after the import");
  }

  private Map<String, String> depths() throws Exception {
    Map<String, String> depths = new TreeMap<>();
    for (JsonNode topic : http("ops").get("/stats?format=json").json().path("topics")) {
      String name = topic.path("topic_name").asText();
      if (!name.equals("app")) {
        depths.put(name, depth(topic));
        for (JsonNode channel : topic.path("channels")) {
          depths.put(name + ":" + channel.path("channel_name").asText(), depth(channel));
        }
      }
    }
    return depths;
  }

  private static String depth(JsonNode queue) {
    return queue.path("depth").asText() + (queue.path("paused").asBoolean() ? " paused" : "");
  }

  private List<String> pipe() {
    return List.of(
        "from",
        "files",
        log.toString(),
        "--positions=" + positions,
        "to",
        "topic",
        "--server=" + NodeAddresses.text(node.http()),
        "--token-file=" + token("pipe"));
  }

  private List<String> linesUpTo(String last) throws Exception {
    return Await.until(last, LIMIT, () -> peek("app", "c"), lines -> lines.contains(last));
  }

  private List<String> peek(String topic, String channel) throws Exception {
    return http("ops")
        .get("/channel/peek?limit=100&topic=" + topic + "&channel=" + channel)
        .json()
        .findValuesAsText("body");
  }

  private HttpProbe http(String caller) throws IOException {
    return new HttpProbe(node.http(), Files.readString(token(caller)).strip());
  }

  private Path token(String caller) {
    return directory.resolve(caller + ".token");
  }
}
