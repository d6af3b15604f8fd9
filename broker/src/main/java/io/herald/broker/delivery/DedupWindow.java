package io.herald.broker.delivery;

import io.herald.protocol.message.DedupKey;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * A partition's deduplication keys, each with the offset of its first message. Keys expire after a
 * fixed time, and the oldest are evicted early if there are too many.
 *
 * <p>Not thread-safe, and has no clock. A key uses about 120 bytes.
 */
public final class DedupWindow {
  /** The result of {@link #find} for an unknown key. */
  public static final long NONE = -1;

  /** How long to deduplicate redriven dead letters if deduplication is off for clients. */
  private static final long REDRIVE_WINDOW_MILLIS = 600_000;

  private final LongSupplier configuredMillis;
  private final IntSupplier keysMax; // at least 1
  private final LongPredicate mayExpire;
  private Map<DedupKey, First> firsts = new LinkedHashMap<>(); // oldest first
  private int peakSize; // peak size of the map, whose table never shrinks

  private record First(long offset, long millis) {}

  /** {@code mayExpire} prevents keys from expiring after a recent clock jump. */
  public DedupWindow(long windowMillis, int keysMax, LongPredicate mayExpire) {
    this(() -> windowMillis, () -> keysMax, mayExpire);
  }

  public DedupWindow(LongSupplier windowMillis, IntSupplier keysMax, LongPredicate mayExpire) {
    this.configuredMillis = windowMillis;
    this.keysMax = keysMax;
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

  public int keysMax() {
    return keysMax.getAsInt();
  }

  /** The offset of the first message with this key, or {@link #NONE}. */
  public long find(DedupKey key, long nowMillis) {
    First first = firsts.get(key);
    return first == null || first.millis < fromMillis(nowMillis) ? NONE : first.offset;
  }

  /** Adds a key whose first message has been stored. */
  public void add(DedupKey key, long offset, long millis) {

    firsts.remove(key); // remove any expired entry, so that the key moves to the end
    firsts.put(key, new First(offset, millis));
    peakSize = Math.max(peakSize, firsts.size());
    while (firsts.size() > keysMax()) {
      removeOldest();
    }
  }

  public void evict(long nowMillis) {
    while (!firsts.isEmpty() && oldest().millis < fromMillis(nowMillis)) {
      removeOldest();
    }
    shrink();
  }

  public void keepNewest(int count) {
    while (firsts.size() > count) {
      removeOldest();
    }
    shrink();
  }

  private void shrink() {
    if (firsts.size() < peakSize / 8) {
      firsts = new LinkedHashMap<>(firsts);
      peakSize = firsts.size();
    }
  }

  public void clear() {
    firsts.clear();
  }

  /** The smallest offset in the window; {@code end} if it is empty. */
  public long keptFrom(long end) {
    return firsts.isEmpty() ? end : oldest().offset;
  }

  public int size() {
    return firsts.size();
  }

  private First oldest() {
    return firsts.values().iterator().next();
  }

  private void removeOldest() {
    Iterator<First> oldestFirst = firsts.values().iterator();
    oldestFirst.next();
    oldestFirst.remove();
  }
}
