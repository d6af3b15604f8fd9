package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Change.DropHeld;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Discards;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the first durable channel receives after ephemeral ones. */
@Isolated("replaces the clock of the process")
class KeptBacklogTest {
  private static final Duration AGE = Duration.ofDays(3);
  private static final String TAIL = "tail#ephemeral";
  private static final long TIMEOUT_MILLIS = Duration.ofDays(365).toMillis();

  private final SimulatedClock clock = new SimulatedClock();
  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    world = PartitionWorld.embedded(directory, "orders", new Limits(60, 1 << 20, AGE, 0));
    world.start(false);
  }

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private TestConsumer subscribe(String channel) {
    world.open(channel);
    return world.subscribe(channel, TIMEOUT_MILLIS).ready(100);
  }

  private void leave(TestConsumer tail) {
    tail.leave();
    var stats = world.shared.stats().topic(world.id.topic());
    Await.until("the channel is gone", () -> !stats.channels().containsKey(new ChannelName(TAIL)));
  }

  private void tail(String... expected) {
    TestConsumer tail = subscribe(TAIL);
    assertThat(tail.consume(expected.length)).containsExactly(expected);
    leave(tail);
  }

  private long count(Count count) {
    return world.shared.stats().partition(world.id.topic(), 0).value(count);
  }

  private void outliveRetention() {
    clock.pass(AGE.plusDays(1));
    IntStream.range(0, 20).forEach(round -> world.housekeep());
  }

  private void expectForDurable(String... bodies) {
    TestConsumer consumer = subscribe("billing");
    world.publish("end");
    assertThat(consumer.consume(bodies.length)).containsExactly(bodies);
    assertThat(consumer.consume(1)).containsExactly("end");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anOldBacklogSurvivesTailsAndACrash(boolean crashesDuringTail) {
    world.publish("a", "b", "c");
    outliveRetention();
    tail("a", "b", "c");
    world.publish("d", "e", "f");
    TestConsumer second = subscribe(TAIL);
    assertThat(second.consume(1)).containsExactly("d");
    if (crashesDuringTail) {
      outliveRetention();
    } else {
      leave(second);
    }
    world.stop();
    world.start(world.store());
    outliveRetention();

    assertThat(count(Count.DEPTH)).isEqualTo(6);
    expectForDurable("a", "b", "c", "d", "e", "f");
  }

  @Test
  void onlyTheFirstDurableChannelGetsItEvenWhileTheTailRuns() {
    world.publish("a");
    TestConsumer tail = subscribe(TAIL);
    world.publish("b");
    assertThat(tail.consume(2)).containsExactly("a", "b");
    expectForDurable("a", "b");

    TestConsumer later = subscribe("later");
    world.publish("c");
    assertThat(later.consume(1)).containsExactly("c");
    assertThat(count(Count.DEPTH)).isZero();
  }

  @Test
  void messagesThatArriveDuringAShortLookKeepWaiting() {
    world.publish("a", "b");
    TestConsumer tail = subscribe(TAIL);
    world.publish("c", "d", "e");
    assertThat(tail.consume(1)).containsExactly("a");
    leave(tail);
    outliveRetention();
    expectForDurable("a", "b", "c", "d", "e");
  }

  @Test
  void aReconnectingConsumerGetsNothingTwiceAndLeavesOnlyTheFirstBacklog() {
    for (int n = 0; n < 10; n++) {
      world.publish("away" + n);
      TestConsumer tail = subscribe(TAIL);
      world.publish("live" + n);
      assertThat(tail.consume(2)).containsExactly("away" + n, "live" + n);
      leave(tail);
    }
    outliveRetention();
    Await.until("the others are deleted", () -> count(Count.STORED), stored -> stored == 1);
    expectForDurable("away0");
    assertThat(world.shared.stats().discards().total(Discards.Reason.LOST)).isZero();
  }

  @Test
  void oneUnfinishedMessageDoesNotKeepAWholeSession() {
    world.publish("a");
    TestConsumer tail = subscribe(TAIL);
    assertThat(tail.next().body()).isEqualTo("a");
    world.publish("b", "c", "d");
    assertThat(tail.consume(3)).containsExactly("b", "c", "d");
    leave(tail);
    world.housekeep();
    assertThat(count(Count.DEPTH)).isOne();
  }

  @Test
  void aFinishedBacklogStaysForTheRetentionAgeHoweverOldItIs() {
    world.publish("a");
    tail("a");
    world.publish("b", "c", "d");
    outliveRetention();
    tail("b", "c", "d");
    clock.pass(AGE.minusHours(1));
    IntStream.range(0, 20).forEach(round -> world.housekeep());
    expectForDurable("a", "b", "c", "d");
  }

  @Test
  void emptyingTheTopicDiscardsTheBacklog() {
    world.publish("a", "b");
    tail("a");
    world.apply(new DropHeld());
    world.stop();
    world.start(world.store());
    assertThat(count(Count.DEPTH)).isZero();
    expectForDurable();
  }
}
