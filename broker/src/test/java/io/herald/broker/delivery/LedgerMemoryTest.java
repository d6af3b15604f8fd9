package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests a ledger's heap and storage usage under any client behavior. */
class LedgerMemoryTest extends LedgerFixture {
  private static final int COUNT = 60_000;
  private static final long DELAY = 600_000;
  private static final Limits WIDE = new Limits(1_000_000, 900_000, 3_600_000);

  /** The delay of each message, by its offset; 0 = not deferred. */
  enum Delays {
    EQUAL(offset -> DELAY),
    INCREASING(offset -> DELAY + offset),
    DECREASING(offset -> 2 * DELAY - offset),
    RANDOM(offset -> DELAY + Math.floorMod((offset * 0x9E37_79B9_7F4A_7C15L) >> 20, 60_000L)),
    BETWEEN_OTHERS(offset -> offset % 2 * DELAY),
    SHORT_AND_LONG(offset -> offset % 2 == 0 ? 500 : DELAY);

    @SuppressWarnings("ImmutableEnumChecker") // a pure function
    final LongUnaryOperator of;

    Delays(LongUnaryOperator of) {
      this.of = of;
    }
  }

  private final BitSet received = new BitSet();
  private final List<Long> inFlight = new ArrayList<>();
  private CursorState cursor = CursorState.startingAt(0);
  private Delays delays = Delays.EQUAL;
  private MessageBatch log;
  private long now = NOW;

  /** Severe pressure causes many scans, so a build tries it with only two patterns. */
  static Stream<Arguments> cases() {
    List<Arguments> cases = new ArrayList<>();
    for (Delays delays : Delays.values()) {
      cases.add(Arguments.of(delays, 1, MemoryPressure.NONE));
      cases.add(Arguments.of(delays, COUNT, MemoryPressure.MODERATE));
      if (Volume.isLong() || delays == Delays.RANDOM || delays == Delays.BETWEEN_OTHERS) {
        cases.add(Arguments.of(delays, 1000, MemoryPressure.SEVERE));
      }
    }
    return cases.stream();
  }

  @ParameterizedTest
  @MethodSource("cases")
  @Tag("long")
  void deferredMessagesUseLittleMemoryAndAreDeliveredOnceOnTimeAfterARestart(
      Delays pattern, int batch, MemoryPressure pressure) {
    delays = pattern;
    open(pressure);
    publish(batch);
    deliverUntil(NOW + DELAY / 2);
    long later = LongStream.range(0, COUNT).filter(offset -> due(offset) > now).count();
    assertThat(ledger.deferredCount() + ledger.parked().count()).isEqualTo(later);
    assertThat(received.cardinality()).isEqualTo(COUNT - later);
    cursor = flushed(cursor);
    assertThat(ledger.heapBytes()).isLessThan(400_000);
    assertThat(new RecordSerializer().toBinary(cursor)).hasSizeLessThan(20_000);

    open(pressure);
    deliverUntil(NOW + 2 * DELAY);
    assertThat(received.cardinality()).isEqualTo(COUNT);
    assertThat(flushed(cursor).ackFloor()).isEqualTo(COUNT);
    assertThat(ledger.heapBytes()).as("at the end").isLessThan(16_384);
  }

