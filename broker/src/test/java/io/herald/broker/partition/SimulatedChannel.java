package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Ledgers;
import io.herald.broker.delivery.Limits;
import io.herald.broker.delivery.MemoryPressure;
import io.herald.broker.delivery.Order;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.delivery.PendingDeadLetters;
import io.herald.broker.delivery.Proximity;
import io.herald.broker.delivery.Redelivery;
import io.herald.broker.delivery.Seek;
import io.herald.broker.delivery.StoredCursor;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;

/**
 * One channel of {@link PartitionModelTest}: its ledger, its stored state, its consumers, and
 * whether each message still has to be delivered.
 */
final class SimulatedChannel {
  private static final long MSG_TIMEOUT = 5000;
  private static final long MAX_MSG_TIMEOUT = 20_000;
  private static final int CONSUMERS = 2;
  private static final int READY = 40;

  /** The channel's settings. */
  record Settings(boolean isOrdered, int attemptsMax, long ttlMillis) {}

  private record Held(long consumer, long since, long deadline) {}

  final ChannelName name;
  private final Settings settings;
  private final Limits limits;
  private final StoredPartition log;
  private final SplittableRandom random;
  private final StoredCursor cursor = new StoredCursor();
  private ChannelLedger ledger;

  /**
   * By offset: the message was finished, dead-lettered, expired, dropped, emptied, skipped by a
   * seek, or is for another channel.
   */
  private final BitSet done = new BitSet();

  /** Like {@code done}, but stored: the message must never be redelivered. */
  private final BitSet doneStored = new BitSet();

  /** The message was delivered at least once. */
  private final BitSet known = new BitSet();

  private BitSet flushedDone;
  private CursorAdvanced flushing;
  private Scan scan; // in progress
  private long storedFloor;
  private long droppedTo;
  private final Map<Long, Held> inFlight = new HashMap<>();
  private final Map<Long, Long> notBefore = new HashMap<>(); // REQ with a delay

  private final List<Long> fetched = new ArrayList<>();
  private final List<Long> toDeadLetter = new ArrayList<>();
  private long now;
  private int restarts = -1; // each may interrupt a delivery, which then does not count
  private long missingTo; // data below this offset may be gone even if the manifest still lists it
  long deliveries;
  long deadLettered;
  long expired;
  long scans;

  SimulatedChannel(String name, Settings settings, StoredPartition log, SplittableRandom random) {
    this.name = new ChannelName(name);
    this.settings = settings;
    var parking =
        new Limits.Parking(1 + random.nextInt(3), 4 + random.nextInt(20), 1 + random.nextInt(100));
    this.limits = new Limits(200, MAX_MSG_TIMEOUT, 600_000, parking);
    this.log = log;
    this.random = random;
    open();
  }

  private void open() {
    restarts++;
    Order order = settings.isOrdered() ? Ledgers.BY_PARTITION : Ledgers.UNORDERED;
    ledger = Ledgers.of(limits, cursor.state(), new java.util.Random(random.nextLong()), order);
    ledger.limitAttempts(settings.attemptsMax());
    ledger.ttl(settings.ttlMillis());
    storedFloor = ledger.ackFloor();
    flushing = null;
    scan = null;
    done.clear();
    done.or(doneStored);
    inFlight.clear();
    notBefore.clear();
    fetched.clear();
    toDeadLetter.clear();
    for (int consumer = 1; consumer <= CONSUMERS; consumer++) {
      ledger.addConsumer(consumer, MSG_TIMEOUT, 0, Proximity.ZONE, null);
      ledger.ready(consumer, READY);
    }
  }

  /** The persisted ack floor. */
  long storedFloor() {
    return storedFloor;
  }

  /** Whether nothing below {@code offset} is ever needed again, unless the channel is rewound. */
  boolean hasStoredAllBelow(long offset) {
    return doneStored.nextClearBit(0) >= offset;
  }

