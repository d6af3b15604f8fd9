package io.herald.persistence;

import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.fencing.FencedEvents;
import io.herald.persistence.journal.StoreCheck;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.io.NotSerializableException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Finds segments that are listed in a manifest but have no log. Three cases are not reported: the
 * segment is archived, an operator has declared it lost, or its deletion was interrupted. The last
 * case applies to fully consumed segments at the start of a partition.
 */
public final class MissingSegments implements StoreCheck.Contents {
  private static final String MANIFEST = "manifest|";
  private static final String CURSOR = "cursor|";

  private final RecordSerializer serializer = new RecordSerializer();
  private final Map<String, Known> states = new HashMap<>();

  /** A state and the sequence number of its last event. */
  private record Known(long sequenceNr, Object state) {}

  @Override
  public boolean wants(String persistenceId) {
    return persistenceId.startsWith(MANIFEST) || persistenceId.startsWith(CURSOR);
  }

  @Override
  public void read(String persistenceId, long sequenceNr, String manifest, byte[] payload) {
    Object start =
        persistenceId.startsWith(MANIFEST) ? ManifestState.EMPTY : initialCursor(persistenceId);
    Known known = states.getOrDefault(persistenceId, new Known(0, start));
    if (sequenceNr > known.sequenceNr()) {
      states.put(
          persistenceId,
          new Known(sequenceNr, apply(known.state(), read(payload, manifest), persistenceId)));
    }
  }

  /** Drops what has been read of a log whose remaining events are unreadable. */
  void forget(String persistenceId) {
    states.remove(persistenceId);
  }

  /** A cursor's state before its first event; see {@link PartitionId#cursorPersistenceId}. */
  private static CursorState initialCursor(String id) {
    return CursorState.startingAt(Long.parseLong(id.substring(id.lastIndexOf('|') + 1), 16));
  }

  private Object read(byte[] payload, String manifest) {
    try {
      return serializer.fromBinary(payload, manifest);
    } catch (NotSerializableException unreadable) {
      throw new IllegalStateException(unreadable.getMessage(), unreadable);
    }
  }

  private static Object apply(Object state, Object read, String persistenceId) {
    if (read instanceof ManifestEvent event) {
      return ((ManifestState) state).apply(event);
    } else if (read instanceof CursorEvent event) {
      return ((CursorState) state).apply(event);
    } else if (read instanceof ManifestState || read instanceof CursorState) {
      return read;
    } else if (read == FencedEvents.NoOpEvent.INSTANCE) {
      return state;
    }
    throw new IllegalStateException("unexpected " + read.getClass() + " in " + persistenceId);
  }

  @Override
  public List<String> missing(Predicate<String> exists) {
    List<String> missing = new ArrayList<>();
    states.forEach(
        (id, known) -> {
          if (known.state() instanceof ManifestState manifest) {
            addMissing(id.substring(MANIFEST.length()), manifest, exists, missing);
          }
        });
    return missing;
  }

  public Map<PartitionId, ManifestState> manifests() {
    Map<PartitionId, ManifestState> all =
        new TreeMap<>(Comparator.comparing(PartitionId::manifestPersistenceId));
    states.forEach(
        (id, known) -> {
          if (known.state() instanceof ManifestState manifest) {
            all.put(PartitionId.of(id), manifest);
          }
        });
    return all;
  }

  private void addMissing(
      String partition, ManifestState manifest, Predicate<String> exists, List<String> missing) {
    long finishedTo = manifest.heldFrom() >= 0 ? manifest.heldFrom() : Long.MAX_VALUE;
    finishedTo = Math.min(finishedTo, manifest.waiting().firstKept());
    long readTo = 0;
    for (var channel : manifest.channels().entrySet()) {
      String cursor =
          CURSOR + partition + "|" + channel.getKey() + "|" + Long.toHexString(channel.getValue());
      Known known = states.get(cursor);
      CursorState state =
          known != null && known.state() instanceof CursorState stored
              ? stored
              : CursorState.startingAt(channel.getValue());
      finishedTo = Math.min(finishedTo, state.ackFloor());
      readTo = Math.max(readTo, state.readTo());
    }
    boolean isFirst = true;
    for (Segment segment : manifest.segments()) {
      String id = "segment|" + partition + "|" + segment.number();
      boolean hadMessages = segment.isOpen() ? readTo > segment.baseOffset() : segment.bytes() > 0;
      boolean isThere = exists.test(id);
      boolean mayBeDeleted = isFirst && segment.endOffset() <= finishedTo;
      if (hadMessages
          && !isThere
          && !mayBeDeleted
          && !segment.isArchived()
          && segment.readableCount() > 0) {
        missing.add(id);
      }
      isFirst &= !isThere;
    }
  }
}
