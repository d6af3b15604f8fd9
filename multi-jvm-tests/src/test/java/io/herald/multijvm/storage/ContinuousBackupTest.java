package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.harness.OwnClock;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.FollowerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.LiveFiles;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald backup --follow} of one node, which loses a topic and then its disk. */
@Tag("long")
@HeraldOnly("has no backups")
class ContinuousBackupTest {
  private static final String OTHER_SITE = "but this node belongs to site";

  private final InetSocketAddress address = FreePort.onLoopback();
  private final HttpProbe http = new HttpProbe(address);
  private final String server = "--server=" + NodeAddresses.text(address);
  private final LaunchOptions options =
      LaunchOptions.defaults().with("--http-address", NodeAddresses.text(address));
  @TempDir private Path destination;
  @TempDir private Path files;

  @Test
  void aRecreatedTopicIsFollowedButAWipedNodeIsNot() throws Exception {
    assumeTrue(OwnClock.obstacle().isEmpty(), () -> OwnClock.obstacle().orElseThrow());
    Path file = files.resolve("file");
    try (BrokerProcess node = BrokerProcess.start(options);
        FollowerProcess follower = FollowerProcess.backup(destination, server);
        OwnClock clock = OwnClock.create()) {
      recreateTopic(follower);
      expectFailure("a destination can have only one", destination.toString(), "--follow");
      follower.awaitNewPoint();
      HeraldTool.run("backup", file.toString(), server);
      node.kill9();

      clock.set(Duration.ofMinutes(10)); // the node tolerates a backup that is two minutes late
      try (BrokerProcess wiped = BrokerProcess.start(options.withWrapper(clock.wrapper()))) {
        expectRejections(follower, file);
        HeraldTool.run("restore", destination.toString(), "--topic=t", server);
        assertThat(http.get("/channel/peek?topic=t&channel=c").json().findValuesAsText("body"))
            .containsExactly("new");
        assertThat(wiped.traced()).isEmpty();
      }
    }
  }

  /** Between two points, the logs are replaced by others with the same names and lengths. */
  private void recreateTopic(FollowerProcess follower) throws Exception {
    createTopic("old");
    follower.awaitNewPoint();
    follower.process().pause();
    http.change("/topic/delete?topic=t");
    createTopic("new");
    follower.process().resume();
    follower.awaitNewPoint();
  }

  private void createTopic(String body) throws Exception {
    http.change("/topic/create?topic=t");
    http.change("/channel/create?topic=t&channel=c");
    assertThat(http.post("/pub?topic=t", body).text()).isEqualTo("OK");
  }

  private void expectRejections(FollowerProcess follower, Path file) throws Exception {
    Await.until(
        "the follower reaches the node",
        () -> http.get("/metrics").text().contains("herald_backup_"));
    List<Path> objects = objects();
    long lastPoint = follower.lastPointMillis();
    double failures = follower.metric("failures_total");
    Await.until("the follower retries", () -> follower.metric("failures_total") > failures + 1);
    assertThat(follower.process().output()).contains(OTHER_SITE);
    assertThat(follower.lastPointMillis()).isPositive().isEqualTo(lastPoint);
    assertThat(HeraldTool.result("status", server).output())
        .contains("The last stored backup began");
    follower.stop();

    expectFailure(OTHER_SITE, destination.toString(), "--follow");
    expectFailure(OTHER_SITE, destination.toString(), "--keep=1s");
    assertThat(objects()).isEqualTo(objects);
    byte[] saved = Files.readAllBytes(file);
    expectFailure(OTHER_SITE, file.toString());
    assertThat(file).hasBinaryContent(saved);
  }

  private List<Path> objects() {
    return LiveFiles.below(destination).sorted().toList();
  }

  private void expectFailure(String reason, String... arguments) throws Exception {
    HeraldTool.Result result =
        HeraldTool.result(
            Stream.concat(Stream.of("backup", server), Stream.of(arguments))
                .toArray(String[]::new));
    assertThat(result.output()).contains(reason);
    assertThat(result.exitCode()).isOne();
  }
}
