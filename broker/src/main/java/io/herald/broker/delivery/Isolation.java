package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import java.time.Duration;
import java.util.Comparator;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * Retries suspects ({@link Strikes}) one at a time, so that a message that crashes its consumer
 * does not use up the attempts of those that were in flight with it.
 *
 * <p>While suspects wait, one consumer is <em>reserved</em> and gets no other messages. Its
 * connection drains its other partitions and then confirms the reservation.
 *
 * <pre>
 *   reserved ──confirmed, nothing in flight──► fetching ──► in flight ──► next suspect, or released
 * </pre>
 *
 * <p>A reservation costs throughput, so other messages get as much time as the suspects have taken.
 * Suspects that have attempts to spare are cleared if isolating them takes too long.
 */
public final class Isolation {
  /** The reservation number that stands for none. */
  public static final long NONE = 0;

  /** Suspects are cleared after this much time. After an outage, there can be thousands. */
  static final long TOTAL_MILLIS = Duration.ofMinutes(5).toMillis();

  /** After this much time, other messages get their turn once the current suspect has ended. */
  static final long TURN_MILLIS = 1000;

  static final long DRAIN_MILLIS = 1000;

  private static final int REPLACEMENTS_MAX = 20;
  private static final long NO_OFFSET = -1;

  private static final Comparator<ConsumerShare> BEST_FIRST =
      Comparator.<ConsumerShare, SlowConsumers.Client>comparing(
              each -> each.client, SlowConsumers.Client::compareFailures)
          .thenComparingInt(each -> each.inFlight)
          .thenComparingInt(each -> each.slot);

  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final Dispatcher dispatcher;
  private ConsumerShare reserved; // null = none
  private long number;
  private boolean isConfirmed;
  private boolean hasSuspect; // whether the reserved consumer's in-flight message is a suspect
  private long fetched = NO_OFFSET;
  private long revisedMillis;
  private long totalMillis; // with a reservation, since no suspect was waiting
  private long turnMillis; // the same, since other messages last had a turn
  private long othersFirstUntilMillis;
  private long othersFirstUntilCount; // of first deliveries
  private long replaceAtMillis; // if the reserved consumer has not drained, and another is idle
  private long clearAtMillis; // if it has not drained even then, because it has a long job
  private int replacements; // since the last delivery

  Isolation(UnfinishedMessages messages, Redeliveries redeliveries, Dispatcher dispatcher) {
    this.messages = messages;
    this.redeliveries = redeliveries;
    this.dispatcher = dispatcher;
  }

  /** The number of the current reservation, or {@link #NONE}. Numbers are never reused. */
  public long reservation() {
    return reserved == null ? NONE : number;
  }

  /** The ID of the reserved consumer. There must be a reservation. */
  public long consumer() {
    return reserved.id;
  }

  /** Records that the reserved consumer has nothing in flight from other partitions. */
  public void confirm(long reservation) {
    isConfirmed |= reservation == number;
  }

  /** The number of suspects that wait for the reserved consumer. */
  public int waitingCount() {
    return redeliveries.suspects.size();
  }

  /** Reserves, replaces or releases a consumer. */
  void revise(long now, boolean isPaused, boolean isNewWaiting) {
    long elapsed = reserved == null ? 0 : Math.max(0, now - revisedMillis);
    totalMillis += elapsed;
    turnMillis += elapsed;
    revisedMillis = now;
    if ((hasSuspect && reserved.inFlight > 0) || isFetching()) {
      return;
    }
    boolean hasJustFailed = hasSuspect && reserved.client.hasFailed();
    deliveryEnded();
    if (totalMillis >= TOTAL_MILLIS || (reserved != null && now >= clearAtMillis)) {
      redeliveries.clearSuspects();
      totalMillis = 0;
      clearAtMillis = Long.MAX_VALUE;
    }
    if (waitingCount() == 0) {
      totalMillis = 0;
      reserve(null);
    } else if (isPaused || mustYield(now, isNewWaiting)) {
      reserve(null);
    } else if (reserved == null || hasJustFailed || !isEligible(reserved)) {
      reserve(best(any -> true));
    } else if (now >= replaceAtMillis && !isReady()) {
      replaceIfAnotherIsIdle();
    }
    othersFirstUntilCount = reserved == null ? othersFirstUntilCount : 0; // a drain is not undone
  }

  private void deliveryEnded() {
    if (!hasSuspect) {
      return;
    }
    hasSuspect = false;
    if (messages.state(messages.find(reserved.silence.suspect)) != FINISHED) {
      // As after any failed redelivery, other messages go first, so that a backoff can end.
      othersFirstUntilCount = redeliveries.firstDeliveries() + Redeliveries.OTHERS_PER_FAILURE;
    }
    reserved.silence.ended(reserved.client.isSilent(), reserved.msgTimeoutMillis, revisedMillis);
    if (turnMillis >= TURN_MILLIS) {
      othersFirstUntilMillis = revisedMillis + turnMillis;
      turnMillis = 0;
    }
  }

