package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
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
import java.util.List;
import java.util.Set;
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
  void aRestoredNodeReadsButNeverDeletesTheObjectsOfTheOriginal() throws Exception {
    BrokerProcess original = start(archiving("original"));
    createChannel(original);
    publish(original, 4);
    awaitEvicted(original.dataPath());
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
