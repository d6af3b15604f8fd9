package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import io.herald.common.concurrent.Failures;
import io.herald.common.format.LaterFormatException;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Serializes changes to an embedded store for replication. Replaying a change is safe as long as
 * all later changes are replayed too.
 *
 * <pre>
 * kind (1 byte), length of the persistence ID (2 bytes), persistence ID, and then by kind:
 *   WRITE             the events, as in a log file ({@link LogRecord}) with a salt of 0
 *   SAVE_SNAPSHOT     timestamp (8 bytes), then the snapshot, encoded like an event
 *   DELETE_SNAPSHOTS  max sequence number, max time, min sequence number, min time (8 bytes each)
 *   DELETE_EVENTS     max sequence number (8 bytes)
 *   PURGE             nothing
 * </pre>
 */
public final class StoreChange {
  private static final long SALT = 0;
  private static final String SUBJECT = "a change in a Raft log";

  private static final byte WRITE = 0;
  private static final byte SAVE_SNAPSHOT = 1;
  private static final byte DELETE_SNAPSHOTS = 2;
  private static final byte DELETE_EVENTS = 3;
  private static final byte PURGE = 4;

  private StoreChange() {}

  /** Thrown for a change that is malformed, which it is on every replica. */
  public static final class UnreadableException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public UnreadableException(RuntimeException cause) {
      super("cannot read a store change: " + cause, cause);
    }
  }

  /** Serializes a write. All events of the batch become one atomic write. */
  static ByteBuffer write(LogRecord.Batch batch) {
    ByteBuffer change = start(WRITE, batch.persistenceId(), Math.toIntExact(batch.recordBytes()));
    int remaining = batch.writes().stream().mapToInt(List::size).sum();
    for (List<LogRecord> write : batch.writes()) {
      for (LogRecord event : write) {
        remaining--;
        event.encode(change, remaining, SALT);
      }
    }
    return change.flip();
  }

  /**
   * A write whose events are compressed where that is worth it. Does not consume the buffer, and
   * never returns a larger one.
   */
  public static ByteBuffer compress(ByteBuffer write) {
    ByteBuffer rest = write.duplicate().position(write.position() + 1);
    String id = id(rest);
    int bytes = rest.remaining();
    List<LogRecord> events =
        events(rest).stream().map(event -> event.compressed().orElse(event)).toList();
    var batch = new LogRecord.Batch(id, List.of(events));
    return batch.recordBytes() < bytes ? write(batch) : write;
  }

  static ByteBuffer saveSnapshot(String persistenceId, LogRecord state, long timestamp) {
    ByteBuffer change =
        start(SAVE_SNAPSHOT, persistenceId, Long.BYTES + state.recordBytes()).putLong(timestamp);
    state.encode(change, 0, SALT);
    return change.flip();
  }

  static ByteBuffer deleteSnapshots(String persistenceId, SnapshotSelectionCriteria which) {
    return start(DELETE_SNAPSHOTS, persistenceId, 4 * Long.BYTES)
        .putLong(which.maxSequenceNr())
        .putLong(which.maxTimestamp())
        .putLong(which.minSequenceNr())
        .putLong(which.minTimestamp())
        .flip();
  }

  static ByteBuffer deleteEvents(String persistenceId, long toSequenceNr) {
    return start(DELETE_EVENTS, persistenceId, Long.BYTES).putLong(toSequenceNr).flip();
  }

  static ByteBuffer purge(String persistenceId) {
    return start(PURGE, persistenceId, 0).flip();
  }

  private static ByteBuffer start(byte kind, String persistenceId, int bytes) {
    byte[] id = persistenceId.getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(1 + Short.BYTES + id.length + bytes)
        .put(kind)
        .putShort((short) id.length)
        .put(id);
  }

  /**
   * Applies a change to the local store. If the change cannot be read, the future fails with {@link
   * UnreadableException} and nothing is modified.
   */
  static CompletableFuture<?> apply(ByteBuffer change, EmbeddedStore store) {
    String id;
    Function<EmbeddedStore, CompletableFuture<?>> action;
    try {
      byte kind = change.get();
      id = id(change);
      action = read(kind, id, change);
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new UnreadableException(malformed));
    }
    return action
        .apply(store)
        .whenComplete(
            (done, failure) -> {
              Throwable cause = failure == null ? null : Failures.unwrap(failure);
              if (cause != null && !(cause instanceof EventLog.AlreadyWrittenException)) {
                store.noteDamage(id, cause);
              }
            });
  }

  private static Function<EmbeddedStore, CompletableFuture<?>> read(
      byte kind, String id, ByteBuffer change) {
    switch (kind) {
      case WRITE:
        var batch = new LogRecord.Batch(id, List.of(events(change)));
        return store -> store.writeHere(batch, Durability.PROCESS);
      case SAVE_SNAPSHOT:
        long timestamp = change.getLong();
        LogRecord state = events(change).get(0);
        return store -> store.saveSnapshotHere(id, state, timestamp);
      case DELETE_SNAPSHOTS:
        SnapshotSelectionCriteria which = criteria(change);
        return store -> store.deleteSnapshotsHere(id, which);
      case DELETE_EVENTS:
        long highest = change.getLong();
        return store -> store.deleteToHere(id, highest);
      case PURGE:
        return store -> store.purgeHere(id);
      default:
        throw new IllegalArgumentException("unknown kind of change: " + kind);
    }
  }

  /** Applies a change from a {@link StoreCopy} to a log that is not in use yet. */
  static void copy(ByteBuffer change, EventLog log, SnapshotFiles snapshots) throws IOException {
    byte kind = change.get();
    String id = id(change);
    switch (kind) {
      case WRITE -> log.publish(log.append(new LogRecord.Batch(id, List.of(events(change)))));
      case SAVE_SNAPSHOT -> {
        long timestamp = change.getLong();
        snapshots.save(id, events(change).get(0), timestamp);
      }
      case DELETE_SNAPSHOTS -> {
        SnapshotSelectionCriteria which = criteria(change);
        snapshots.delete(id, name -> name.matches(which));
      }
      case DELETE_EVENTS -> log.deleteTo(change.getLong());
      default -> throw new IllegalArgumentException("not part of a copy: " + kind);
    }
  }

  /** The persistence ID that a change applies to. Does not consume the buffer. */
  public static String persistenceId(ByteBuffer change) {
    return id(change.duplicate().position(change.position() + 1));
  }

  /** Rejects a change of a later release, but not a malformed one. Does not consume the buffer. */
  public static void checkIsKnown(ByteBuffer change) throws LaterFormatException {
    int at = change.position();
    byte kind = change.hasRemaining() ? change.get(at) : WRITE;
    if (kind < WRITE || kind > PURGE) {
      throw new LaterFormatException(SUBJECT + " has the unknown kind " + kind);
    } else if (kind <= SAVE_SNAPSHOT && change.remaining() > Short.BYTES) {
      int content = at + 1 + Short.BYTES + Short.toUnsignedInt(change.getShort(at + 1));
      LogRecord.Header.checkVersion(
          SUBJECT, change, kind == WRITE ? content : content + Long.BYTES);
    }
  }

  public static boolean isPurge(ByteBuffer change) {
    return change.get(change.position()) == PURGE;
  }

  private static String id(ByteBuffer change) {
    var name = new byte[Short.toUnsignedInt(change.getShort())];
    change.get(name);
    return new String(name, StandardCharsets.UTF_8);
  }

  private static SnapshotSelectionCriteria criteria(ByteBuffer change) {
    return SnapshotSelectionCriteria.create(
        change.getLong(), change.getLong(), change.getLong(), change.getLong());
  }

  private static List<LogRecord> events(ByteBuffer records) {
    var events = new ArrayList<LogRecord>();
    do {
      events.add(LogRecord.decode(records, SALT));
    } while (records.hasRemaining());
    return events;
  }
}
