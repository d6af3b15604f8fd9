package io.herald.broker.inspect;

import io.herald.broker.delivery.LedgerCounts;
import io.herald.broker.delivery.LedgerCounts.Difference;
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

/**
 * The message counts of one channel. Most are collected in the channel's actor, and the rest in the
 * partition's actor.
 *
 * @param readableTo the first offset that the channel may not read
 * @param oldestUnfinished all messages below this offset are finished
 * @param isStored whether the channel has any stored state
 */
record ChannelAudit(long readableTo, long oldestUnfinished, boolean isStored, Closing closing) {

  /**
   * Builds the channel's final counts from what only the partition knows: its end offset, and any
   * discrepancies between the channel and the log.
   */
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
    long finished =
        ledger.finishedFrom(from) - restores.gaps().within(from, ledger.readOffset()).offsetCount();
    long dead = channel.ledger().deadLetteredCount();
    long expired = channel.ledger().expiredCount();
    long skipped = channel.ledger().skippedCount();
    long dropped = channel.ledger().droppedCount();
    List<Difference> found = ledger.differences();
    List<Discrepancy> differences = new ArrayList<>();
    if (stored.cursor().isPresent()) {
      CursorState cursor = stored.cursor().get();
      found = ledger.against(cursor, stored.isCurrent());
      if (stored.isCurrent()) {
        finished =
            restores.count(from, cursor.readTo())
                - cursor.unfinished().offsetCount()
                - DeferredSpan.count(cursor.parked());
        compare("dead-lettered", dead, cursor.retired().dead().count(), differences);
        compare("expired", expired, cursor.retired().expired().count(), differences);
        compare("skipped", skipped, cursor.retired().skipped().count(), differences);
        compare("dropped", dropped, cursor.retired().dropped(), differences);
      }
    }
    long retired = dead + expired + skipped + dropped;
    long byClients = finished - retired;
    long unfinished =
        ledger.waiting() + ledger.inFlight() + ledger.deferred() + ledger.deadLettering();
    found.forEach(each -> differences.add(difference(each)));
    compare("read", finished + unfinished, restores.count(from, ledger.readOffset()), differences);

    long readableTo = channel.readableTo();
    long lost = channel.ledger().unreadWithin(channel.ledger().lost(), readableTo).offsetCount();
    long cancelled = channel.ledger().cancelledUnread().headSet(readableTo).size() + lost;
    return new ChannelAudit(
        readableTo,
        ledger.ackFloor(),
        stored.cursor().isPresent(),
        (tail, more) -> {
          differences.addAll(more);
          return new ChannelMessageCounts(
              name,
              from,
              restores.count(from, tail),
              byClients + cancelled,
              dropped,
              restores.count(ledger.readOffset(), readableTo) - cancelled + ledger.waiting(),
              ledger.inFlight(),
              ledger.deferred(),
              ledger.deadLettering(),
              dead,
              expired,
              skipped,
              restores.count(readableTo, tail),
              cursor(stored),
              differences);
        });
  }

  private static void compare(String what, long here, long stored, List<Discrepancy> differences) {
    if (here != stored) {
      String both = what + ": " + here + " by message state, but " + stored + " by the counters";
      differences.add(new Discrepancy(both, 0, List.of()));
    }
  }

  private static Cursor cursor(StoredCursor stored) {
    if (stored.cursor().isEmpty()) {
      return Cursor.NONE;
    }
    return stored.isCurrent() ? Cursor.CURRENT : Cursor.BEHIND;
  }

  private static Discrepancy difference(Difference found) {
    OffsetRanges offsets = found.offsets();
    List<String> ranges = new ArrayList<>();
    for (int n = 0; n < Math.min(offsets.rangeCount(), Discrepancy.RANGES_MAX); n++) {
      ranges.add(Discrepancy.range(offsets.start(n), offsets.end(n)));
    }
    return new Discrepancy(found.what(), offsets.offsetCount(), ranges);
  }
}
