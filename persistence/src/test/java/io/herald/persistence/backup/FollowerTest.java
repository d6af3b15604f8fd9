package io.herald.persistence.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.archive.ObjectStore;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.BackedUpStore;
import io.herald.persistence.journal.BackedUpStore.Partition;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A follower between a store without a broker and a destination in memory. */
class FollowerTest {
  private static final Duration LONG = Duration.ofDays(7);

  private final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
  private final Destination destination = destination(new Objects(Integer.MAX_VALUE));
  private final List<Integer> positionsSent = new ArrayList<>();
  private final Map<String, Partition> partitions = new TreeMap<>();
  @TempDir Path directory;
  private BackedUpStore store;
  private Backups backups;
  private int restores;
  private volatile long capacity = Long.MAX_VALUE;

  /** One process's view of the objects. It is killed at a write, which may still take effect. */
  private final class Objects implements ObjectStore {
    private int writesLeft;

    Objects(int writes) {
      this.writesLeft = writes;
    }

    private synchronized void write(Runnable change) throws IOException {
      if (writesLeft-- >= 0) {
        change.run();
      }
      checkIsAlive();
    }

    private synchronized void checkIsAlive() throws IOException {
      if (writesLeft < 0) {
        throw new IOException("killed");
      }
    }

    @Override
    public void put(String key, Content content, Digest digest) throws IOException {
      try (InputStream in = content.open()) {
        byte[] bytes = in.readAllBytes();
        checkRoom(bytes);
        write(() -> objects.put(key, bytes));
      }
    }

    @Override
    public void putIfAbsent(String key, Content content, Digest digest) throws IOException {
      try (InputStream in = content.open()) {
        byte[] bytes = in.readAllBytes();
        checkRoom(bytes);
        write(() -> objects.putIfAbsent(key, bytes));
      }
    }

    @Override
    public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
      checkIsAlive();
      byte[] found = Optional.ofNullable(objects.get(key)).orElseThrow(ObjectStore::missing);
      ObjectStore.checkSize(found.length, objectBytes);
      return Arrays.copyOfRange(found, (int) position, (int) position + bytes);
    }

    @Override
    public void delete(String key) throws IOException {
      write(() -> objects.remove(key));
    }

