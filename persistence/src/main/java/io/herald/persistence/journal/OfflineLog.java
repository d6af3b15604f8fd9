package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.journal.SnapshotFiles.SnapshotName;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.Optional;

/**
 * Reads one log of a restored data directory, a record at a time. It skips damaged records, which
 * {@link #isIntact} reports. A thread can read only one log at a time, because scanners share a
 * buffer.
 */
public final class OfflineLog implements Closeable {
  private static final int WINDOW_BYTES = 1 << 20;

  private final Storage storage = new Storage.ReadOnlyDisk();
  private final String persistenceId;
  private final Path journal;
  private final Path snapshots;
  private final Deque<Long> files = new ArrayDeque<>(); // by their first sequence numbers
  private Storage.File file; // null between files
  private RecordScanner scanner;
  private long readTo;
  private boolean isIntact = true;

  /** Opens a log; one that does not exist is empty. */
  public OfflineLog(Path dataDirectory, String persistenceId) throws IOException {
    this.persistenceId = persistenceId;
    this.journal = dataDirectory.resolve("journal").resolve(EscapedName.of(persistenceId));
    this.snapshots = dataDirectory.resolve("snapshots").resolve(EscapedName.of(persistenceId));
    if (FileStatus.isDirectory(journal)) {
      LogFile.firstSequenceNrs(journal).stream().sorted().forEach(files::add);
    }
  }

  /** Reads the newest snapshot, after which {@link #next} continues. Call this first, if at all. */
  public Optional<Stored> snapshot() throws IOException {
    Optional<SnapshotName> newest =
        FileStatus.listIfExists(snapshots).stream()
            .map(SnapshotName::of)
            .flatMap(Optional::stream)
            .max(Comparator.comparingLong(SnapshotName::sequenceNr));
    if (newest.isEmpty()) {
      return Optional.empty();
    }
    try (Storage.File source = storage.open(newest.get().path())) {
      Optional<RecordScanner> intact = SnapshotFiles.intact(source, persistenceId, newest.get());
      readTo = intact.isPresent() ? newest.get().sequenceNr() : 0;
      isIntact &= intact.isPresent();
      return intact.map(found -> Stored.of(found.header(), found.body()));
    }
  }

  /** The next event; null at the end. */
  public Stored next() throws IOException {
    while (file != null || openNextFile()) {
      RecordScanner.Found found = scanner.next();
      if (found == RecordScanner.Found.END) {
        close();
      } else if (found == RecordScanner.Found.DAMAGE || !scanner.isBodyIntact()) {
        isIntact = false;
      } else if (scanner.lastSequenceNr() > readTo) {
        readTo = scanner.lastSequenceNr();
        if (!scanner.header().isFiller()) {
          return Stored.of(scanner.header(), scanner.body());
        }
      }
    }
    return null;
  }

  private boolean openNextFile() throws IOException {
    Long first = files.poll();
    if (first == null) {
      return false;
    }
    isIntact &= first <= readTo + 1;
    var log = new LogFile(persistenceId, journal, first, WINDOW_BYTES);
    file = CompressedFile.original(storage.open(log.path()));
    scanner =
        new RecordScanner(
            file, log.salt(), LogFile.HEADER_BYTES, file.bytes(), first - 1, WINDOW_BYTES);
    return true;
  }

  /** Whether no record was damaged or missing so far. */
  public boolean isIntact() {
    return isIntact;
  }

  @Override
  public void close() throws IOException {
    if (file != null) {
      file.close();
      file = null;
    }
  }
}
