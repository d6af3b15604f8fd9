package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.LedgerView.KeyQueue;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.config.ChannelSettings;
import io.herald.config.OrderBy;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.Origins.Origin;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

/**
 * Runs random operations on the ledger of an ordered channel, including crashes, lost flushes,
 * seeks and changes of the setting. It checks that each key is delivered in order, that no key
 * waits without a reason, and that no message is lost.
 */
final class KeyedChannel {
  static final int STEPS = 4000;

  private static final int CONSUMERS = 3;
  private static final int NEVER = -1;
  private static final List<OrderBy> SOURCES =
      List.of(OrderBy.NONE, OrderBy.PARTITION, OrderBy.KEY, OrderBy.KEY, OrderBy.PUBLISHER);
  private static final Set<Place> FINISHED =
      Set.of(Place.FINISHED, Place.DEAD_LETTERED, Place.EXPIRED);

  private static final class Message {
    long key;
    long publisher;
    long published;
    long due;
    boolean isForeign;
    boolean mayBeFinished;
    boolean isDiscarded; // by an operator or the TTL, which other messages do not wait for
    boolean predatesOrder; // it was parked, or its FIN lost, from before the order changed
    boolean isCanceled; // by a marker
    boolean mayHaveFailed; // so that no marker applies
    boolean hadFin;
    int deliveredIn = NEVER; // the epoch
  }

  private record Unanswered(long consumer, long offset) {}

  private final Random random;
  private final Limits limits;
  private final int keyCount;
  private final boolean isSelective; // whether consumers filter and sample
  private final List<Message> log = new ArrayList<>();
  private final StoredCursor cursor = new StoredCursor();
  private final List<Unanswered> unanswered = new ArrayList<>();
  private final List<Long> fetched = new ArrayList<>();
  private final CanceledKeys markers = new CanceledKeys();
  private ChannelLedger ledger;
  private Order order;
  private int epoch; // ends with a change of the order or a seek
  private int attemptsMax;
  private long ttl;
  private Policy policy = Policy.NONE;
  private long now = 1_000_000;
  private CursorAdvanced flushing;
  private long[] learning; // the round in progress; null = none
  private OffsetRanges unreadable = OffsetRanges.EMPTY;

  KeyedChannel(long seed) {
    random = new Random(new SplittableRandom(seed).nextLong());
    limits = new Limits(300, 20_000, 600_000, new Limits.Parking(2, 20, 1 + random.nextInt(100)));
    keyCount = 1 + random.nextInt(random.nextBoolean() ? 5 : 100);
    isSelective = random.nextInt(4) == 0;
    order = anyOrder();
    open();
  }

  void run() {
    for (int step = 0; step < STEPS; step++) {
      step();
      if (!log.isEmpty()) {
        checkNotLost(random.nextInt(log.size()));
        checkOutcome(random.nextInt(log.size()));
      }
      if (step % 200 == 0) {
        checkCounts();
      }
    }
    drain();
  }

  private Order anyOrder() {
    OrderBy by = SOURCES.get(random.nextInt(SOURCES.size()));
    return new Order(by, random.nextInt(4) > 0, random.nextBoolean());
  }

  private void open() {
    ledger = new ChannelLedger(limits, cursor.state(), random, order, policy);
    ledger.order().hashes(this::key);
    ledger.reminders().use(markers, this::partitionKey);
    ledger.limitAttempts(attemptsMax);
    ledger.ttl(ttl);
    if (isSelective) {
      ledger.filter(offset -> offset % 7 == 0 ? 0 : 1L << (1 + offset % 2), true);
    }
    LongStream.rangeClosed(1, CONSUMERS).forEach(this::subscribe);
    flushing = null;
    learning = null;
    unanswered.clear();
    fetched.clear();
  }

  private void subscribe(long consumer) {
    ledger.addConsumer(consumer, 5000, isSelective && consumer == 1 ? 50 : 0, Proximity.ZONE, null);
    ledger.filter(consumer, isSelective ? (int) Math.min(consumer, 2) : 0);
    ledger.ready(consumer, random.nextInt(30));
  }