  /** Performs one random channel operation. */
  void step(long nowMillis) {
    now = nowMillis;
    switch (random.nextInt(11)) {
      case 0, 1, 2 -> read();
      case 3, 4, 5 -> answer();
      case 6 -> {
        take();
        redeliver();
      }
      case 7 -> ledger.expire(now);
      case 8 -> deadLetter();
      case 9 -> scan();
      default -> {
        if (random.nextInt(3) == 0) {
          flush();
        } else if (random.nextInt(40) == 0) {
          drop();
        } else if (random.nextInt(10) == 0) {
          cancel();
        } else if (random.nextInt(20) == 0) {
          ledger.limitMemory(
              MemoryPressure.values()[random.nextInt(MemoryPressure.values().length)]);
        }
      }
    }
    check();
  }

  private void check() {
    assertThat(ledger.ackFloor())
        .as("%s has passed what nothing has happened to", name)
        .isLessThanOrEqualTo(done.nextClearBit(0));
  }

  // ---- new messages

  /** Tells an ordered channel the keys of the messages that it has recovered. */
  private void learn() {
    long[] unknown = ledger.order().unknown(1 + random.nextInt(100));
    long[] hashes = new long[unknown.length];
    Arrays.fill(hashes, 1);
    ledger.order().learn(unknown, hashes, unknown.length);
  }

  private void read() {
    learn();
    long at = ledger.readOffset();
    if (at == log.tail()) {
      return;
    }
    MessageBatch batch = log.batchWith(at);
    if (batch == null) {
      lose(at, log.firstFrom(at));
      ledger.skipUnread(log.firstFrom(at));
    } else if (!batch.metadata().isFor(name)) {
      ledger.skipForeign(batch.endOffset());
      done.set((int) at, (int) batch.endOffset());
    } else {
      int count = (int) (batch.endOffset() - at);
      BitSet given = new BitSet();
      int taken =
          ledger.offer(
              at,
              count,
              batch.deferrals(),
              batch.publishedMillis(),
              now,
              (consumer, first, n) -> {
                given.set((int) first, (int) first + n);
                if (settings
                    .isOrdered()) { // it parks nothing, and its order is checked immediately
                  takenWithoutDelivery(batch, at, first, given);
                }
                for (long offset = first; offset < first + n; offset++) {
                  delivered(consumer, offset, 1);
                }
              });
      takenWithoutDelivery(batch, at, at + taken, given);
    }
  }

  private void takenWithoutDelivery(MessageBatch batch, long from, long to, BitSet given) {
    for (long offset = from; offset < to; offset++) {
      long due = dueMillis(offset);
      boolean mustWait = due > now || ledger.parked().contains(offset, due);
      if (!mustWait && !given.get((int) offset) && !done.get((int) offset)) {
        assertThat(isTooOld(batch, offset)).as("why %d was not delivered", offset).isTrue();
        done.set((int) offset);
        expired++;
      }
    }
  }

  /** 0 unless the message is stored, deferred, and for this channel. */
  private long dueMillis(long offset) {
    MessageBatch batch = log.batchWith(offset);
    return batch == null || !batch.metadata().isFor(name)
        ? 0
        : batch.deferrals().dueMillisOf(offset);
  }

  /** Starts, continues or completes a scan for parked messages. */
  private void scan() {
    scan = scan == null ? ledger.parked().beginScan(now) : scan;
    for (int left = random.nextInt(40); scan != null && left > 0; left--) {
      MessageBatch batch = log.batchWith(scan.position());
      if (scan.isComplete()) {
        var unused = ledger.parked().load(scan); // the per-step checks detect any loss
        scan = null;
        scans++;
      } else if (batch == null) {
        long next = log.firstFrom(scan.position());
        done.set((int) Math.min(scan.position(), missingTo), (int) Math.min(next, missingTo));
        scan.skipTo(next);
      } else if (batch.metadata().isFor(name)) {
        scan.add(batch, (found, dueAt) -> {});
      } else {
        scan.skipTo(batch.endOffset());
      }
    }
  }

