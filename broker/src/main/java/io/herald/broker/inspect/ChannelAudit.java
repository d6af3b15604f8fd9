package io.herald.broker.inspect;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerCounts;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts.Cursor;
import io.herald.broker.inspect.CheckConsistency.Discrepancy;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.StoredCursor;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The message counts of one channel. Most are collected in the channel's actor, and the rest in the
 * partition's actor.
 *
 * @param readableTo the first offset that the channel may not read
 * @param oldestUnfinished all messages below this offset are finished
 * @param isStored whether the channel has any stored state
 */
record ChannelAudit(long readableTo, long oldestUnfinished, boolean isStored, Closing closing) {

  /** Completes the audit with the log end offset and the discrepancies found by the partition. */
  interface Closing {
    ChannelMessageCounts close(long tail, List<Discrepancy> more);
  }

  /** Starts an audit; it completes when the stored cursor has been read. */
  static void begin(ChannelName name, ChannelAccess channel, CompletableFuture<ChannelAudit> done) {
    channel.stored(
        stored -> {
          if (stored.isKnown()) {
            done.complete(of(name, channel, stored));
          } else {
            done.completeExceptionally(
                new BrokerException(
                    Reason.NOT_AVAILABLE, "the cursor of channel " + name + " cannot be read"));
          }
        });
  }

  private static ChannelAudit of(ChannelName name, ChannelAccess channel, StoredCursor stored) {
    LedgerCounts ledger = channel.ledger().view().counts();
    long from = Math.min(channel.startOffset(), ledger.ackFloor());
    Restores restores = channel.restores();
    long finished = finished(ledger, stored, restores, from);
    List<Discrepancy> differences = differences(channel.ledger(), ledger, stored);
    checkTotal(ledger, finished, restores.count(from, ledger.readOffset()), differences);
    long dead = channel.ledger().deadLetteredCount();
    long expired = channel.ledger().expiredCount();
    long skipped = channel.ledger().skippedCount();
    long dropped = channel.ledger().droppedCount();
    long readableTo = channel.readableTo();
    long toSkip = unread(channel, channel.foreign().without(channel.ledger().lost()));
    long cancelled = canceledOrLost(channel);
    return new ChannelAudit(
        readableTo,
        ledger.ackFloor(),
        stored.cursor().isPresent(),
        (tail, more) ->
            new ChannelMessageCounts(
                name,
                from,
                restores.count(from, tail),
                finished - (dead + expired + skipped + dropped) + cancelled,
                dropped,
                restores.count(ledger.readOffset(), readableTo)
                    - cancelled
                    - toSkip
                    + ledger.waiting(),
                ledger.inFlight(),
                ledger.deferred(),
                ledger.deadLettering(),
                dead,
                expired,
                skipped + toSkip,
                restores.count(readableTo, tail),
                cursor(stored),
                Stream.concat(differences.stream(), more.stream()).toList()));
  }

  private static long canceledOrLost(ChannelAccess channel) {
    return channel.ledger().cancelledUnread().within(0, channel.readableTo()).offsetCount()
        + unread(channel, channel.ledger().lost());
  }

  private static long unread(ChannelAccess channel, OffsetRanges offsets) {
    return channel.ledger().unreadWithin(offsets, channel.readableTo()).offsetCount();
  }

  /** Counts the finished messages, from the stored cursor if that is up to date. */
  private static long finished(
      LedgerCounts ledger, StoredCursor stored, Restores restores, long from) {
    if (cursor(stored) != Cursor.CURRENT) {
      long gaps = restores.gaps().within(from, ledger.readOffset()).offsetCount();
      return ledger.finishedFrom(from) - gaps;
    }
    CursorState cursor = stored.cursor().orElseThrow();
    return restores.count(from, cursor.readTo())
        - cursor.unfinished().offsetCount()
        - DeferredSpan.count(cursor.parked());
  }

  private static List<Discrepancy> differences(
      ChannelLedger ledger, LedgerCounts counts, StoredCursor stored) {
    List<Discrepancy> all = new ArrayList<>();
    if (cursor(stored) == Cursor.CURRENT) {
      var retired = stored.cursor().orElseThrow().retired();
      compare("dead-lettered", ledger.deadLetteredCount(), retired.dead().count(), all);
      compare("expired", ledger.expiredCount(), retired.expired().count(), all);
      compare("skipped", ledger.skippedCount(), retired.skipped().count(), all);
      compare("dropped", ledger.droppedCount(), retired.dropped(), all);
    }
    stored
        .cursor()
        .map(cursor -> counts.against(cursor, stored.isCurrent()))
        .orElse(counts.differences())
        .forEach(each -> all.add(Discrepancy.of(each.what(), each.offsets())));
    return all;
  }

  private static void compare(String what, long inMemory, long stored, List<Discrepancy> all) {
    if (inMemory != stored) {
      String both = what + ": " + inMemory + " in memory, but " + stored + " in the stored cursor";
      all.add(new Discrepancy(both, 0, List.of()));
    }
  }

  private static void checkTotal(
      LedgerCounts ledger, long finished, long read, List<Discrepancy> all) {
    long sum =
        finished
            + ledger.waiting()
            + ledger.inFlight()
            + ledger.deferred()
            + ledger.deadLettering();
    if (sum != read) {
      String both = "read: " + sum + " summed over all states, but " + read + " by offsets";
      all.add(new Discrepancy(both, 0, List.of()));
    }
  }

  private static Cursor cursor(StoredCursor stored) {
    if (stored.cursor().isEmpty()) {
      return Cursor.NONE;
    }
    return stored.isCurrent() ? Cursor.CURRENT : Cursor.BEHIND;
  }
}