  private void step() {
    int dice = random.nextInt(1000);
    if (dice < 80) {
      publish();
    } else if (dice < 260) {
      offer();
    } else if (dice < 460) {
      answer();
    } else if (dice < 620) {
      redeliver(random.nextInt(30));
    } else if (dice < 820) {
      flush(random.nextInt(10));
    } else if (dice < 870) {
      learn();
    } else if (dice < 910) {
      now += random.nextInt(20) == 0 ? random.nextInt(10_000) : random.nextInt(100);
      ledger.expire(now);
      scan();
    } else if (dice < 940) {
      deadLetter();
    } else if (dice < 990) {
      operate();
    } else {
      upheaval();
    }
  }

  private void operate() {
    long consumer = 1L + random.nextInt(CONSUMERS);
    switch (random.nextInt(11)) {
      case 0 -> ledger.ready(consumer, random.nextInt(50));
      case 1 -> {
        ledger.respondingAt(now);
        ledger.removeConsumer(consumer);
        subscribe(consumer);
      }
      case 2 -> unblock();
      case 3 -> expireStalled();
      case 4 -> fetch(ledger.takeOldest(random.nextInt(10)));
      case 5 -> {
        MemoryPressure[] all = MemoryPressure.values();
        ledger.limitMemory(all[random.nextBoolean() ? 0 : random.nextInt(all.length)]);
      }
      case 6 -> checkNoKeyIsIdle();
      case 7, 8 -> cancelKey();
      default -> drop();
    }
  }

  private void upheaval() {
    switch (random.nextInt(15)) {
      case 13, 14 -> lose();
      case 10, 11, 12 -> changeUnreadable(random.nextInt(30));
      case 0, 1 -> changeOrder(anyOrder());
      case 2 -> {
        attemptsMax = random.nextInt(4);
        ttl = random.nextBoolean() ? 0 : 1000 + random.nextInt(30_000);
        ledger.limitAttempts(attemptsMax);
        ledger.ttl(ttl);
        policy =
            Policy.of(
                ChannelSettings.of(
                    Map.of("retry-delay", random.nextInt(2) + "s", "max-retry-delay", "5s")));
        ledger.policy(policy);
      }
      case 3 -> empty();
      case 4 -> seek();
      default -> crash();
    }
  }

  /** Ends the current outage, and starts one for this many offsets. */
  private void changeUnreadable(int count) {
    if (!unreadable.isEmpty()) {
      ledger.readable(unreadable.start(0), unreadable.end(0));
    }
    long from = ledger.ackFloor() + random.nextInt(30);
    unreadable = OffsetRanges.of(from, from + count);
  }

  // ---- the log

  private void publish() {
    boolean isForeign = random.nextInt(15) == 0;
    boolean isDeferring = random.nextInt(6) == 0;
    for (int left = random.nextInt(10); left > 0; left--) {
      Message message = new Message();
      message.key = random.nextInt(keyCount + 1); // 0 = none
      message.publisher = random.nextInt(4);
      message.published = now;
      message.due = isDeferring && !isForeign ? now + random.nextInt(10_000) : 0;
      message.isForeign = isForeign;
      message.mayBeFinished = isForeign || isSelective;
      log.add(message);
    }
  }

  private Message at(long offset) {
    return log.get((int) offset);
  }

  private long key(long offset) {
    return switch (at(offset).isForeign ? OrderBy.Kind.NONE : order.by().kind()) {
      case NONE -> KeyOrder.NO_KEY;
      case PARTITION -> 1;
      case KEY -> at(offset).key;
      default -> at(offset).publisher;
    };
  }

  private String partitionKey(long offset) {
    return at(offset).key == 0 ? "" : "key-" + at(offset).key;
  }

  private long born(long offset) {
    return Math.max(at(offset).published, at(offset).due);
  }

  private Deferrals deferrals(long from, long to) {
    long[] offsets = LongStream.range(from, to).filter(offset -> at(offset).due > 0).toArray();
    return new Deferrals(offsets, LongStream.of(offsets).map(offset -> at(offset).due).toArray());
  }

  // ---- delivery

