package io.herald.multijvm;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Checks the deliveries of one channel against what was published, across repeated kills of the
 * node. Times are epoch milliseconds from the same clock as the node's.
 *
 * <p>A kill may undo a FIN, a requeue or an attempt increment from the preceding {@link #FLUSH}.
 * Older changes and acknowledged publishes must never be undone.
 */
final class DeliveryLedger {
  /** Longer than a node takes to write its cursors to disk. */
  static final Duration FLUSH = Duration.ofMillis(1500);

  /** The node counts whole milliseconds. */
  private static final long CLOCK_GRAIN = 2;

  private final PublishLedger published;
  private final Map<Long, History> histories = new ConcurrentHashMap<>();
  private final Queue<String> violations = new ConcurrentLinkedQueue<>();
  private final AtomicLong deliveries = new AtomicLong();
  private final AtomicInteger life = new AtomicInteger();

  DeliveryLedger(PublishLedger published) {
    this.published = published;
  }

  private static final class History {
    int life = -1;
    int attempt;
    long deliveredAt;
    long finishedAt;
    long notBefore;
    int durableAttempt;
    boolean durablyFinished;
  }

  /**
   * Records a delivery.
   *
   * @param dueAt the requested delivery time; 0 for immediate delivery
   */
  void delivered(long id, int attempt, long dueAt, long now) {
    deliveries.incrementAndGet();
    History history = histories.computeIfAbsent(id, any -> new History());
    synchronized (history) {
      if (now + CLOCK_GRAIN < dueAt) {
        violations.add(id + " came " + (dueAt - now) + " ms before its deferral ended");
      }
      if (history.life == life.get()) {
        checkRedelivery(id, attempt, now, history);
      } else {
        checkDurable(id, attempt, history);
      }
      history.life = life.get();
      history.attempt = attempt;
      history.deliveredAt = now;
      history.finishedAt = 0;
      history.notBefore = 0;
    }
  }

  private void checkRedelivery(long id, int attempt, long now, History history) {
    if (history.finishedAt > 0) {
      violations.add(id + " came again after FIN in the same life");
    }
    if (attempt != history.attempt + 1) {
      violations.add(id + ": attempt " + attempt + " after " + history.attempt);
    }
    if (now + CLOCK_GRAIN < history.notBefore) {
      violations.add(id + " came " + (history.notBefore - now) + " ms before its REQ delay ended");
    }
  }

  private void checkDurable(long id, int attempt, History history) {
    if (history.durablyFinished) {
      violations.add(id + " was finished long before a kill and came again");
    }
    if (attempt < Math.max(1, history.durableAttempt)) {
      violations.add(
          id
              + ": attempt "
              + attempt
              + " although "
              + history.durableAttempt
              + " was reached long before a kill");
    }
  }

  /** FIN is about to be sent. */
  void finished(long id, long now) {
    History history = histories.get(id);
    synchronized (history) {
      history.finishedAt = now;
    }
  }

  /** REQ is about to be sent. */
  void requeued(long id, long delayMillis, long now) {
    History history = histories.get(id);
    synchronized (history) {
      history.notBefore = now + delayMillis;
    }
  }

  /** The node rejected a FIN, REQ or TOUCH for a message that the consumer held. */
  void refused(String error) {
    violations.add(error);
  }

  /** The node is about to be killed. */
  void killed(long now) {
    long flushed = now - FLUSH.toMillis();
    for (History history : histories.values()) {
      synchronized (history) {
        if (history.life == life.get() && history.deliveredAt < flushed) {
          history.durableAttempt = Math.max(history.durableAttempt, history.attempt);
          history.durablyFinished |= history.finishedAt > 0 && history.finishedAt < flushed;
        }
      }
    }
    life.incrementAndGet();
  }

  /** Messages that were acknowledged but never delivered. */
  Set<Long> lost() {
    Set<Long> lost = new TreeSet<>(published.acknowledged());
    lost.removeAll(histories.keySet());
    return lost;
  }

  /** Messages that were delivered but never published. */
  Set<Long> unexpected() {
    Set<Long> unexpected = new TreeSet<>(histories.keySet());
    unexpected.removeAll(published.attempted());
    return unexpected;
  }

  /** The number of redeliveries. A requeue causes one, and a kill may cause more. */
  long duplicates() {
    return deliveries.get() - histories.size();
  }

  /** The number of distinct messages delivered. */
  int received() {
    return histories.size();
  }

  /** Deliveries that were early, followed a FIN, or had the wrong attempt count. */
  List<String> violations() {
    return List.copyOf(violations);
  }
}
