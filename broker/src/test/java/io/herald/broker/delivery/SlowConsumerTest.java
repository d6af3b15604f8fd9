package io.herald.broker.delivery;

import static io.herald.broker.delivery.SimulatedChannel.UNORDERED;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.ConsumerSimulation.Job;
import io.herald.broker.delivery.ConsumerSimulation.Worker;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Slow, hung and failing consumers beside healthy ones, mostly on ordered channels, in simulated
 * time. {@code -Dseed=N} selects another run; the default is fixed, because the thresholds are
 * statistical.
 */
class SlowConsumerTest {
  private static final int HUNG = 100_000_000;
  private static final int TIMEOUT = 6000;

  private final long seed = Long.getLong("seed", 1);
  private SimulatedChannel channel;

  @BeforeEach
  void printSeed() {
    System.out.println("-Dseed=" + seed);
  }

  /** Creates the channel. A second failure of a message makes it a dead letter. */
  private void open(int partitions, int keys) {
    channel = new SimulatedChannel(seed);
    channel.timeoutMillis = TIMEOUT;
    for (int n = 0; n < partitions; n++) {
      channel.addPartition(n, keys / partitions);
    }
    limitAttempts(2);
  }

  private void limitAttempts(int max) {
    channel.partitions.values().forEach(each -> each.ledger.limitAttempts(max));
  }

  /** Lets the workers connect, and then publishes to all partitions. */
  private void publish(int count) {
    channel.run(10);
    channel.partitions.keySet().forEach(n -> channel.publish(n, count / channel.partitions.size()));
  }

  /** Returns the number of messages finished in this time. */
  private long run(long millis) {
    long before = channel.sum(ChannelLedger::finishCount);
    channel.run(millis);
    return channel.sum(ChannelLedger::finishCount) - before;
  }

  private boolean hasDeadLetters() {
    return channel.sum(ledger -> ledger.hasDeadLetters() ? 1 : 0) > 0;
  }

  private static List<Job> jobs(int count, double size) {
    return Stream.generate(() -> new Job(size)).limit(count).toList();
  }

  private enum Trouble {
    NONE,
    SLOW,
    SLOW_IN_PARALLEL,
    SLOW_POLLER,
    SLOWS_DOWN,
    HUNG,
    HANGS_LATER
  }

  /**
   * The fourth consumer has RDY 100. It gets its share of the keys until it has been measured, so
   * the throughput is compared after its first timeout.
   */
  @ParameterizedTest
  @CsvSource({
    "1,48,100,1,ELSEWHERE",
    "1,48,1,1,ZONE",
    "1,8,100,1,ZONE",
    "1,1,100,1,ZONE",
    "1,48,100,50,ZONE",
    "8,8,100,1,ELSEWHERE",
    "4,48,2,1,ZONE"
  })
  @Tag("long")
  void aSlowOrHungConsumerCostsAnOrderedChannelLittleThroughputAndNoMessage(
      int partitions, int keys, int ready, int handlers, Proximity proximity) {
    long alone = 0;
    for (Trouble trouble : Trouble.values()) {
      open(partitions, keys);
      int millis = handlers == 1 ? 40 : 100;
      for (int n = 0; n < 3; n++) {
        channel.add(ready, handlers, millis);
      }
      if (trouble != Trouble.NONE) {
        add(trouble, millis).proximity = proximity;
      }
      publish(handlers == 1 ? 4800 : 14_400);
      run(9000);
      long finished = run(15_000);
      alone = trouble == Trouble.NONE ? finished : alone;

      assertThat(finished).as(trouble.name()).isGreaterThan(alone * 7 / 10);
      assertThat(hasDeadLetters()).as("dead letters with %s", trouble).isFalse();
    }
  }

  private Worker add(Trouble trouble, int healthyMillis) {
    Worker worker = channel.add(100, trouble == Trouble.SLOW_IN_PARALLEL ? 100 : 1, 1000);
    switch (trouble) {
      case SLOW_POLLER -> worker.poller = "slow";
      case HUNG -> worker.millis = HUNG;
      case SLOWS_DOWN, HANGS_LATER -> {
        worker.millis = healthyMillis;
        channel.after(2000, () -> worker.millis = trouble == Trouble.SLOWS_DOWN ? 1000 : HUNG);
      }
      default -> {}
    }
    return worker;
  }

