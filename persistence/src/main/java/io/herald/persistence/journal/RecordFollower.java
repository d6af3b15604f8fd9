package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reads the events and snapshots of a persistence ID incrementally from the local replica, so that
 * a {@link Compressor.Policy} can track its state. Blocking and not thread-safe.
 */
public final class RecordFollower {
  private final EmbeddedStore store;
  private final String persistenceId;
  private long readTo;

  /** A serialized event or snapshot. */
  public record Stored(String manifest, ByteBuffer payload) {
    static Stored of(LogRecord.Header header, ByteBuffer body) {
      var manifest = new byte[header.manifestBytes()];
      var payload = new byte[header.payloadBytes()];
      body.get(manifest).position(body.limit() - payload.length).get(payload);
      return new Stored(new String(manifest, StandardCharsets.UTF_8), ByteBuffer.wrap(payload));
    }
  }

  public RecordFollower(EmbeddedStore store, String persistenceId) {
    this.store = store;
    this.persistenceId = persistenceId;
  }

  /** Whether this node has any files of a log. */
  public static boolean exists(EmbeddedStore store, String persistenceId) throws IOException {
    return FileStatus.exists(
        store.dataDirectory().journal().resolve(EscapedName.of(persistenceId)));
  }

  /** Makes the next {@link #read} start from the beginning. */
  public void rewind() {
    readTo = 0;
  }

  /**
   * Reads what was written since the last successful call. On the first call, or if some unread
   * events no longer exist, starts with the newest snapshot instead.
   *
   * @throws IOException if the log is damaged or the store is closing
   */
  public List<Stored> read() throws IOException {
    EventLog log = store.compression().open(persistenceId);
    long to = log.view().highestSequenceNr();
    List<Stored> found = new ArrayList<>();
    if (readTo > 0) {
      readEvents(log, readTo, to, found);
    }
    if (readTo == 0 || found.size() != to - readTo) {
      found.clear();
      long snapshot = readSnapshot(found);
      readEvents(log, snapshot, to, found);
      if (snapshot < log.view().deletedTo()) {
        throw new IOException("events after the snapshot of " + persistenceId + " were deleted");
      }
      to = Math.max(to, snapshot);
    }
    readTo = to;
    return found;
  }

  private static void readEvents(EventLog log, long after, long to, List<Stored> found)
      throws IOException {
    var reader = new LogReader(log, after + 1, to);
    while (reader.read((header, body) -> found.add(Stored.of(header, body)))) {
      // each call adds one chunk of events to found
    }
  }

  /** Adds the newest intact snapshot to {@code found}. Returns its sequence number, or 0. */
  private long readSnapshot(List<Stored> found) throws IOException {
    for (SnapshotFiles.SnapshotName name : store.snapshots().find(persistenceId, any -> true)) {
      Optional<Stored> intact = store.snapshots().read(persistenceId, name, Stored::of);
      if (intact.isPresent()) {
        found.add(intact.get());
        return name.sequenceNr();
      }
    }
    return 0;
  }
}
