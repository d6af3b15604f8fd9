package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Delivers suspects ({@link Losses}) in groups no larger than theirs, so that a message that
 * crashes its consumer is found without failing the others.
 *
 * <p>Busy connections never have that few messages in flight. While suspects wait, some connections
 * are therefore <em>held</em>, and get no other messages: as many as the suspects need, but at most
 * half. Another connection takes suspects only if it has nothing else to do, and keeps half of the
 * group free for new messages.
 *
 * <p>A group of one must be alone in all partitions. The connection is <em>reserved</em> for that:
 * it drains its other partitions, and then confirms the reservation.
 */
public final class Isolation {
  /** The reservation number that stands for none. */
  public static final long NONE = 0;

  /** The choice is made again in each round, so a long job does not keep suspects waiting. */
  private static final Comparator<ConsumerShare> SOONEST_FREE =
      Comparator.<ConsumerShare, Boolean>comparing(each -> each.answers.isBehind())
          .thenComparingInt(each -> each.inFlight + (each.answers.isBusyElsewhere ? 1 : 0))
          .thenComparing(each -> !each.isHeld)
          .thenComparingInt(each -> each.slot);

  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final NavigableMap<Integer, SetAside> suspects;
  private final Dispatcher dispatcher;
  private final Map<Long, ConsumerShare> fetching = new LinkedHashMap<>(); // by offset
  private List<ConsumerShare> held = new ArrayList<>();
  private long lastReservation;
  private boolean areOthersWaiting;
  boolean isStale; // whether revise must be called without waiting for an event

  Isolation(UnfinishedMessages messages, Redeliveries redeliveries, Dispatcher dispatcher) {
    this.messages = messages;
    this.redeliveries = redeliveries;
    this.suspects = redeliveries.suspects;
    this.dispatcher = dispatcher;
  }

  /** The numbers of the current reservations, by consumer ID. Numbers are never reused. */
  public Map<Long, Long> reservations() {
    return held.isEmpty()
        ? Map.of()
        : held.stream()
            .filter(each -> each.reservation != NONE)
            .collect(Collectors.toMap(each -> each.id, each -> each.reservation));
  }

  /** Records that a reserved consumer has nothing in flight from other partitions. */
  public void confirm(long consumer, long reservation) {
    ConsumerShare share = dispatcher.find(consumer);
    share.isConfirmed |= reservation != NONE && reservation == share.reservation;
  }

  public int waitingCount() {
    return suspects.isEmpty() ? 0 : suspects.values().stream().mapToInt(SetAside::size).sum();
  }

  /** Whether this consumer would get a waiting suspect if its ready count were higher. */
  public boolean isAnyFor(long consumer) {
    ConsumerShare share = dispatcher.find(consumer);
    return share.isHeld ? nextGroup(share) > 0 : nextGroup(share) > 1 && !areOthersWaiting;
  }

  /** Holds and releases connections. */
  void revise(boolean isPaused, boolean isNewWaiting) {
    isStale = false;
    if (held.isEmpty() && fetching.isEmpty() && suspects.isEmpty()) {
      return;
    }
    fetching.keySet().removeIf(offset -> messages.state(messages.find(offset)) != FETCHING);
    if (!fetching.isEmpty()) {
      return;
    }
    areOthersWaiting = redeliveries.isFirstDeliveryWaiting(isNewWaiting);
    List<ConsumerShare> next = new ArrayList<>();
    held.stream().filter(each -> isPresent(each) && each.hasSuspects()).forEach(next::add);
    List<ConsumerShare> ready = dispatcher.consumers().stream().filter(Isolation::isReady).toList();
    long allowed = Math.max(1, ready.size() / 2) - next.stream().filter(Isolation::isReady).count();
    double needed =
        suspects.keySet().stream()
            .mapToDouble(group -> suspects.get(group).size() * 1.0 / group)
            .sum();
    next.addAll(
        ready.stream()
            .filter(each -> !next.contains(each) && nextGroup(each) > 0)
            .sorted(SOONEST_FREE)
            .limit(isPaused ? 0 : Math.max(0, Math.min(allowed, (long) Math.ceil(needed))))
            .toList());
    Stream.concat(held.stream(), next.stream()).forEach(each -> hold(each, next.contains(each)));
    held = next;
  }

  private boolean isPresent(ConsumerShare consumer) {
    return consumer.equals(dispatcher.find(consumer.id));
  }

  private static boolean isReady(ConsumerShare consumer) {
    return consumer.readyCount > 0 || consumer.isReadyElsewhere;
  }

  private void hold(ConsumerShare consumer, boolean isHeld) {
    consumer.isHeld = isHeld;
    int group = isHeld ? nextGroup(consumer) : 0;
    dispatcher.withhold(consumer, group > 0);
    if (!isHeld || (group != 1 && consumer.groupMax != 1)) {
      consumer.reservation = NONE;
      consumer.isConfirmed = false;
    } else if (consumer.reservation == NONE) {
      consumer.reservation = ++lastReservation;
    }
  }

  /** Small groups need a held connection, so the others start with the large ones. */
  private int nextGroup(ConsumerShare consumer) {
    return (consumer.isHeld ? suspects : suspects.descendingMap())
        .keySet().stream()
            .filter(group -> suspects.get(group).isAny(consumer.filter))
            .findFirst()
            .orElse(0);
  }

  /** How many suspects with this group size a consumer can receive now. */
  private int room(ConsumerShare consumer, int group) {
    if (consumer.isOutputFull || (group == 1 && !consumer.isConfirmed)) {
      return 0;
    }
    int size = Math.min(group, consumer.groupMax);
    int most = consumer.isHeld ? size : areOthersWaiting ? 0 : size / 2;
    return Math.min(most, consumer.readyCount) - consumer.inFlight;
  }

  /** Takes up to {@code max} suspects for fetching, which consumers can receive now. */
  long[] take(int max) {
    if (!fetching.isEmpty() || waitingCount() == 0) {
      return Redeliveries.NOTHING;
    }
    dispatcher.consumers().stream()
        .sorted(Comparator.comparing(each -> !each.isHeld))
        .forEach(each -> takeFor(each, max));
    isStale |= !fetching.isEmpty();
    return redeliveries.fetching(fetching.keySet().stream().mapToLong(Long::longValue).toArray());
  }

  private void takeFor(ConsumerShare consumer, int max) {
    int group = nextGroup(consumer);
    int count = Math.min(room(consumer, group), max - fetching.size());
    if (count > 0) {
      for (long offset : suspects.get(group).take(count, it -> it == consumer.filter ? count : 0)) {
        fetching.put(offset, consumer);
      }
    }
  }

  /** Counts a fetched suspect as in flight and returns its consumer; null if it must wait. */
  ConsumerShare pick(long offset, int group, long wanted) {
    ConsumerShare consumer = fetching.get(offset);
    isStale = true;
    if (consumer == null
        || !isPresent(consumer)
        || room(consumer, group) <= 0
        || (wanted >> consumer.filter & 1) == 0) {
      return null;
    }
    dispatcher.countSuspect(consumer, group, 1);
    dispatcher.delivered(consumer, 1);
    return consumer;
  }

  /** Ends the wait for a fetch, because the message has arrived or cannot be read. */
  void fetchEnded(long offset) {
    fetching.remove(offset);
  }
}
