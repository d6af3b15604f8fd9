package io.herald.broker.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.capacity.DiskKeeper.DiskLow;
import io.herald.broker.capacity.DiskKeeper.Report;
import io.herald.broker.capacity.DiskPressure.Reclaimable;
import io.herald.broker.capacity.DiskPressure.Step;
import io.herald.broker.capacity.DiskReserve.Room;
import io.herald.broker.stats.DiskStats;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.journal.Compression;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests a disk that is filling up, with a simulated partition. */
class DiskKeeperTest {
  private static final long MIB = 1L << 20;
  private static final TopicOrPartition KEY = new TopicOrPartition("orders", 0);

  /** Replies arrive before time passes, so the keeper never times out. */
  private static final Props SYNCHRONOUS =
      DispatcherSelector.fromConfig("akka.test.calling-thread-dispatcher");

  private final AtomicLong free = new AtomicLong();
  private final SimulatedCompression compression = new SimulatedCompression();
  private final DiskSpace disk =
      new DiskSpace() {
        @Override
        public long freeBytes() {
          return free.get();
        }

        @Override
        public long totalBytes() {
          return 300 * MIB; // the reserve is 16 MiB, of which 8 are for channel progress only
        }

        @Override
        public Compression compression() {
          return compression;
        }
      };

