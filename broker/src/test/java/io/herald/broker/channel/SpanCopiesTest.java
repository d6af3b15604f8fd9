package io.herald.broker.channel;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.FramedMessages;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Ledgers;
import io.herald.broker.delivery.Limits;
import io.herald.broker.delivery.ParkedMessages;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.delivery.Proximity;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.BatchMetadata.DedupKeys;
import io.herald.protocol.message.MessageBatch.BatchMetadata.Publishers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Seeds;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Scans from copies load the same messages as scans of the log, with any amount of memory. */
class SpanCopiesTest {
  private static final int COUNT = 4000;
  private static final int SPANS = 10;
  private static final long START = 1_000_000;
  private static final long SPREAD = 100_000;
  private static final long STEP = 100;

  private final long seed = Seeds.first();
  private final Random random = new Random(seed);
  private final long[] dues = random.longs(COUNT, START + 1, START + SPREAD).toArray();
  private final MessageBatch log = log();
  private final ChannelLedger ledger =
      Ledgers.of(
          new Limits(1, 1000, 1000, new Limits.Parking(1, 200, COUNT / SPANS)),
          CursorState.startingAt(0),
          random);
  private final ParkedMessages parked = ledger.parked();
  private final Map<Long, SpanCopies> copied = new HashMap<>();
  private final BitSet ended = new BitSet();
  private MessageCopies cache;
  private int logScans;

  private MessageBatch log() {
    long[] offsets = LongStream.range(0, COUNT).toArray();
    List<byte[]> bodies =
        LongStream.of(offsets).mapToObj(n -> ("m" + n).getBytes(US_ASCII)).toList();
    byte[] frames = FramedMessages.of(bodies, 0, PublishMetadata.UNKNOWN).frames();
    return MessageBatch.stamped(0, 0, COUNT, frames, new Deferrals(offsets, dues), 1);
  }

  /** A copy takes about 170 bytes, so a span's take 68,000. */
  @ParameterizedTest
  @CsvSource({"100000, 2", "20000, 7", "1000, 80", "0, 400"})
  void eachMessageIsDeliveredOnceAndOnTime(long shareBytes, int scansPerSpanMax) {
    System.out.println("seed " + seed);
    cache = new MessageCopies(new HeapBudget("copies", 1 << 20));
    ledger.addConsumer(1, 1000, 0, Proximity.ZONE, null);
    ledger.ready(1, COUNT);
    ledger.offer(0, COUNT, log.deferrals(), START, START, (consumer, first, count) -> {});
    CursorState cursor = CursorState.startingAt(0);
    for (long now = START; now <= START + SPREAD; now += STEP) {
      int canceled = random.nextInt(COUNT);
      if (!ended.get(canceled) && ledger.cancel(canceled, dues[canceled], now)) {
        ended.set(canceled);
      }
      load(shareBytes, now);
      deliver(now);
      if (ledger.hasChanges()) {
        cursor = cursor.apply(ledger.delta());
        ledger.deltaConfirmed();
      }
      assertThat(cursor.ackFloor()).isLessThanOrEqualTo(ended.nextClearBit(0));
    }
    assertThat(ended.cardinality()).isEqualTo(COUNT);
    assertThat(cursor.ackFloor()).isEqualTo(COUNT);
    assertThat(logScans).isBetween(SPANS, SPANS * scansPerSpanMax);
    copied.values().forEach(SpanCopies::release);
    cache.removeIf(offset -> true);
    assertThat(cache.isEmpty()).isTrue();
  }

  private void load(long shareBytes, long now) {
    for (Scan scan = parked.beginScan(now); scan != null; scan = parked.beginScan(now)) {
      SpanCopies copies = copied.remove(scan.from());
      if (copies == null) {
        copies = new SpanCopies(cache, shareBytes, now);
        copies.read(scan, log);
        logScans++;
      } else {
        assertThat(parked.isUnchanged(copies.span())).isTrue();
        copies.replay(scan);
      }
      assertThat(scan.isComplete()).isTrue();
      assertThat(parked.load(scan)).as("missing messages").isZero();
      if (copies.loaded(scan)) {
        copied.put(copies.span().from(), copies);
      } else {
        copies.release();
      }
      ledger.expire(now);
    }
  }

  private void deliver(long now) {
    for (long offset : ledger.takeRedeliveries(COUNT, false, now)) {
      assertThat(ended.get((int) offset)).isFalse();
      assertThat(now - dues[(int) offset]).isBetween(0L, STEP);
      MessageCopy copy = cache.find(offset);
      if (copy != null) {
        assertThat(MessageFrame.id(copy.toBatch().bytes(), 0)).isEqualTo(offset);
      }
      ledger.redeliver(offset, now, now, (consumer, at, attempts) -> ended.set((int) at));
      ledger.finish(1, offset);
      cache.remove(offset);
    }
  }

  @Test
  void aCopyKeepsWhatItsDeliveryAndItsDeadLetterNeed() {
    Publishers.Builder publishers = new Publishers.Builder();
    publishers.add("10.0.0.1:1", 7);
    publishers.add("10.0.0.2:2", COUNT - 7);
    Optional<ChannelName> audience = Optional.of(new ChannelName("c"));
    Headers headers = Headers.ofFirst("{\"a\":1}").withKey("k", 1).shifted(7);
    MessageBatch batch =
        log.with(new BatchMetadata(publishers.build(), DedupKeys.NONE, audience, headers));

    MessageBatch copy = new MessageCopy(batch, 7, batch.position(7), dues[7]).toBatch();
    assertThat(copy.bytes()).endsWith("m7".getBytes(US_ASCII)).hasSize(copy.to());
    assertThat(copy.publisher(7)).isEqualTo("10.0.0.2:2");
    assertThat(copy.deliverableMillis(7)).isEqualTo(dues[7]);
    assertThat(copy.metadata().audience()).isEqualTo(audience);
    assertThat(copy.metadata().headers().of(7)).isEqualTo("{\"a\":1}");
    assertThat(copy.metadata().headers().keyOf(7)).isEqualTo("k");
  }

  @Test
  void aChannelLeavesMemoryToOthersAndMustReturnWhatTheyTake() {
    HeapBudget budget = new HeapBudget("copies", 100_000);
    cache = new MessageCopies(budget);
    cache.countParked(cache.freeBytes());
    cache.recount();
    assertThat(budget.bytes()).isBetween(75_000L, 80_000L);
    assertThat(cache.isOverfull()).isFalse();

    MessageCopies other = new MessageCopies(budget);
    other.countParked(other.freeBytes());
    other.recount();
    assertThat(budget.bytes()).isBetween(90_000L, 100_000L);
    assertThat(cache.isOverfull()).isTrue();
  }
}