  private void offer() {
    long base = ledger.readOffset();
    if (base == log.size()) {
      return;
    } else if (at(base).isForeign) {
      ledger.skipForeign(base + 1);
      return;
    }
    long end = base + 1;
    while (end < log.size() && !at(end).isForeign && at(end).published == at(base).published) {
      end++;
    }
    if (random.nextInt(5) == 0) { // as if they had been restored
      Origin origin = new Origin(1, 0, 2, random.nextInt(3));
      log.subList((int) base, (int) end).forEach(message -> message.mayHaveFailed = true);
      ledger.offerTried((int) (end - base), origin, deferrals(base, end), at(base).published, now);
      LongStream.range(base, end).forEach(this::mayExpireSincePublish);
      return;
    }
    ledger.offer(
        base,
        (int) (end - base),
        deferrals(base, end),
        at(base).published,
        now,
        (consumer, first, count) ->
            LongStream.range(first, first + count).forEach(each -> delivered(consumer, each, 1)));
    LongStream.range(base, end).forEach(this::mayExpire);
  }

  /** The delay of a requeue does not postpone the TTL. */
  private void mayExpireSincePublish(long offset) {
    at(offset).isDiscarded |= ttl > 0 && at(offset).published + ttl <= now;
  }

  private void mayExpire(long offset) {
    at(offset).isDiscarded |= ttl > 0 && born(offset) + ttl <= now;
  }

  /** A channel runs one fetch at a time, so even a seek cannot make it fetch an offset twice. */
  private void fetch(long[] offsets) {
    LongStream.of(offsets).filter(offset -> !fetched.contains(offset)).forEach(fetched::add);
  }

  private void redeliver(int max) {
    boolean newWait = ledger.readOffset() < log.size();
    ledger.isolateSuspects(newWait);
    ledger.isolation().reservations().forEach(ledger.isolation()::confirm);
    fetch(ledger.takeRedeliveries(max, newWait, now));
    List<Long> read = fetched.subList(0, Math.min(fetched.size(), max));
    for (long offset : read) {
      mayExpire(offset);
      if (unreadable.contains(offset)) {
        ledger.unreadable(offset);
      } else if (random.nextInt(200) == 0) {
        at(offset).mayBeFinished |= ledger.skip(offset); // it is damaged
      } else if (ledger.admit(offset, !at(offset).isForeign, at(offset).due, now)) {
        var unused = ledger.redeliver(offset, born(offset), now, this::delivered);
      }
    }
    read.clear();
  }

  private void delivered(long consumer, long offset, int attempts) {
    assertThat(at(offset).due).as("due time of %d", offset).isLessThanOrEqualTo(now);
    assertThat(attempts).isPositive();
    assertThat(mustBeDropped(offset)).as("%d is canceled", offset).isFalse();
    at(offset).mayHaveFailed = true;
    long key = key(offset);
    for (long other = 0; key != KeyOrder.NO_KEY && other < ledger.readOffset(); other++) {
      if (other != offset && key(other) == key) {
        checkOrder(offset, other);
      }
    }
    at(offset).deliveredIn = epoch;
    unanswered.add(new Unanswered(consumer, offset));
  }

  private boolean mustBeDropped(long offset) {
    return at(offset).isCanceled && !at(offset).mayHaveFailed;
  }

  /** The invariant, for a message that is being delivered and another one with its key. */
  private void checkOrder(long offset, long other) {
    boolean wasDelivered = at(other).deliveredIn == epoch;
    String broken = null;
    if (wasDelivered && place(other) == Place.IN_FLIGHT) {
      broken = "is in flight";
    } else if (at(offset).predatesOrder || at(other).predatesOrder) {
      return;
    } else if (other < offset && !isFinished(other)) {
      broken = "is not finished";
    } else if (at(other).isDiscarded || at(offset).isDiscarded) {
      return;
    } else if (other < offset && wasDelivered && order.waitsForFlush() && !isStored(other)) {
      broken = "could be repeated after a crash";
    }
    if (broken != null) {
      throw new AssertionError("%d is delivered, but %d %s".formatted(offset, other, broken));
    }
  }

  private Place place(long offset) {
    return ledger.view().at(offset).place();
  }

  private boolean isParked(long offset) {
    return ledger.parked().contains(offset, at(offset).due);
  }