  @Test
  void publishesAreAcceptedAgainEvenIfNothingCanBeDeleted() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      TestProbe<PartitionProtocol.Command> partition = kit.createTestProbe();
      DiskReserve reserve = new DiskReserve(disk, PeerDisks.NONE, 0);
      reserve.keptBy(
          kit.spawn(
              DiskKeeper.create(reserve, new DiskStats(), () -> Map.of(partition.ref(), KEY))));
      failToDeleteUntil(partition, () -> reserve.rejection(KEY) != null);
      free.set(12 * MIB);
      failToDeleteUntil(partition, () -> reserve.rejection(KEY) == null);
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void aPartitionWaitsForAFailoverButNotForever() {
    ActorTestKit kit = ActorTestKit.create(ManualTime.config());
    try {
      ManualTime time = ManualTime.get(kit.system());
      var isWaiting = new AtomicBoolean(true);
      ActorRef<PartitionProtocol.Command> partition = kit.spawn(withNothingToDelete(isWaiting));
      DiskReserve reserve = new DiskReserve(disk, (isFull, room) -> isFull, 0);
      var here = new AtomicReference<>(Map.of(partition, KEY));
      reserve.keptBy(kit.spawn(DiskKeeper.create(reserve, new DiskStats(), here::get)));
      reserve.freeFor(partition, KEY);

      Duration waited = timeUntil(time, () -> !isWaiting.get() || reserve.rejection(KEY) != null);
      assertThat(waited).isGreaterThanOrEqualTo(Timeouts.FAILOVER);
      Await.until("it waits no longer", () -> !isWaiting.get());
      assertThat(reserve.rejection(KEY)).contains("the disk is full");

      here.set(Map.of());
      var unused = timeUntil(time, () -> reserve.rejection(KEY) == null);
      assertThat(reserve.trouble()).contains("the disk is full");
      free.set(100 * MIB);
      unused = timeUntil(time, () -> reserve.trouble() == null);
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void enoughIsDeletedToRestoreTheReserveOfAnotherNode() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      free.set(200 * MIB);
      var other = new OtherDisk(12 * MIB);
      TestProbe<PartitionProtocol.Command> partition = kit.createTestProbe();
      DiskReserve reserve = new DiskReserve(disk, other, 100 * MIB);
      reserve.keptBy(
          kit.spawn(
              DiskKeeper.create(reserve, new DiskStats(), () -> Map.of(partition.ref(), KEY))));

      List<Reclaimable> finished =
          LongStream.rangeClosed(1, 5)
              .mapToObj(n -> new Reclaimable(Step.DELETE, n, 10 * MIB))
              .toList();
      DiskLow delete = offer(partition, finished);
      assertThat(delete.pressure().untilMillis())
          .as("until twice its own reserve is free")
          .isEqualTo(2);
      freed(delete, partition.ref(), 180 * MIB, 20 * MIB);
      Await.until("nothing more is to be deleted", () -> reserve.low().isEmpty());
      assertThat(other.free.get()).as("credited with the compressed size").isEqualTo(32 * MIB);
      assertThat(reserve.trouble()).isNull();
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void publishesAreRejectedWhileAMajorityNeedsAFullDisk() {
    ActorTestKit kit = ActorTestKit.create(ManualTime.config());
    try {
      ManualTime time = ManualTime.get(kit.system());
      free.set(200 * MIB);
      var other = new OtherDisk(MIB);
      var partition = kit.spawn(withNothingToDelete(new AtomicBoolean()));
      DiskReserve reserve = new DiskReserve(disk, other, 0);
      assertThat(reserve.roomFor(KEY, MIB)).isEqualTo(DiskReserve.Room.ENOUGH);
      reserve.keptBy(
          kit.spawn(DiskKeeper.create(reserve, new DiskStats(), () -> Map.of(partition, KEY))));

      other.isNeeded = true;
      var unused = timeUntil(time, () -> reserve.rejection(KEY) != null);
      assertThat(reserve.rejection(KEY)).startsWith("the disk of b:4550 is full: 1MiB free");
      assertThat(reserve.roomFor(KEY, MIB)).isEqualTo(DiskReserve.Room.NONE);
      assertThat(reserve.trouble()).as("consumers must still be sent here").isNull();

      other.isNeeded = false;
      unused = timeUntil(time, () -> reserve.rejection(KEY) == null);
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void compressionComesFirstThenEvictionThenUploadsAndThenDeletion() {
    try (var node = new LowNode(PeerDisks.NONE)) {
      free.set(15 * MIB);
      compression.isPending = true;
      node.hasArchived = true;
      node.isUploading = true;
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.SOON);
      assertThat(compression.isHurried).isTrue();
      assertThat(node.steps).isEmpty();

      compression.isPending = false;
      node.until(() -> !node.hasArchived);
      long offers = node.offers.get();
      node.until(() -> node.offers.get() > offers + 1);
      assertThat(node.steps).containsExactly("evict");
      assertThat(node.stats.earlyDeletedBytes()).isZero();

      node.isUploading = false;
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.ENOUGH);
      assertThat(node.steps).containsExactly("evict", "delete");
      node.until(() -> node.stats.earlyDeletedBytes() == 90 * MIB);
    }
  }

  @Test
  void aStuckUploadDelaysWritesBrieflyAndHistoryStaysUntilTheDiskIsFull() {
    try (var node = new LowNode(PeerDisks.NONE)) {
      free.set(15 * MIB);
      node.isUploading = true;
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.SOON);
      node.time.timePasses(Timeouts.SPACE_WAIT);
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.SHORT);
      long offers = node.offers.get();
      node.until(() -> node.offers.get() > offers + 1);
      assertThat(node.reserve.roomFor(KEY, 1)).isEqualTo(Room.SHORT);
      assertThat(node.steps).isEmpty();

      free.set(8 * MIB);
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.ENOUGH);
      assertThat(node.steps).containsExactly("delete");
      assertThat(node.reserve.rejection(KEY)).isNull();
    }
  }

  @Test
  void theLastResortIsTakenOnlyInsteadOfRejectingPublishes() {
    try (var node = new LowNode(PeerDisks.NONE)) {
      free.set(15 * MIB);
      node.deletesAt = Step.LAST_RESORT;
      node.until(() -> node.offers.get() > 2);
      assertThat(node.steps).isEmpty();

      free.set(8 * MIB);
      node.until(() -> node.reserve.rejection(KEY) != null || !node.steps.isEmpty());
      assertThat(node.reserve.rejection(KEY)).isNull();
    }
  }

  @Test
  void publishesWaitForTheCompressionOnAnotherNode() {
    var other = new OtherDisk(12 * MIB);
    other.isNeeded = true;
    other.isCompressing = true;
    try (var node = new LowNode(other)) {
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.SOON);
      other.free.set(40 * MIB);
      node.until(() -> node.reserve.roomFor(KEY, 1) == Room.ENOUGH);
      assertThat(node.steps).isEmpty();
    }
  }

  @Test
  void aFullDiskAffectsOnlyThePartitionsThatItStores() {
    try (var node = new ThreeGroups(1, 200, 200)) {
      node.check();

      assertThat(node.asked).containsExactly(0);
      assertThat(node.reserve.rejection(key(0))).startsWith("the disk of 0 is full");
      assertThat(node.reserve.rejection(key(1))).isNull();
      assertThat(node.reserve.roomFor(key(1), MIB)).isEqualTo(Room.ENOUGH);
      assertThat(node.reserve.roomFor(key(0), MIB)).isEqualTo(Room.NONE);
      assertThat(node.reserve.copyBytesMax(key(1))).isEqualTo(50 * MIB);
      assertThat(node.reserve.wasLowRecently(key(0))).isTrue();
      assertThat(node.reserve.wasLowRecently(key(1))).isFalse();
      assertThat(node.reserve.trouble()).isNull();

      node.reserve.delayWrites(true);
      assertThat(node.reserve.roomFor(key(0), MIB)).isEqualTo(Room.SOON);
      assertThat(node.reserve.roomFor(key(1), MIB)).isEqualTo(Room.ENOUGH);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"EVICT", "DELETE"})
  void eachLowDiskLosesOnlyWhatItLacks(Step step) {
    try (var node = new ThreeGroups(1, 15, 200)) {
      node.offered = List.of(step);
      node.check();

      assertThat(node.freeMib).containsExactly(32, 32, 200);
    }
  }

  @Test
  void theLastResortSparesADiskThatIsOnlyLow() {
    try (var node = new ThreeGroups(1, 15, 200)) {
      node.offered = List.of(Step.LAST_RESORT);
      node.check();

      assertThat(node.freeMib).containsExactly(32, 15, 200);
    }
  }

  private static TopicOrPartition key(int partition) {
    return new TopicOrPartition("orders", partition);
  }

  /** Partition N has a replica on node N, and segments of 1 MiB. */
  private final class ThreeGroups implements PeerDisks, AutoCloseable {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());
    private final DiskReserve reserve = new DiskReserve(disk, this, 0);
    private final Set<Integer> asked = ConcurrentHashMap.newKeySet();
    private final AtomicLongArray freeMib;
    private volatile List<Step> offered = List.of();
    private volatile boolean hasDecided;

    ThreeGroups(long... freeMib) {
      this.freeMib = new AtomicLongArray(freeMib);
      free.set(200 * MIB);
    }

    /** Runs a keeper until it has freed what it can, and stops it. */
    void check() {
      Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> all = new HashMap<>();
      for (int index = 0; index < freeMib.length(); index++) {
        all.put(kit.spawn(partition(key(index)), SYNCHRONOUS), key(index));
      }
      var keeper = kit.spawn(DiskKeeper.create(reserve, new DiskStats(), () -> all), SYNCHRONOUS);
      reserve.keptBy(keeper);
      reserve.free();
      Await.until("the keeper has decided", () -> hasDecided);
      kit.stop(keeper);
    }

    private Behavior<PartitionProtocol.Command> partition(TopicOrPartition key) {
      return Behaviors.receive(
          (context, command) -> {
            var low = (DiskLow) command;
            asked.add(key.partition());
            List<Reclaimable> space =
                offered.stream()
                    .filter(any -> low.pressure().step() == Step.LOW)
                    .flatMap(
                        step ->
                            LongStream.rangeClosed(1, 50)
                                .mapToObj(n -> new Reclaimable(step, n, MIB)))
                    .toList();
            long freed = low.pressure().untilMillis() * MIB;
            low.replyTo()
                .tell(
                    new Report(low.round(), context.getSelf(), key, 0, freed, false, false, space));
            return Behaviors.same();
          });
    }

    @Override
    public boolean failOverIf(boolean isFull, long reserveBytes) {
      hasDecided = true;
      return false;
    }

    @Override
    public List<Level> all() {
      return IntStream.range(0, freeMib.length())
          .mapToObj(n -> new Level(Integer.toString(n), freeMib.get(n) * MIB, 16 * MIB))
          .toList();
    }

    @Override
    public List<Level> needed() {
      return all();
    }

    @Override
    public boolean stores(String node, TopicOrPartition key) {
      return Integer.parseInt(node) == key.partition();
    }

    @Override
    public boolean needs(String node, TopicOrPartition key) {
      return stores(node, key);
    }

    @Override
    public void deleted(TopicOrPartition partition, long bytes) {
      freeMib.addAndGet(partition.partition(), bytes / MIB);
    }

    @Override
    public void close() {
      kit.shutdownTestKit();
    }
  }

  /** A keeper whose partition has a finished segment. Only deleting that restores the reserve. */
  private final class LowNode implements AutoCloseable {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());
    private final ManualTime time = ManualTime.get(kit.system());
    private final DiskStats stats = new DiskStats();
    private final DiskReserve reserve;
    private final List<String> steps = new CopyOnWriteArrayList<>();
    private final AtomicLong offers = new AtomicLong();
    private final ActorRef<PartitionProtocol.Command> partition;
    private boolean isStarted;
    private volatile Step deletesAt = Step.DELETE;
    private volatile boolean hasArchived;
    private volatile boolean isUploading;

    LowNode(PeerDisks others) {
      free.set(200 * MIB);
      reserve = new DiskReserve(disk, others, 0);
      partition = kit.spawn(Behaviors.receiveMessage(this::answer), SYNCHRONOUS);
    }

    private Behavior<PartitionProtocol.Command> answer(PartitionProtocol.Command command) {
      if (!(command instanceof DiskLow low)) {
        return Behaviors.same();
      }
      if (low.pressure().step() == Step.LOW) {
        List<Reclaimable> all =
            Stream.concat(hasArchived ? Stream.of(Step.EVICT) : Stream.of(), Stream.of(deletesAt))
                .map(step -> new Reclaimable(step, 1, 10 * MIB))
                .toList();
        low.replyTo().tell(new Report(low.round(), partition, KEY, 0, 0, isUploading, false, all));
        offers.incrementAndGet();
      } else if (low.pressure().step() == Step.EVICT) {
        steps.add("evict");
        hasArchived = false;
        freed(low, partition, 0, 1);
      } else {
        steps.add("delete");
        free.addAndGet(10 * MIB);
        freed(low, partition, 90 * MIB, 10 * MIB);
      }
      return Behaviors.same();
    }

    /** Starts the keeper if necessary, and lets time pass in steps far below its timeouts. */
    void until(Condition condition) {
      if (!isStarted) {
        isStarted = true;
        reserve.keptBy(
            kit.spawn(
                DiskKeeper.create(reserve, stats, () -> Map.of(partition, KEY)), SYNCHRONOUS));
      }
      Await.until(
          "the keeper has decided",
          () -> {
            reserve.endAllowance();
            reserve.free();
            time.timePasses(Duration.ofMillis(25));
            return condition.holds();
          });
    }

    @Override
    public void close() {
      kit.shutdownTestKit();
    }
  }

  private static final class SimulatedCompression implements Compression {
    private volatile boolean isPending;
    private volatile boolean isHurried;

    @Override
    public OptionalLong diskBytes(String persistenceId) {
      return OptionalLong.empty();
    }

    @Override
    public boolean isPending() {
      return isPending;
    }

    @Override
    public void hurry() {
      isHurried = true;
    }

    @Override
    public Counters counters() {
      return NONE.counters();
    }
  }

  private static final class OtherDisk implements PeerDisks {
    private final AtomicLong free;
    private volatile boolean isNeeded;
    private volatile boolean isCompressing;

    OtherDisk(long freeBytes) {
      free = new AtomicLong(freeBytes);
    }

    @Override
    public boolean failOverIf(boolean isFull, long reserveBytes) {
      return isFull;
    }

    @Override
    public List<Level> all() {
      return List.of(new Level("b:4550", free.get(), 16 * MIB, isCompressing));
    }

    @Override
    public List<Level> needed() {
      return isNeeded ? all() : List.of();
    }

    @Override
    public void deleted(TopicOrPartition partition, long bytes) {
      free.addAndGet(bytes);
    }
  }

  private static Duration timeUntil(ManualTime time, Condition condition) {
    Duration step = Duration.ofSeconds(1);
    var steps = new AtomicLong();
    Await.until(
        "the keeper has decided",
        () -> {
          steps.incrementAndGet();
          time.timePasses(step);
          return condition.holds();
        });
    return step.multipliedBy(steps.get());
  }

  private static Behavior<PartitionProtocol.Command> withNothingToDelete(AtomicBoolean isWaiting) {
    return Behaviors.receive(
        (context, command) -> {
          if (command instanceof DiskLow low) {
            freed(low, context.getSelf(), 0, 0);
          } else if (command == DiskKeeper.DiskChecked.INSTANCE) {
            isWaiting.set(false);
          }
          return Behaviors.same();
        });
  }

  private interface Condition {
    boolean holds();
  }

  /** The partition has finished messages, but its store cannot delete them. */
  private static void failToDeleteUntil(
      TestProbe<PartitionProtocol.Command> partition, Condition condition) {
    List<Reclaimable> finished = List.of(new Reclaimable(Step.DELETE, 1, MIB));
    int rounds = 0;
    while (!condition.holds()) {
      assertThat(rounds++).as("rounds without a pause").isLessThan(20);
      freed(offer(partition, finished), partition.ref(), 0, 0);
    }
  }

  /** Answers until the keeper raises the pressure. */
  private static DiskLow offer(
      TestProbe<PartitionProtocol.Command> partition, List<Reclaimable> finished) {
    while (true) {
      DiskLow low = partition.expectMessageClass(DiskLow.class);
      if (low.pressure().step() != Step.LOW) {
        return low;
      }
      low.replyTo()
          .tell(new Report(low.round(), partition.ref(), KEY, 0, 0, false, false, finished));
    }
  }

  private static void freed(
      DiskLow low,
      ActorRef<PartitionProtocol.Command> partition,
      long messageBytes,
      long diskBytes) {
    low.replyTo()
        .tell(
            new Report(
                low.round(), partition, KEY, messageBytes, diskBytes, false, false, List.of()));
  }
}