  @ParameterizedTest
  @CsvSource({"1,20", "1,100", "4,20"})
  void equalWorkersShareABurstOfKeysAfterOneOfThemHadLongJobs(int partitions, int ready) {
    open(partitions, 400);
    channel.timeoutMillis = 60_000;
    List<Worker> workers = List.of(channel.add(ready, 20, 100), channel.add(ready, 20, 100));
    channel.run(10);
    for (int round = 0; round < 10; round++) {
      channel.publish(0, List.of(new Job(round < 7 ? 1 : 200), new Job(1)));
      channel.run(21_000);
    }

    channel.publish(0, jobs(40, 200));
    channel.run(10);
    assertThat(workers).extracting(each -> each.connection.inFlight()).containsExactly(20, 20);
  }

  @ParameterizedTest
  @CsvSource({"1,48,1,10", "4,48,1,10", "1,5000,50,1000"})
  void equalWorkersAreAllKeptBusy(int partitions, int keys, int handlers, int millis) {
    open(partitions, keys);
    List<Worker> workers =
        Stream.generate(() -> channel.add(100, handlers, millis)).limit(3).toList();
    publish(5000);
    run(10_000);
    for (Worker worker : workers) {
      assertThat(worker.finished).isGreaterThan(10_000 * handlers / millis * 8 / 10);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100})
  void aBatchingConsumerFillsItsReadyCountWithKeys(int batchOfPeer) {
    open(1, 400);
    Worker worker = channel.add(100, 1, 2);
    worker.batch = 100;
    channel.add(100, 1, 3).batch = batchOfPeer;
    publish(10_000);
    run(10_000);
    assertThat(worker.finished).isGreaterThan(3000);
    assertThat(channel.sum(ChannelLedger::timeoutCount)).isZero();
  }

  @Test
  void aSlowConsumerGetsTheKeysThatAFasterOneHasNoRoomFor() {
    open(1, 400);
    channel.add(1, 1, 100);
    Worker slow = channel.add(50, 50, 2000);
    publish(4000);
    run(10_000);
    assertThat(channel.isSlow(slow)).isTrue();
    assertThat(slow.finished).isGreaterThan(10_000 * 50 / 2000 * 8 / 10);
  }

  @ParameterizedTest
  @ValueSource(ints = {UNORDERED, 50})
  void aConsumerThatRecoversIsNoLongerSlow(int keys) {
    open(1, keys);
    Worker fast = channel.add(100, 1, 10);
    Worker worker = channel.add(100, 1, 300);
    channel.every(20, () -> channel.publish(0, 1));
    run(40_000);
    assertThat(worker.finished).isLessThan(150);
    assertThat(channel.isSlow(worker)).isTrue();
    assertThat(channel.isSlow(fast)).isFalse();

    worker.millis = 10;
    run(20_000);
    assertThat(channel.isSlow(worker)).isFalse();
    assertThat(worker.finished).isGreaterThan(300);
  }

  @ParameterizedTest
  @CsvSource({"1,0,ELSEWHERE", "1,0,ZONE", "4,0,ZONE", "1,48,ZONE"})
  void aMessageThatTimedOutGoesToAnotherConsumer(int partitions, int keys, Proximity ofHung) {
    open(partitions, keys);
    channel.add(100, 1, HUNG).proximity = ofHung;
    channel.add(100, 1, 10);
    publish(20);
    assertThat(run(TIMEOUT + 1000)).isEqualTo(20);
  }

  @Test
  void anUnorderedChannelReturnsAMessageThatTimedOutIfNoOtherConsumerHasRoom() {
    open(1, UNORDERED);
    limitAttempts(3); // a last attempt would be alone
    Worker hung = channel.add(100, 1, HUNG);
    channel.every(1000, channel.add(1, 1, HUNG)::touch);
    publish(20);
    run(TIMEOUT + 100);
    assertThat(hung.connection.inFlight()).isEqualTo(19);
    assertThat(channel.withheldMillisMax).isZero();
  }

