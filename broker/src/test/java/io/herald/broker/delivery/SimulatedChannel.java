package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.connection.ReadyShares;
import io.herald.config.OrderBy;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * Herald's dispatch in simulated time: the real ledger in each partition, and the real ready shares
 * in each connection. It calls them as {@code Delivery} and {@code Subscription} do.
 */
final class SimulatedChannel extends ConsumerSimulation {
  static final int UNORDERED = 0;

  private static final Limits LIMITS = new Limits(3, Integer.MAX_VALUE, 3_600_000);
  private static final int FLUSH_MILLIS = 2;
  private static final int TICK_MILLIS = 100;

  final Map<Integer, Partition> partitions = new LinkedHashMap<>();
  private final Map<Long, Subscription> subscriptions = new HashMap<>();
  int hopMillis; // between a connection and a partition, in each direction

  /**
   * If the channel is unordered, the longest time without a delivery while messages waited and a
   * consumer had spare RDY.
   */
  long withheldMillisMax;

  private long withheldMillis;
  private boolean isUnordered;

  SimulatedChannel(long seed) {
    super(seed);
  }

  /** Adds a partition whose messages have this many keys. Call this before adding workers. */
  void addPartition(int index, int keys) {
    isUnordered = keys == UNORDERED;
    partitions.put(index, new Partition(index, keys));
  }

  @Override
  Connection connect(Worker worker) {
    return new Subscription(worker);
  }

  @Override
  void append(int partition, List<Job> batch) {
    partitions.get(partition).log.addAll(batch);
    partitions.get(partition).dispatch();
  }

  @Override
  void advancing(long to) {
    boolean isWithheld =
        isUnordered
            && partitions.values().stream().anyMatch(Partition::moreWaits)
            && workers.stream().anyMatch(each -> each.connection.inFlight() < each.asked);
    withheldMillis = isWithheld ? withheldMillis + to - now : 0;
    withheldMillisMax = Math.max(withheldMillisMax, withheldMillis);
  }

  long sum(ToLongFunction<ChannelLedger> count) {
    long sum = 0;
    for (Partition partition : partitions.values()) {
      sum += count.applyAsLong(partition.ledger);
    }
    return sum;
  }

  boolean isSlow(Worker worker) {
    return sum(ledger -> ledger.isSlow(((Subscription) worker.connection).id) ? 1 : 0) > 0;
  }

  final class Partition {
    final ChannelLedger ledger;
    private final int index;
    private final List<Job> log = new ArrayList<>();
    private final Set<Subscription> listening = new LinkedHashSet<>();
    private long wakeAt = Long.MAX_VALUE;
    private Map<Long, Long> announced = Map.of();

    private Partition(int index, int keys) {
      this.index = index;
      Order order =
          switch (keys) {
            case UNORDERED -> Ledgers.UNORDERED;
            case 1 -> Ledgers.BY_PARTITION;
            default -> new Order(OrderBy.KEY, true, false);
          };
      ledger = Ledgers.of(LIMITS, CursorState.startingAt(0), random, order);
      ledger.order().hashes(offset -> 1 + offset % keys);
    }

    private int unread() {
      return (int) (log.size() - ledger.readOffset());
    }

    private boolean moreWaits() {
      return (unread() > 0 && !ledger.order().stopsReading())
          || ledger.readyCount() > 0
          || ledger.order().isAboutToRelease();
    }

    private void dispatch() {
      ledger.limitConsumers(now);
      ledger.isolateSuspects(unread() > 0);
      announceReservations();
      redeliver();
      if (unread() > 0) {
        ledger.offer(ledger.readOffset(), unread(), Deferrals.NONE, now, now, this::send);
      }
      redeliver();
      if (moreWaits()) {
        listening.forEach(each -> after(hopMillis, () -> each.shares.moreWaits(index)));
        listening.clear();
      }
      if (ledger.order().isFlushAwaited() && ledger.delta() != null) {
        after(FLUSH_MILLIS, () -> execute(ledger::deltaConfirmed));
      }
      long next = Math.min(ledger.nextWakeMillis(), ledger.scheduleLimits(unread() > 0));
      if (next < wakeAt) {
        wakeAt = next;
        after(Math.max(1, next - now), () -> wake(next));
      }
    }

    private void announceReservations() {
      Map<Long, Long> current = ledger.isolation().reservations();
      for (Subscription to : subscriptions.values()) {
        long number = current.getOrDefault(to.id, Isolation.NONE);
        if (number != announced.getOrDefault(to.id, Isolation.NONE)) {
          after(hopMillis, () -> to.shares.reserve(index, number));
        }
      }
      announced = current;
    }