  private boolean isTooOld(MessageBatch batch, long offset) {
    return settings.ttlMillis() > 0
        && batch.deliverableMillis(offset) + settings.ttlMillis() <= now;
  }

  /** No message may be missing, except those deleted while the partition was crashing. */
  private void lose(long from, long to) {
    assertThat(to).as("%s misses messages from %d on", name, from).isLessThanOrEqualTo(missingTo);
    done.set((int) from, (int) to);
  }

  /** The bytes below this offset may be gone though the manifest still has them. */
  void mayMissBelow(long offset) {
    missingTo = Math.max(missingTo, offset);
  }

  private void delivered(long consumer, long offset, int attempts) {
    deliveries++;
    MessageBatch batch = log.batchWith(offset);
    Held before = inFlight.put(offset, new Held(consumer, now, now + MSG_TIMEOUT));
    assertThat(doneStored.get((int) offset)).as("%d is durably finished", offset).isFalse();
    assertThat(batch).as("the bytes of %d", offset).isNotNull();
    assertThat(batch.metadata().isFor(name)).as("%d is for %s", offset, name).isTrue();
    assertThat(now)
        .as("time of %d", offset)
        .isGreaterThanOrEqualTo(batch.deferrals().dueMillisOf(offset))
        .isGreaterThanOrEqualTo(notBefore.getOrDefault(offset, 0L));

    assertThat(isTooOld(batch, offset)).as("%d is too old", offset).isFalse();
    assertThat(before == null || before.deadline() <= now).as("%d comes twice", offset).isTrue();
    if (!known.get((int) offset)) {
      assertThat(attempts).as("attempts of %d, which is new", offset).isEqualTo(1);
      known.set((int) offset);
    }
    if (settings.attemptsMax() > 0) {
      assertThat(attempts).as("attempts").isBetween(1, settings.attemptsMax() + restarts);
    }
    if (settings.isOrdered()) {
      assertThat(done.nextClearBit(0)).as("the first that is open").isEqualTo((int) offset);
      long held = inFlight.values().stream().filter(each -> each.deadline() > now).count();
      assertThat(held).as("messages in flight").isEqualTo(1);
    }
  }

  // ---- settlements

  private void answer() {
    int answers = 1 + random.nextInt(30);
    for (long offset : inFlight.keySet().stream().limit(answers).toList()) {
      if (random.nextInt(4) > 0) {
        answer(offset, inFlight.get(offset));
      }
    }
  }

  private void answer(long offset, Held held) {
    int dice = random.nextInt(10);
    if (dice < 6) {
      if (hasEffect(offset, held, ledger.finish(held.consumer(), offset))) {
        done.set((int) offset);
      }
    } else if (dice < 9) {
      long delay = dice < 8 ? 0 : 1 + random.nextInt(5000);
      boolean isTaken = Ledgers.requeue(ledger, held.consumer(), offset, delay, now);
      if (isTaken || delay == 0) {
        hasEffect(offset, held, isTaken);
        if (delay > 0) {
          notBefore.put(offset, now + delay);
        }
      }
    } else if (ledger.touch(held.consumer(), offset, now)) {
      long deadline = Math.min(now + MSG_TIMEOUT, held.since() + MAX_MSG_TIMEOUT);
      inFlight.put(offset, new Held(held.consumer(), held.since(), deadline));
    } else {
      hasEffect(offset, held, false);
    }
  }

  /** The settlement takes effect unless the message has timed out. */
  private boolean hasEffect(long offset, Held held, boolean hasEffect) {
    inFlight.remove(offset);
    if (!hasEffect) {
      assertThat(held.deadline()).as("deadline of %d", offset).isLessThanOrEqualTo(now);
    }
    return hasEffect;
  }

  // ---- redeliveries

