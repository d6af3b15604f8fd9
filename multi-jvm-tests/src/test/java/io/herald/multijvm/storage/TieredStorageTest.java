package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.config.Settings;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.backup.RestoredArchive;
import io.herald.persistence.journal.RestoreMark;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import io.herald.testkit.Volume;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests single nodes with an archive. */
@Tag("long")
class TieredStorageTest extends ArchiveScenario {
  private static final int MEBIBYTES = Volume.of(96, 5000);
  private static final int DISK_MEBIBYTES = Volume.of(64, 500);
  private static final String READ = "/message/read?topic=logs&partition=0&from=beginning";

  @Test
  void aBacklogLargerThanTheDiskSurvivesACrashAndOutages() throws Exception {
    Path archive = files.resolve("archive");
    Path unmounted = files.resolve("unmounted");
    LaunchOptions options =
        LaunchOptions.defaults()
            .withWrapper(smallDisk("disk", DISK_MEBIBYTES).wrapper())
            .withDataPath(files.resolve("disk"))
            .withHerald("--archive", archive.toString());
    BrokerProcess first = start(options);
    createChannel(first);
    new HttpProbe(first.http()).change("/channel/pause?topic=logs&channel=c");
    publish(first, MEBIBYTES / 4);
    first.kill9();
    BrokerProcess node = start(options);
    publish(node, MEBIBYTES / 4);

    Files.move(archive, unmounted);
    Await.until(node::logTail, LIMIT, () -> publishBatch(node).text().contains("the disk is full"));
    awaitFailure(node, "upload");
    Await.until(node::logTail, LIMIT, () -> !node.logged("cannot upload to the archive").isEmpty());
    Files.move(unmounted, archive);
    publish(node, MEBIBYTES / 2);

    Files.move(archive, unmounted);
    HttpProbe http = new HttpProbe(node.http());
    http.change("/channel/unpause?topic=logs&channel=c");
    try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.identify("{\"heartbeat_interval\":60000}");
      consumer.sub("logs", "c");
      consumer.rdy(2500);
      awaitFailure(node, "read");
      HttpProbe.Response rejected = http.get(READ);
      assertThat(rejected.status()).as(rejected.text()).isEqualTo(503);
      HeraldTool.Result status =
          HeraldTool.result("status", "--server=127.0.0.1:" + node.http().getPort());
      assertThat(status.output()).contains("has an archive error");
      assertThat(status.exitCode()).isNotZero();
      Files.move(unmounted, archive);
      consumeAll(consumer);
    }
    assertThat(node.loggedFailures()).isEmpty();
  }

  /** Consumes until every published line has arrived intact. */
  private void consumeAll(NsqConnection consumer) throws IOException {
    BitSet seen = new BitSet();
    while (seen.nextClearBit(0) < published) {
      ReceivedMessage message = consumer.delivery(Await.scaled(LIMIT)).orElseThrow();
      String text = message.text();
      int number = Integer.parseInt(text, 0, text.indexOf(' '), 10);
      assertThat(text).isEqualTo(line(number));
      seen.set(number);
      consumer.fin(message.id());
    }
  }

  private static void awaitFailure(BrokerProcess node, String operation) throws Exception {
    String name = "herald_archive_failures_total{operation=\"" + operation + "\"}";
    Await.until(node::logTail, LIMIT, () -> metric(node, name) > 0);
  }

  @Test
  void aStandbyWithTheSameArchiveOutlivesTheObjectsOfTheOriginal() throws Exception {
    BrokerProcess original = start(archiving("original"));
    String archive = "--archive=" + files.resolve("archive");
    String points = files.resolve("points") + "/";
    followTwoPoints(original, points);
    Set<Path> shared = objects();
    String file = files.resolve("backup").toString();
    assertSucceeds("backup", file, server(original));

    assertThat(restore(points, "standby", "--promote", archive)).contains("evicted segments to");
    restore(points, "second", "--promote", archive);
    assertThat(objects()).isEqualTo(shared);
    assertThat(mark("second")).isEqualTo(mark("standby"));
    restore(points, "local", "--promote");
    assertThat(mark("local")).as("has other events").isNotEqualTo(mark("standby"));
    restore(file, "from-file", archive);
    restore(file, "from-file-too", "--archive=" + files.resolve("other"));
    Stream.of("standby", "second", "from-file").forEach(name -> awaitEvicted(files.resolve(name)));
    for (Path key : objects().stream().filter(each -> !shared.contains(each)).toList()) {
      assertThat(files.resolve("other").resolve(key))
          .as("concurrent restores write the same bytes")
          .hasSameBinaryContentAs(files.resolve("archive").resolve(key));
    }

    assertThat(isDeleted(original)).isTrue();
    Await.until("the original's objects are deleted", LIMIT, this::owners, all -> all.size() == 2);
    Set<Path> restored = objects();
    for (String name : List.of("standby", "from-file", "local")) {
      BrokerProcess node = start(archiving(name));
      assertDeliversAll(node);
      Await.until("it has its own objects", LIMIT, this::owners, all -> all.size() == 3);
      Await.until(node::logTail, LIMIT, () -> metric(node, "herald_archive_pending_bytes") == 0);
      assertThat(isDeleted(node)).isTrue();
      Await.until("only its own objects are deleted", LIMIT, this::objects, restored::equals);
      assertThat(node.loggedFailures()).isEmpty();
      node.close();
    }
  }

  /** Between the points, the topic is replaced. A second standby lags behind. */
  private void followTwoPoints(BrokerProcess original, String points) throws Exception {
    storePoint(original, points);
    var settings = Settings.ofFlags("--archive=" + files.resolve("archive").toString()).archive();
    try (var destination = Destination.open(Settings.ofFlags("--archive=" + points).archive());
        var archive = RestoredArchive.open(settings);
        var lagging = RestoredArchive.open(settings);
        var standby = Restore.open(destination, files.resolve("standby"), Set.of(), true);
        var second = Restore.open(destination, files.resolve("second"), Set.of(), true)) {
      standby.evictTo(archive);
      second.evictTo(lagging);
      PointKey first = destination.newest().orElseThrow();
      standby.moveTo(first, Progress.NONE);
      Set<Path> old = objects();
      assertThat(owners()).hasSize(2);
      assertThat(isDeleted(original)).isTrue();
      storePoint(original, points);
      PointKey newest = destination.newest().orElseThrow();
      standby.moveTo(newest, Progress.NONE);
      Await.until("no old object", LIMIT, this::objects, all -> Collections.disjoint(all, old));
      Set<Path> ahead = objects();
      second.moveTo(first, Progress.NONE);
      assertThat(objects()).containsAll(ahead);
      second.moveTo(newest, Progress.NONE);
      assertThat(objects()).isEqualTo(ahead);
      assertThat(standby.complete().damage()).isEmpty();
    }
  }

  private void storePoint(BrokerProcess node, String points) throws Exception {
    published = 0;
    createChannel(node);
    publish(node, 4);
    awaitEvicted(node.dataPath());
    assertSucceeds("backup", points, server(node));
  }

  private static String server(BrokerProcess node) {
    return "--server=127.0.0.1:" + node.http().getPort();
  }

  private String restore(String backup, String name, String... options) throws Exception {
    Stream<String> command = Stream.of("restore", backup, "--data-path=" + files.resolve(name));
    return assertSucceeds(Stream.concat(command, Stream.of(options)).toArray(String[]::new));
  }

  private String mark(String name) throws IOException {
    return RestoreMark.point(files.resolve(name)).orElseThrow();
  }

  private static String assertSucceeds(String... command) throws Exception {
    HeraldTool.Result result = HeraldTool.result(command);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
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
    awaitEvicted(node.dataPath());
    assertDeliversAll(node);
    assertThat(node.loggedFailures()).isEmpty();
    node.signalTerminate();
    assertThat(node.awaitEnd(LIMIT)).isZero();

    assertThat(verify(node, jvm, endpoint, true)).contains("the archive has intact objects");
    assertThat(verify(node, jvm, endpoint, false)).contains("endpoint: unknown host s3.test");
  }

  @Test
  @Tag("s3")
  void aBucketKeepsPointsUntilTheyExpire() throws Exception {
    assumeTrue(Vendor.MINIO.isInstalled(), Vendor.MINIO.missing());
    S3Server s3 = new S3Server(Vendor.MINIO, files.resolve("s3"));
    running.add(s3);
    String points = "s3://" + S3Server.BUCKET + "/points";
    BrokerProcess original = start(archiving("original"));
    createChannel(original);
    for (int point = 0; point < 2; point++) {
      publish(original, 2);
      awaitEvicted(original.dataPath());
      withS3(s3, "backup", points, server(original));
    }
    List<String> listed = withS3(s3, "backup", points, "--list").lines().toList();
    assertThat(listed).hasSize(2);

    Await.until(
        () -> "the first point expires",
        LIMIT,
        () -> {
          withS3(s3, "backup", points, "--keep=1s", server(original));
          return !withS3(s3, "backup", points, "--list").contains(listed.get(0));
        });
    withS3(s3, "backup", points, server(original)); // deletes the objects of expired points
    withS3(s3, "verify", "--backup=" + points);
    String archive = "s3://" + S3Server.BUCKET + "/archive";
    String data = "--data-path=" + files.resolve("restored");
    String endpoint = "--archive-endpoint=" + s3.endpoint();
    assertThat(withS3(s3, "restore", points, data, "--archive=" + archive, endpoint))
        .contains("evicted segments to " + archive);
    LaunchOptions options = archiving("restored").withWrapper(withCredentials()).with(endpoint);
    assertDeliversAll(start(options.withHerald("--archive", archive)));
  }

  private static String withS3(S3Server s3, String... command) throws Exception {
    List<String> wrapper = withCredentials();
    wrapper.add("AWS_ENDPOINT_URL=" + s3.endpoint());
    HeraldTool.Result result = HeraldTool.result(wrapper, List.of(), command);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  private static List<String> withCredentials() {
    List<String> wrapper = new ArrayList<>(List.of("env"));
    S3Server.CREDENTIALS.forEach((name, value) -> wrapper.add(name + "=" + value));
    return wrapper;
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
}
