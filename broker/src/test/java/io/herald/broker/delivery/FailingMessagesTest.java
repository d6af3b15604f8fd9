package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Mixes messages that fail once or always with messages that succeed. Consumers vary in ready
 * count, backoff and filters, and they requeue immediately, later or never. Healthy messages must
 * be delivered promptly, and every failed message must be redelivered. A failure prints its seed;
 * {@code -Dseed=N} replays it.
 */
class FailingMessagesTest {
  private static final int ALWAYS = 1_000_000;
  private static final long START = 1_000_000;
  private static final long TIMEOUT = 2_000;
  private static final Limits.Parking NEVER = new Limits.Parking(1_000_000, 1_000_000, 1);
  private static final Limits LIMITS = new Limits(1_000_000, 900_000, 3_600_000, NEVER);

  /** A consumer, with or without go-nsq's backoff. */
  private static final class Client {
    final int id;
    final int maxInFlight;
    final boolean backsOff;
    final long requeueDelay; // multiplied by the attempts; negative = never responds
    final Deque<Long> received = new ArrayDeque<>();
    int level;
    long pausedTo;

    Client(int id, Random random) {
      this.id = id;
      this.maxInFlight = 1 + random.nextInt(random.nextBoolean() ? 3 : 200);
      this.backsOff = random.nextInt(3) > 0;
      this.requeueDelay = random.nextBoolean() ? 0 : random.nextInt(2_500) - 500;
    }

    int ready(long now) {
      return now < pausedTo ? 0 : level > 0 ? 1 : maxInFlight;
    }

    void answered(boolean hasSucceeded, long now) {
      if (backsOff && now >= pausedTo && (level > 0 || !hasSucceeded)) {
        level = hasSucceeded ? level - 1 : Math.min(6, level + 1);
        pausedTo = level == 0 ? now : now + (1_000L << level);
      }
    }
  }

  private Random random;
  private ChannelLedger ledger;
  private List<Client> clients;
  private int inFlightMax;
  private int kinds; // number of message kinds, if each consumer wants only one kind
  private long now;
  private boolean isFetchEnding; // a channel delivers again after each fetch

  // Indexed by offset.
  private int[] failures; // how many of its deliveries fail
  private long[] published; // publish time
  private long[] due; // 0 = not deferred
  private int[] attempts;

  private int tail;
  private int left; // messages that never fail
  private long deliveries;
  private long failedAgain; // deliveries while there have continuously been unread messages
  private long others; // likewise, for other messages
  private final Map<Long, Long> latest =
      new HashMap<>(); // deadline for each message's next delivery, in deliveries

