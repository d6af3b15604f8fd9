package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.NaiveChannel.Consumer;
import io.herald.broker.delivery.NaiveChannel.Where;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.common.retry.Backoff;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.OffsetTally;
import io.herald.protocol.message.MessageBatch;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks random sequences of ledger operations against {@link NaiveChannel}: publishing, parking,
 * delivering, settling, time, consumers, flushes, crashes and power failures. Ordered channels are
 * checked by {@link KeyedChannel}. A failure prints its seed; {@code -Dseed=N} replays it, {@code
 * -Dfaults.profile=long} runs a million steps.
 */
class ChannelLedgerModelTest {
  private static final int STEPS = Volume.of(25_000, 100_000, 1_000_000);
  private static final int STEPS_PER_RUN =
      25_000; // then the channel is drained and a new run starts
  private static final int BACKLOG_MAX = 20_000;

  private Random random;
  private Limits limits;
  private NaiveChannel model;
  private ChannelLedger ledger;
  private StoredCursor cursor;
  private CursorAdvanced flushing;
  private Scan scan; // in progress
  private List<Long> fetched;
  private List<Long> toDeadLetter; // taken from the ledger
  private final NavigableSet<Long> finishedByConsumers = new TreeSet<>();
  private OffsetRanges mayBeUnknown; // messages whose outcome the ledger need not know
  private long consumersSeen;
  private boolean sampling;
  private boolean newAreStuck; // at the last offer, new messages could not use the capacity
  private final StringBuilder step =
      new StringBuilder(); // describes the step for the failure message