  private boolean isFinished(long offset) {
    return offset < ledger.ackFloor() || (FINISHED.contains(place(offset)) && !isParked(offset));
  }

  private boolean isStored(long offset) {
    CursorState stored = cursor.state();
    return offset < stored.ackFloor() || stored.acked().contains(offset);
  }

  private void answer() {
    for (int left = random.nextInt(10); left > 0 && !unanswered.isEmpty(); left--) {
      Unanswered message = unanswered.remove(random.nextInt(unanswered.size()));
      int dice = random.nextInt(20);
      if (dice < 16) {
        finish(message);
      } else if (dice < 19) {
        long delay = random.nextBoolean() ? 0 : random.nextInt(3000);
        int max = dice == 18 ? 1 : Integer.MAX_VALUE;
        ledger.requeue(message.consumer(), message.offset(), delay, max, "why", now);
      }
    }
  }

  private void finish(Unanswered message) {
    boolean isFinished = ledger.finish(message.consumer(), message.offset());
    at(message.offset()).mayBeFinished |= isFinished;
    at(message.offset()).hadFin |= isFinished;
  }

  private void learn() {
    if (learning == null) {
      learning = ledger.order().unknown(1 + random.nextInt(100));
    } else {
      long[] hashes = LongStream.of(learning).map(this::key).toArray();
      int count = random.nextInt(10) == 0 ? learning.length / 2 : learning.length;
      LongStream.of(learning)
          .limit(count)
          .filter(offset -> at(offset).due > 0 && !unreadable.contains(offset))
          .forEach(offset -> ledger.reminders().reread(offset, partitionKey(offset), now));
      if (unreadable.isEmpty()) {
        ledger.order().learn(learning, hashes, count);
      }
      for (int n = 0; n < count && !unreadable.isEmpty(); n++) {
        if (unreadable.contains(learning[n])) {
          ledger.order().postpone(learning[n]);
        } else {
          ledger.order().learn(new long[] {learning[n]}, new long[] {hashes[n]}, 1);
        }
      }
      learning = null;
    }
  }

  private void scan() {
    Scan scan = ledger.parked().beginScan(now);
    OffsetRanges needed =
        scan == null ? OffsetRanges.EMPTY : unreadable.within(scan.from(), scan.to());
    if (!needed.isEmpty()) {
      scan.skipTo(needed.start(0));
      ledger.parked().unreadable(scan, needed.end(0));
    } else if (scan != null) {
      int count = (int) (log.size() - scan.from());
      Deferrals deferrals = deferrals(scan.from(), log.size());
      scan.add(
          new MessageBatch(scan.from(), count, new byte[0], 0, 0, deferrals), (found, dueAt) -> {});
      assertThat(ledger.parked().load(scan)).as("missing messages").isZero();
    }
  }

  private void deadLetter() {
    for (long offset : ledger.deadLetters().take(random.nextInt(20))) {
      if (unreadable.contains(offset)) {
        ledger.deadLetters().unreadable(offset);
      } else if (random.nextInt(5) == 0) {
        ledger.deadLetters().putBack(offset);
      } else {
        at(offset).mayBeFinished |= ledger.deadLetters().published(offset);
      }
    }
  }

  // ---- operators

  private void unblock() {
    for (long offset : ledger.view().blocked(random.nextInt(10))) {
      assertThat(order.blocksOnFailure() && order.by().isSet()).isTrue();
      assertThat(ledger.unblock(offset, random.nextBoolean())).isTrue();
      assertThat(ledger.unblock(offset, true)).isFalse();
    }
  }

  private void expireStalled() {
    for (long offset : ledger.order().stalled(random.nextInt(log.size() + 1), 50)) {
      mayExpire(offset);
      if (ledger.order().isExpired(born(offset), now)) {
        ledger.order().expire(new long[] {offset});
      }
    }
  }

  private void drop() {
    long offset = ledger.ackFloor() + random.nextInt(100);
    if (offset < log.size()
        && (random.nextBoolean()
            ? ledger.drop(offset, Outcomes.Outcome.REDRIVEN, 0)
            : ledger.cancel(offset, at(offset).due, now))) {
      at(offset).isDiscarded = true;
    }
  }

