package io.herald.broker.delivery;

import io.herald.protocol.message.PublishKey;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * The publish keys that a partition remembers, each with the offset of its first message. A key is
 * forgotten after a certain time, or earlier if there are too many; the oldest are forgotten first.
 *
 * <p>Not thread-safe, and without a clock. A key takes about 120 bytes.
 */
public final class KeyWindow {
  /** The result of {@link #find} for an unknown key. */
  public static final long NONE = -1;

  private final long windowMillis; // how long keys are remembered; 0 = they are ignored
  private final int keysMax; // at least 1
  private final LongPredicate mayExpire;
  private Map<PublishKey, First> firsts = new LinkedHashMap<>(); // oldest first
  private int peakSize; // of this map, whose table never shrinks

  private record First(long offset, long millis) {}

  public KeyWindow(long windowMillis, int keysMax) {
    this(windowMillis, keysMax, age -> true);
  }

  /** A window that forgets keys by age only while {@code mayExpire} accepts that age. */
  public KeyWindow(long windowMillis, int keysMax, LongPredicate mayExpire) {
    this.mayExpire = mayExpire;
    this.windowMillis = windowMillis;
    this.keysMax = keysMax;
  }

  public boolean isOn() {
    return windowMillis > 0;
  }

  /** Keys from before this time are forgotten at {@code nowMillis}. */
  public long fromMillis(long nowMillis) {
    return mayExpire.test(windowMillis) ? nowMillis - windowMillis : 0;
  }

  public int keysMax() {
    return isOn() ? keysMax : 0;
  }

  /** The offset of the first message with this key, or {@link #NONE}. */
  public long find(PublishKey key, long nowMillis) {
    First first = firsts.get(key);
    return first == null || first.millis < fromMillis(nowMillis) ? NONE : first.offset;
  }

  /** Adds a key whose first message has been stored. */
  public void remember(PublishKey key, long offset, long millis) {
    if (!isOn()) {
      return;
    }
    firsts.remove(key); // an expired entry may still exist; the new one must be the newest
    firsts.put(key, new First(offset, millis));
    peakSize = Math.max(peakSize, firsts.size());
    if (firsts.size() > keysMax) {
      removeOldest();
    }
  }

  public void forget(long nowMillis) {
    while (!firsts.isEmpty() && oldest().millis < fromMillis(nowMillis)) {
      removeOldest();
    }
    shrink();
  }

  /** Forgets all keys but the newest {@code count}. */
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
