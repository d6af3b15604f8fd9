package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.BLOCKED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEAD_LETTERING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING_FOR_KEY;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A channel's message counts by state, from a scan of every unfinished message, and any
 * discrepancies with its queues, counters and consumers.
 *
 * @param ackFloor all messages below this offset are finished
 * @param readOffset the next unread offset
 * @param unfinished the unfinished messages between these two offsets, except parked ones
 * @param parked deferred messages that wait in the log; {@code deferred} includes them
 * @param waiting messages waiting for redelivery or for their key, being fetched, or blocked
 */
public record LedgerCounts(
    long ackFloor,
    long readOffset,
    OffsetRanges unfinished,
    long parked,
    long inFlight,
    long waiting,
    long deferred,
    long deadLettering,
    List<Difference> differences) {

  /** Counts the finished messages from {@code startOffset}, which must be at most the ack floor. */
  public long finishedFrom(long startOffset) {
    return readOffset - startOffset - unfinished.offsetCount() - parked;
  }

  /**
   * All discrepancies, including those between the state in memory and the stored cursor.
   *
   * @param isFlushed false if the cursor may lack recently finished messages
   */
  public List<Difference> against(CursorState cursor, boolean isFlushed) {
    long to = Math.max(readOffset, cursor.readTo());
    OffsetRanges here = unfinished.union(OffsetRanges.of(readOffset, to));
    OffsetRanges stored = cursor.unfinished().union(OffsetRanges.of(cursor.readTo(), to));
    List<Difference> all = new ArrayList<>(differences);
    OffsetRanges loadable = isFlushed ? OffsetRanges.EMPTY : DeferredSpan.offsets(cursor.parked());
    note(all, "not finished, but stored as finished", here.without(stored).without(loadable));
    if (isFlushed) {
      note(all, "finished, but not stored as finished", stored.without(here));
    }
    return all;
  }

  static void note(List<Difference> differences, String what, OffsetRanges offsets) {
    if (!offsets.isEmpty()) {
      differences.add(new Difference(what, offsets));
    }
  }

  /** A discrepancy and the affected messages; {@code offsets} is empty if only counts differ. */
  public record Difference(String what, OffsetRanges offsets) {}

  /** Checks every unfinished message against the queues, counters and consumers. */
  static final class Audit {
    private final ChannelLedger ledger;

    private final OffsetRanges.Builder unfinished = new OffsetRanges.Builder(16);
    private final OffsetRanges.Builder waiting = new OffsetRanges.Builder(16);
    private final OffsetRanges.Builder deferred = new OffsetRanges.Builder(16);
    private final OffsetRanges.Builder strays = new OffsetRanges.Builder(0);
    private final List<Difference> differences = new ArrayList<>();
    private final int[] inFlightTo; // indexed like the dispatcher's consumers
    private long fetching;
    private long stalled; // messages that the ordering of their key keeps from being delivered
    private long inFlight;
    private final OffsetRanges.Builder spent = new OffsetRanges.Builder(16);
    private long deadLettering;

    Audit(ChannelLedger ledger) {
      this.ledger = ledger;
      this.inFlightTo = new int[ledger.dispatcher.slotCount()];
    }

    LedgerCounts counts() {
      ledger.messages.forEach(this::walk);
      OffsetRanges all = unfinished.build();
      OffsetRanges waits = waiting.build();
      OffsetRanges later = deferred.build();
      note(differences, "in flight with a consumer that has disconnected", strays.build());
      compare("waiting", waits, ledger.redeliveries.firstWaiting(Integer.MAX_VALUE));
      compare("deferred", later, ledger.redeliveries.deferred.all());
      OffsetRanges toDeadLetter = spent.build();
      compare("awaiting dead-lettering", toDeadLetter, ledger.deadLetters.first(Integer.MAX_VALUE));
      compare("being dead-lettered", deadLettering, ledger.deadLetters.inProgress());
      compare("unfinished", all.offsetCount(), ledger.messages.count());
      compare("being fetched", fetching, ledger.messages.count(FETCHING));
      compare("in flight", inFlight, ledger.window.count());
      for (int slot = 0; slot < inFlightTo.length; slot++) {
        ConsumerShare consumer = ledger.dispatcher.at(slot);
        if (consumer != null) {
          compare("in flight with consumer " + consumer.id, inFlightTo[slot], consumer.inFlight);
        }
      }
      long floor = ledger.messages.floor();
      compare(
          "first unfinished offset", all.isEmpty() ? ledger.messages.end() : all.start(0), floor);
      OffsetRanges slotless = ledger.order.waiting.within(OffsetRanges.of(0, Long.MAX_VALUE));
      OffsetRanges both = all.union(slotless);
      compare("read", both.offsetCount(), all.offsetCount() + ledger.order.waiting.size());
      stalled += slotless.offsetCount();
      compare("blocked or waiting for a key", stalled, ledger.order.stalledCount());
      long waitingCount = waits.offsetCount() + fetching + stalled;
      return new LedgerCounts(
          ledger.ackFloor(),
          ledger.messages.end(),
          both,
          ledger.parked.count(),
          inFlight,
          waitingCount,
          later.offsetCount() + ledger.parked.count(),
          toDeadLetter.offsetCount() + deadLettering,
          List.copyOf(differences));
    }

    private void walk(long offset, MessageSlots slots, int i) {
      unfinished.append(offset, offset + 1);
      switch (slots.state[i]) {
        case WAITING -> waiting.append(offset, offset + 1);
        case DEFERRED -> deferred.append(offset, offset + 1);
        case SPENT -> spent.append(offset, offset + 1);
        case FETCHING -> fetching++;
        case BLOCKED, WAITING_FOR_KEY -> stalled++;
        case DEAD_LETTERING -> deadLettering++;
        case IN_FLIGHT -> {
          inFlight++;
          int consumer = slots.consumer[i];
          if (consumer < 0
              || consumer >= inFlightTo.length
              || ledger.dispatcher.at(consumer) == null) {
            strays.append(offset, offset + 1);
          } else {
            inFlightTo[consumer]++;
          }
        }
        default -> throw new AssertionError("state " + slots.state[i]);
      }
    }

    private void compare(String state, OffsetRanges walked, long[] queued) {
      Arrays.sort(queued);
      OffsetRanges.Builder inQueue = new OffsetRanges.Builder(16);
      OffsetRanges.Builder twice = new OffsetRanges.Builder(0);
      for (int i = 0; i < queued.length; i++) {
        inQueue.append(queued[i], queued[i] + 1);
        if (i > 0 && queued[i] == queued[i - 1]) {
          twice.append(queued[i], queued[i] + 1);
        }
      }
      OffsetRanges queue = inQueue.build();
      note(differences, state + ", but not queued", walked.without(queue));
      note(differences, "queued, but not " + state, queue.without(walked));
      note(differences, state + ", and queued twice", twice.build());
    }

    private void compare(String what, long found, long counted) {
      if (found != counted) {
        differences.add(
            new Difference(what + ": " + found + ", counted as " + counted, OffsetRanges.EMPTY));
      }
    }
  }
}