  private void take() {
    boolean newWait = ledger.readOffset() < log.tail();
    ledger.isolateSuspects(newWait);
    ledger.isolation().reservations().forEach(ledger.isolation()::confirm);
    for (long offset : ledger.takeRedeliveries(random.nextInt(40), newWait, now)) {
      fetched.add(offset);
    }
    if (settings.ttlMillis() > 0 && random.nextInt(4) == 0) {
      for (long offset : ledger.takeOldest(random.nextInt(10))) {
        fetched.add(offset);
      }
    }
  }

  private void redeliver() {
    int count = random.nextInt(fetched.size() + 1);
    fetched.subList(0, count).forEach(this::redeliver);
    fetched.subList(0, count).clear();
  }

  private void redeliver(long offset) {
    MessageBatch batch = log.batchWith(offset);
    if (batch == null) {
      if (ledger.skip(offset)) {
        lose(offset, offset + 1);
      }
      return;
    }
    if (random.nextInt(20) == 0) {
      ledger.unreadable(offset);
      ledger.readable(offset, offset + 1);
      return;
    }
    boolean isForIt = batch.metadata().isFor(name);
    if (!ledger.admit(offset, isForIt, batch.deferrals().dueMillisOf(offset), now)) {
      done.set((int) offset, isForIt ? (int) offset : (int) offset + 1);
      return;
    }
    Redelivery became =
        ledger.redeliver(offset, batch.deliverableMillis(offset), now, this::delivered);
    if (became == Redelivery.EXPIRED) {
      assertThat(isTooOld(batch, offset)).as("%d expires", offset).isTrue();
      done.set((int) offset);
      expired++;
    }
  }

  private void deadLetter() {
    PendingDeadLetters deadLetters = ledger.deadLetters();
    for (long offset : deadLetters.take(random.nextInt(20))) {
      assertThat(deadLetters.attempts(offset)).isGreaterThanOrEqualTo(settings.attemptsMax());
      assertThat(known.get((int) offset)).as("%d was delivered", offset).isTrue();
      toDeadLetter.add(offset);
    }
    int count = random.nextInt(toDeadLetter.size() + 1);
    for (long offset : toDeadLetter.subList(0, count)) {
      if (random.nextInt(10) == 0) {
        deadLetters.putBack(offset);
      } else if (deadLetters.published(offset)) {
        done.set((int) offset);
        inFlight.remove(offset);
        deadLettered++;
      }
    }
    toDeadLetter.subList(0, count).clear();
  }

  // ---- administrative operations

  /** Drops a waiting or unread message. */
  private void drop() {
    long offset = random.nextLong(log.tail() + 1);
    if (offset < log.tail() && ledger.drop(offset, Outcome.REDRIVEN, 0)) {
      done.set((int) offset);
    }
  }

  private void cancel() {
    for (long offset = Math.max(0, log.tail() - 100); offset < log.tail(); offset++) {
      if (random.nextInt(10) == 0 && ledger.cancel(offset, dueMillis(offset), now)) {
        done.set((int) offset);
      }
    }
  }

  /** Empties the channel. */
  void empty() {
    long to = log.tail();
    ledger.empty(to);
    passed(to);
    if (random.nextBoolean()) { // otherwise the next flush stores it
      cursor.persist(new CursorEmptied(to));
      doneStored.set(0, (int) to);
    }
  }

  private void passed(long to) {
    done.set(0, (int) to);
    inFlight.keySet().removeIf(offset -> offset < to);
  }

  /** The topic is full: drops all messages below the offset, finished or not. */
  void dropBelow(long upTo) {
    droppedTo = Math.max(droppedTo, upTo);
    if (ledger.ackFloor() < droppedTo) {
      long to = Math.min(droppedTo, log.tail());
      ledger.dropBelow(to, foreignBelow(to));
      passed(to);
    }
  }

