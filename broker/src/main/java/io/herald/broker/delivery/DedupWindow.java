package io.herald.broker.delivery;

import io.herald.protocol.message.DedupKey;
import java.util.function.IntSupplier;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;

/**
 * A partition's deduplication keys, each with the offset of its first message. Keys expire after a
 * fixed time. A key that a publisher has chosen is never removed earlier. Of the {@link
 * DedupKey#isAutomatic automatic} keys, the oldest are evicted if there are too many.
 *
 * <p>Not thread-safe, and has no clock.
 */
public final class DedupWindow {
  /** The result of {@link #find} for an unknown key. */
  public static final long NONE = -1;

  /** How long to deduplicate redriven dead letters if deduplication is off for clients. */
  private static final long REDRIVE_WINDOW_MILLIS = 600_000;

  private final LongSupplier configuredMillis;
  private final IntSupplier automaticMax; // at least 1
  private final LongPredicate mayExpire;
  private final DedupTable chosen;
  private final DedupTable automatic;
  private long movedTo;

  /** {@code mayExpire} prevents keys from expiring after a recent clock jump. */
  public DedupWindow(
      LongSupplier windowMillis,
      IntSupplier automaticMax,
      LongPredicate mayExpire,
      long randomSeed) {
    chosen = new DedupTable(randomSeed);
    automatic = new DedupTable(randomSeed);
    this.configuredMillis = windowMillis;
    this.automaticMax = automaticMax;
    this.mayExpire = mayExpire;
  }

  /** Whether clients' publishes are deduplicated. Redriven dead letters always are. */
  public boolean isOn() {
    return configuredMillis.getAsLong() > 0;
  }

  /** Keys older than this time have expired as of {@code nowMillis}. */
  public long fromMillis(long nowMillis) {
    long windowMillis = isOn() ? configuredMillis.getAsLong() : REDRIVE_WINDOW_MILLIS;
    return mayExpire.test(windowMillis) ? nowMillis - windowMillis : 0;
  }

  public int automaticMax() {
    return automaticMax.getAsInt();
  }

  /** The keys that last for the whole window. */
  public DedupTable chosen() {
    return chosen;
  }

  /** The keys that may be evicted. */
  public DedupTable automatic() {
    return automatic;
  }

  /** The offset of the first message with this key, or {@link #NONE}. */
  public long find(DedupKey key, long nowMillis) {
    long fromMillis = fromMillis(nowMillis);
    long offset = automatic.find(key, fromMillis);
    return offset == NONE ? chosen.find(key, fromMillis) : offset;
  }

  /** Adds a key whose first message has been stored, unless a later one of its kind is known. */
  public void add(DedupKey key, long offset, long millis) {
    DedupTable table = key.isAutomatic() ? automatic : chosen;
    if (offset >= table.endOffset()) {
      table.add(key, offset, millis);
      automatic.keepNewest(automaticMax());
    }
  }

  public void evict(long nowMillis) {
    long fromMillis = fromMillis(nowMillis);
    chosen.removeBefore(fromMillis);
    automatic.removeBefore(fromMillis);
  }

  /** Forgets the keys from an offset on, because the log has lost their messages. */
  public void removeFrom(long offset) {
    chosen.removeFrom(offset);
    automatic.removeFrom(offset);
  }

  public void changeTimes(LongUnaryOperator change) {
    chosen.changeTimes(change);
    automatic.changeTimes(change);
  }

  /** Notes that the keys below an offset are stored outside the open segment. */
  public void movedTo(long offset) {
    movedTo = offset;
  }

  /** The offset below which the open segment need not store keys; at most {@code end}. */
  public long keptFrom(long end) {
    long oldest = Math.min(chosen.firstOffset(end), automatic.firstOffset(end));
    return Math.min(end, Math.max(movedTo, oldest));
  }

  public int size() {
    return chosen.size() + automatic.size();
  }
}
