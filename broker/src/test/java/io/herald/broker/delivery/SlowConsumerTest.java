package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.connection.ReadyShares;
import io.herald.config.OrderBy;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs the real ledger and ready shares with consumers of different speeds, in simulated
 * milliseconds. {@code -Dherald.model.seed=N} selects another run; the default is fixed, because
 * the thresholds are statistical.
 */
@Tag("fast")
class SlowConsumerTest {
  private static final int HUNG = 100_000_000;
  private static final int TIMEOUT = 6000;
  private static final int PLAIN = 0;

  private final long seed = Long.getLong("herald.model.seed", 1);

  @BeforeEach
  void printSeed() {
    System.out.println("-Dherald.model.seed=" + seed);
  }

  private record Event(long at, long number, Runnable action) {}

  private record Message(Partition partition, long holder, long offset) {}

  private final class World {
    final SplittableRandom random = new SplittableRandom(seed);
    final PriorityQueue<Event> events =
        new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::number));
    final List<Partition> partitions = new ArrayList<>();
    final Map<Long, Worker> workers = new HashMap<>();
    long now = 1;
    long numbers;

    World(int partitionCount, int keys) {
      for (int n = 0; n < partitionCount; n++) {
        partitions.add(new Partition(this, n, keys / partitionCount));
      }
    }

    void after(long millis, Runnable action) {
      events.add(new Event(now + millis, numbers++, action));
    }

    void every(long millis, Runnable action) {
      after(
          millis,
          () -> {
            action.run();
            every(millis, action);
          });
    }

    Worker add(int ready, int handlers, int millis) {
      return new Worker(this, ready, handlers, millis);
    }

    void publish(int count) {
      for (Partition partition : partitions) {
        partition.tail += count / partitions.size();
        partition.dispatch();
      }
    }

    /** Returns the number of messages finished in this time. */
    long run(long millis) {
      long before = sum(ChannelLedger::finishCount);
      long end = now + millis;
      while (!events.isEmpty() && events.peek().at <= end) {
        Event next = events.remove();
        now = next.at;
        next.action.run();
      }
      now = end;
      return sum(ChannelLedger::finishCount) - before;
    }

    long sum(ToLongFunction<ChannelLedger> count) {
      return partitions.stream().map(each -> each.ledger).mapToLong(count).sum();
    }
  }

  /** Calls the ledger as the channel's actor does. A second failure of a message fails the test. */
  private static final class Partition {
    final World world;
    final int index;
    final ChannelLedger ledger;
    final Set<Worker> listening = new LinkedHashSet<>();
    long tail;
    long wakeAt = Long.MAX_VALUE;

    Partition(World world, int index, int keys) {
      this.world = world;
      this.index = index;
      ledger =
          new ChannelLedger(
              LedgerFixture.LIMITS,
              CursorState.startingAt(0),
              world.random,
              keys == PLAIN ? Order.NONE : new Order(OrderBy.KEY, true, false));
      ledger.order().hashes(offset -> 1 + offset % keys);
      ledger.limitAttempts(2);
    }

    long unread() {
      return tail - ledger.readOffset();
    }

    boolean moreWaits() {
      return unread() + ledger.readyCount() > 0 || ledger.order().isAboutToRelease();
    }

    void dispatch() {
      long now = world.now;
      ledger.limitConsumers(this::unread, now);
      redeliver();
      if (unread() > 0) {
        ledger.offer(ledger.readOffset(), (int) unread(), Deferrals.NONE, now, now, this::send);
      }
      redeliver();
      assertThat(ledger.hasDeadLetters()).as("dead letters").isFalse();
      if (moreWaits()) {
        listening.forEach(each -> each.tell(shares -> shares.moreWaits(index)));
        listening.clear();
      }
      if (ledger.order().isFlushAwaited() && ledger.delta() != null) {
        world.after(
            2,
            () -> {
              ledger.deltaConfirmed();
              dispatch();
            });
      }
      long next = Math.min(ledger.nextWakeMillis(), ledger.scheduleLimits(unread() > 0));
      if (next < wakeAt) {
        wakeAt = next;
        world.after(Math.max(1, next - now), () -> wake(next));
      }
    }

    void wake(long at) {
      if (at == wakeAt) {
        wakeAt = Long.MAX_VALUE;
        ledger.expire(world.now);
        dispatch();
      }
    }

    void redeliver() {
      int before = ledger.inFlightCount();
      long[] taken = ledger.takeRedeliveries(2048, unread() > 0, world.now);
      for (long offset : taken) {
        ledger.redeliver(offset, world.now, world.now, (to, at, attempts) -> send(to, at, 1));
      }
      assertThat(taken.length == 0 || ledger.inFlightCount() > before).as("no busy loop").isTrue();
    }

    void send(long to, long first, int count) {
      Worker worker = world.workers.get(to);
      worker.tell(
          shares -> {
            shares.delivered(index, count);
            for (int n = 0; n < count; n++) {
              worker.buffered.add(new Message(this, to, first + n));
            }
            worker.received();
          });
    }
  }

  /** A client and its connection. Handlers vary by up to half of their mean time. */
  private static final class Worker {
    final World world;
    final int ready;
    final int handlers;
    final Deque<Message> buffered = new ArrayDeque<>();
    Proximity proximity = Proximity.ELSEWHERE;
    boolean isFailing;
    String poller;
    ReadyShares shares;
    long id;
    int millis;
    int batch = 1;
    int running;
    int finished;
    int asked;

    Worker(World world, int ready, int handlers, int millis) {
      this.world = world;
      this.ready = ready;
      this.handlers = handlers;
      this.millis = millis;
      world.after(0, this::connect);
      world.every(
          100,
          () -> {
            if (shares.needsTick()) {
              shares.tick();
              shares.reportBusy(index -> world.partitions.get(index).ledger.busy(id));
            }
          });
    }

    void connect() {
      id = ++world.numbers;
      world.workers.put(id, this);
      shares = new ReadyShares(this::sendReady);
      for (Partition partition : world.partitions) {
        partition.ledger.addConsumer(id, TIMEOUT, 0, proximity, poller);
        shares.join(partition.index);
      }
      ask(ready);
    }

    void ask(int count) {
      asked = count;
      shares.ready(count);
    }

    void reconnect(int lingerMillis) {
      long old = id;
      for (Partition each : world.partitions) {
        world.after(
            lingerMillis,
            () -> {
              each.ledger.removeConsumer(old);
              each.dispatch();
            });
      }
      connect();
    }

    void tell(Consumer<ReadyShares> message) {
      world.after(0, () -> message.accept(shares));
    }

    void sendReady(int index, int count, boolean toBeAnswered) {
      Partition to = world.partitions.get(index);
      long from = id;
      boolean isElsewhere = count == 0 && asked > 0;
      world.after(
          1,
          () -> {
            if (isElsewhere) {
              to.ledger.readyElsewhere(from);
            } else {
              to.ledger.ready(from, count);
            }
            to.dispatch();
            if (toBeAnswered && from == id) {
              int inFlight = to.ledger.inFlightCount(from);
              boolean moreWaits = to.moreWaits();
              tell(current -> current.readySet(index, inFlight, moreWaits));
              if (!moreWaits) {
                to.listening.add(this);
              }
            }
          });
    }

    void received() {
      if (poller != null && asked > 0) {
        ask(0);
      }
      work();
    }

    void work() {
      while (running < handlers && buffered.size() >= batch) {
        List<Message> taken = Stream.generate(buffered::remove).limit(batch).toList();
        running++;
        world.after(
            millis + world.random.nextLong(-millis / 2, millis / 2 + 1),
            () -> {
              running--;
              taken.forEach(this::finish);
              work();
              if (poller != null && running == 0) {
                reconnect(100);
              }
            });
      }
    }

    void finish(Message message) {
      Partition to = message.partition;
      world.after(
          1,
          () -> {
            to.ledger.respondingAt(world.now);
            if (isFailing) {
              to.ledger.requeue(message.holder, message.offset, 0, world.now);
            } else if (to.ledger.finish(message.holder, message.offset)) {
              finished++;
            } else {
              to.ledger.busy(id);
            }
            to.dispatch();
          });
      shares.settling(to.index, 1);
    }

    long inFlight() {
      return world.sum(ledger -> ledger.inFlightCount(id));
    }

    boolean isSlow() {
      return world.sum(ledger -> ledger.isSlow(id) ? 1 : 0) > 0;
    }
  }

  private enum Trouble {
    NONE,
    SLOW,
    SLOW_IN_PARALLEL,
    SLOW_POLLER,
    SLOWS_DOWN,
    HUNG,
    HANGS_LATER,
    RECONNECTS
  }

  @ParameterizedTest
  @CsvSource({
    "1,48,100,1,ELSEWHERE",
    "1,48,100,1,ZONE",
    "1,48,1,1,ZONE",
    "1,8,100,1,ZONE",
    "1,48,100,50,ELSEWHERE",
    "8,48,100,1,ELSEWHERE",
    "4,48,2,1,ZONE",
    "1,0,100,1,ZONE",
    "4,0,10,1,ELSEWHERE"
  })
  void aSlowOrHungConsumerCostsLittleThroughputAndNoMessage(
      int partitions, int keys, int ready, int handlers, Proximity proximity) {
    long alone = 0;
    for (Trouble trouble : Trouble.values()) {
      World world = new World(partitions, keys);
      for (int n = 0; n < 3; n++) {
        world.add(ready, handlers, handlers == 1 ? 20 : 100);
      }
      if (trouble != Trouble.NONE) {
        add(world, trouble, handlers == 1 ? 20 : 100).proximity = proximity;
      }
      world.run(10);
      world.publish(12_000);
      long finished = world.run(15_000);
      alone = trouble == Trouble.NONE ? finished : alone;

      assertThat(finished).as(trouble.name()).isGreaterThan(alone * 7 / 10);
    }
  }

  private static Worker add(World world, Trouble trouble, int healthyMillis) {
    Worker worker = world.add(100, trouble == Trouble.SLOW_IN_PARALLEL ? 100 : 1, 1000);
    switch (trouble) {
      case SLOW_POLLER -> worker.poller = "slow";
      case HUNG -> worker.millis = HUNG;
      case SLOWS_DOWN, HANGS_LATER -> {
        worker.millis = healthyMillis;
        world.after(2000, () -> worker.millis = trouble == Trouble.SLOWS_DOWN ? 1000 : HUNG);
      }
      case RECONNECTS -> {
        worker.millis = HUNG;
        world.every(1500, () -> worker.reconnect(0));
      }
      default -> {}
    }
    return worker;
  }

  @ParameterizedTest
  @CsvSource({"1,100", "1,2500", "4,100", "8,100"})
  void aSlowConsumerDoesNotDelayTheEndOfABacklog(int partitions, int ready) {
    World world = new World(partitions, PLAIN);
    Worker fast = world.add(ready, 1, 5);
    Worker slow = world.add(ready, 1, 300);
    world.run(10);
    world.publish(1000);
    long early = world.run(3000);
    assertThat(slow.isSlow()).isTrue();
    assertThat(fast.isSlow()).isFalse();
    assertThat(early + world.run(7000)).isEqualTo(1000);
  }

  @ParameterizedTest
  @CsvSource({"1,0,0", "8,0,0", "1,0,1", "8,0,1", "1,0,100", "8,0,100", "1,5000,1", "1,400,100"})
  void aBatchConsumerFillsItsReadyCount(int partitions, int keys, int batchOfPeer) {
    World world = new World(partitions, keys);
    Worker worker = world.add(100, 1, 200);
    worker.batch = 100;
    if (batchOfPeer > 0) {
      world.add(100, 1, 3 * batchOfPeer).batch = batchOfPeer;
    }
    world.run(10);
    world.publish(20_000);
    world.run(10_000);
    assertThat(worker.finished).isGreaterThan(1500);
    assertThat(world.sum(ChannelLedger::timeoutCount)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1,0,1,10", "1,0,50,1000", "1,48,1,10", "4,48,1,10", "1,5000,50,1000"})
  void equalConsumersAreAllKeptBusy(int partitions, int keys, int handlers, int millis) {
    World world = new World(partitions, keys);
    List<Worker> workers =
        Stream.generate(() -> world.add(100, handlers, millis)).limit(3).toList();
    world.run(10);
    world.publish(10_000);
    world.run(15_000);
    for (Worker worker : workers) {
      assertThat(worker.finished).isGreaterThan(15_000 * handlers / millis * 8 / 10);
    }
  }

  @Test
  void aConsumerWithoutReadyPeersGetsItsReadyCountAtOnce() {
    World world = new World(8, PLAIN);
    Worker worker = world.add(8, 1, HUNG);
    world.add(0, 1, 1);
    world.run(10);
    world.partitions.get(5).tail = 500;
    world.publish(0);
    world.run(20);
    assertThat(worker.inFlight()).isEqualTo(8);
  }

  @Test
  void aPartitionWithOneBusyKeyLeavesTheReadyCountToOthers() {
    World world = new World(1, 1);
    world.partitions.add(new Partition(world, 1, 5000));
    world.add(100, 100, 50);
    world.publish(20_000);
    assertThat(world.run(3000)).isGreaterThan(3000 * 100 / 50 * 8 / 10);
  }

  @Test
  void aConsumerThatRecoversGetsItsShareAgain() {
    World world = new World(1, PLAIN);
    world.add(100, 1, 4);
    Worker worker = world.add(100, 1, 300);
    world.every(20, () -> world.publish(1));
    world.run(10_000);
    assertThat(worker.finished).isLessThan(15);
    worker.millis = 4;
    world.run(20_000);
    assertThat(worker.isSlow()).isFalse();
    assertThat(worker.finished).isGreaterThan(250);
  }

  @ParameterizedTest
  @CsvSource({"1,0", "4,0", "1,200"})
  void aRestartedConsumerSharesWhatItAbandoned(int partitions, int keys) {
    World world = new World(partitions, keys);
    world.partitions.forEach(each -> each.ledger.limitAttempts(3));
    Worker restarted = abandon100BesideABusyConsumer(world);

    restarted.reconnect(0);
    world.run(15_000);
    assertThat(world.sum(ChannelLedger::finishCount)).isEqualTo(108);
  }

  @ParameterizedTest
  @CsvSource({"0,true", "3,true", "2,false"})
  void aConsumerThatTimedOutIsProbedButNotWithALastAttempt(int attempts, boolean isTried) {
    World world = new World(1, PLAIN);
    world.partitions.get(0).ledger.limitAttempts(attempts);
    Worker recovered = abandon100BesideABusyConsumer(world);

    world.run(20_000);
    assertThat(recovered.finished > 50).isEqualTo(isTried);
  }

  /**
   * Returns a consumer that never finishes its 100 messages, but would finish further ones fast.
   */
  private static Worker abandon100BesideABusyConsumer(World world) {
    Worker worker = world.add(100, 200, HUNG);
    world.run(10);
    world.publish(100);
    world.run(100);
    Worker busy = world.add(1, 1, 10);
    world.run(10);
    world.publish(8);
    world.run(1000);
    busy.millis = 1000;
    worker.millis = 10;
    return worker;
  }

  @Test
  void aConsumerThatRequeuesEverythingDoesNotCountAsFast() {
    World world = new World(1, PLAIN);
    world.partitions.get(0).ledger.limitAttempts(0);
    Worker healthy = world.add(100, 10, 100);
    world.add(100, 1, 0).isFailing = true;
    world.every(50, () -> world.publish(1));
    world.run(2000);
    world.partitions.get(0).ledger.limitAttempts(3);
    assertThat(world.run(10_000)).isGreaterThan(190);
    assertThat(healthy.isSlow()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"1", "4"})
  void aHungConsumerInTheSameZoneDoesNotShutOutOneThatHasRecovered(int partitions) {
    World world = new World(partitions, PLAIN);
    Partition last = world.partitions.get(partitions - 1);
    last.ledger.limitAttempts(0);
    world.add(100, 1, HUNG).proximity = Proximity.ZONE;
    Worker far = world.add(1, 100, HUNG);
    world.run(10);
    last.tail = 1;
    world.publish(0);
    world.run(3L * TIMEOUT);
    far.millis = 1;
    assertThat(world.run(3L * TIMEOUT)).isEqualTo(1);
  }

  @Test
  void aHealthyConsumerInTheSameZoneIsStillPreferred() {
    World world = new World(1, PLAIN);
    world.add(100, 1, 4).proximity = Proximity.ZONE;
    Worker far = world.add(100, 1, 4);
    world.every(100, () -> world.publish(10));
    world.run(10_000);
    assertThat(far.finished).isLessThan(20);
  }

  @Test
  void aHungConnectionDoesNotTakeTheKeysBetweenPolls() {
    World world = new World(1, 48);
    world.add(100, 1, 10).poller = "healthy";
    world.add(100, 1, HUNG);
    world.run(10);
    world.publish(5000);
    assertThat(world.run(15_000)).isGreaterThan(1200);
  }
}