  private void cancelKey() {
    long recent = log.size() - 1L - random.nextInt(30);
    if (recent < 0 || at(recent).key == 0) {
      return;
    }
    for (Message message : log) {
      message.isCanceled |= message.key == at(recent).key && message.due > 0;
      message.isDiscarded |= message.isCanceled;
    }
    markers.add(partitionKey(recent), log.size());
    ledger.reminders().keyCanceled(partitionKey(recent), now);
  }

  private void empty() {
    long upTo = Math.min(log.size(), ledger.ackFloor() + random.nextInt(100));
    var unused = ledger.dropBelow(upTo, OffsetRanges.EMPTY);
    log.subList(0, (int) upTo).forEach(message -> message.isDiscarded = true);
  }

  private void lose() {
    long from = Math.min(ledger.readOffset(), ledger.ackFloor() + random.nextInt(100));
    long to = Math.min(ledger.readOffset(), from + random.nextInt(50));
    ledger.lose(OffsetRanges.of(from, to));
    for (long offset = from; offset < to; offset++) {
      at(offset).isDiscarded = true;
      assertThat(isFinished(offset)).as("offset %d is finished", offset).isTrue();
    }
  }

  private void changeOrder(Order next) {
    if (!next.by().equals(order.by())) {
      learning = null;
      for (long offset = 0; offset < log.size(); offset++) {
        // The stored cursor may still have it parked.
        at(offset).predatesOrder |= at(offset).due > 0 && offset < ledger.readOffset();
      }
    }
    epoch++;
    order = next;
    ledger.order().configure(next);
  }

  private void seek() {
    while (flushing != null) {
      flush(random.nextInt(10));
    }
    long offset = Math.max(0, Math.min(log.size(), ledger.readOffset() + 50 - random.nextInt(200)));
    Seek seek =
        new Seek(
            offset, Seek.Earlier.values()[random.nextInt(offset <= ledger.readOffset() ? 3 : 1)]);
    cursor.persist(new CursorSeeked(offset, 0, seek.isRewind()));
    ledger.seek(seek);
    epoch++;
    log.subList((int) seek.keptTo(), (int) offset).forEach(message -> message.mayBeFinished = true);
  }

  // ---- durability

  /** Starts or completes a flush. It fails unless {@code dice} is at least 2. */
  private void flush(int dice) {
    if (flushing == null) {
      flushing = ledger.delta();
      return;
    }
    if (dice > 0) {
      cursor.persist(flushing);
    }
    if (dice > 1) {
      ledger.deltaConfirmed();
    } else {
      ledger.deltaFailed();
    }
    flushing = null;
  }

  private void crash() {
    if (flushing != null && random.nextBoolean()) {
      cursor.persist(flushing);
    }
    if (random.nextInt(3) == 0) {
      losePower();
    }
    cursor.recoverFromSnapshot();
    open();
    checkRewind();
  }

  /** A flush from before the order was set can be lost without later ones noticing. */
  private void losePower() {
    long[] earlier =
        LongStream.range(0, log.size())
            .filter(offset -> at(offset).deliveredIn != epoch && isStored(offset))
            .toArray();
    cursor.losePower(random);
    for (long offset : earlier) {
      at(offset).predatesOrder |= epoch > 0 && !isStored(offset);
    }
  }

  /** If a message will be repeated, all later ones of its key must be repeated too. */
  private void checkRewind() {
    Set<Long> rewound = new HashSet<>();
    for (long offset = ledger.ackFloor(); offset < log.size(); offset++) {
      Message message = at(offset);
      if (message.deliveredIn != epoch || message.isDiscarded || message.predatesOrder) {
        continue;
      } else if (!isFinished(offset)) {
        rewound.add(key(offset));
        message.deliveredIn = NEVER;
      } else if (key(offset) != KeyOrder.NO_KEY && rewound.contains(key(offset))) {
        throw new AssertionError(offset + " stays finished, but an earlier message is repeated");
      }
    }
  }

  // ---- checks

