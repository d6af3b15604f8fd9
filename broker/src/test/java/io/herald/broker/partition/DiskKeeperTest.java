package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.partition.TopicPartition.DeleteFinished;
import io.herald.broker.partition.TopicPartition.OfferFinished;
import io.herald.broker.stats.DiskStats;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests a disk that is filling up, with a simulated partition. */
class DiskKeeperTest {
  private static final long MIB = 1L << 20;

  private final AtomicLong free = new AtomicLong();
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
      };

  @Test
  void publishesAreAcceptedAgainEvenIfNothingCanBeDeleted() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      TestProbe<TopicPartition.Command> partition = kit.createTestProbe();
      DiskReserve reserve = new DiskReserve(disk, PeerDisks.NONE, 0);
      reserve.keptBy(
          kit.spawn(DiskKeeper.create(reserve, new DiskStats(), () -> List.of(partition.ref()))));
      failToDeleteUntil(partition, () -> reserve.refusal() != null);
      free.set(12 * MIB);
      failToDeleteUntil(partition, () -> reserve.refusal() == null);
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
      ActorRef<TopicPartition.Command> partition = kit.spawn(withNothingToDelete(isWaiting));
      DiskReserve reserve = new DiskReserve(disk, (isFull, room) -> isFull, 0);
      var here = new AtomicReference<>(List.of(partition));
      reserve.keptBy(kit.spawn(DiskKeeper.create(reserve, new DiskStats(), here::get)));
      reserve.freeFor(partition);

      Duration waited = timeUntil(time, () -> !isWaiting.get() || reserve.refusal() != null);
      assertThat(waited).isGreaterThanOrEqualTo(DiskKeeper.MOVE_MAX);
      Await.until("it waits no longer", () -> !isWaiting.get());
      assertThat(reserve.refusal()).contains("the disk is full");

      here.set(List.of());
      var unused = timeUntil(time, () -> reserve.refusal() == null);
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
      TestProbe<TopicPartition.Command> partition = kit.createTestProbe();
      DiskReserve reserve = new DiskReserve(disk, other, 100 * MIB);
      reserve.keptBy(
          kit.spawn(DiskKeeper.create(reserve, new DiskStats(), () -> List.of(partition.ref()))));

      List<Segment> finished =
          LongStream.range(0, 5)
              .mapToObj(n -> new Segment(n + 1, n, n + 1, 10 * MIB, n + 1, OffsetIndex.EMPTY))
              .toList();
      DeleteFinished delete = offer(partition, finished);
      assertThat(delete.offset()).as("until twice its own reserve is free").isEqualTo(2);
      delete.replyTo().tell(new DiskKeeper.Deleted(delete.round(), 20 * MIB));
      Await.until("nothing more is to be deleted", () -> reserve.missingBytes() == 0);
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
      assertThat(reserve.roomFor(MIB)).isEqualTo(DiskReserve.Room.ENOUGH);
      reserve.keptBy(
          kit.spawn(DiskKeeper.create(reserve, new DiskStats(), () -> List.of(partition))));

      other.isNeeded = true;
      var unused = timeUntil(time, () -> reserve.refusal() != null);
      assertThat(reserve.refusal()).startsWith("the disk of b:4550 is full: 1MiB free");
      assertThat(reserve.roomFor(MIB)).isEqualTo(DiskReserve.Room.NONE);
      assertThat(reserve.trouble()).as("consumers must still be sent here").isNull();

      other.isNeeded = false;
      unused = timeUntil(time, () -> reserve.refusal() == null);
    } finally {
      kit.shutdownTestKit();
    }
  }

  private static final class OtherDisk implements PeerDisks {
    private final AtomicLong free;
    private volatile boolean isNeeded;

    OtherDisk(long freeBytes) {
      free = new AtomicLong(freeBytes);
    }

    @Override
    public boolean failOverIf(boolean isFull, long reserveBytes) {
      return isFull;
    }

    @Override
    public List<Level> all() {
      return List.of(new Level("b:4550", free.get(), 16 * MIB));
    }

    @Override
    public List<Level> needed() {
      return isNeeded ? all() : List.of();
    }

    @Override
    public void deleted(long bytes) {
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

  private static Behavior<TopicPartition.Command> withNothingToDelete(AtomicBoolean isWaiting) {
    return Behaviors.receive(
        (context, command) -> {
          if (command instanceof OfferFinished offer) {
            offer
                .replyTo()
                .tell(
                    new DiskKeeper.Offered(
                        offer.round(), context.getSelf(), List.of(), false, List.of()));
          } else if (command == TopicPartition.DiskChecked.INSTANCE) {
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
      TestProbe<TopicPartition.Command> partition, Condition condition) {
    Segment segment = new Segment(1, 0, 10, 5 * MIB, 1, OffsetIndex.EMPTY);
    int rounds = 0;
    while (!condition.holds()) {
      assertThat(rounds++).as("rounds without a pause").isLessThan(20);
      DeleteFinished delete = offer(partition, List.of(segment));
      delete.replyTo().tell(new DiskKeeper.Deleted(delete.round(), 0));
    }
  }

  private static DeleteFinished offer(
      TestProbe<TopicPartition.Command> partition, List<Segment> finished) {
    OfferFinished offer = partition.expectMessageClass(OfferFinished.class, PartitionWorld.TIMEOUT);
    offer
        .replyTo()
        .tell(new DiskKeeper.Offered(offer.round(), partition.ref(), finished, false, List.of()));
    return partition.expectMessageClass(DeleteFinished.class, PartitionWorld.TIMEOUT);
  }
}
