package io.herald.http.diagnosis;

import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Backlog;
import io.herald.broker.stats.Backlog.Trend;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.Obstacle;
import io.herald.http.diagnosis.ChannelState.Coverage;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DiagnosisTest {
  private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");

  /** Builds a node's report. By default, 1,000 messages wait for a ready consumer. */
  private static final class Part {
    final Counts counts = new Counts();
    final List<Obstacle> obstacles = new ArrayList<>();
    String channel = "c";
    String orderBy = "";
    boolean isPaused;
    boolean isPolled;
    boolean wasEmpty;
    boolean isTimingOut;
    int consumers = 1;
    int ready = 10;
    int held;
    int totalPartitions;
    double in;
    double out;
    double requeued;

    Part() {
      with(DEPTH, 1000).aged(60);
    }

    Part with(Count count, long value) {
      counts.set(count, value);
      return this;
    }

    Part with(Consumer<Part> change) {
      change.accept(this);
      return this;
    }

    Part aged(long seconds) {
      return with(OLDEST, TimeUnit.SECONDS.toNanos(NOW.getEpochSecond() - seconds));
    }

    Part rates(double received, double finished) {
      in = received;
      out = finished;
      return this;
    }

    Part stoppedBy(Obstacle obstacle) {
      obstacles.add(obstacle);
      return this;
    }

    Part atLimit() {
      return with(IN_FLIGHT, ready).stoppedBy(Obstacle.NO_CAPACITY);
    }

    Part notReady() {
      ready = 0;
      return atLimit();
    }

    Part oneOf(int partitions) {
      totalPartitions = partitions;
      return this;
    }

    ChannelPart build() {
      Trend trend = new Trend(in, out, requeued, in - out, in > out, wasEmpty, isTimingOut);
      Backlog backlog = new Backlog(ready, isPolled, obstacles, Optional.of(trend));
      return new ChannelPart(
          channel,
          isPaused,
          orderBy,
          counts,
          consumers,
          List.of(),
          held,
          1,
          totalPartitions,
          Optional.of(backlog));
    }
  }

  private static Part part() {
    return new Part();
  }

  private static Part ordered() {
    return part().with(it -> it.orderBy = "key");
  }

  private static ChannelState state(Coverage coverage, Part... parts) {
    Map<String, ChannelPart> byNode = new TreeMap<>();
    for (Part part : parts) {
      byNode.put("n" + byNode.size(), part.build());
    }
    return new ChannelState("t", byNode, coverage);
  }

  private static Optional<Diagnosis> find(Part... parts) {
    return Diagnosis.of(state(Coverage.ALL_NODES, parts), NOW);
  }

  private static Diagnosis of(Part... parts) {
    return find(parts).orElseThrow();
  }

  @Test
  void everyCauseIsToldApart() {
    Map<Cause, Part> cases = new EnumMap<>(Cause.class);
    cases.put(Cause.PARTITION_UNAVAILABLE, part().atLimit().stoppedBy(Obstacle.SUSPENDED));
    cases.put(Cause.TOPIC_PAUSED, part().with(DEPTH, 0).with(it -> it.held = 5));
    cases.put(Cause.PAUSED, part().stoppedBy(Obstacle.SUSPENDED).with(it -> it.isPaused = true));
    cases.put(Cause.DEAD_LETTERS, part().with(it -> it.channel = "redrive"));
    cases.put(Cause.BLOCKED_KEYS, ordered().with(BLOCKED_KEYS, 1));
    cases.put(Cause.NO_CONSUMER, part().aged(1).with(it -> it.consumers = 0));
    cases.put(Cause.UNREADABLE, part().stoppedBy(Obstacle.UNREADABLE));
    cases.put(Cause.READ_AHEAD_LIMIT, ordered().with(ORDER_LIMIT, 1));
    cases.put(Cause.NOT_READY, part().notReady().with(it -> it.requeued = 0.1));
    cases.put(Cause.TIMEOUTS, part().atLimit().with(it -> it.isTimingOut = true));
    cases.put(Cause.REQUEUES, part().atLimit().rates(9, 1).with(it -> it.requeued = 8));
    cases.put(Cause.RATE_LIMIT, part().atLimit().rates(9, 1).stoppedBy(Obstacle.RATE_LIMIT));
    cases.put(Cause.LOW_MEMORY, part().atLimit().stoppedBy(Obstacle.MEMORY));
    cases.put(
        Cause.DEAD_LETTER_TOPIC,
        part().stoppedBy(Obstacle.DEAD_LETTERS).with(it -> it.requeued = 2));
    cases.put(Cause.BUSY_KEYS, ordered().atLimit().with(WAITING_FOR_KEY, 990));
    cases.put(Cause.FILTERED, part().stoppedBy(Obstacle.FILTERS));
    cases.put(Cause.IN_FLIGHT_LIMIT, ordered().atLimit().with(WAITING_FOR_KEY, 5));
    cases.put(Cause.SLOW_CONSUMERS, part().with(DEPTH, 0).with(IN_FLIGHT, 900).rates(20, 5));
    cases.put(Cause.UNKNOWN, part());
    cases.put(Cause.OLD_MESSAGE, part().with(DEPTH, 0).with(IN_FLIGHT, 1).aged(700));
    cases.put(Cause.CATCHING_UP, part().atLimit().rates(5, 10));

    assertThat(cases).containsOnlyKeys(Cause.values());
    cases.forEach((cause, part) -> assertThat(find(part).map(Diagnosis::cause)).contains(cause));
  }

  @Test
  void theTextHasTheCauseTheRatesAndTheRemedy() {
    Diagnosis slow = of(part().atLimit().rates(1200, 2.5).aged(200));
    assertThat(slow.isUrgent()).isTrue();
    assertThat(slow.text())
        .startsWith(
            "t/c has 1,000 messages waiting and 10 in flight, and its consumers are at their"
                + " in-flight limit. It receives 1,200 and finishes 2.5 per second. The oldest"
                + " message is 3 minutes old. Check whether");
    assertThat(of(part().with(it -> it.isPaused = true)).remedy()).contains("channel unpause t/c");
  }

  @Test
  void healthyChannelsHaveNoDiagnosis() {
    Map<String, Part> cases =
        Map.of(
            "only deferred", part().with(DEPTH, 0).with(OLDEST, 0).with(DEFERRED, 900).notReady(),
            "a brief burst", part().atLimit().aged(15).rates(50, 50),
            "a brief backoff", part().notReady().aged(5),
            "a short queue that grows by chance", part().atLimit().aged(2).rates(505, 500),
            "long jobs", part().with(DEPTH, 0).with(IN_FLIGHT, 500).aged(50).rates(11, 10),
            "rare long jobs", part().with(DEPTH, 0).with(IN_FLIGHT, 9).aged(90).rates(0.2, 0),
            "a long job and a burst", part().atLimit().with(it -> it.wasEmpty = true),
            "an HTTP consumer",
                part().aged(1).with(it -> it.consumers = 0).with(it -> it.isPolled = true));
    cases.forEach((name, part) -> assertThat(find(part)).as(name).isEmpty());
  }

  @Test
  void aGrowingBacklogIsReportedBeforeItIsOld() {
    assertThat(of(part().atLimit().aged(20).rates(90, 50)).cause())
        .isEqualTo(Cause.IN_FLIGHT_LIMIT);
  }

  @Test
  void aStuckKeyIsFoundAmongFastOnes() {
    Part part = ordered().with(DEPTH, 50).with(WAITING_FOR_KEY, 50).rates(5000, 5000);
    assertThat(of(part).cause()).isEqualTo(Cause.BUSY_KEYS);
  }

  @Test
  void aShrinkingBacklogHasAnEstimateAndIsNotUrgent() {
    Diagnosis found = of(part().atLimit().rates(5, 7), part().atLimit().rates(5, 7));
    assertThat(found.secondsLeft()).contains(505L);
    assertThat(found.isUrgent()).isFalse();
    assertThat(found.summary()).contains("will be gone in about 8 minutes");
    assertThat(of(part().atLimit().rates(49.9, 50)).secondsLeft()).as("noise").isEmpty();
  }

  @Test
  void aStuckPartitionIsNotHiddenByOneThatCatchesUp() {
    Diagnosis found = of(part().atLimit().rates(0, 50).oneOf(2), part().atLimit().oneOf(2));
    assertThat(found.secondsLeft()).isEmpty();
    assertThat(found.isUrgent()).isTrue();
  }

  @Test
  void aCauseOnSomeNodesNamesThem() {
    Diagnosis found = of(part().with(DEPTH, 0), part().with(it -> it.consumers = 0));
    assertThat(found.nodes()).containsExactly("n1");
    assertThat(found.summary()).contains("are on n1");
  }

  @Test
  void aReadyCountIsSharedOnlyWithASharedStore() {
    assertThat(of(part().notReady().oneOf(2), part().atLimit().oneOf(2)).cause())
        .isEqualTo(Cause.IN_FLIGHT_LIMIT);
    assertThat(of(part().notReady(), part().atLimit()).cause()).isEqualTo(Cause.NOT_READY);
  }

  @Test
  void aMissingPartitionIsUnavailableOnlyIfAllNodesWereAsked() {
    Part part = part().atLimit().rates(0, 50).oneOf(3);
    assertThat(of(part).summary()).contains("unavailable in 2 of its 3 partitions");
    Diagnosis local = Diagnosis.of(state(Coverage.ONE_NODE, part), NOW).orElseThrow();
    assertThat(local.cause()).isEqualTo(Cause.IN_FLIGHT_LIMIT);
    assertThat(local.isComplete()).isFalse();
    assertThat(local.secondsLeft()).isEmpty();
  }

  @Test
  void manyChannelsWithOneCauseDoNotHideAnother() {
    List<ChannelState> channels = new ArrayList<>();
    IntStream.range(0, 20)
        .forEach(n -> channels.add(state(Coverage.ALL_NODES, part().with(it -> it.consumers = 0))));
    channels.add(state(Coverage.ALL_NODES, part().with(DEPTH, 7).notReady()));

    List<ChannelWarning> warnings = ChannelWarning.of(channels, NOW);
    assertThat(warnings).hasSize(7);
    assertThat(warnings.get(5).text()).isEqualTo("The same is true of 15 other channels.");
    assertThat(warnings.get(6).cause()).contains(Cause.NOT_READY);
  }
}