    @Override
    public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
      checkIsAlive();
      return new Page(
          objects.subMap(prefix, prefix + "~").entrySet().stream()
              .map(each -> new Listed(each.getKey(), each.getValue().length))
              .toList(),
          Optional.empty());
    }
  }

  private long usedBytes() {
    return objects.values().stream().mapToLong(object -> object.length).sum();
  }

  private void checkRoom(byte[] added) throws IOException {
    if (usedBytes() + added.length > capacity) {
      throw new IOException("No space left on device");
    }
  }

  private static Destination destination(ObjectStore view) {
    return new Destination(view, "DEST", Duration.ofMillis(Await.limitMillis()));
  }

  @BeforeEach
  void open() {
    store = new BackedUpStore(directory.resolve("data"));
    backups = BackedUpStore.backups(store.source(), "site");
  }

  @AfterEach
  void close() {
    store.close();
  }

  /** The parts of one process, which the tests call one step at a time. */
  private record Follower(BackupWriter writer, DestinationLease lease, PointExpiry expiry) {
    static Follower of(Destination destination, Duration keep) {
      var lease = new DestinationLease(destination, Duration.ZERO, Optional.of(keep));
      return new Follower(
          new BackupWriter(destination, lease), lease, new PointExpiry(destination, lease));
    }

    void expire() throws IOException {
      expiry.expire(writer.newest().orElseThrow());
    }
  }

  private Follower follower(Duration keep) {
    return Follower.of(destination, keep);
  }

  private BackupWriter.Stored take(Follower follower) throws IOException {
    return follower
        .writer()
        .takePoint(
            (previous, positions) -> {
              positionsSent.add(positions.size());
              return backups.follow(previous, Position.decode(Position.encode(positions)));
            },
            Progress.NONE);
  }

  private Map<String, String> restored(PointKey point) throws IOException {
    Path target = directory.resolve("restored" + restores++);
    try (Restore restore = Restore.open(destination, target, Set.of(), false)) {
      restore.moveTo(point, Progress.NONE);
      assertThat(restore.complete().damage()).isEmpty();
    }
    Map<String, String> contents = BackedUpStore.contents(target);
    PrivateDirectory.delete(target);
    return contents;
  }

  private static byte[] noise(Random random, int bytes) {
    var noise = new byte[bytes];
    random.nextBytes(noise);
    return noise;
  }

  private void change(Random random) throws IOException {
    String topic = "t" + random.nextInt(3);
    Partition partition = partitions.computeIfAbsent(topic, store::partition);
    store.append(partition.cursor(), noise(random, 20));
    switch (random.nextInt(12)) {
      case 0 -> partitions.remove(topic).delete(); // its logs come back with the same IDs
      case 1, 2 -> partition.roll();
      case 3 -> partition.removeOldest();
      case 4, 5 -> store.snapshot(partition.cursor(), noise(random, 50));
      case 6 -> partition.publish(noise(random, 300_000));
      case 7 -> partition.publish(new byte[300_000]);
      default -> partition.publish(noise(random, 100));
    }
  }

  @Test
  void everyListedPointRestoresWhereverTheFollowerAndTheStandbyAreKilled() throws Exception {
    long seed = Seeds.first();
    System.out.println("seed " + seed);
    var random = new Random(seed);
    Map<Long, Map<String, String>> expected = new HashMap<>();
    Path standby = directory.resolve("standby");
    for (int life = 0; life < Volume.of(8, 60, 2000); life++) {
      // A short time to keep makes nearly every point rewrite packs and expire a chain.
      Duration keep = random.nextBoolean() ? LONG : Duration.ofMillis(1 + random.nextInt(60));
      var follower = Follower.of(destination(new Objects(random.nextInt(25))), keep);
      Map<String, String> last = Map.of();
      try {
        while (true) {
          for (int changes = random.nextInt(6); changes > 0; changes--) {
            change(random);
          }
          last = store.contents();
          expected.put(take(follower).key().id(), last);
          follower.expire();
        }
      } catch (IOException killed) {
        assertThat(killed).hasMessageEndingWith("killed");
      }
      Optional<Head> head = destination.head();
      if (head.isPresent()) {
        destination.write(head.get().with(Head.Lease.NONE)); // saves the next one the wait
      }
      for (PointKey point : destination.points()) {
        expected.putIfAbsent(point.id(), last); // it was stored just before the kill
      }
      checkPoints(random, expected, standby);
    }
  }

  private void checkPoints(Random random, Map<Long, Map<String, String>> expected, Path standby)
      throws IOException {
    List<PointKey> points = destination.points();
    if (points.isEmpty()) {
      return;
    }
    PointKey newest = points.get(points.size() - 1);
    assertThat(destination.newest()).contains(newest);
    assertThat(PointCheck.of(destination, Progress.NONE).damage()).isEmpty();
    for (PointKey point : List.of(points.get(0), points.get(random.nextInt(points.size())))) {
      assertThat(restored(point)).isEqualTo(expected.get(point.id()));
    }
    try (Restore restore = Restore.open(destination, standby, Set.of(), true)) {
      restore.moveTo(points.get(random.nextInt(points.size())), Progress.NONE);
      int[] steps = {random.nextInt(4)};
      Progress kill = (bytes, total) -> assertThat(steps[0]--).isPositive();
      if (catchThrowable(() -> restore.moveTo(newest, kill)) != null) {
        return;
      }
      var unused = restore.complete();
    }
    Path copy =
        directory.resolve("copy" + restores++); // a node would make it unusable as a standby
    try (Stream<Path> files = Files.walk(standby)) {
      for (Path file : files.toList()) {
        Files.copy(file, copy.resolve(standby.relativize(file)));
      }
    }
    assertThat(BackedUpStore.contents(copy)).isEqualTo(expected.get(newest.id()));
    PrivateDirectory.delete(copy);
  }

  @Test
  void aPointCostsWhatHasChangedAndNothingIsSentTwiceAfterARestart() throws Exception {
    var random = new Random(1);
    Partition busy = store.partition("busy");
    busy.publish(noise(random, 300_000));
    busy.roll();
    for (int topic = 0; topic < 100; topic++) {
      store.partition("idle" + topic).publish(noise(random, 1000));
    }
    Follower follower = follower(LONG);
    assertThat(take(follower).addedBytes()).isGreaterThan(400_000);

    busy.publish(noise(random, 1000));
    assertThat(take(follower).addedBytes()).isBetween(1000L, 1500L);
    backups = BackedUpStore.backups(store.source(), "site"); // the node has restarted
    assertThat(take(follower).addedBytes()).isLessThan(100);
    follower.lease().release();
    PointKey last = take(follower(LONG)).key();

    assertThat(last.indexBytes()).isLessThan(100);
    assertThat(positionsSent).containsExactly(0, 0, 0, 203, 203);
    assertThat(restored(last)).isEqualTo(store.contents());
  }

  @Test
  void deletedMessagesLeaveTheDestinationOnceTheirPointsHaveExpired() throws Exception {
    var random = new Random(1);
    store.partition("idle").publish(noise(random, 10)); // shares a pack with the other
    Partition deleted = store.partition("deleted");
    deleted.publish(noise(random, 100_000));
    Follower follower = follower(Duration.ofMillis(20));
    PointKey first = take(follower).key();
    deleted.delete();

    Await.until(
        "its objects are gone",
        () -> {
          var unused = take(follower);
          follower.expire();
          return objects.headMap("state/").values().stream()
              .allMatch(object -> object.length < 100_000);
        });

    assertThat(destination.points()).doesNotContain(first);
    assertThat(restored(destination.points().get(0))).isEqualTo(store.contents());
  }

  @ParameterizedTest
  @ValueSource(strings = {"data/", "points/"})
  void thePointAfterASearchNeedsNoObjectThatHasVanished(String prefix) throws Exception {
    Partition partition = store.partition("t");
    partition.publish(noise(new Random(1), 100));
    Follower follower = follower(LONG);
    assertThat(take(follower).repair()).isEmpty();
    partition.publish(noise(new Random(2), 100));
    var unused = take(follower);
    objects.remove(objects.ceilingKey(prefix));

    assertThat(follower.writer().lossSearch().run()).isNotEqualTo(LostObjects.NONE);
    BackupWriter.Stored repaired = take(follower);

    assertThat(repaired.repair().orElseThrow()).contains("missing from DEST");
    assertThat(restored(repaired.key())).isEqualTo(store.contents());
    assertThat(take(follower).repair()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "1", "2", "012"})
  void aRestartedFollowerContinuesWithoutSomeIndexes(String lostIndexes) throws Exception {
    Partition partition = store.partition("t");
    Follower follower = follower(LONG);
    List<PointKey> points = new ArrayList<>();
    for (int n = 0; n < 3; n++) {
      partition.publish(noise(new Random(n), 100));
      points.add(take(follower).key());
    }
    follower.lease().release();
    lostIndexes.chars().forEach(digit -> objects.remove(points.get(digit - '0').key()));

    BackupWriter.Stored repaired = take(follower(LONG));

    assertThat(repaired.repair().orElseThrow()).startsWith("an index was missing");
    assertThat(restored(destination.newest().orElseThrow())).isEqualTo(store.contents());
  }

  @Test
  void aFullDestinationFreesWhatAShorterKeepAllowsAndCanBePromoted() throws Exception {
    Partition deleted = store.partition("deleted");
    deleted.publish(noise(new Random(1), 1_000_000));
    Follower follower = follower(LONG);
    var unused = take(follower);
    deleted.delete();
    store.partition("t").publish(noise(new Random(2), 100));
    PointKey kept = take(follower).key();
    Await.until("time passes", () -> take(follower).key().endedMillis() > kept.endedMillis() + 1);
    follower.lease().release();
    capacity = usedBytes();
    Follower next = follower(Duration.ofMillis(1));
    assertThatThrownBy(() -> take(next)).isInstanceOf(Bucket.WriteException.class);

    destination.releaseReserve();
    assertThat(
            next.lease().claim(destination.site(), next.writer().newest().orElseThrow().number()))
        .isTrue();
    next.expiry().reclaim(next.writer().newest().orElseThrow());

    assertThat(usedBytes()).isLessThan(100_000);
    assertThat(restored(destination.points().get(0))).isEqualTo(store.contents());
    PointKey last = take(next).key();
    capacity = usedBytes();
    assertThat(destination.promote(last)).isEqualTo(last);
  }

  @Test
  void anEarlierPointCanBePromotedIfTheNewestLacksAnObject() throws Exception {
    Partition partition = store.partition("t");
    Follower follower = follower(LONG);
    PointKey intact = take(follower).key();
    Map<String, String> expected = store.contents();
    Set<String> used = Set.copyOf(objects.keySet());
    Await.until("time has passed", () -> System.currentTimeMillis() > intact.endedMillis() + 1);
    partition.publish(noise(new Random(1), 300_000));
    PointKey newest = take(follower).key();
    objects.keySet().removeIf(key -> key.startsWith(DataKey.PREFIX) && !used.contains(key));

    assertThatThrownBy(() -> promote("a", null)).hasMessageContainingAll("is missing", "--at");
    assertThat(destination.promoted()).isEmpty();
    assertThat(promote("a", intact)).isEqualTo(expected);

    assertThat(destination.promoted()).contains(intact);
    assertThat(promote("b", null)).isEqualTo(expected);
    assertThatThrownBy(() -> promote("c", newest)).hasMessageContaining("omit --at");
    assertThat(directory.resolve("c")).doesNotExist();
  }

  /** Returns the contents of the promoted directory. {@code at} is null for the newest point. */
  private Map<String, String> promote(String name, PointKey at) throws IOException {
    Optional<Instant> time =
        Optional.ofNullable(at).map(point -> Instant.ofEpochMilli(point.endedMillis()));
    var standby = new Standby(destination, directory.resolve(name), null, null);
    assertThat(standby.promote(time, Progress.NONE).damage()).isEmpty();
    assertThat(directory.resolve(name).resolve("clock")).as("the TTL applies at once").exists();
    return BackedUpStore.contents(directory.resolve(name));
  }

  @Test
  void aPointThatHasExpiredDuringItsPromotionFencesNothing() throws Exception {
    store.partition("t");
    Follower follower = follower(Duration.ofMillis(1));
    PointKey slow = take(follower).key();
    Await.until(
        "it has expired",
        () -> {
          var unused = take(follower);
          follower.expire();
          return !destination.points().contains(slow);
        });

    assertThatThrownBy(() -> destination.promote(slow)).hasMessageContaining("has expired");

    assertThat(destination.promotion()).isEmpty();
  }

  @Test
  void theLastPointBeforeAnOutageIsKeptAndASupersededSiteExpiresNothing() throws Exception {
    store.partition("t");
    Duration keep = Duration.ofMillis(20);
    Follower follower = follower(keep);
    PointKey before = take(follower).key();
    Await.until(
        "the outage is over",
        () -> System.currentTimeMillis() > before.endedMillis() + 2 * keep.toMillis());
    PointKey after = take(follower).key();
    follower.expire();
    assertThat(destination.select(Optional.of(Instant.ofEpochMilli(after.endedMillis() - 1))))
        .isEqualTo(before);

    assertThat(destination.promote(after)).isEqualTo(after);
    Await.until(
        "later points exist",
        () -> take(follower).key().endedMillis() > after.endedMillis() + 3 * keep.toMillis());
    follower.expire();

    assertThat(destination.points()).startsWith(before, after);
    assertThat(destination.promote(destination.newest().orElseThrow()))
        .as("every directory gets the same point")
        .isEqualTo(after);
  }

  @Test
  void verificationAndRestoreNameAnyObjectThatIsFlippedTruncatedOrDeleted() throws Exception {
    var random = new Random(1);
    Partition partition = store.partition("t");
    Follower follower = follower(LONG);
    for (int point = 0; point < 3; point++) {
      partition.publish(noise(random, 1000));
      store.append(partition.cursor(), noise(random, 10));
      var unused = take(follower);
    }
    destination.releaseReserve(); // nothing reads it
    for (String key : List.copyOf(objects.keySet())) {
      byte[] intact = objects.get(key);
      byte[] flipped = intact.clone();
      flipped[flipped.length / 2] ^= 1;
      String name = key.startsWith(PointKey.PREFIX) ? key.substring(0, key.indexOf('-')) : key;
      for (byte[] damaged : Arrays.asList(flipped, Arrays.copyOf(intact, 9), new byte[0], null)) {
        objects.compute(key, (same, old) -> damaged);
        assertThatThrownBy(() -> PointCheck.of(destination, Progress.NONE))
            .hasMessageContaining(name);
        assertThatThrownBy(() -> restored(destination.select(Optional.empty())))
            .hasMessageContaining(name);
      }
      objects.put(key, intact);
    }

    partition.delete(); // its objects now belong only to older points
    PointKey newest = take(follower).key();
    String old = objects.firstKey();
    objects.remove(old);
    assertThat(PointCheck.of(destination, Progress.NONE).damage())
        .singleElement()
        .asString()
        .contains(old);
    objects.remove(Destination.HEAD);
    assertThat(destination.select(Optional.of(Instant.MAX))).isEqualTo(newest);
  }

  @Test
  void aRewriteDoesNotReplaceIntactRecordsThatTheNodeHasLostSince() throws Exception {
    Partition partition = store.partition("t");
    for (int event = 0; event < 3; event++) {
      partition.publish(new byte[200]);
    }
    Map<String, String> intact = store.contents();
    Follower follower = follower(Duration.ZERO); // every packed piece is due
    var unused = take(follower);
    store.damage(partition.segment(1));

    assertThatThrownBy(() -> take(follower)).hasMessageContaining("keeps the stored copy");

    assertThat(restored(take(follower).key())).isEqualTo(intact);
  }

  @Test
  void aDamagedManifestIsReportedAndCostsNoSegment() throws Exception {
    Partition partition = store.partition("t");
    Follower follower = follower(LONG);
    for (int segment = 0; segment < 2; segment++) {
      partition.publish(new byte[200]);
      partition.roll();
    }
    partition.publish(new byte[200]);
    var unused = take(follower);
    partition.publish(new byte[200]);
    Map<String, String> intact = store.contents();
    store.damage(partition.manifest());

    BackupWriter.Stored stored = take(follower);

    assertThat(stored.damage()).containsOnlyKeys(partition.manifest());
    assertThat(updated(directory.resolve("restored"), stored.key()).damage()).hasSize(1);
    assertThat(BackedUpStore.contents(directory.resolve("restored"))).isEqualTo(intact);
  }

  private PointCheck.Result updated(Path standby, PointKey point) throws IOException {
    try (Restore restore = Restore.open(destination, standby, Set.of(), true)) {
      restore.moveTo(point, Progress.NONE);
      return restore.complete();
    }
  }

  @Test
  void aStandbyFetchesALogAgainOnceTheNodeHasRepairedIt() throws Exception {
    Partition partition = store.partition("t");
    for (int event = 0; event < 3; event++) {
      partition.publish(new byte[200]);
    }
    Map<String, String> intact = store.contents();
    Follower follower = follower(Duration.ZERO);
    Path standby = directory.resolve("standby");
    store.damage(partition.segment(1));
    assertThat(updated(standby, take(follower).key()).damage()).hasSize(1);

    store.damage(partition.segment(1)); // flips the bit back

    assertThat(updated(standby, take(follower).key()).damage()).isEmpty();
    assertThat(BackedUpStore.contents(standby)).isEqualTo(intact);
  }

  @Test
  void aSegmentThatAPowerFailureHasReopenedIsRestored() throws Exception {
    Partition partition = store.partition("t");
    partition.publish(new byte[300_000]);
    partition.roll();
    Follower follower = follower(LONG);
    var unused = take(follower);

    store.purge(partition.manifest());
    store.partition("t").publish(new byte[10]);

    assertThat(restored(take(follower).key())).isEqualTo(store.contents());
  }

  @Test
  void neitherAWaitingFollowerNorAStandbyMixesTwoSites() throws Exception {
    store.partition("t");
    Follower waiting = follower(LONG);
    BackupWriter.Source down =
        (previous, positions) -> {
          throw new IOException("down");
        };
    assertThatThrownBy(() -> waiting.writer().takePoint(down, Progress.NONE)).hasMessage("down");
    Follower running = follower(LONG);
    PointKey stored = take(running).key();
    running.lease().release();
    backups = BackedUpStore.backups(store.source(), "other");
    assertThatThrownBy(() -> take(waiting)).hasMessageContaining("has been written to");
    assertThatThrownBy(() -> take(waiting)).hasMessageContaining("belongs to site other");

    Path standby = directory.resolve("standby");
    try (Restore restore = Restore.open(destination, standby, Set.of(), true)) {
      restore.moveTo(stored, Progress.NONE);
      objects.clear();
      PointKey other = take(follower(LONG)).key();
      assertThatThrownBy(() -> restore.moveTo(other, Progress.NONE))
          .hasMessageContaining("now has site other");
      assertThatThrownBy(() -> updated(standby, other)).hasMessageContaining("of another site");
    }
  }

  @Test
  void aDestinationAndAStandbyContinueInTheNextFormat() throws Exception {
    Partition partition = store.partition("t");
    partition.publish(noise(new Random(1), 300_000));
    Follower follower = follower(LONG);
    PointKey before = take(follower).key();
    Path standby = directory.resolve("standby");
    assertThat(updated(standby, before).damage()).isEmpty();
    assertThat(versions(before)).containsExactly(1, 1);
    assertThat(standby.resolve("format")).hasContent("4");

    store.allow(DataFormat.V9);
    partition.publish(new byte[10]);
    BackupWriter.Stored after = take(follower);

    assertThat(after.addedBytes()).isLessThan(1000);
    assertThat(versions(after.key())).containsExactly(9, 9);
    assertThat(updated(standby, after.key()).damage()).isEmpty();
    assertThat(standby.resolve("format")).hasContent("9");
    assertThat(BackedUpStore.contents(standby)).isEqualTo(store.contents());
    assertThat(updated(directory.resolve("rollback"), before).damage()).isEmpty();
    assertThat(directory.resolve("rollback/format")).hasContent("4");

    follower.lease().release();
    try (var behind = new BackedUpStore(directory.resolve("behind"))) {
      backups = BackedUpStore.backups(behind.source(), "site");
      assertThat(versions(take(follower(LONG)).key())).containsExactly(9, 9);
    }
  }

  /** The versions of the head and of a point's index. */
  private List<Integer> versions(PointKey point) {
    return List.of(
        ByteBuffer.wrap(objects.get(Destination.HEAD)).getInt(4),
        ByteBuffer.wrap(objects.get(point.key())).getInt(0));
  }

  @ParameterizedTest
  @ValueSource(strings = {Destination.HEAD, "state/superseded"})
  void aLaterStateObjectStopsVerificationExpiryAndPromotion(String key) throws Exception {
    store.partition("t");
    Follower follower = follower(Duration.ZERO);
    var unused = take(follower);
    var later = ByteBuffer.allocate(256).putInt(4, 99);
    objects.put(key, later.putInt(0, Frames.checksum(later.slice(4, 252))).array());
    Map<String, byte[]> before = new TreeMap<>(objects);

    assertAreLater(
        () -> PointCheck.of(destination, Progress.NONE),
        follower::expire,
        () ->
            new Standby(destination, directory.resolve("promoted"), null, null)
                .promote(Optional.empty(), Progress.NONE));
    if (key.equals(Destination.HEAD)) {
      assertAreLater(
          destination::points,
          () -> destination.select(Optional.of(Instant.MAX)),
          () -> Restore.open(destination, directory.resolve("standby"), Set.of(), true),
          () -> take(follower(LONG)));
    }

    assertThat(objects).isEqualTo(before);
    assertThat(directory.resolve("standby")).doesNotExist();
  }

  @Test
  void aStandbyStaysAtItsPointIfTheNextIndexIsLater() throws Exception {
    store.partition("t");
    Follower follower = follower(LONG);
    PointKey known = take(follower).key();
    follower.lease().release();
    ByteBuffer index = ByteBuffer.allocate(20).putInt(0, 99);
    var later = new PointKey(2, 0, 0, 7, 0, 0, false, false, Frames.checksum(index), 20);
    objects.put(later.key(), index.array());
    Map<String, byte[]> before = new TreeMap<>(objects);
    Path standby = directory.resolve("standby");

    try (Restore restore = Restore.open(destination, standby, Set.of(), true)) {
      restore.moveTo(known, Progress.NONE);
      assertAreLater(
          () -> restore.moveTo(later, Progress.NONE),
          () -> destination.checkFormat(later),
          () -> PointCheck.of(destination, Progress.NONE),
          () -> take(follower(LONG)));
      assertThat(restore.complete().point().id()).isEqualTo(known.id());
    }

    assertThat(objects).isEqualTo(before);
    assertThat(BackedUpStore.contents(standby)).isEqualTo(store.contents());
  }

  private static void assertAreLater(ThrowingCallable... readers) {
    for (ThrowingCallable reader : readers) {
      assertThatThrownBy(reader).isInstanceOf(LaterFormatException.class);
    }
  }

  @Test
  void aFollowerWhoseLateWriteTakesTheLeaseBackContinuesAfterTheOthersPoints() throws Exception {
    Partition partition = store.partition("t");
    partition.publish(new byte[10]);
    Follower stalled = follower(Duration.ZERO);
    PointKey oldest = take(stalled).key();
    byte[] lateHead = objects.get(Destination.HEAD);
    Follower second = follower(Duration.ZERO);
    for (int point = 0; point < 4; point++) {
      partition.publish(new byte[10]);
      var unused = take(second);
      second.expire();
    }
    PointKey others = destination.newest().orElseThrow();
    assertThat(objects).doesNotContainKey(oldest.key());
    objects.put(Destination.HEAD, lateHead);

    assertThatThrownBy(() -> take(stalled)).hasMessageContaining("has been written to");
    PointKey next = take(stalled).key();
    stalled.expire();

    assertThat(next.number()).isEqualTo(others.number() + 1);
    assertThat(PointCheck.of(destination, Progress.NONE).damage()).isEmpty();
    assertThat(restored(next)).isEqualTo(store.contents());
  }

  @Test
  void aDestinationBelongsToOneSiteAndOneFollower() throws Exception {
    store.partition("t");
    Follower first = follower(LONG);
    PointKey stored = take(first).key();

    Backups original = backups;
    backups = BackedUpStore.backups(store.source(), "wiped");
    assertThatThrownBy(() -> take(first)).hasMessageContaining("belongs to site wiped");
    assertThat(destination.points()).containsExactly(stored);
    backups = original;

    Follower second = follower(LONG);
    var unused = take(second); // after waiting in vain for a sign of life
    assertThatThrownBy(() -> take(first)).hasMessageContaining("another herald backup");
    assertThat(destination.points()).hasSize(2);
  }
}
