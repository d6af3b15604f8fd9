package io.herald.multijvm.storage;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SmallDisk;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** Nodes that share an archive directory, and a topic of numbered lines. */
@HeraldOnly("nsqd has no archive")
@Timeout(900)
abstract class ArchiveScenario {
  static final Duration LIMIT = Duration.ofMinutes(3);

  private static final int LINE_BYTES = 4096;
  private static final int BATCH = 128;

  final List<AutoCloseable> running = new CopyOnWriteArrayList<>();
  Path files;
  int published; // lines

  @BeforeEach
  void createDirectory() throws IOException {
    files = WorkDirectory.create();
    Files.createDirectory(files.resolve("archive"));
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : running) {
      each.close();
    }
    WorkDirectory.delete(files);
  }

  BrokerProcess start(LaunchOptions options) throws Exception {
    BrokerProcess node = BrokerProcess.start(options);
    running.add(node);
    return node;
  }

  LaunchOptions archiving(String name) {
    return LaunchOptions.defaults()
        .withDataPath(files.resolve(name))
        .withHerald("--archive", files.resolve("archive").toString())
        .withHerald("--segment-bytes", "1MiB")
        .withHerald("--local-retention-age", "0")
        .withHerald("--retention-check-interval", "200ms");
  }

  SmallDisk smallDisk(String name, int mebibytes) throws IOException {
    Optional<SmallDisk> disk =
        SmallDisk.mount(Files.createDirectories(files.resolve(name)), mebibytes);
    assumeTrue(disk.isPresent(), "this machine forbids user namespaces");
    running.add(disk.get());
    return disk.get();
  }

  /** A line that compresses only to about half, so that the disk fills up regardless. */
  static String line(int number) {
    SplittableRandom random = new SplittableRandom(number);
    StringBuilder line = new StringBuilder(LINE_BYTES + 16).append(number).append(' ');
    while (line.length() < LINE_BYTES) {
      line.append(Long.toHexString(random.nextLong()));
    }
    return line.substring(0, LINE_BYTES - 1);
  }

  HttpProbe.Response publishBatch(BrokerProcess node) throws Exception {
    String lines =
        IntStream.range(published, published + BATCH)
            .mapToObj(ArchiveScenario::line)
            .collect(Collectors.joining("\n"));
    HttpProbe.Response answer =
        new HttpProbe(node.http()).post("/mpub?topic=logs", lines.getBytes(US_ASCII));
    published += answer.status() == 200 ? BATCH : 0;
    return answer;
  }

  /** Retries like a log shipper, because a slow machine may reject publishes for a moment. */
  void publish(BrokerProcess node, int mebibytes) throws Exception {
    for (long bytes = 0; bytes < (long) mebibytes << 20; bytes += (long) BATCH * LINE_BYTES) {
      Await.until(node::logTail, LIMIT, () -> publishBatch(node).status() == 200);
    }
  }

  static double metric(BrokerProcess node, String name) throws Exception {
    return new HttpProbe(node.http())
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith(name + " "))
        .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
        .sum();
  }

  static void createChannel(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    http.change("/topic/create?topic=logs");
    http.change("/channel/create?topic=logs&channel=c");
  }

  /** The keys of the objects in the archive's directory. */
  Set<Path> objects() throws IOException {
    Path archive = files.resolve("archive");
    while (true) {
      try (Stream<Path> all = Files.walk(archive)) {
        return all.filter(file -> file.getFileName().toString().matches("\\d+-[0-9a-f]{16}"))
            .map(archive::relativize)
            .collect(Collectors.toSet());
      } catch (UncheckedIOException deletedMeanwhile) {
        assertThat(archive).exists();
      }
    }
  }

  Set<Path> owners() throws IOException {
    return objects().stream().map(key -> key.getName(0)).collect(Collectors.toSet());
  }

  /** Waits until a data directory has at most the newest segment. */
  static void awaitEvicted(Path data) {
    Await.until(
        "all sealed segments are evicted",
        LIMIT,
        () -> List.of(data.resolve("journal").toFile().list()),
        logs -> logs.stream().filter(log -> log.startsWith("segment")).count() <= 1);
  }

  void assertDeliversAll(BrokerProcess node) throws Exception {
    Set<String> lines =
        IntStream.range(0, published).mapToObj(ArchiveScenario::line).collect(Collectors.toSet());
    try (ClusterConsumer consumer = new ClusterConsumer(node, "logs", "c", 1000)) {
      assertThat(consumer.finishUntil(lines, ReceivedMessage::text).equals(lines)).isTrue();
    }
  }

  static boolean isDeleted(BrokerProcess node) throws Exception {
    int status = new HttpProbe(node.http()).post("/topic/delete?topic=logs").status();
    return status == 200 || status == 404;
  }
}