  private void checkNotLost(long offset) {
    if (isFinished(offset) && !at(offset).mayBeFinished && !at(offset).isDiscarded) {
      throw new AssertionError(offset + " is lost");
    }
  }

  /** Not even a lost flush may make a discarded message look finished. */
  private void checkOutcome(long offset) {
    if (place(offset) == Place.FINISHED && !isParked(offset) && !at(offset).hadFin) {
      assertThat(ledger.view().ending(offset).outcome())
          .as("the outcome of %d", offset)
          .isNotEqualTo(Outcomes.Outcome.FINISHED);
    }
  }

  private void checkCounts() {
    LedgerView view = ledger.view();
    LedgerCounts counts = view.counts();
    assertThat(counts.differences()).isEmpty();
    assertThat(counts.waiting() + counts.deadLettering()).isEqualTo(ledger.waitingCount());
    long[] waiting =
        LongStream.range(0, log.size()).filter(at -> place(at) == Place.WAITING_FOR_KEY).toArray();
    assertThat(view.waitingForKey(Integer.MAX_VALUE)).isEqualTo(waiting);
    assertThat(view.ordering().waitingForKey()).isEqualTo(order.by().isSet() ? waiting.length : 0);
    if (!ledger.order().isLearning()) {
      long queued = view.busiestKeys(1000).stream().mapToLong(KeyQueue::waiting).sum();
      assertThat(queued)
          .isBetween((long) waiting.length, (long) waiting.length + ledger.messages.count());
    }
  }

  /** Does everything except what consumers and operators do. */
  private void work() {
    offer();
    learn();
    redeliver(1000);
    flush(9);
  }

  /** Given enough capacity, the first message of each key must be delivered. */
  private void checkNoKeyIsIdle() {
    if (isSelective || !order.by().isSet() || random.nextInt(3) > 0) {
      return;
    }
    changeUnreadable(0);
    ledger.limitMemory(MemoryPressure.NONE);
    ledger.ready(1, 100_000);
    for (int idle = 0; idle < 6; idle++) {
      List<Long> before = progress();
      work();
      idle = progress().equals(before) && !ledger.order().isLearning() ? idle : 0;
    }
    ledger.ready(1, 10);
    if (ledger.dispatcher.consumers().stream()
        .anyMatch(each -> each.isHeld || each.hasSuspects())) {
      return; // the capacity is kept for suspects
    }
    Set<Long> busy = new HashSet<>();
    for (long offset = ledger.ackFloor(); offset < log.size(); offset++) {
      if (at(offset).predatesOrder && !isFinished(offset)) {
        busy.add(key(offset));
      }
    }
    for (long offset = ledger.ackFloor(); offset < log.size(); offset++) {
      if (key(offset) != KeyOrder.NO_KEY && !isFinished(offset) && busy.add(key(offset))) {
        assertThat(place(offset))
            .as("%d is the first of its key", offset)
            .isIn(Place.IN_FLIGHT, Place.DEFERRED, Place.BLOCKED, Place.DEAD_LETTERING);
        assertThat(mustBeDropped(offset)).as("%d is canceled, but holds its key", offset).isFalse();
      }
    }
  }

  private List<Long> progress() {
    return List.of(
        ledger.readOffset(),
        (long) ledger.waitingCount(),
        (long) ledger.readyCount(),
        (long) ledger.inFlightCount());
  }

  /** Every message must be finished eventually, even under the current memory pressure. */
  private void drain() {
    changeUnreadable(0);
    LongStream.rangeClosed(1, CONSUMERS).forEach(consumer -> ledger.ready(consumer, 100));
    for (int round = 0; ledger.ackFloor() < log.size(); round++) {
      assertThat(round).as("rounds of draining").isLessThan(50_000);
      now += 100;
      ledger.expire(now);
      scan();
      work();
      unblock();
      deadLetter();
      unanswered.forEach(this::finish);
      unanswered.clear();
    }
    LongStream.range(0, log.size()).forEach(this::checkNotLost);
    for (int left = 4; left > 0; left--) {
      flush(9);
    }
    assertThat(ledger.view().ordering()).isEqualTo(new LedgerView.Ordering(0, 0, 0, false));
    assertThat(ledger.order().reserved()).isZero();
  }
}