  /** Unread messages for other channels, to the extent that the channel tracks them. */
  private OffsetRanges foreignBelow(long to) {
    OffsetRanges.Builder foreign = new OffsetRanges.Builder(1);
    for (long at = ledger.readOffset(); at < to && random.nextInt(50) > 0; ) {
      MessageBatch batch = log.batchWith(at);
      long end = batch == null ? log.firstFrom(at) : batch.endOffset();
      if (batch != null && !batch.metadata().isFor(name)) {
        foreign.append(at, end);
      }
      at = end;
    }
    return foreign.build();
  }

  /** Seeks backward or forward, and may crash right afterwards. */
  void seek(long offset) {
    while (flushing != null) {
      flush();
    }
    Seek seek =
        offset <= ledger.readOffset() && random.nextBoolean()
            ? new Seek(offset, Seek.Earlier.UNCHANGED)
            : Seek.skipTo(offset);
    cursor.persist(new CursorSeeked(offset, 0, seek.isRewind()));
    for (BitSet each : List.of(done, doneStored)) {
      each.clear((int) offset, (int) Math.max(offset, log.tail()));
      each.set((int) seek.keptTo(), (int) offset);
    }
    if (random.nextInt(4) == 0) {
      open();
    } else {
      ledger.seek(seek);
      inFlight.keySet().removeIf(each -> each >= seek.keptTo());
      notBefore.keySet().removeIf(each -> each >= seek.keptTo());

      storedFloor = seek.isRewind() ? Math.min(storedFloor, offset) : offset;
    }
    dropBelow(droppedTo);
  }

  // ---- durability

  /** Starts or completes a flush. It may or may not be stored, and its outcome may be unknown. */
  void flush() {
    if (flushing == null) {
      flushing = ledger.delta();
      flushedDone = (BitSet) done.clone();
      return;
    }
    int dice = random.nextInt(10);
    if (dice > 0) { // otherwise it failed and was not written
      persistFlush();
    }
    if (dice > 1) {
      ledger.deltaConfirmed();
      storedFloor = flushing.ackFloor();
    } else { // it may have been written despite the reported failure
      ledger.deltaFailed();
    }
    flushing = null;
  }

  private void persistFlush() {
    cursor.persist(flushing);
    doneStored.or(flushedDone);
  }

  /** Only stored state survives. */
  void crash(long manifestDroppedTo) {
    if (flushing != null && random.nextBoolean()) {
      persistFlush();
    }
    if (random.nextBoolean()) {
      losePower();
    }
    cursor.recoverFromSnapshot();
    droppedTo = manifestDroppedTo;
    open();
    dropBelow(droppedTo);
    check();
  }

  /**
   * Some finished messages are redelivered, and their data may be gone. Messages that were read
   * count as delivered unless the remaining state shows otherwise.
   */
  private void losePower() {
    mayMissBelow(storedFloor);
    cursor.losePower(random);
    CursorState left = cursor.state();
    for (int offset = 0; offset < log.tail(); offset++) {
      long at = offset;
      boolean isParked = left.parked().stream().anyMatch(span -> span.contains(at, dueMillis(at)));
      boolean isFinished = offset < left.ackFloor() || (left.acked().contains(offset) && !isParked);
      assertThat(done.get(offset) || !isFinished).as("%d was finished", offset).isTrue();
      doneStored.set(offset, isFinished);
    }
    known.set(0, (int) left.readTo());
  }

  /** Given ready consumers and enough time, every message must reach a final state. */
  void drain(long nowMillis) {
    now = nowMillis;
    for (int round = 0; ledger.ackFloor() < log.tail(); round++) {
      assertThat(round).as("rounds of draining %s", name).isLessThan(200_000);
      now += 200;
      ledger.expire(now);
      read();
      scan();
      take();
      fetched.forEach(this::redeliver);
      fetched.clear();
      deadLetter();
      for (long offset : List.copyOf(inFlight.keySet())) {
        Held held = inFlight.get(offset);
        if (hasEffect(offset, held, ledger.finish(held.consumer(), offset))) {
          done.set((int) offset);
        }
      }
      check();
    }
    assertThat(done.nextClearBit(0)).isGreaterThanOrEqualTo((int) log.tail());
  }
}
