package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.serialization.LazilyStored;
import java.io.NotSerializableException;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** A channel's stored state. Every read and write passes through serialization. */
public final class StoredCursor {
  private static final int UNSYNCED_MAX = 20;

  private final RecordSerializer serializer = new RecordSerializer();
  private final List<CursorEvent> unsynced = new ArrayList<>();
  private CursorState synced = CursorState.startingAt(0);
  private CursorState state = CursorState.startingAt(0);

  /** The stored state. */
  public CursorState state() {
    return state;
  }

  /** Stores an event. */
  public void persist(CursorEvent event) {
    CursorEvent stored = (CursorEvent) serialized(event);
    state = state.apply(stored);
    unsynced.add(stored);
    if (unsynced.size() == UNSYNCED_MAX) {
      sync();
    }
  }

  private void sync() {
    synced = state;
    unsynced.clear();
  }

  /** A power failure destroys some of the events that were only in the page cache. */
  public void losePower(RandomGenerator random) {
    state = synced;
    for (CursorEvent event : unsynced) {
      if (!(event instanceof LazilyStored) || random.nextInt(3) > 0) {
        state = state.apply(event);
      }
    }
    sync();
  }

  /** Reads the stored state back through a snapshot. */
  public void recoverFromSnapshot() {
    state = (CursorState) serialized(state);
  }

  private Object serialized(Object object) {
    try {
      Object back = serializer.fromBinary(serializer.toBinary(object), serializer.manifest(object));
      assertThat(back).isEqualTo(object);
      return back;
    } catch (NotSerializableException e) {
      throw new AssertionError(e);
    }
  }
}