  @Test
  void consumersThatHaveAllTimedOutTakeTurns() {
    open(1, UNORDERED);
    limitAttempts(0);
    channel.add(100, 1, HUNG).proximity = Proximity.ZONE;
    Worker far = channel.add(1, 100, HUNG);
    publish(1);
    run(2L * TIMEOUT + 1000);
    far.millis = 1;
    assertThat(run(2L * TIMEOUT)).isEqualTo(1);
  }

  @Test
  void aTouchEndsTheSuspicionThatFollowsATimeout() {
    open(1, 48);
    Worker worker = channel.add(100, 100, HUNG);
    channel.add(100, 100, 10);
    publish(2);
    run(TIMEOUT / 2);
    channel.publish(0, 4);
    run(TIMEOUT / 2 + 100);
    assertThat(channel.isSlow(worker)).isTrue();

    worker.touch();
    run(10);
    assertThat(channel.isSlow(worker)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(ints = {UNORDERED, 50})
  void aConsumerThatRequeuesEverythingAttractsNoMessages(int keys) {
    open(1, keys);
    Worker healthy = channel.add(100, 10, 400);
    channel.add(100, 10, 400);
    channel.add(100, 10, 400);
    channel.add(100, 1, 0).requeues = job -> true;
    channel.every(50, () -> channel.publish(0, 1));
    limitAttempts(0);
    run(1000);
    limitAttempts(2);
    run(9000);
    assertThat(hasDeadLetters()).isFalse();
    assertThat(channel.sum(ChannelLedger::requeueCount)).isLessThan(200 / 2);
    assertThat(channel.isSlow(healthy)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"1,false,false", "1,true,false", "1,false,true", "4,false,true"})
  void aHungConsumerGetsNoMessageTwiceBesideOneThatIsFull(
      int partitions, boolean hasFilter, boolean sometimesRequeues) {
    open(partitions, 300);
    limitAttempts(0);
    Worker healthy = channel.add(1, 1, 50);
    Worker hung = channel.add(20, 1, HUNG);
    if (hasFilter) {
      channel.partitions.get(0).ledger.filter(offset -> 1, false);
    }
    healthy.requeues =
        job ->
            sometimesRequeues
                && !hung.received.contains(job)
                && channel.random.nextInt(10) == 0
                && Collections.frequency(healthy.received, job) == 1;
    publish(1200);
    run(40_000);
    assertThat(hung.received).doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @CsvSource({"true,500", "false,14000"})
  void aFailedMessageDoesNotWaitForAFasterConsumerThatIsFullInAnotherPartition(
      boolean isRequeued, int millis) {
    open(2, 100);
    Worker fast = channel.add(1, 1, 5);
    Worker slow = channel.add(10, 10, 200);
    publish(400);
    run(10_000);
    channel.every(1000, fast::touch);
    fast.millis = HUNG;
    slow.ask(0);
    run(1000);
    channel.publish(1, 1);
    run(1000);
    slow.ask(10);
    slow.requeues = job -> isRequeued;
    slow.millis = isRequeued ? 50 : HUNG;
    run(1000);
    channel.publish(0, 1);
    int before = slow.received.size();
    run(millis);
    assertThat(slow.received.size() - before).as("attempts").isEqualTo(2);
  }

  /** Through lookup, a worker has one connection to each node, and they share its ready count. */
  @ParameterizedTest
  @ValueSource(ints = {1, 33})
  void aMessageThatTimedOutAvoidsTheOtherConnectionsOfHungWorkers(int ready) {
    open(8, 8);
    IntStream.range(0, 9).forEach(n -> channel.add(ready, 4, 100));
    publish(3200);
    run(4000);
    IntStream.range(0, 6).forEach(n -> channel.add(33, 4, HUNG));
    run(4L * TIMEOUT);
    assertThat(hasDeadLetters()).isFalse();
  }

  @Test
  void aPartitionWithOneBusyKeyLeavesTheReadyCountToOthers() {
    open(1, 1);
    channel.addPartition(1, 5000);
    channel.add(100, 100, 50);
    publish(14_000);
    assertThat(run(3000)).isGreaterThan(3000 * 100 / 50 * 8 / 10);
  }
}
