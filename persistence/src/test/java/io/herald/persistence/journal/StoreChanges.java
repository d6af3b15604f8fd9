package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** Random changes like those in a Raft log, and small replicas to apply them to. */
public final class StoreChanges {
  private final Random random;
  private final Map<String, Long> highest = new HashMap<>();

  public StoreChanges(Random random) {
    this.random = random;
  }

  /** Writes, snapshots with deletions, and purges of a few persistence IDs, which are reused. */
  public List<ByteBuffer> next() {
    String id = "log" + random.nextInt(4);
    long last = highest.getOrDefault(id, 0L);
    int dice = random.nextInt(20);
    if (dice == 0) {
      highest.remove(id);
      return List.of(StoreChange.purge(id));
    } else if (dice < 4 && last > 0) {
      long covered = Math.max(1, last - random.nextInt(4));
      return List.of(
          StoreChange.saveSnapshot(id, record(last), random.nextInt(1000)),
          StoreChange.deleteEvents(id, covered),
          StoreChange.deleteSnapshots(
              id, SnapshotSelectionCriteria.create(covered - 1, Long.MAX_VALUE)));
    }
    return List.of(write(id));
  }

  /** A write to one of the logs. */
  public ByteBuffer nextWrite() {
    return write("log" + random.nextInt(4));
  }

  public ByteBuffer write(String id) {
    List<LogRecord> write = new ArrayList<>();
    for (int count = random.nextInt(1, 4); count > 0; count--) {
      write.add(record(highest.merge(id, 1L, Long::sum)));
    }
    return StoreChange.write(new LogRecord.Batch(id, List.of(write)));
  }

  public static ByteBuffer write(String id, long sequenceNr, byte[] payload) {
    List<LogRecord> write = List.of(RawStore.record(sequenceNr, 0, payload));
    return StoreChange.write(new LogRecord.Batch(id, List.of(write)));
  }

  public static ByteBuffer purge(String id) {
    return StoreChange.purge(id);
  }

  public static ByteBuffer deletion(String id, long upTo) {
    return StoreChange.deleteEvents(id, upTo);
  }

  private LogRecord record(long sequenceNr) {
    var payload = new byte[random.nextInt(8, 200)];
    random.nextBytes(payload);
    return RawStore.record(sequenceNr, 0, payload);
  }

  /** A store with small files and no fsync. */
  public static final class Replica implements AutoCloseable {
    private final RawStore raw;

    public Replica(Path directory) {
      raw =
          RawStore.copy(
              RawStore.settings(directory, Durability.PROCESS), FaultyStorage.withoutForce());
    }

    public EmbeddedStore store() {
      return raw.store();
    }

    /** Applies changes, including duplicates that the store rejects. */
    public void apply(List<ByteBuffer> changes) {
      for (ByteBuffer change : changes) {
        var unused = store().apply(change.duplicate()).handle((done, rejected) -> done).join();
      }
    }

    /** Compresses all files of a log, even if that saves nothing. */
    public void compress(String id) throws IOException {
      EventLog log = raw.log(id);
      Storage disk = log.context().storage();
      Path temporary = store().dataDirectory().trash().resolve("compressed");
      for (LogFile file : log.sealAll()) {
        try (Storage.File original = CompressedFile.original(disk.open(file.path()));
            Storage.File target = disk.create(temporary)) {
          var unused =
              CompressedFileWriter.write(
                  original, original.bytes(), id, file.firstSequenceNr(), target);
        }
        log.replace(file, temporary);
      }
    }

    /** The position and the events of each log, for comparisons. */
    public Map<String, String> content() throws IOException {
      Map<String, String> all = new TreeMap<>();
      for (String id : store().ids()) {
        var text = new StringBuilder(StoreCopy.position(store(), id).toString());
        raw.read(id, 1)
            .forEach((nr, bytes) -> text.append(" " + nr + ":" + Arrays.hashCode(bytes)));
        all.put(id, text.toString());
      }
      return all;
    }

    @Override
    public void close() {
      raw.close();
    }
  }
}
