package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Reads some persistence ids of a store as a sequence of changes that recreate them in an empty
 * store. If the store changes meanwhile, repeat those changes after the copy. Blocks, and is for
 * one thread at a time.
 */
public final class StoreCopy {
  private final EmbeddedStore store;
  private final Queue<String> ids = new ArrayDeque<>();
  private final Queue<ByteBuffer> ready = new ArrayDeque<>();
  private final List<LogRecord> write = new ArrayList<>(); // not complete yet
  private LogReader reader; // null: the next id is to begin

  public StoreCopy(EmbeddedStore store, Predicate<String> isWanted) throws IOException {
    this.store = store;
    store.ids().stream().filter(isWanted).forEach(ids::add);
  }

  /** The approximate total size of the copy in bytes, if nothing has been read yet. */
  public long bytes() throws IOException {
    long sum = 0;
    for (String id : ids) {
      Path log = store.dataDirectory().journal().resolve(EscapedName.of(id));
      try (Stream<Path> files = Files.list(log)) {
        sum += files.mapToLong(file -> file.toFile().length()).sum();
      } catch (NoSuchFileException deleted) {
        continue;
      }
    }
    return sum;
  }

  /** The next change; null at the end. */
  public ByteBuffer next() throws IOException {
    while (ready.isEmpty()) {
      if (reader == null && ids.isEmpty()) {
        return null;
      } else if (reader == null) {
        begin(ids.remove());
      } else if (!reader.read((header, body) -> take(reader.persistenceId(), header, body))) {
        reader = null;
        write.clear();
      }
    }
    return ready.remove();
  }

  private void begin(String id) throws IOException {
    EventLog log = store.afterWrites(id).join();
    for (SnapshotFiles.SnapshotName name : store.snapshots().find(id, any -> true)) {
      try {
        store
            .snapshots()
            .read(
                id,
                name,
                (header, body) ->
                    StoreChange.saveSnapshot(id, event(header, body), name.timestamp()))
            .ifPresent(ready::add);
      } catch (NoSuchFileException deleted) {
        continue; // meanwhile; so a newer one is among the changes after the copy
      }
    }
    long deletedTo = log.view().deletedTo();
    if (deletedTo > 0) { // keeps sequence numbers from being reused
      ready.add(StoreChange.write(new LogRecord.Batch(id, List.of(List.of(filler(deletedTo))))));
      ready.add(StoreChange.deleteEvents(id, deletedTo));
    }
    reader = new LogReader(log, 1, Long.MAX_VALUE);
  }

  private static LogRecord filler(long sequenceNr) {
    byte[] none = {};
    var names = new LogRecord.Names(none, none, none, none);
    return new LogRecord(
        sequenceNr, 0, 0, LogRecord.Header.FILLER, names, new ByteBuffer[] {ByteBuffer.wrap(none)});
  }

  private boolean take(String id, LogRecord.Header header, ByteBuffer body) {
    write.add(event(header, body));
    if (header.remaining() == 0) {
      ready.add(StoreChange.write(new LogRecord.Batch(id, List.of(List.copyOf(write)))));
      write.clear();
    }
    return true;
  }

  /** Copies the body, whose buffer is used again. */
  private static LogRecord event(LogRecord.Header header, ByteBuffer body) {
    var record = ByteBuffer.allocate(header.recordBytes());
    header.encode(record, 0);
    record.put(body.duplicate().limit(body.position() + header.bodyBytes())).flip();
    return LogRecord.decode(record, 0);
  }
}