  @Test
  void withoutConsumersMessagesThatAreDueStayInTheLog() {
    open(MemoryPressure.NONE);
    publish(COUNT);
    ledger.removeConsumer(1);
    now += DELAY;
    load();
    ledger.expire(now);
    assertThat(ledger.waitingCount()).isLessThanOrEqualTo(4096);
    assertThat(ledger.waitingCount() + ledger.parked().dueCount(now)).isEqualTo(COUNT);
    assertThat(ledger.nextWakeMillis()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void underAnyPressureAllDeferredPublishesWaitInTheLog() {
    open(MemoryPressure.MODERATE);
    publish(300);
    assertThat(ledger.parked().count()).isEqualTo(COUNT);
  }

  @Test
  void spansDoNotMultiplyUnderSeverePressure() {
    delays = Delays.RANDOM;
    open(MemoryPressure.SEVERE);
    publish(1);
    assertThat(ledger.parked().spans()).hasSize(1);
  }

  @ParameterizedTest
  @EnumSource(names = {"HIGH", "SEVERE", "EXCEEDED"})
  void underPressureDelaysAreRejectedAndDeliveriesFollowTheFinishes(MemoryPressure pressure) {
    open(pressure);
    assertThat(offer(COUNT)).isEqualTo(pressure.activeMax);
    assertThat(ledger.isLowOnMemory()).isTrue();
    for (int offset = 0; offset < pressure.deferredMax; offset++) {
      assertThat(Ledgers.requeue(ledger, 1, offset, DELAY, NOW)).isTrue();
    }
    assertThat(offer(COUNT)).as("deferred ones hold up nothing").isEqualTo(pressure.activeMax);
    long next = pressure.deferredMax;
    assertThat(Ledgers.requeue(ledger, 1, next, DELAY, NOW)).isFalse();
    assertThat(Ledgers.requeue(ledger, 1, next, 0, NOW)).isTrue();
    assertThat(offer(COUNT)).as("while it waits for redelivery").isZero();
    assertThat(ledger.finish(1, next + 1)).isTrue();
    assertThat(offer(COUNT)).isEqualTo(1);
  }

  @ParameterizedTest
  @EnumSource(Ending.class)
  void messageMemoryIsCountedAndReleased(Ending ending) {
    open(MemoryPressure.NONE);
    offer(COUNT);
    for (int offset = 0; offset < COUNT && ending != Ending.IN_FLIGHT; offset++) {
      long delay = ending == Ending.DEFERRED ? DELAY : 0;
      ledger.requeue(1, offset, delay, ending == Ending.DEAD_LETTER ? 1 : 10, "why", NOW);
    }
    cursor = flushed(cursor);
    assertThat(ledger.heapBytes()).isGreaterThan(64L * COUNT);
    ledger.empty(COUNT);
    cursor = flushed(cursor);
    assertThat(ledger.heapBytes()).isLessThan(16_384);
  }

  enum Ending {
    IN_FLIGHT,
    REQUEUED,
    DEFERRED,
    DEAD_LETTER
  }

  private void open(MemoryPressure pressure) {
    ledger = Ledgers.of(WIDE, cursor, new Random(1));
    ledger.limitMemory(pressure);
    consumer(1, COUNT);
  }

  private long due(long offset) {
    return NOW + delays.of.applyAsLong(offset);
  }

  private Deferrals deferrals(long from, long to) {
    long[] offsets = LongStream.range(from, to).filter(offset -> due(offset) > NOW).toArray();
    return new Deferrals(offsets, LongStream.of(offsets).map(this::due).toArray());
  }

  private void publish(int batch) {
    log = new MessageBatch(0, COUNT, new byte[0], 0, 0, deferrals(0, COUNT));
    for (long base = 0; base < COUNT; base += batch) {
      Deferrals deferrals = deferrals(base, base + batch);
      while (ledger.readOffset() < base + batch) {
        long from = ledger.readOffset();
        int taken =
            ledger.offer(
                from,
                (int) (base + batch - from),
                deferrals,
                NOW,
                now,
                (consumer, first, n) -> LongStream.range(first, first + n).forEach(this::receive));
        assertThat(taken).as("taken at offset %d", from).isPositive();
        finishInFlight();
      }
    }
  }

  private void receive(long offset) {
    if (received.get((int) offset) || now < due(offset) || now >= due(offset) + 500) {
      throw new AssertionError(offset + " is repeated, or " + (now - due(offset)) + " ms late");
    }
    received.set((int) offset);
    inFlight.add(offset);
  }

  private void finishInFlight() {
    inFlight.forEach(offset -> ledger.finish(1, offset));
    inFlight.clear();
  }

  private void load() {
    ParkedMessages parked = ledger.parked();
    for (Scan scan = parked.beginScan(now); scan != null; scan = parked.beginScan(now)) {
      scan.add(log, (found, dueAt) -> {});
      assertThat(parked.load(scan)).isZero();
      ledger.expire(now);
    }
  }

  /** Wakes up only when the ledger requests it, and at most twice a second. */
  private void deliverUntil(long end) {
    while (ledger.nextWakeMillis() <= end) {
      now = Math.max(now, (ledger.nextWakeMillis() + 499) / 500 * 500);
      long[] taken;
      do {
        load();
        taken = ledger.takeRedeliveries(256, false, now);
        for (long offset : taken) {
          ledger.redeliver(offset, due(offset), now, (consumer, at, attempts) -> receive(at));
        }
        finishInFlight();
      } while (taken.length > 0);
      var unused = ledger.parked().dueCount(now); // as the channel's metrics do
    }
    now = end;
  }
}