  @Test
  void healthyMessagesGetThroughAndFailedOnesAreRedelivered() {
    long seed = Seeds.first();
    for (int round = 0; round < Volume.of(4, 20, 10_000); round++, seed++) {
      try {
        run(seed);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed, e);
      }
    }
  }

  /** One of two consumers with filters backs off, and has healthy messages set aside. */
  @Test
  void suspectsYieldToHealthyMessagesThatWereSetAside() {
    run(10652743354101L);
  }

  private void run(long seed) {
    random = new Random(seed * 0x9E3779B97F4A7C15L);
    ledger = Ledgers.of(LIMITS, CursorState.startingAt(0), random);
    clients = IntStream.rangeClosed(0, random.nextInt(4)).mapToObj(this::client).toList();
    inFlightMax = clients.stream().mapToInt(client -> client.maxInFlight).sum();
    now = START;
    tail = 0;
    deliveries = 0;
    latest.clear();
    kinds = 1 + random.nextInt(Math.min(3, clients.size()));
    if (kinds > 1) {
      ledger.filter(offset -> 1L << (1 + offset % kinds), false);
      clients.forEach(client -> ledger.filter(client.id, 1 + client.id % kinds));
    }
    prepareMessages(200 + random.nextInt(3_000));
    long failing = Arrays.stream(failures).filter(count -> count > 0).count();
    long end = published[published.length - 1] + 10_000 * (10 + failing);
    while (left > 0) {
      assertThat(now).as("time, with %d messages left", left).isLessThan(end);
      step();
    }
    latest.forEach(this::checkWait);
  }

  private Client client(int id) {
    ledger.addConsumer(id, TIMEOUT, 0, Proximity.ZONE, null);
    return new Client(id, random);
  }

  private void prepareMessages(int count) {
    failures = new int[count];
    published = new long[count];
    due = new long[count];
    attempts = new int[count];
    int alwaysOf = 20 + random.nextInt(1_000);
    int onceOf = 10 + random.nextInt(1_000);
    int gap = random.nextBoolean() ? 0 : random.nextInt(20);
    int deferredOf = random.nextInt(3); // none, all or half of them
    long time = START;
    left = 0;
    for (int offset = 0; offset < count; offset++) {
      time += random.nextInt(20) == 0 ? random.nextInt(20 * gap + 1) : 0;
      published[offset] = time;
      boolean isDeferred = deferredOf > 0 && random.nextInt(deferredOf) == 0;
      due[offset] = isDeferred ? time + random.nextInt(5_000) : 0;
      if (random.nextInt(alwaysOf) == 0) {
        failures[offset] = ALWAYS;
      } else if (random.nextInt(onceOf) == 0) {
        failures[offset] = 1 + random.nextInt(2);
      }
      left += failures[offset] == 0 ? 1 : 0;
    }
  }

  /** Advances time to the next possible event. */
  private void step() {
    long next = tail < published.length ? published[tail] : Long.MAX_VALUE;
    next = Math.min(next, ledger.nextWakeMillis());
    for (Client client : clients) {
      next = client.received.isEmpty() ? next : now;
      next = client.pausedTo > now ? Math.min(next, client.pausedTo) : next;
    }
    now = Math.max(now + 1, isFetchEnding ? now : next);
    while (tail < published.length && published[tail] <= now) {
      tail++;
    }
    ledger.expire(now);
    for (Client client : clients) {
      for (int i = 0; i < 5 && !client.received.isEmpty(); i++) {
        answer(client, client.received.remove());
      }
      ledger.ready(client.id, client.ready(now));
    }
    isFetchEnding = false;
    redeliver();
    offer();
    redeliver();
  }

  private void answer(Client client, long offset) {
    boolean hasSucceeded = attempts[(int) offset] > failures[(int) offset];
    if (hasSucceeded) {
      boolean isFinished = ledger.finish(client.id, offset);
      left -= isFinished && failures[(int) offset] == 0 ? 1 : 0;
    } else if (client.requeueDelay >= 0) {
      long delay = client.requeueDelay * attempts[(int) offset];
      assertThat(Ledgers.requeue(ledger, client.id, offset, delay, now)).isTrue();
    }
    client.answered(hasSucceeded, now);
  }

  private void offer() {
    while (ledger.readOffset() < tail) {
      int from = (int) ledger.readOffset();
      int to = from;
      while (to < tail && published[to] == published[from]) {
        to++;
      }
      int[] later = IntStream.range(from, to).filter(offset -> due[offset] > 0).toArray();
      Deferrals deferrals =
          new Deferrals(
              Arrays.stream(later).asLongStream().toArray(),
              Arrays.stream(later).mapToLong(offset -> due[offset]).toArray());
      if (ledger.offer(from, to - from, deferrals, published[from], now, this::deliverNew)
          < to - from) {
        return;
      }
    }
  }

  private void deliverNew(long consumer, long first, int count) {
    for (long offset = first; offset < first + count; offset++) {
      deliver(consumer, offset, 1);
    }
  }

  private void redeliver() {
    boolean areUnread = ledger.readOffset() < tail;
    others = areUnread ? others : 0;
    failedAgain = areUnread ? failedAgain : 0;
    ledger.isolateSuspects(areUnread);
    ledger.isolation().reservations().forEach(ledger.isolation()::confirm);
    for (long offset : ledger.takeRedeliveries(256, areUnread, now)) {
      boolean mayWait =
          kinds > 1 || Losses.group(ledger.messages.losses(ledger.messages.find(offset))) > 0;
      Redelivery became = ledger.redeliver(offset, 0, now, this::deliver);
      assertThat(became).isIn(Redelivery.DELIVERED, mayWait ? Redelivery.PUT_ASIDE : null);
      isFetchEnding = true;
    }
    if (kinds == 1) { // otherwise each kind has separate backlogs
      noteWaits();
    }
  }

  private void deliver(long consumer, long offset, int attempt) {
    attempts[(int) offset] = attempt;
    clients.get((int) consumer).received.add(offset);
    if (kinds == 1 && attempt > 1 && attempt <= failures[(int) offset]) {
      failedAgain++;
      assertThat(failedAgain - 2L * inFlightMax)
          .as("failed redeliveries, beside %d others", others)
          .isLessThanOrEqualTo(others / Redeliveries.OTHERS_PER_FAILURE);
    } else {
      others++;
    }
    Long latestAt = latest.remove(offset);
    if (latestAt != null) {
      checkWait(offset, latestAt);
    }
    deliveries++;
  }

  /**
   * A message that starts waiting may be preceded only by existing messages or previously failed
   * ones.
   */
  private void noteWaits() {
    long[] waiting = ledger.view().waiting(Integer.MAX_VALUE);
    long before = tail - ledger.readOffset() + ledger.deferredCount() + waiting.length;
    long failed = waiting.length + 3L * inFlightMax;
    for (long offset : waiting) {
      latest.putIfAbsent(
          offset, deliveries + before + failed * (1 + Redeliveries.OTHERS_PER_FAILURE));
    }
  }

  private void checkWait(long offset, long latestAt) {
    assertThat(deliveries).as("deliveries before %d came again", offset).isLessThan(latestAt);
  }
}
