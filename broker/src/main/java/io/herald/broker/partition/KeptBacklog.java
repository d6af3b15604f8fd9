package io.herald.broker.partition;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.WaitingBacklog;
import java.util.Collection;
import java.util.List;

/**
 * Keeps messages for a partition's first durable channel while ephemeral channels come and go. Part
 * of the actor {@link TopicPartition}.
 *
 * <p>As in nsqd, an ephemeral channel receives the backlog that has built up without a channel, and
 * the next one does not receive it again. But the backlog is only lent: the first durable channel
 * starts with the oldest stored message, and until then retention deletes only what an ephemeral
 * channel has consumed:
 *
 * <ul>
 *   <li>The first backlog is always kept, which is a fixed amount.
 *   <li>A later backlog is kept unless an ephemeral channel finishes all of it. Otherwise, each
 *       reconnection would add to the log forever.
 *   <li>Messages that arrive while ephemeral channels exist are kept only if the last of those
 *       channels closes having finished fewer messages than its backlog had.
 * </ul>
 */
final class KeptBacklog {
  /**
   * A backlog that no ephemeral channel has finished yet. After a restart, it just stays kept.
   *
   * @param keptTo what is below this offset stays kept even once the backlog is finished
   */
  private record Loan(long from, long to, long keptTo) {
    boolean isFor(PartitionChannel channel) {
      return channel.name.isEphemeral() && channel.startOffset < to;
    }
  }

  private final PartitionLog log;
  private WaitingBacklog waiting = WaitingBacklog.NONE;
  private Loan loan; // null if there is none
  private boolean hasChanged;
  private boolean isInManifest; // or may be

  KeptBacklog(PartitionLog log) {
    this.log = log;
  }

  void recover(ManifestState manifest) {
    waiting = manifest.waiting().withoutBelow(manifest.droppedTo());
    isInManifest = waiting.isActive();
  }

  boolean isActive() {
    return waiting.isActive();
  }

  OffsetRanges kept() {
    return waiting.kept();
  }

  /** The lowest offset that retention must not delete; Long.MAX_VALUE if there is none. */
  long firstKept() {
    return waiting.firstKept();
  }

  /** The number of kept messages. */
  long count() {
    return kept().isEmpty()
        ? 0
        : kept().without(log.restores().gaps()).without(log.lost()).offsetCount();
  }

  /** Where the first durable channel starts; Long.MAX_VALUE if it is owed nothing. */
  long startOffset() {
    long stored = Math.max(log.firstOffset(), Math.min(firstKept(), log.firstKept()));
    return isActive() ? Math.max(waiting.from(), stored) : Long.MAX_VALUE;
  }

  /** Call this before held messages, which may be none, are released to ephemeral channels. */
  void lend(long from, long to) {
    if (from < to) {
      loan =
          loan == null
              ? new Loan(from, to, kept().isEmpty() ? to : from)
              : new Loan(loan.from, to, loan.keptTo);
    }
    change(waiting.keeping(from, to));
  }

  /** Leaves the backlog to retention if one of these channels has finished it. */
  void noteProgress(Collection<PartitionChannel> channels) {
    if (loan != null
        && channels.stream().anyMatch(each -> loan.isFor(each) && each.finishedTo() >= loan.to)) {
      if (loan.keptTo < loan.to) { // however old it is, it stays for another retention age
        log.cleaner.keepDiscarded(loan.keptTo, () -> {});
      }
      change(waiting.keepingOnlyBelow(loan.keptTo));
      loan = null;
    }
  }

  /**
   * Ends the loan if its last reader has closed without finishing it. If that channel has only had
   * a look, the messages that arrived meanwhile stay kept too.
   *
   * @param finished how many messages it has finished
   */
  void noteClosed(long finished, Collection<PartitionChannel> remaining, long releasedTo) {
    if (loan != null && remaining.stream().noneMatch(loan::isFor)) {
      if (finished < loan.to - loan.from) {
        change(waiting.keeping(loan.to, releasedTo));
      }
      loan = null;
    }
  }

  /** Gives up the messages below an offset, and returns how many of them were kept. */
  long discardBelow(long offset) {
    long before = count();
    change(waiting.withoutBelow(offset));
    loan = loan == null || loan.to <= offset ? null : loan;
    return before - count();
  }

  /** Call this once a durable channel is stored, whose cursor now retains the messages. */
  void handOver() {
    change(WaitingBacklog.NONE);
    loan = null;
  }

  private void change(WaitingBacklog next) {
    hasChanged |= !next.equals(waiting);
    waiting = next;
  }

  /** The events that store the current state. The caller must write them until it succeeds. */
  List<ManifestEvent> events() {
    isInManifest |= isActive();
    hasChanged = false;
    return isInManifest ? List.of(new ManifestEvent.BacklogChanged(waiting)) : List.of();
  }

  /** Stores a change that {@link #events} has not returned yet. */
  void store() {
    List<ManifestEvent> events = hasChanged ? events() : List.of();
    if (!events.isEmpty()) {
      log.persist(
          events,
          () -> {},
          () -> {
            hasChanged = true;
            store();
          });
    }
  }
}
