package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SmallDisk;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A replicated cluster with an archive loses a disk, and then runs out of space. */
@Tag("long")
@StartsCluster
class ReplicaStorageTest extends ArchiveScenario {
  /** Topics fail over from a full disk only if the others have 512 MiB free. */
  private static final int DISK_MEBIBYTES = 700;

  /** Less than what is reserved for the progress of channels. */
  private static final long FULL_FREE_BYTES = 16 << 20;

  private final List<String> seeds =
      Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort()).limit(3).toList();
  private final SmallDisk[] disks = new SmallDisk[3];
  private final BrokerProcess[] nodes = new BrokerProcess[3];

  @Test
  void archivedMessagesSurviveALostDiskAndFullDisks() throws Exception {
    startCluster();
    createChannel(nodes[0]);
    publish(nodes[0], 4);
    int lost = leaderOtherThan(-1);
    int survivor = (lost + 1) % 3;

    theNextLeaderContinuesAndAnEmptyReplicaDoesNotCopyTheArchive(lost, survivor);
    Set<Path> former = aCopiedDirectoryChangesTheClustersOwner(lost);
    oneFullDiskCausesAFailoverAndTwoRejectPublishes();

    nodes[survivor].kill9();
    HeraldTool.Result verified =
        HeraldTool.result(
            disks[survivor].wrapper(),
            List.of(),
            "verify",
            "--data-path=" + nodes[survivor].dataPath());
    assertThat(verified.exitCode()).as(verified.output()).isZero();
    publish(nodes[lost], 1); // waits for the failover
    assertDeliversAll(nodes[lost]);
    Await.until(nodes[lost]::logTail, LIMIT, () -> isDeleted(nodes[lost]));
    Await.until("only its own objects are deleted", LIMIT, this::objects, former::equals);
  }

  private void theNextLeaderContinuesAndAnEmptyReplicaDoesNotCopyTheArchive(int lost, int survivor)
      throws Exception {
    nodes[lost].kill9();
    disks[lost].close();
    publish(nodes[survivor], 4);
    awaitEvicted(disks[survivor].root());

    nodes[lost] = start(onEmptyDisk(lost));

    awaitInSync();
    awaitEvicted(disks[lost].root());
    assertThat(owners()).hasSize(1);
  }

  /** Returns the objects of the former owner. */
  private Set<Path> aCopiedDirectoryChangesTheClustersOwner(int index) throws Exception {
    nodes[index].kill9();
    Path claim = disks[index].root().resolve("archive-claim");
    Files.writeString(claim, "elsewhere", StandardOpenOption.APPEND);
    Set<Path> formerOwner = owners();

    nodes[index] = start(onDisk(index));

    awaitInSync();
    Await.until("the objects are copied", LIMIT, this::owners, all -> all.size() == 2);
    return objects().stream()
        .filter(key -> formerOwner.contains(key.getName(0)))
        .collect(Collectors.toSet());
  }

  private void oneFullDiskCausesAFailoverAndTwoRejectPublishes() throws Exception {
    int full = leaderOtherThan(-1);
    fillUntil(full, () -> !nodes[full].logged("topics are failing over").isEmpty());
    int leader = leaderOtherThan(full);
    publish(nodes[full], 1);

    HttpProbe http = new HttpProbe(nodes[leader].http());
    fillUntil(
        3 - full - leader, () -> http.post("/pub?topic=logs", line(0)).text().contains("is full"));

    for (int index = 0; index < 3; index++) {
      resize(index, (long) DISK_MEBIBYTES << 20);
    }
    publish(nodes[leader], 1);
    awaitInSync();
  }

  private void startCluster() throws Exception {
    List<FutureTask<BrokerProcess>> starts = new ArrayList<>();
    for (int index = 0; index < 3; index++) {
      LaunchOptions options = onEmptyDisk(index);
      starts.add(new FutureTask<>(() -> start(options))); // a single node never becomes ready
      new Thread(starts.get(index)).start();
    }
    for (int index = 0; index < 3; index++) {
      nodes[index] = starts.get(index).get();
    }
  }

  private LaunchOptions onEmptyDisk(int index) throws IOException {
    disks[index] = smallDisk("node" + index, DISK_MEBIBYTES);
    return onDisk(index);
  }

  private LaunchOptions onDisk(int index) {
    LaunchOptions options =
        archiving("node" + index)
            .withWrapper(disks[index].wrapper())
            .withHerald("--store", "replicated")
            .withHerald("--cluster-address", seeds.get(index));
    for (String seed : seeds) {
      options = options.withHerald("--cluster-seed", seed);
    }
    return options;
  }

  /** Keeps a disk full, although its node may free some space, until the condition is met. */
  private void fillUntil(int index, Callable<Boolean> condition) throws Exception {
    File disk = disks[index].root().toFile();
    Await.until(
        nodes[index]::logTail,
        LIMIT,
        () -> {
          long excess = disk.getFreeSpace() - FULL_FREE_BYTES;
          if (excess > 0) {
            resize(index, disk.getTotalSpace() - excess);
          }
          return condition.call();
        });
  }

  private void resize(int index, long bytes) throws IOException {
    List<String> command = new ArrayList<>(disks[index].wrapper());
    command.addAll(List.of("mount", "--options-mode=ignore", "-o", "remount,size=" + bytes));
    command.add(nodes[index].dataPath().toString());
    ChildProcess mount = ChildProcess.start(command, WorkDirectory.newLog("mount"));
    assertThat(mount.awaitEnd(LIMIT)).as(mount::logTail).isZero();
  }

  private void awaitInSync() throws Exception {
    for (BrokerProcess node : nodes) {
      Await.until(node::logTail, LIMIT, () -> metric(node, "herald_in_sync_replicas") == 3);
    }
  }

  private int leaderOtherThan(int excluded) throws Exception {
    return Await.until("a leader", LIMIT, this::leader, index -> index >= 0 && index != excluded);
  }

  private int leader() throws Exception {
    for (int index = 0; index < 3; index++) {
      HttpProbe http = new HttpProbe(nodes[index].http());
      if (!http.get("/stats?format=json&local=true").json().path("topics").isEmpty()) {
        return index;
      }
    }
    return -1;
  }
}
