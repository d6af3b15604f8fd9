package io.herald.persistence.cursor;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Why messages block their ordering keys, by offset. Immutable and bounded: once it is full,
 * further reasons are left out. Since data format 9.
 */
public record BlockedReasons(SortedMap<Long, String> byOffset) {
  public static final BlockedReasons NONE = new BlockedReasons(Collections.emptySortedMap());

  /** The due time that marks a message as blocked in {@link PendingMessages}. */
  public static final long BLOCKED_DUE_MILLIS = 1;

  private static final int CHARACTERS_MAX = 256 << 10;
  private static final int ENTRY_CHARACTERS = 32;

  /** The first of these reasons that fit. */
  public static BlockedReasons of(Map<Long, String> reasons) {
    SortedMap<Long, String> kept = new TreeMap<>();
    long characters = 0;
    for (var reason : new TreeMap<>(reasons).entrySet()) {
      characters += ENTRY_CHARACTERS + reason.getValue().length();
      if (characters > CHARACTERS_MAX) {
        break;
      }
      kept.put(reason.getKey(), reason.getValue());
    }
    return new BlockedReasons(Collections.unmodifiableSortedMap(kept));
  }

  /**
   * Adds a flush's reasons. Those of messages that are no longer blocked are removed only now and
   * then, because the cost of most flushes must not depend on the size of the cursor.
   *
   * @param pending the cursor's messages after the flush
   */
  BlockedReasons with(BlockedReasons added, PendingMessages pending) {
    if (pending.isEmpty()) {
      return NONE;
    } else if (added.byOffset.isEmpty()) {
      return this;
    }
    SortedMap<Long, String> all = new TreeMap<>(byOffset);
    all.putAll(added.byOffset);
    all.keySet()
        .removeIf(
            offset -> {
              int index = pending.indexOf(offset);
              return index < 0 || pending.dueMillis(index) != BLOCKED_DUE_MILLIS;
            });
    return of(all);
  }
}