  private boolean mustYield(long now, boolean isNewWaiting) {
    boolean isFirstWaiting = redeliveries.isFirstDeliveryWaiting(isNewWaiting) || isFirstAside();
    return (isFirstWaiting && redeliveries.firstDeliveries() < othersFirstUntilCount)
        || (now < othersFirstUntilMillis
            && (isFirstWaiting || redeliveries.isOrdinaryRetryWaiting()));
  }

  /** Whether a consumer that could be reserved has healthy messages set aside for its filter. */
  private boolean isFirstAside() {
    return dispatcher.isFiltering()
        && dispatcher.consumers().stream()
            .anyMatch(each -> redeliveries.isFirstDeliveryAside(each.filter) && isEligible(each));
  }

  /**
   * A long job must not hold up the suspects. But a consumer that looks idle may be busy in another
   * partition, so each replacement gets twice the time, until one of them has drained.
   */
  private void replaceIfAnotherIsIdle() {
    ConsumerShare idle =
        best(each -> each != reserved && each.inFlight == 0 && each.readyCount > 0);
    if (idle != null) {
      replacements = Math.min(replacements + 1, REPLACEMENTS_MAX);
      reserve(idle);
    }
  }

  private boolean isFetching() {
    return fetched != NO_OFFSET && messages.state(messages.find(fetched)) == FETCHING;
  }

  private ConsumerShare best(Predicate<ConsumerShare> condition) {
    return dispatcher.consumers().stream()
        .filter(condition.and(this::isEligible))
        .min(BEST_FIRST)
        .orElse(null);
  }

  private boolean isEligible(ConsumerShare consumer) {
    return (consumer.readyCount > 0 || consumer.isReadyElsewhere)
        && redeliveries.suspects.isAny(consumer.filter)
        && !mayBeHung(consumer, redeliveries.suspects.peek(consumer.filter));
  }

  /** Whether an earlier message may still block a consumer, and would cost this last attempt. */
  private boolean mayBeHung(ConsumerShare consumer, long offset) {
    return consumer.client.isSilent()
        && consumer.silence.spares(offset, revisedMillis)
        && redeliveries.isLastForChannelOrClient(messages.find(offset));
  }

  private void reserve(ConsumerShare consumer) {
    if (consumer == reserved) {
      return;
    }
    if (reserved != null) {
      dispatcher.reserve(reserved, false);
    }
    if (consumer != null) {
      dispatcher.reserve(consumer, true);
      number++;
      replaceAtMillis = revisedMillis + (DRAIN_MILLIS << replacements);
      clearAtMillis = revisedMillis + consumer.msgTimeoutMillis;
    }
    reserved = consumer;
    isConfirmed = false;
    hasSuspect = false;
    fetched = NO_OFFSET;
  }

  void consumerLeft(ConsumerShare consumer) {
    if (consumer == reserved) {
      deliveryEnded();
      reserve(null);
    }
  }

  /** When to call {@link #revise}; Long.MAX_VALUE if only an event can change its result. */
  long nextWakeMillis() {
    if (waitingCount() == 0 || hasSuspect || isFetching()) {
      return Long.MAX_VALUE;
    }
    LongStream times =
        reserved != null
            ? LongStream.of(replaceAtMillis, clearAtMillis)
            : LongStream.concat(
                LongStream.of(othersFirstUntilMillis),
                dispatcher.consumers().stream().mapToLong(each -> each.silence.untilMillis()));
    return times.filter(time -> time > revisedMillis).min().orElse(Long.MAX_VALUE);
  }

  /** Takes the next suspect for fetching, if the reserved consumer can receive it now. */
  long[] take() {
    if (!isReady() || isFetching() || hasSuspect) {
      return Redeliveries.NOTHING;
    }
    long[] taken = redeliveries.takeSuspect(reserved.filter);
    fetched = taken.length == 0 ? NO_OFFSET : taken[0];
    return taken;
  }

  private boolean isReady() {
    return reserved != null
        && isConfirmed
        && reserved.inFlight == 0
        && reserved.readyCount > 0
        && !reserved.isOutputFull;
  }

  /** Counts a fetched suspect as in flight and returns its consumer; null if it must wait. */
  ConsumerShare pick(long offset, long wanted) {
    if (offset != fetched || !isReady() || (wanted >> reserved.filter & 1) == 0) {
      return null;
    }
    hasSuspect = true;
    reserved.silence.suspect = offset;
    clearAtMillis = Long.MAX_VALUE;
    replacements = 0;
    dispatcher.delivered(reserved, 1);
    return reserved;
  }

  /** Ends the wait for a fetch, because the message has arrived or cannot be read. */
  void fetchEnded(long offset) {
    fetched = offset == fetched ? NO_OFFSET : fetched;
  }
}