  @Test
  void theLedgerMatchesTheNaiveChannel() {
    long seed = Seeds.first();
    for (int done = 0; done < STEPS; done += STEPS_PER_RUN, seed++) {
      try {
        run(seed);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed + "; at " + step, e);
      }
    }
  }

  @Test
  void eachKeyIsDeliveredInOrder() {
    long seed = Seeds.first();
    for (int done = 0; done < STEPS; done += KeyedChannel.STEPS, seed++) {
      try {
        new KeyedChannel(seed).run();
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed, e);
      }
    }
  }

  private void run(long seed) {
    random =
        new Random(
            new SplittableRandom(seed)
                .nextLong()); // otherwise adjacent seeds start with similar values
    consumersSeen = 0; // otherwise a seed would depend on earlier runs
    var parking =
        new Limits.Parking(
            1 + random.nextInt(8), 10 + random.nextInt(200), 1 + random.nextInt(400));
    limits = new Limits(300, 20_000, 600_000, parking);
    model = new NaiveChannel(limits, 1_000_000);
    cursor = new StoredCursor();
    mayBeUnknown = OffsetRanges.EMPTY;
    sampling = random.nextInt(4) == 0;
    open();
    changeSettings();
    for (int i = 0; i < STEPS_PER_RUN; i++) {
      begin("step " + i);
      step();
      checkCounts();
      checkStates(i);
    }
    drain();
  }

  private void begin(String what) {
    step.setLength(0);
    step.append(what);
  }

  private void open() {
    ledger = new ChannelLedger(limits, cursor.state(), random, Ledgers.UNORDERED, model.policy);
    model.chosenDue = offset -> ledger.view().at(offset).untilMillis();
    model.chosenFailures = offset -> ledger.view().failures(offset);
    model.chosenGroup =
        offset -> Losses.group(ledger.messages.losses(ledger.messages.find(offset)));
    finishedByConsumers.removeIf(at -> at >= model.read || model.unfinished.containsKey(at));
    mayBeUnknown = mayBeUnknown.union(cursor.state().outcomes().unsure());
    flushing = null;
    scan = null;
    fetched = new ArrayList<>();
    toDeadLetter = new ArrayList<>();
    newAreStuck = false;
    ledger.pause(model.paused);
    ledger.limitAttempts(model.attemptsMax);
    ledger.ttl(model.ttl);
  }

  private void step() {
    int dice = random.nextInt(1000);
    if (dice < 180) {
      publish();
    } else if (dice < 360) {
      offer();
    } else if (dice < 560) {
      answer();
    } else if (dice < 700) {
      takeRedeliveries();
    } else if (dice < 780) {
      redeliver();
    } else if (dice < 820) {
      scan();
    } else if (dice < 880) {
      timePasses();
    } else if (dice < 960) {
      consumers();
    } else if (dice < 978) {
      flush();
    } else if (dice < 984) {
      deadLetter();
    } else if (dice < 988) {
      cancel();
    } else if (dice < 993) {
      expireOldest();
    } else if (dice < 994) {
      changeSettings();
    } else {
      upheaval();
    }
  }

  private void publish() {
    int count = random.nextInt(100) == 0 ? random.nextInt(3000) : random.nextInt(30);
    boolean deferring = random.nextInt(5) == 0;
    int oneIn = count < 30 && random.nextInt(4) == 0 ? 1 : 10;
    int delays = random.nextBoolean() ? 100_000 : 2; // many are due at the same time
    boolean isForeign = random.nextInt(8) == 0;
    for (int i = 0; i < count && model.tail() - model.read < BACKLOG_MAX; i++) {
      boolean deferred = deferring && random.nextInt(oneIn) == 0;
      long due = deferred ? model.now + (long) random.nextInt(delays) * (100_000 / delays) : 0;
      model.log.add(isForeign ? NaiveChannel.FOREIGN : due);
      model.published.add(model.now);
    }
  }

  /** Messages for another channel are skipped as soon as they are next. */
  private void passOver() {
    long from = ledger.readOffset();
    long end = model.runEnd(from, model.isForeign(from));
    if (model.isForeign(from)) {
      ledger.skipForeign(end);
      model.passOver(end);
    }
  }

  private void offer() {
    passOver();
    long base = ledger.readOffset();
    int count = 0;
    int countMax = (int) Math.min(model.runEnd(base, false) - base, random.nextInt(2000));
    long published = countMax == 0 ? 0 : model.published.get((int) base);
    while (count < countMax && model.published.get((int) base + count) == published) {
      count++;
    }
    int taken =
        ledger.offer(
            base,
            count,
            model.deferrals(base, count),
            published,
            model.now,
            (consumer, first, n) -> {
              assertThat(n).as("length of a run").isPositive();
              for (long offset = first; offset < first + n; offset++) {
                model.deliver(consumer, offset, 1);
              }
            });
    step.append(": offered ").append(count).append(" at ").append(base);
    model.taken(base, taken, ledger.parked());
    if (model.paused) {
      return;
    }
    boolean mustWait = taken < count && model.log.get((int) base + taken) > model.now;
    newAreStuck = taken < count && model.capacity() > 0;
    if (taken < count && !sampling) {
      assertThat(mustWait).as("deferred message %d holds up others", base + taken).isFalse();
      assertThat(model.capacity()).as("why offset %d was not taken", base + taken).isZero();
    }
  }

  /** Starts, continues, fails or completes a scan; anything may happen in between. */
  private void scan() {
    if (scan == null) {
      scan = ledger.parked().beginScan(model.now);
    } else if (random.nextInt(20) == 0) {
      ledger.parked().unreadable(scan, scan.to());
      ledger.readable(scan.from(), scan.to());
      scan = null;
    } else {
      while (!scan.isComplete()) {
        long base = Math.max(0, scan.position() - random.nextInt(5));
        int count = (int) Math.min(6 + random.nextInt(100), model.tail() - base);
        scan.add(
            new MessageBatch(base, count, new byte[0], 0, 0, model.deferrals(base, count)),
            (found, dueAt) -> {});
      }
      assertThat(ledger.parked().load(scan)).as("missing messages").isZero();
      model.loaded(ledger.view());
      scan = null;
    }
  }

  /** Whether the ledger knows how many parked messages are on each side of an offset. */
  private boolean isExactAt(long offset) {
    return ledger.parked().spans().stream()
        .noneMatch(span -> span.isEstimate() || (span.from() < offset && offset < span.to()));
  }

  private void answer() {
    Consumer consumer = anyConsumer();
    if (consumer == null) {
      return;
    }
    int answers = 1 + random.nextInt(60);
    boolean inOrder = random.nextBoolean();
    for (int i = 0; i < answers && !consumer.got.isEmpty(); i++) {
      int at = inOrder ? 0 : random.nextInt(consumer.got.size());
      long offset = consumer.got.get(at);
      consumer.got.set(at, consumer.got.get(consumer.got.size() - 1));
      consumer.got.remove(consumer.got.size() - 1);
      answer(random.nextInt(50) == 0 ? anyConsumer().id : consumer.id, offset);
    }
    if (random.nextInt(20) == 0) {
      answer(
          consumer.id,
          random.nextLong(model.tail() + 2) - 1); // usually a message that is not in flight to it
    }
  }

  private void answer(long consumer, long offset) {
    int dice = random.nextInt(100);
    step.append(" answer ")
        .append(dice)
        .append(" of ")
        .append(offset)
        .append(" by ")
        .append(consumer);
    if (dice == 0 && model.isInFlight(consumer, offset)) {
      ledger.deadLetterAbandoned(offset);
      model.giveUp(offset);
    } else if (dice < 5 && model.isInFlight(consumer, offset) && !model.isFullOfDeferred()) {
      long delay = random.nextBoolean() ? 0 : random.nextLong(5_000);
      ledger.postpone(offset);
      assertThat(Ledgers.requeue(ledger, consumer, offset, delay, model.now)).isTrue();
      model.postpone(offset, delay);
    } else if (dice < 70) {
      boolean isFinished = model.finish(consumer, offset);
      assertThat(ledger.finish(consumer, offset)).isEqualTo(isFinished);
      if (isFinished) {
        finishedByConsumers.add(offset);
      }
    } else if (dice < 90) {
      long delay = dice < 78 ? 0 : random.nextLong(dice < 88 ? 5_000 : 1_000_000);
      int attemptsMax = random.nextInt(10) == 0 ? 1 + random.nextInt(5) : Integer.MAX_VALUE;
      assertThat(ledger.requeue(consumer, offset, delay, attemptsMax, "why", model.now))
          .as("requeue %d for %d", offset, delay)
          .isEqualTo(model.requeue(consumer, offset, delay, attemptsMax));
    } else if (dice < 95) {
      assertThat(ledger.touch(consumer, offset, model.now))
          .isEqualTo(model.touch(consumer, offset));
      remember(consumer, offset);
    } else {
      remember(consumer, offset); // leaves it unsettled for now
    }
  }

  private void remember(long consumer, long offset) {
    if (model.isInFlight(consumer, offset)) {
      model.consumers.get(consumer).got.add(offset);
    }
  }

  /** The ledger chooses the consumers that it holds for the suspects. */
  private void isolate() {
    Isolation isolation = ledger.isolation();
    Map<Long, Long> before = isolation.reservations();
    ledger.isolateSuspects(model.read < model.tail());
    for (Consumer consumer : model.consumers.values()) {
      consumer.isWithheld = ledger.dispatcher.find(consumer.id).isWithheld;
      Long reservation = isolation.reservations().get(consumer.id);
      consumer.isConfirmed &= reservation != null && reservation.equals(before.get(consumer.id));
      if (reservation != null && random.nextBoolean()) {
        isolation.confirm(consumer.id, reservation);
        consumer.isConfirmed = true;
      }
    }
  }

  private void takeRedeliveries() {
    isolate();
    model.promote();
    int capacity = model.capacity();
    boolean newWait = model.read < model.tail();
    int max = random.nextInt(100);
    long[] taken = ledger.takeRedeliveries(max, newWait, model.now);
    if (taken.length > 0 && model.suspects.contains(taken[0])) {
      LongStream.of(taken).forEach(model::fetchSuspect);
      LongStream.of(taken).forEach(fetched::add);
      return;
    }
    int waiting = model.queue.size();
    model.fetch(taken);
    boolean isShared = newWait && !newAreStuck;
    assertThat(taken.length).isLessThanOrEqualTo(capacity);
    if (!isShared && !sampling) {
      assertThat(taken).hasSize(Math.min(Math.min(max, capacity), waiting));
    }
    for (long offset : taken) {
      fetched.add(offset);
    }
  }

  private void redeliver() {
    int count = Math.min(fetched.size(), random.nextInt(50));
    for (long offset : fetched.subList(0, count)) {
      int dice = random.nextInt(100);
      step.append(" redeliver ").append(offset);
      if (dice < 3) {
        ledger.unreadable(offset);
        ledger.readable(offset, offset + 1);
        if (model.isFetching(offset)) {
          model.putBack(offset);
        }
      } else if (dice < 4) {
        assertThat(ledger.skip(offset)).isEqualTo(model.isFetching(offset));
        if (model.isFetching(offset)) {
          model.move(model.unfinished.get(offset), null);
        }
      } else {
        redeliver(offset);
      }
    }
    fetched.subList(0, count).clear();
  }

  private void redeliver(long offset) {
    boolean expected = model.isFetching(offset);
    boolean isTooOld = expected && model.isTooOld(offset);
    boolean isSpent = expected && model.isSpent(model.unfinished.get(offset));
    long born = 0;
    if (expected) {
      born = Math.max(model.published.get((int) offset), model.log.get((int) offset));
    }
    Redelivery result = ledger.redeliver(offset, born, model.now, model::deliver);
    assertThat(result != Redelivery.GONE).isEqualTo(expected);
    assertThat(result == Redelivery.EXPIRED).as("%d expires", offset).isEqualTo(isTooOld);
    assertThat(result == Redelivery.SPENT).isEqualTo(isSpent && !isTooOld);
    if (result == Redelivery.EXPIRED) {
      model.move(model.unfinished.get(offset), null);
      model.remembered.expired.add(offset);
    } else if (result == Redelivery.SPENT) {
      model.toSpent(model.unfinished.get(offset), DeadLetterReason.NOT_FINISHED);
    } else if (result == Redelivery.PUT_BACK) {
      model.putBack(offset);
      assertThat(sampling || model.capacity() == 0).as("%d is put back", offset).isTrue();
    } else if (result == Redelivery.PUT_ASIDE) {
      model.putAside(offset);
    } else if (result == Redelivery.UNWANTED) {
      assertThat(model.everyConsumerSamples()).isTrue();
      model.move(model.unfinished.get(offset), null);
      model.sampledAway++;
    }
  }

  private void deadLetter() {
    PendingDeadLetters deadLetters = ledger.deadLetters();
    if (random.nextBoolean()) {
      long[] taken = deadLetters.take(random.nextInt(100));
      model.takeDeadLetters(taken);
      for (long offset : taken) {
        assertThat(deadLetters.reason(offset)).isEqualTo(model.unfinished.get(offset).reason);
        assertThat(deadLetters.attempts(offset)).isEqualTo(model.unfinished.get(offset).attempts);
        toDeadLetter.add(offset);
      }
    }
    int count = random.nextInt(toDeadLetter.size() + 1);
    toDeadLetter.subList(0, count).forEach(this::deadLetter);
    toDeadLetter.subList(0, count).clear();
  }

  private void deadLetter(long offset) {
    PendingDeadLetters deadLetters = ledger.deadLetters();
    step.append(" dead-letter ").append(offset);
    boolean expected = model.isDeadLettering(offset);
    assertThat(deadLetters.isInProgress(offset)).isEqualTo(expected);
    int dice = random.nextInt(10);
    if (dice == 0) {
      deadLetters.putBack(offset);
      if (expected) {
        model.deadLetterLater(offset);
      }
      return;
    }
    if (dice == 1 && random.nextBoolean()) {
      long due = model.now + random.nextInt(10_000);
      ledger.deferAsNew(offset, due);
      if (expected) {
        model.deferAsNew(offset, due);
      }
      return;
    }
    boolean done = dice == 1 ? deadLetters.lose(offset) : deadLetters.published(offset);
    assertThat(done).as("%d is dead-lettered", offset).isEqualTo(expected);
    if (expected) {
      model.move(model.unfinished.get(offset), null);
      if (dice > 1) {
        model.remembered.dead.add(offset);
      }
    }
  }

  private void cancel() {
    boolean isAhead = random.nextInt(3) == 0;
    for (int i = 0; i < 20; i++) {
      long offset = isAhead ? model.read + random.nextLong(500) : random.nextLong(model.read + 1);
      offset = Math.min(offset, model.tail() - 1);
      if (offset < 0) {
        return;
      }
      if (random.nextInt(10) == 0) {
        step.append(" drop ").append(offset);
        assertThat(ledger.drop(offset, Outcomes.Outcome.REDRIVEN, 0))
            .as("%d is dropped", offset)
            .isEqualTo(model.drop(offset));
        continue;
      }
      step.append(" cancel ").append(offset);
      assertThat(ledger.cancel(offset, model.log.get((int) offset), model.now))
          .as("%d is cancelled", offset)
          .isEqualTo(model.cancel(offset));
    }
  }

  private void expireOldest() {
    int max = random.nextInt(100);
    long[] oldest = ledger.takeOldest(max);
    model.fetchOldest(oldest, max);
    for (long offset : oldest) {
      fetched.add(offset);
    }
  }

  private void changeSettings() {
    int attemptsMax = random.nextBoolean() ? 0 : 1 + random.nextInt(5);
    long ttl = random.nextBoolean() ? 0 : 1000 + random.nextInt(300_000);
    step.append(": max-attempts ").append(attemptsMax).append(", ttl ").append(ttl);
    ledger.limitAttempts(attemptsMax);
    model.limitAttempts(attemptsMax);
    ledger.ttl(ttl);
    model.ttl = ttl;
    model.policy = random.nextBoolean() ? Policy.NONE : anyPolicy();
    ledger.policy(model.policy);
  }

  private Policy anyPolicy() {
    Duration first = Duration.ofMillis(random.nextInt(4) == 0 ? 0 : 100 + random.nextInt(3000));
    return new Policy(
        new Backoff(first, first.plusMillis(1 + random.nextInt(20_000))),
        0,
        random.nextBoolean() ? 0 : 1000 + random.nextInt(40_000),
        random.nextInt(3) > 0 ? 0 : 1 + random.nextInt(500));
  }

  private void timePasses() {
    model.now += random.nextInt(10) == 0 ? random.nextInt(30_000) : random.nextInt(100);
    if (random.nextInt(3) > 0) {
      assertThat(ledger.expire(model.now)).isEqualTo(model.expire());
    }
    long latestWake = Long.MAX_VALUE;
    for (NaiveChannel.Message message : model.unfinished.values()) {
      if (message.where == Where.DEFERRED) {
        latestWake = Math.min(latestWake, message.due);
      } else if (message.where == Where.IN_FLIGHT) {
        long latest = Math.max(message.deadline, model.now + ChannelLedger.SCAN_GAP_MILLIS);
        latestWake = Math.min(latestWake, latest);
      }
    }
    assertThat(ledger.nextWakeMillis()).isLessThanOrEqualTo(latestWake);
  }

  private void consumers() {
    int dice = random.nextInt(100);
    Consumer consumer = anyConsumer();
    if (consumer == null || (dice < 10 && model.consumers.size() < 80)) {
      addConsumer(random.nextInt(300));
    } else if (dice < 13) {
      assertThat(ledger.loseConsumer(consumer.id))
          .isEqualTo(model.removeConsumer(consumer.id, false));
    } else if (dice < 17) {
      ledger.respondingAt(model.now);
      assertThat(ledger.removeConsumer(consumer.id))
          .isEqualTo(model.removeConsumer(consumer.id, true));
    } else if (dice < 80) {
      consumer.readyCount = random.nextInt(10) == 0 ? random.nextInt(2500) : random.nextInt(60);
      ledger.ready(consumer.id, consumer.readyCount);
    } else if (dice < 98) {
      consumer.isOutputFull = random.nextInt(3) == 0;
      ledger.outputFull(consumer.id, consumer.isOutputFull);
    } else {
      model.paused = random.nextInt(3) == 0;
      ledger.pause(model.paused);
    }
  }

  private void addConsumer(int readyCount) {
    int rate = sampling && random.nextInt(3) > 0 ? 1 + random.nextInt(99) : 0;
    Consumer consumer = new Consumer(++consumersSeen, 1000 + random.nextInt(15_000), rate);
    consumer.readyCount = readyCount;
    model.consumers.put(consumer.id, consumer);
    ledger.addConsumer(consumer.id, consumer.msgTimeout, rate, Proximity.ZONE, null);
    ledger.ready(consumer.id, readyCount);
    if (random.nextBoolean()) {
      consumer.mayGiveUp = true;
      ledger.mayGiveUp(consumer.id);
    }
  }

  private void flush() {
    if (flushing == null) {
      flushing = ledger.delta();
      if (flushing != null) {
        model.beginFlush();
      }
      return;
    }
    assertThat(ledger.delta()).as("a second flush under way").isNull();
    int dice = random.nextInt(10);
    if (dice > 0) { // otherwise it failed and was not written
      persistFlush();
    }
    if (dice > 1) {
      ledger.deltaConfirmed();
    } else { // it may have been written despite the reported failure
      ledger.deltaFailed();
    }
    flushing = null;
  }

  private void persistFlush() {
    cursor.persist(flushing);
    model.flushed();
  }

  private void upheaval() {
    int dice = random.nextInt(10);
    if (dice < 6) {
      mayBeUnknown = mayBeUnknown.union(DeferredSpan.offsets(ledger.parked().spans()));
    }
    if (dice < 2) {
      empty();
      return;
    } else if (dice < 3) {
      drop();
      return;
    } else if (dice < 6) {
      seek();
      return;
    }
    if (flushing != null && random.nextBoolean()) {
      persistFlush();
    }
    if (dice == 9) {
      long tail = Math.max(foldedTo(), model.tail() - random.nextInt(2000));
      model.rewind(tail);
      cursor.persist(new CursorRewound(tail));
    }
    crash();
  }

  /**
   * Rewinding past this offset resets the counts of retired messages, which the model does not do.
   */
  private long foldedTo() {
    var stored = cursor.state().retired();
    var changes = ledger.changes;
    return Stream.of(
            stored.dead(),
            stored.expired(),
            stored.skipped(),
            changes.dead.known,
            changes.expired.known,
            changes.skipped.known)
        .mapToLong(OffsetTally::foldedTo)
        .max()
        .orElseThrow();
  }

  private void crash() {
    step.append(": crash");
    cursor.recoverFromSnapshot();
    model.crash();
    open();
  }

  /**
   * Seeks backward or forward. Any flush in progress completes first, and a crash may follow
   * immediately.
   */
  private void seek() {
    while (flushing != null) {
      flush();
    }
    long range = random.nextBoolean() ? 3000 : model.tail() + 1; // nearby or anywhere
    long wanted = model.read + random.nextLong(range) - range / 2;
    long offset = Math.max(foldedTo(), Math.min(model.tail(), wanted));
    Seek seek =
        offset <= model.read && random.nextBoolean()
            ? new Seek(offset, Seek.Earlier.UNCHANGED)
            : Seek.skipTo(offset);
    step.append(": ").append(seek);
    if (isExactAt(offset)) {
      assertThat(ledger.seekEffect(seek)).isEqualTo(model.seekEffect(seek));
    }
    cursor.persist(new CursorSeeked(offset, 0, seek.isRewind()));
    model.seek(seek);
    if (random.nextInt(4) == 0) {
      crash();
    } else {
      ledger.seek(seek);
      finishedByConsumers.tailSet(offset, true).clear();
      if (!model.remembered.counts().equals(model.storedCounts()) || !seek.isRewind()) {
        assertThat(ledger.hasChanges()).as("what retired or was skipped is to be stored").isTrue();
      }
      newAreStuck = false;
    }
  }

  private void empty() {
    long upTo = random.nextInt(3) == 0 ? random.nextLong(model.tail() + 1) : model.tail();
    step.append(": empty to ").append(upTo);
    ledger.empty(upTo);
    model.empty(upTo);
    if (random.nextBoolean()) { // otherwise the next flush stores it
      cursor.persist(new CursorEmptied(upTo));
      model.emptiedDurably(upTo);
    }
  }

  /** Drops a message; the next flush stores that. */
  private void drop() {
    long upTo = random.nextLong(model.tail() + 1);
    step.append(": drop to ").append(upTo);
    boolean isExact = isExactAt(upTo);
    long error = ledger.dropBelow(upTo, model.foreign()) - model.dropBelow(upTo);
    assertThat(isExact ? error : 0).as("error of the dropped count").isZero();
    model.remembered.dropped += error;
  }

  private Consumer anyConsumer() {
    List<Consumer> all = new ArrayList<>(model.consumers.values());
    return all.isEmpty() ? null : all.get(random.nextInt(all.size()));
  }

  private void checkCounts() {
    assertThat(ledger.readOffset()).isEqualTo(model.read);
    List<DeferredSpan> spans = ledger.parked().spans();
    long parkedFrom = spans.isEmpty() ? Long.MAX_VALUE : spans.get(0).from();
    assertThat(ledger.ackFloor()).isEqualTo(Math.min(model.floor(), parkedFrom));
    if (isExactAt(0)) {
      assertThat(ledger.parked().count()).isEqualTo(model.count(Where.PARKED));
    }
    assertThat(ledger.capacity()).as("capacity").isEqualTo(model.capacity());
    assertThat(ledger.inFlightCount()).isEqualTo(model.count(Where.IN_FLIGHT));
    assertThat(ledger.droppedCount()).isEqualTo(model.remembered.dropped);
    assertThat(ledger.deferredCount()).isEqualTo(model.count(Where.DEFERRED));
    assertThat(ledger.deadLetters().first(Integer.MAX_VALUE).length).isEqualTo(model.spent.size());
    assertThat(ledger.deadLetters().inProgress()).isEqualTo(model.count(Where.DEAD_LETTERING));
    assertThat(ledger.deadLetteredCount()).isEqualTo(model.remembered.dead.size());
    assertThat(ledger.expiredCount()).isEqualTo(model.remembered.expired.size());
    assertThat(ledger.skippedCount()).isEqualTo(model.remembered.skipped.size());
    assertThat(ledger.waitingCount())
        .isEqualTo(
            model.count(Where.WAITING)
                + model.count(Where.FETCHING)
                + model.count(Where.SPENT)
                + model.count(Where.DEAD_LETTERING));
  }

  /** Checks the state of one message at each step, and of all messages occasionally. */
  private void checkStates(int step) {
    ViewCheck check = new ViewCheck(ledger, model);
    long offset = random.nextLong(model.tail() + 2);
    check.message(offset);
    checkEnding(offset);
    checkEnding(Math.max(0, model.read - 1 - step % 100));
    if (step % 1000 == 0) {
      check.everything(cursor.state(), flushing == null && !ledger.hasChanges());
    }
  }

  /** The outcome is rarely unknown, and never wrong about a FIN, even after crashes. */
  private void checkEnding(long offset) {
    LedgerView view = ledger.view();
    if (view.at(offset).place() == LedgerView.MessageState.Place.FINISHED
        && !model.unfinished.containsKey(offset)) {
      Outcomes.Outcome outcome = view.ending(offset).outcome();
      if (outcome != Outcomes.Outcome.ENDED) {
        assertThat(outcome == Outcomes.Outcome.FINISHED)
            .as("%d is %s", offset, outcome)
            .isEqualTo(finishedByConsumers.contains(offset));
      } else if (!mayBeUnknown.contains(offset) && !model.isForeign(offset)) {
        assertThat(offset).as("an offset whose outcome is unknown").isLessThan(foldedTo());
      }
    }
  }

  /**
   * Checks that nothing is lost: given ready consumers and enough time, every message is finished.
   */
  private void drain() {
    begin("drain");
    model.paused = false;
    ledger.pause(false);
    ledger.respondingAt(model.now);
    for (Consumer consumer : new ArrayList<>(model.consumers.values())) {
      assertThat(ledger.removeConsumer(consumer.id))
          .isEqualTo(model.removeConsumer(consumer.id, true));
    }
    sampling = false;
    addConsumer(1000);
    for (int i = 0; ledger.ackFloor() < model.tail(); i++) {
      assertThat(i).as("rounds of draining").isLessThan(100_000);
      offer();
      scan();
      takeRedeliveries();
      fetched.forEach(this::redeliver);
      fetched.clear();
      deadLetter();
      Consumer consumer = anyConsumer();
      for (long offset : consumer.got) {
        assertThat(ledger.finish(consumer.id, offset)).isEqualTo(model.finish(consumer.id, offset));
      }
      consumer.got.clear();
      model.now += 1000;
      checkCounts();
    }
    assertThat(model.unfinished).isEmpty();
    assertThat(ledger.nextWakeMillis()).isEqualTo(Long.MAX_VALUE);
  }
}
