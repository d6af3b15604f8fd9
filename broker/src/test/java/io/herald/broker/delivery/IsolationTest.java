package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** How suspects are delivered in ever smaller groups, and what that costs the other messages. */
class IsolationTest extends LedgerFixture {

  private void dispatch(boolean hasUnread) {
    redeliverSuspects(hasUnread, NOW);
  }

  /** Delivers new messages to a consumer that is killed this often. */
  private void kill(int times, int messages) {
    for (int life = 0; life < times; life++) {
      consumer(99, messages);
      offer(life == 0 ? messages : 0);
      dispatch(false);
      ledger.removeConsumer(99);
    }
    delivered.clear();
  }

  private List<Integer> inFlight(int consumers) {
    return IntStream.rangeClosed(1, consumers).mapToObj(id -> ledger.inFlightCount(id)).toList();
  }

  @Test
  void twoSharedLossesChangeNothing() {
    kill(2, 3);
    consumer(1, 10);
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x2", "1:1 x2", "1:2 x2");
    assertThat(ledger.capacity()).isEqualTo(7);
  }

  @Test
  void fromTheThirdEachLeavesAQuarterOfTheOthers() {
    kill(3, 100);
    for (int group : new int[] {25, 7, 2, 1}) {
      consumer(1, 100);
      dispatch(false);
      while (!ledger.isInFlight(1, 0)) {
        LongStream.of(ledger.view().inFlight(100)).forEach(offset -> ledger.finish(1, offset));
        dispatch(false);
      }
      assertThat(ledger.inFlightCount(1)).isEqualTo(group);
      assertThat(ledger.capacity()).isZero();
      ledger.removeConsumer(1);
    }
  }

  @Test
  void newMessagesFillAGroupButDoNotExceedIt() {
    kill(3, 100);
    consumer(1, 100);
    dispatch(false);
    for (long offset = 0; offset < 90; offset++) {
      assertThat(ledger.finish(1, offset)).isTrue();
      dispatch(true);
    }
    assertThat(offer(100)).isEqualTo(15);
    LongStream.range(90, 100).forEach(offset -> ledger.finish(1, offset));
    assertThat(offer(100)).isEqualTo(85);
  }

  @Test
  void atMostHalfOfTheConnectionsAreHeld() {
    kill(3, 4);
    LongStream.rangeClosed(1, 5).forEach(id -> consumer(id, 10));
    dispatch(false);
    assertThat(inFlight(5)).containsExactly(1, 1, 0, 0, 0);
    assertThat(offer(100)).isEqualTo(30);
  }

  @Test
  void noMoreAreHeldThanTheSuspectsNeed() {
    kill(3, 100);
    LongStream.rangeClosed(1, 10).forEach(id -> consumer(id, 100));
    dispatch(false);
    assertThat(inFlight(10)).containsExactly(25, 25, 25, 25, 0, 0, 0, 0, 0, 0);
  }

  @Test
  void idleConnectionsHelpButKeepRoomForNewMessages() {
    kill(3, 100);
    consumer(1, 100);
    consumer(2, 100);
    dispatch(false);
    assertThat(inFlight(2)).containsExactly(25, 12);
    assertThat(offer(100)).isEqualTo(13);
  }

  @Test
  void aGroupOfOneWaitsUntilItsConsumerIsDrainedEverywhere() {
    kill(3, 3);
    consumer(1, 10);
    offer(1);
    redeliverAll(NOW);
    ledger.isolateSuspects(false);
    ledger.finish(1, 3);
    ledger.isolation().confirm(1, ledger.isolation().reservations().get(1L) + 1);
    redeliverAll(NOW);
    assertThat(delivered).containsExactly("1:3+1");
    dispatch(false);
    assertThat(delivered).endsWith("1:0 x2");
  }

  @Test
  void aLongJobDoesNotHoldUpTheSuspectsIfAnotherConsumerIsIdle() {
    kill(3, 3);
    consumer(1, 10);
    offer(1);
    dispatch(false);
    consumer(2, 10);
    dispatch(false);
    assertThat(delivered).containsExactly("1:3+1", "2:0 x2");
    assertThat(ledger.capacity()).isEqualTo(9);
  }

  @Test
  void aConsumerThatIsNotReadyIsReplaced() {
    kill(3, 3);
    consumer(1, 10);
    consumer(2, 10);
    redeliverAll(NOW);
    ledger.isolateSuspects(false);
    ledger.ready(1, 0);
    dispatch(false);
    assertThat(delivered).containsExactly("2:0 x2");
  }

  @Test
  void aMessageThatTimesOutAloneFailsAndIsNoLongerIsolated() {
    kill(3, 2);
    consumer(1, 10);
    dispatch(false);
    ledger.finish(1, 0);
    dispatch(false);
    ledger.expire(NOW + TIMEOUT);
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x2", "1:1 x2", "1:1 x5");
    assertThat(ledger.capacity()).isEqualTo(9);
  }

  @Test
  void oneCrashingMessageAmongAThousandTakesNoOtherWithIt() {
    for (long seed = Seeds.first(), last = seed + 30; seed < last; seed++) {
      Random random = new Random(seed);
      ledger = ledgerFrom(new StoredCursor().state());
      ledger.limitAttempts(1 + random.nextInt(5));
      long poison = random.nextInt(random.nextBoolean() ? 1000 : 2);
      int crashes = work(poison, 1 + random.nextInt(3), random.nextInt(40), random);
      assertThat(ledger.deadLetters().first(10)).as("seed %d", seed).containsExactly(poison);
      assertThat(crashes).as("crashes with seed %d", seed).isLessThanOrEqualTo(8);
    }
  }

  /**
   * Runs workers until 999 messages are finished and one is spent, and returns their crashes. A
   * crash also loses up to {@code lostMax} FINs that were about to be sent.
   */
  private int work(long poison, int workers, int lostMax, Random random) {
    LongStream.rangeClosed(1, workers).forEach(id -> consumer(id, 1000));
    offer(1000);
    int crashes = 0;
    for (int round = 0; ledger.finishCount() < 999 || !ledger.hasDeadLetters(); round++) {
      assertThat(round).as("rounds").isLessThan(10_000);
      long id = 1 + random.nextInt(workers);
      List<Long> held = new ArrayList<>();
      LongStream.of(ledger.view().inFlight(1000))
          .filter(offset -> ledger.isInFlight(id, offset))
          .forEach(held::add);
      int at = held.indexOf(poison);
      int finished = at < 0 ? held.size() : Math.max(0, at - lostMax);
      held.subList(0, finished).forEach(offset -> ledger.finish(id, offset));
      if (at >= 0) {
        crashes++;
        ledger.removeConsumer(id);
        consumer(id, 1000);
      }
      IntStream.range(0, 10).forEach(fetch -> dispatch(false));
    }
    return crashes;
  }
}
