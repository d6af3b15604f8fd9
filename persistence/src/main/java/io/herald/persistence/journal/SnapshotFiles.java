package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.Storage.WriteBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/**
 * The snapshots of all persistence IDs, one file each, named {@code SEQNR-TIMESTAMP.snap}. A file
 * contains one record ({@link LogRecord}) and gets its final name only when it is complete and on
 * disk. Blocking; use the store's dispatcher.
 */
final class SnapshotFiles {
  private static final String SUFFIX = ".snap";
  private static final int STRIPES = 64;

  /** The snapshots kept per persistence ID. An older one is read only if all newer are damaged. */
  static final int KEPT_MAX = 8;

  private final DataDirectory data;
  private final Storage storage;
  private final RepairReport.Collector repairs;
  private final Object[] stripes = new Object[STRIPES];

  record SnapshotName(Path path, long sequenceNr, long timestamp) {
    boolean matches(SnapshotSelectionCriteria criteria) {
      return sequenceNr <= criteria.maxSequenceNr()
          && sequenceNr >= criteria.minSequenceNr()
          && timestamp <= criteria.maxTimestamp()
          && timestamp >= criteria.minTimestamp();
    }

    static Optional<SnapshotName> of(Path path) {
      String name = path.getFileName().toString();
      int dash = name.indexOf('-');
      if (dash < 0 || !name.endsWith(SUFFIX)) {
        return Optional.empty();
      }
      try {
        long sequenceNr = Long.parseLong(name, 0, dash, 10);
        long timestamp = Long.parseLong(name, dash + 1, name.length() - SUFFIX.length(), 10);
        return Optional.of(new SnapshotName(path, sequenceNr, timestamp));
      } catch (NumberFormatException e) {
        return Optional.empty();
      }
    }
  }

  SnapshotFiles(DataDirectory data, Storage storage, RepairReport.Collector repairs) {
    this.data = data;
    this.storage = storage;
    this.repairs = repairs;
    Arrays.setAll(stripes, each -> new Object());
  }

  private Path directory(String persistenceId) {
    return data.snapshots().resolve(EscapedName.of(persistenceId));
  }

  void exclusively(String persistenceId, FileTask work) throws IOException {
    synchronized (stripe(persistenceId)) {
      work.run();
    }
  }

  private Object stripe(String persistenceId) {
    return stripes[Math.floorMod(persistenceId.hashCode(), STRIPES)];
  }

  /** Durably writes a snapshot. Deletes any with the same sequence number, and the oldest ones. */
  void save(String persistenceId, LogRecord record, long timestamp) throws IOException {
    synchronized (stripe(persistenceId)) {
      Path directory = directory(persistenceId);
      if (!FileStatus.isDirectory(directory)) {
        LogDirectories.create(storage, directory, persistenceId);
      }
      if (find(persistenceId, name -> true).isEmpty()) {
        LogDirectories.syncId(storage, directory, persistenceId);
        storage.syncDirectory(directory.getParent());
      }
      long sequenceNr = record.sequenceNr();
      Path temporary = directory.resolve("new.tmp");
      try (Storage.File file = storage.create(temporary)) {
        WriteBuffer buffer = file.writeAt(0);
        record.writeTo(buffer, LogFile.salt(persistenceId, sequenceNr));
        buffer.finish();
        file.force();
      }
      Path path = path(directory, sequenceNr, timestamp);
      storage.move(temporary, path);
      storage.syncDirectory(directory);
      delete(persistenceId, name -> name.sequenceNr() == sequenceNr && !name.path().equals(path));
      for (SnapshotName old : find(persistenceId, any -> true).stream().skip(KEPT_MAX).toList()) {
        storage.delete(old.path());
      }
    }
  }

  static Path path(Path directory, long sequenceNr, long timestamp) {
    return directory.resolve(String.format("%019d", sequenceNr) + "-" + timestamp + SUFFIX);
  }

  /** The snapshots of a persistence ID that match, newest first. */
  List<SnapshotName> find(String persistenceId, Predicate<SnapshotName> criteria)
      throws IOException {
    return FileStatus.listIfExists(directory(persistenceId)).stream()
        .map(SnapshotName::of)
        .flatMap(Optional::stream)
        .filter(criteria)
        .sorted(
            Comparator.comparingLong(SnapshotName::sequenceNr)
                .thenComparingLong(SnapshotName::timestamp)
                .reversed())
        .toList();
  }

  /**
   * Deletes the matching snapshots. That is durable only if the newest is among them, because
   * recovery would start from it if it returned after a power failure.
   */
  void delete(String persistenceId, Predicate<SnapshotName> criteria) throws IOException {
    synchronized (stripe(persistenceId)) {
      List<SnapshotName> all = find(persistenceId, any -> true);
      for (SnapshotName name : all.stream().filter(criteria).toList()) {
        storage.delete(name.path());
      }
      if (!all.isEmpty() && criteria.test(all.get(0))) {
        storage.syncDirectory(directory(persistenceId));
      }
    }
  }

  /** Decodes a snapshot. If it is damaged, reports the damage and returns empty. */
  <T> Optional<T> read(
      String persistenceId, SnapshotName name, BiFunction<LogRecord.Header, ByteBuffer, T> decoder)
      throws IOException {
    try (Storage.File file = storage.open(name.path())) {
      Optional<RecordScanner> intact = intact(file, persistenceId, name);
      if (intact.isEmpty()) {
        repairs.add(corrupt(persistenceId, name, file.bytes()));
      }
      return intact.map(found -> decoder.apply(found.header(), found.body()));
    }
  }

  /** A scanner positioned at a snapshot's record, or empty if the record is damaged. */
  static Optional<RecordScanner> intact(Storage.File file, String persistenceId, SnapshotName name)
      throws IOException {
    long salt = LogFile.salt(persistenceId, name.sequenceNr());
    var scanner = new RecordScanner(file, salt, 0, file.bytes(), 0, WriteBuffer.BYTES);
    boolean isIntact =
        scanner.next() == RecordScanner.Found.RECORD
            && scanner.isBodyIntact()
            && scanner.header().sequenceNr() == name.sequenceNr();
    if (!isIntact) {
      LogRecord.Header.checkFirst(file);
    }
    return isIntact ? Optional.of(scanner) : Optional.empty();
  }

  static RepairReport corrupt(String persistenceId, SnapshotName name, long bytes) {
    long lost = name.sequenceNr();
    return new RepairReport(
        RepairReport.Kind.CORRUPT_SNAPSHOT, persistenceId, name.path(), 0, bytes, lost, lost);
  }
}