    private void execute(Runnable command) {
      ledger.respondingAt(now);
      command.run();
      dispatch();
    }

    private void wake(long at) {
      if (at == wakeAt) {
        wakeAt = Long.MAX_VALUE;
        execute(() -> ledger.expire(now));
      }
    }

    private void redeliver() {
      int before = ledger.inFlightCount();
      int suspects = ledger.isolation().waitingCount();
      long[] taken = ledger.takeRedeliveries(2048, unread() > 0, now);
      for (long offset : taken) {
        ledger.redeliver(offset, now, now, (to, at, attempts) -> send(to, at, 1));
      }
      boolean isAnyAside = ledger.isolation().waitingCount() > suspects;
      if (taken.length > 0 && !isAnyAside && !ledger.dispatcher.isFiltering()) {
        assertThat(ledger.inFlightCount()).as("no busy loop").isGreaterThan(before);
      }
    }

    private void send(long consumer, long first, int count) {
      withheldMillis = 0;
      Subscription to = subscriptions.get(consumer);
      after(hopMillis, () -> to.delivered(this, first, count));
    }
  }

  private final class Subscription implements Connection, ReadyShares.Output {
    final long id = subscriptions.size() + 1L;
    final ReadyShares shares = new ReadyShares(this);
    final Worker worker;
    int readyCount;
    boolean isClosed;

    Subscription(Worker worker) {
      this.worker = worker;
      subscriptions.put(id, this);
      for (Partition partition : partitions.values()) {
        partition.ledger.addConsumer(id, timeoutMillis, 0, worker.proximity, worker.poller);
        if (worker.poller == null) {
          partition.ledger.staggerTurns(partition.index);
        }
        shares.join(partition.index);
      }
      if (partitions.size() > 1) {
        after(random.nextInt(TICK_MILLIS), this::tick);
      }
    }

    private void tick() {
      if (!isClosed) {
        if (shares.needsTick()) {
          shares.tick();
        }
        after(TICK_MILLIS, this::tick);
      }
    }

    @Override
    public void ready(int count) {
      readyCount = count;
      if (worker.poller != null && count > 0) {
        shares.request(count, 0);
      } else {
        shares.ready(count);
      }
    }

    @Override
    public void close() {
      partitions.values().forEach(each -> tell(each, () -> each.ledger.removeConsumer(id)));
      isClosed = true;
    }

    @Override
    public int inFlight() {
      return (int) sum(ledger -> ledger.inFlightCount(id));
    }

    private void tell(Partition to, Runnable command) {
      if (!isClosed) {
        after(hopMillis, () -> to.execute(command));
      }
    }

    @Override
    public void alone(int index, long reservation) {
      Partition to = partitions.get(index);
      tell(to, () -> to.ledger.isolation().confirm(id, reservation));
    }

    @Override
    public void ready(int index, int count, boolean toBeAnswered) {
      Partition to = partitions.get(index);
      boolean isElsewhere = count == 0 && readyCount > 0;
      tell(to, isElsewhere ? () -> to.ledger.readyElsewhere(id) : () -> to.ledger.ready(id, count));
      if (toBeAnswered) {
        after(hopMillis, () -> answer(to));
      }
    }

    private void answer(Partition from) {
      int inFlight = from.ledger.inFlightCount(id);
      boolean moreWaits = from.moreWaits();
      after(hopMillis, () -> shares.readySet(from.index, inFlight, moreWaits));
      if (moreWaits) {
        from.listening.remove(this);
      } else {
        from.listening.add(this);
      }
    }

    void delivered(Partition from, long first, int count) {
      shares.delivered(from.index, count);
      for (long at = first; at < first + count; at++) {
        long offset = at;
        Job job = from.log.get((int) offset);
        worker.deliver(new Message(job, response -> responded(from, offset, response)));
      }
    }

    private void responded(Partition to, long offset, Response response) {
      tell(to, () -> settle(to.ledger, offset, response));
      shares.settling(to.index);
    }

    private void settle(ChannelLedger ledger, long offset, Response response) {
      boolean wasInFlight =
          switch (response) {
            case FIN -> ledger.finish(id, offset);
            case REQ -> Ledgers.requeue(ledger, id, offset, 0, now);
            case TOUCH -> ledger.touch(id, offset, now);
          };
      if (!wasInFlight) {
        ledger.respondedLate(id, response == Response.TOUCH);
      } else if (response == Response.FIN) {
        worker.finished++;
      }
    }
  }
}
