package io.herald.broker.request;

import io.herald.persistence.cursor.CursorState;
import java.util.Optional;

/**
 * The stored state of a channel on one partition.
 *
 * @param cursor empty if the channel never stores a cursor, or if the cursor could not be read
 * @param isCurrent whether the stored cursor includes all in-memory changes
 */
public record StoredCursor(boolean isKnown, Optional<CursorState> cursor, boolean isCurrent) {
  /** The cursor of a channel that stores nothing. */
  public static final StoredCursor NONE = new StoredCursor(true, Optional.empty(), false);

  public static final StoredCursor UNREADABLE = new StoredCursor(false, Optional.empty(), false);

  public static StoredCursor of(CursorState cursor, boolean isCurrent) {
    return new StoredCursor(true, Optional.of(cursor), isCurrent);
  }
}
