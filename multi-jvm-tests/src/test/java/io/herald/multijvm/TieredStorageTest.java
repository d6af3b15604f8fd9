package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests nodes with an archive. {@code -Dherald.tiering.mebibytes=5000} and {@code
 * -Dherald.tiering.disk-mebibytes=500} enlarge the test with a small disk.
 */
@HeraldOnly("nsqd has no archive")
@Timeout(3600)
@Tag("long")
class TieredStorageTest {
  private static final int MEBIBYTES = Integer.getInteger("herald.tiering.mebibytes", 300);
  private static final int DISK_MEBIBYTES =
      Integer.getInteger("herald.tiering.disk-mebibytes", 100);
  private static final int LINE_BYTES = 512;
  private static final int BATCH = 1024;
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final String READ = "/message/read?topic=logs&partition=0&from=beginning";

  private final List<AutoCloseable> running = new CopyOnWriteArrayList<>();
  private Path files;
  private int published; // lines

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

  private BrokerProcess start(LaunchOptions options) throws Exception {
    BrokerProcess node = BrokerProcess.start(options);
    running.add(node);
    return node;
  }

  /** A line that compresses only to about half, so that the disk fills up regardless. */
  private static String line(int number) {
    SplittableRandom random = new SplittableRandom(number);
    StringBuilder line = new StringBuilder(LINE_BYTES + 16).append(number).append(' ');
    while (line.length() < LINE_BYTES) {
      line.append(Long.toHexString(random.nextLong()));
    }
    return line.substring(0, LINE_BYTES - 1);
  }

  private HttpProbe.Response publishBatch(BrokerProcess node) throws Exception {
    String lines =
        IntStream.range(published, published + BATCH)
            .mapToObj(TieredStorageTest::line)
            .collect(Collectors.joining("\n"));
    HttpProbe.Response answer =
        new HttpProbe(node.http()).post("/mpub?topic=logs", lines.getBytes(US_ASCII));
    published += answer.status() == 200 ? BATCH : 0;
    return answer;
  }

  /** Retries like a log shipper, because a slow machine may reject publishes for a moment. */
  private void publish(BrokerProcess node, int mebibytes) throws Exception {
    for (long bytes = 0; bytes < (long) mebibytes << 20; bytes += (long) BATCH * LINE_BYTES) {
      Await.until(node::logTail, LIMIT, () -> publishBatch(node).status() == 200);
    }
  }

