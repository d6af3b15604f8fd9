package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.api.PartitionProtocol.Passivate;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Applied;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.schedule.ScheduleLimits;
import io.herald.broker.schedule.ScheduleRequest.DeleteSchedule;
import io.herald.broker.schedule.ScheduleRequest.ListSchedules;
import io.herald.broker.schedule.ScheduleRequest.SchedulesListed;
import io.herald.broker.schedule.ScheduleRequest.SetSchedules;
import io.herald.broker.schedule.ScheduleSpec;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.broker.stats.Count;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageBatch;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The schedules of a partition. They are hourly, so that no real time lets one fire. */
@Isolated("replaces the clock of the process")
class SchedulesTest {
  private static final long HOUR = Duration.ofHours(1).toMillis();
  private static final ScheduleSpec HOURLY = ScheduleSpec.of("0 * * * *", "", "run");

  @TempDir private Path directory;
  private final SimulatedClock clock = new SimulatedClock();
  private PartitionWorld world;
  private long start; // the full hour before the test

  private void start(String store, long segmentBytes) {
    clock.pass(Duration.ofMillis(HOUR - NodeClock.millis() % HOUR + 60_000));
    start = NodeClock.millis() / HOUR * HOUR;
    var limits = new Limits(segmentBytes, 1 << 20, Duration.ZERO, 0);
    world = PartitionWorld.embedded(directory, "reports", limits, "--store=" + store);
    world.start(false, "c");
    set(Map.of("hourly", HOURLY));
  }

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private void set(Map<String, ScheduleSpec> schedules) {
    world.apply(new SetSchedules(schedules, NodeClock.millis()));
  }

  private List<ScheduleStatus> list() {
    var reply = (PartitionReply.Answered) world.ask(new ListSchedules(""));
    return ((SchedulesListed) reply.answer()).schedules();
  }

  private void awaitOccurrence(int hour) {
    Await.until(
        "the occurrence of hour " + hour + " is stored",
        () -> list().stream().map(ScheduleStatus::lastMillis).distinct().toList(),
        List.of(start + hour * HOUR)::equals);
  }

  private long published() {
    world.housekeep();
    var tail = new CompletableFuture<Long>();
    PartitionRequest read =
        (access, replyTo) -> {
          tail.complete(access.tail() - FirstOffset.of(world.id.incarnation()));
          replyTo.answer(Applied.INSTANCE);
        };
    world.apply(read);
    return tail.join();
  }

  private void restart() {
    world.stop();
    world.start(world.store());
  }

  @Test
  void anOccurrenceIsAMessageWithItsKeyAndTime() {
    start("embedded", 1 << 20);
    assertThat(list()).containsExactly(new ScheduleStatus("hourly", HOURLY, 0, 0, start + HOUR));
    clock.pass(Duration.ofHours(1));

    TestConsumer.Received message = world.subscribe("c", HOUR).ready(9).next();

    var read = new CompletableFuture<CompletionStage<Optional<MessageBatch>>>();
    PartitionRequest request =
        (access, replyTo) -> {
          read.complete(access.read(message.offset()));
          replyTo.answer(Applied.INSTANCE);
        };
    world.apply(request);
    MessageBatch batch = read.join().toCompletableFuture().join().orElseThrow();
    assertThat(message.body()).isEqualTo("run");
    assertThat(batch.isDeadLetter(message.offset())).isFalse();
    assertThat(batch.metadata().headers().keyOf(message.offset())).isEqualTo("hourly");
    assertThat(batch.metadata().headers().of(message.offset()))
        .isEqualTo("{\"herald-scheduled-at\":\"%s\"}", Instant.ofEpochMilli(start + HOUR));
  }

  @ParameterizedTest
  @CsvSource({"embedded, 1", "embedded, 1000000", "cassandra, 1000000"})
  void anOccurrenceIsStoredOnceAndOnlyTheLatestAfterDowntime(String store, long segmentBytes) {
    start(store, segmentBytes);
    clock.pass(Duration.ofHours(1));
    world.subscribe("c", 9 * HOUR).ready(9).consume(1);
    Await.until(
        "the message is deleted",
        () -> world.shared.stats().partition(world.id.topic(), 0).value(Count.STORED),
        count -> count == 0);
    restart();
    awaitOccurrence(1);

    world.stop();
    clock.pass(Duration.ofHours(5));
    world.start(world.store());

    awaitOccurrence(6);
    assertThat(published()).isEqualTo(2);
    assertThat(list().get(0).nextMillis()).isEqualTo(start + 7 * HOUR);
  }