  private static double metric(BrokerProcess node, String name) throws Exception {
    return new HttpProbe(node.http())
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith(name + " "))
        .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
        .sum();
  }

  private static void awaitFailure(BrokerProcess node, String operation) throws Exception {
    String name = "herald_archive_failures_total{operation=\"" + operation + "\"}";
    Await.until(node::logTail, LIMIT, () -> metric(node, name) > 0);
  }

  private static void createChannel(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    http.change("/topic/create?topic=logs");
    http.change("/channel/create?topic=logs&channel=c");
  }

  /** Consumes until {@code count} different lines have arrived, each of them intact. */
  private static void consume(NsqConnection consumer, BitSet seen, int count) throws IOException {
    for (int missing = count - seen.cardinality(); missing > 0; ) {
      ReceivedMessage message = consumer.delivery(Await.scaled(LIMIT)).orElseThrow();
      String text = message.text();
      int number = Integer.parseInt(text, 0, text.indexOf(' '), 10);
      assertThat(text).isEqualTo(line(number));
      missing -= seen.get(number) ? 0 : 1;
      seen.set(number);
      consumer.fin(message.id());
    }
  }

  /** Mounts a disk that outlives a node, and returns the wrapper that runs a node on it. */
  private List<String> smallDisk(Path mount) {
    Optional<SmallDisk> disk = SmallDisk.mount(mount, DISK_MEBIBYTES);
    assumeTrue(disk.isPresent(), "this machine forbids user namespaces");
    running.add(disk.get());
    return disk.get().wrapper();
  }

  @Test
  void aBacklogLargerThanTheDiskSurvivesACrashAndOutages() throws Exception {
    assumeTrue(Vendor.MINIO.isInstalled(), Vendor.MINIO.missing());
    Path mount = Files.createDirectory(files.resolve("disk"));
    List<String> wrapper = withCredentials();
    wrapper.addAll(smallDisk(mount));
    S3Server s3 = new S3Server(Vendor.MINIO, files.resolve("s3"));
    running.add(s3);
    LaunchOptions options =
        LaunchOptions.defaults()
            .withWrapper(wrapper)
            .withDataPath(mount)
            .withHerald("--archive", "s3://" + S3Server.BUCKET + "/storm")
            .withHerald("--archive-endpoint", s3.endpoint());
    BrokerProcess first = start(options);
    createChannel(first);
    new HttpProbe(first.http()).change("/channel/pause?topic=logs&channel=c");
    publish(first, MEBIBYTES / 4);
    first.kill9();

    BrokerProcess node = start(options);
    publish(node, MEBIBYTES / 4);
    s3.stop();
    fillDisk(node);
    s3.start();
    publish(node, MEBIBYTES / 2);
    drainThroughOutage(node, s3);
    assertThat(node.loggedFailures()).isEmpty();
  }

  private void fillDisk(BrokerProcess node) throws Exception {
    HttpProbe.Response answer = publishBatch(node);
    while (!answer.text().contains("the disk is full")) {
      assertThat(answer.status()).as(answer.text()).isIn(200, 503, 504);
      answer = publishBatch(node);
    }
    awaitFailure(node, "upload");
    Await.until(node::logTail, LIMIT, () -> !node.logged("cannot upload to the archive").isEmpty());
  }

  private void drainThroughOutage(BrokerProcess node, S3Server s3) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    BitSet seen = new BitSet();
    s3.stop();
    http.change("/channel/unpause?topic=logs&channel=c");
    try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.identify("{\"heartbeat_interval\":60000}");
      consumer.sub("logs", "c");
      consumer.rdy(2500);
      awaitFailure(node, "read");
      HttpProbe.Response refused = http.get(READ);
      assertThat(refused.status()).as(refused.text()).isEqualTo(503);
      assertThat(assertSucceeds("status", "--server=127.0.0.1:" + node.http().getPort()))
          .contains("has an archive error");
      s3.start();
      consume(consumer, seen, published);
    }
    assertThat(seen.nextClearBit(0)).isEqualTo(published);
  }

  private static List<String> withCredentials() {
    List<String> wrapper = new ArrayList<>(List.of("env"));
    S3Server.CREDENTIALS.forEach((name, value) -> wrapper.add(name + "=" + value));
    return wrapper;
  }

  @Test
  @Tag("s3")
  void aNodeAndVerifyReachAnEncryptedBucketAtItsVirtualHostOverHttps() throws Exception {
    assumeTrue(Vendor.MINIO.isInstalled(), Vendor.MINIO.missing());
    TestCertificates authority = TestCertificates.create("private CA");
    S3Server s3 = S3Server.withTls(files.resolve("s3"), authority);
    running.add(s3);
    // The domain itself does not resolve, so a path-style request fails.
    String hosts = "127.0.0.1 localhost " + S3Server.BUCKET + "." + S3Server.DOMAIN + "\n";
    List<String> jvm = new ArrayList<>(authority.writeTrustStore(files.resolve("trust.p12")));
    jvm.add("-Djdk.net.hosts.file=" + Files.writeString(files.resolve("hosts"), hosts));
    String endpoint = s3.endpoint().replace("127.0.0.1", S3Server.DOMAIN);
    LaunchOptions options =
        archiving("node")
            .withWrapper(withCredentials())
            .withHerald("--archive", "s3://" + S3Server.BUCKET)
            .withHerald("--archive-endpoint", endpoint)
            .with("--archive-virtual-host")
            .with("--archive-chunked-encoding=false")
            .withHerald("--archive-sse", "kms")
            .withHerald("--archive-sse-kms-key", S3Server.KMS_KEY)
            .withHerald("--archive-upload-rate", "1MiB");
    for (String option : jvm) {
      options = options.withJavaOption(option);
    }

    BrokerProcess node = start(options);
    createChannel(node);
    publish(node, 4);
    awaitEvicted(node);
    assertDeliversAll(node);
    assertThat(node.loggedFailures()).isEmpty();
    node.signalTerminate();
    assertThat(node.awaitEnd(LIMIT)).isZero();

    assertThat(verify(node, jvm, endpoint, true)).contains("the archive has intact objects");
    assertThat(verify(node, jvm, endpoint, false)).contains("cannot resolve the host s3.test");
  }

  private static String verify(
      BrokerProcess node, List<String> jvm, String endpoint, boolean virtualHost) throws Exception {
    return HeraldTool.result(
            withCredentials(),
            jvm,
            "verify",
            "--data-path=" + node.dataPath(),
            "--archive=s3://" + S3Server.BUCKET,
            "--archive-endpoint=" + endpoint,
            "--archive-virtual-host=" + virtualHost)
        .output();
  }

  private LaunchOptions archiving(String name) {
    return LaunchOptions.defaults()
        .withDataPath(files.resolve(name))
        .withHerald("--archive", files.resolve("archive").toString())
        .withHerald("--segment-bytes", "1MiB")
        .withHerald("--local-retention-age", "0")
        .withHerald("--retention-check-interval", "200ms");
  }

  /** The keys of the objects in the archive's directory. */
  private Set<Path> objects() throws IOException {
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

  private Set<Path> owners() throws IOException {
    return objects().stream().map(key -> key.getName(0)).collect(Collectors.toSet());
  }

  /** Waits until the node has at most the newest segment. */
  private static void awaitEvicted(BrokerProcess node) throws Exception {
    Await.until(
        "all sealed segments are evicted",
        LIMIT,
        () -> List.of(node.dataPath().resolve("journal").toFile().list()),
        logs -> logs.stream().filter(log -> log.startsWith("segment")).count() <= 1);
  }

  private void assertDeliversAll(BrokerProcess node) throws Exception {
    Set<String> lines =
        IntStream.range(0, published).mapToObj(TieredStorageTest::line).collect(Collectors.toSet());
    try (ClusterConsumer consumer = new ClusterConsumer(node, "logs", "c", 1000)) {
      assertThat(consumer.finishUntil(lines, ReceivedMessage::text).equals(lines)).isTrue();
    }
  }

  private static String assertSucceeds(String... command) throws Exception {
    HeraldTool.Result result = HeraldTool.result(command);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  private static boolean isDeleted(BrokerProcess node) throws Exception {
    int status = new HttpProbe(node.http()).post("/topic/delete?topic=logs").status();
    return status == 200 || status == 404;
  }

  @Test
  void aRestoredNodeReadsButNeverDeletesTheObjectsOfTheOriginal() throws Exception {
    BrokerProcess original = start(archiving("original"));
    createChannel(original);
    publish(original, 4);
    awaitEvicted(original);
    Set<Path> originals = objects();
    assertThat(originals).isNotEmpty();
    String backup = files.resolve("backup").toString();
    assertSucceeds("backup", backup, "--server=127.0.0.1:" + original.http().getPort());
    assertSucceeds("restore", backup, "--data-path=" + files.resolve("restored"));

    BrokerProcess restored = start(archiving("restored"));
    int before = published;
    publish(restored, 2);
    assertDeliversAll(restored);
    Await.until("it has its own objects", LIMIT, this::owners, all -> all.size() == 2);
    assertThat(isDeleted(restored)).isTrue();
    Await.until("its own objects are deleted", LIMIT, this::owners, all -> all.size() == 1);
    assertThat(objects()).containsAll(originals);
    published = before;
    assertDeliversAll(original);
    assertThat(restored.loggedFailures()).isEmpty();
  }
}