  @Test
  void aFailedWriteIsRepeatedOnlyIfItWasNotStored() {
    start("embedded", 1 << 20);
    world.loseNextAnswer();
    clock.pass(Duration.ofHours(1));
    awaitOccurrence(1);
    world.failNextWrite();
    clock.pass(Duration.ofHours(1));
    awaitOccurrence(2);
    assertThat(published()).isEqualTo(2);
  }

  @Test
  void aClockThatGoesBackRepeatsNothing() {
    start("embedded", 1 << 20);
    clock.pass(Duration.ofHours(1));
    awaitOccurrence(1);
    clock.error(Duration.ofMinutes(-30));
    clock.pass(Duration.ofSeconds(1));
    restart();
    clock.pass(Duration.ofMinutes(40));
    assertThat(list().get(0).nextMillis()).isEqualTo(start + 2 * HOUR);
    clock.pass(Duration.ofHours(1));
    awaitOccurrence(2);
    assertThat(published()).isEqualTo(2);
  }

  @Test
  void aFrozenSiteFiresNothingUntilItThaws() {
    start("embedded", 1 << 20);
    world.shared.directory().freeze().enter(Phase.FROZEN);
    for (int hour = 0; hour < 3; hour++) {
      clock.pass(Duration.ofHours(1));
      assertThat(published()).isZero();
    }
    world.shared.directory().freeze().enter(Phase.OPEN);
    awaitOccurrence(3);
    assertThat(published()).isOne();
  }

  @Test
  void aNewBodyKeepsAMissedOccurrenceAndNewTimesOrADeletionForgetIt() {
    start("embedded", 1 << 20);
    set(Map.of("moved", HOURLY, "again", HOURLY, "deleted", HOURLY));
    world.stop();
    clock.pass(Duration.ofHours(1));
    world.store(new DeleteSchedule("again"), new DeleteSchedule("deleted"));
    Map<String, ScheduleSpec> changed =
        Map.of(
            "hourly", ScheduleSpec.of("0 * * * *", "", "new"),
            "moved", ScheduleSpec.of("0 0-23 * * *", "", "run"),
            "again", HOURLY);

    world.start(world.store(new SetSchedules(changed, NodeClock.millis())));

    assertThat(world.subscribe("c", HOUR).ready(9).consume(1)).containsExactly("new");
    assertThat(list()).extracting(ScheduleStatus::name).containsExactly("again", "hourly", "moved");
    assertThat(list()).extracting(ScheduleStatus::nextMillis).containsOnly(start + 2 * HOUR);
    assertThat(published()).isOne();
  }

  @Test
  void aPassivatedPartitionIsDueBeforeItsNextOccurrence() {
    start("embedded", 1 << 20);
    Await.until("the partition may stop", () -> passivate(true) && passivate(false));
    PartitionActivity activity = world.shared.activity();

    clock.pass(Duration.ofMinutes(55));
    assertThat(activity.due(world.shared.store(), 0, Optional.empty())).isEmpty();
    clock.pass(Duration.ofSeconds(190));
    assertThat(activity.due(world.shared.store(), 0, Optional.empty())).hasSize(1);
    restart();
    assertThat(passivate(true)).isFalse();
  }

  private boolean passivate(boolean isQuery) {
    var topic = world.kit.<TopicProtocol.Command>createTestProbe();
    world.tell(new Passivate(1, world.store().revision(), 0, isQuery, topic.ref()));
    return topic
        .expectMessageClass(TopicProtocol.PartitionIdle.class, PartitionWorld.TIMEOUT)
        .isIdle();
  }

  @Test
  void aTopicHasABudgetOfSchedulesWhichAllFire() {
    start("embedded", 1 << 20);
    String large = "x".repeat(ScheduleSpec.BODY_BYTES_MAX);
    assertThatThrownBy(() -> set(many(200, ScheduleSpec.of("@hourly", "", large))))
        .hasMessageContaining("at most 2097152 bytes");
    set(many(ScheduleLimits.COUNT_MAX - 1, HOURLY));
    assertThatThrownBy(() -> set(Map.of("more", HOURLY))).hasMessageContaining("at most 10000");

    clock.pass(Duration.ofHours(1));

    awaitOccurrence(1);
    restart();
    awaitOccurrence(1);
    assertThat(published()).isEqualTo(ScheduleLimits.COUNT_MAX);
  }

  private static Map<String, ScheduleSpec> many(int count, ScheduleSpec spec) {
    return IntStream.range(0, count).boxed().collect(Collectors.toMap(n -> "s" + n, n -> spec));
  }
}
