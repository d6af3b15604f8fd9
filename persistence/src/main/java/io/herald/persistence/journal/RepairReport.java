package io.herald.persistence.journal;

import io.herald.cluster.runtime.Incident;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Describes damage that the store found and how it was repaired. Each report is also logged.
 *
 * @param position zero-based position of the first damaged byte
 * @param bytes length of the damaged region
 * @param fromSequenceNr first sequence number that may be lost, 0 if unknown
 * @param toSequenceNr last sequence number that may be lost, 0 if unknown
 */
public record RepairReport(
    Kind kind,
    String persistenceId,
    Path file,
    long position,
    long bytes,
    long fromSequenceNr,
    long toSequenceNr) {

  public enum Kind {
    /** The end of the newest file was incomplete, as after a crash, and was truncated. */
    TORN_TAIL,
    /** A region inside a file is unreadable. It stays in place, and readers skip it. */
    CORRUPT_RECORD,
    MISSING_FILE,
    /** A file is shorter than the data that was written to it. */
    MISSING_BYTES,
    /** A file header or a compressed file's index is damaged; the records are still read. */
    CORRUPT_FILE_HEADER,
    /** The deletion marker is unreadable, so deleted events whose file still exists reappear. */
    CORRUPT_DELETION_MARK,
    /** A snapshot is unreadable; the previous one is used. */
    CORRUPT_SNAPSHOT
  }

  /** Reports that the files with the events {@code deletedTo + 1} to {@code last} are missing. */
  static RepairReport missingFile(String persistenceId, Path directory, long deletedTo, long last) {
    Path file = directory.resolve(LogFile.name(deletedTo + 1));
    return new RepairReport(Kind.MISSING_FILE, persistenceId, file, 0, 0, deletedTo + 1, last);
  }

  /**
   * Reports the damaged region at a scanner's current position.
   *
   * @param to the last sequence number that may be lost; 0 if only {@code from} is affected
   */
  static RepairReport corruptRecord(
      String persistenceId, Path file, RecordScanner scanner, long from, long to) {
    long at = scanner.position();
    long bytes = scanner.nextPosition() - at;
    return new RepairReport(
        Kind.CORRUPT_RECORD, persistenceId, file, at, bytes, from, Math.max(from, to));
  }

  /** Reports damage to one of the two copies of a {@link CompressedFile}'s summary or index. */
  static RepairReport corruptIndex(String persistenceId, Path file) {
    return new RepairReport(Kind.CORRUPT_FILE_HEADER, persistenceId, file, 0, 0, 0, 0);
  }

  static RepairReport corruptDeletionMark(String persistenceId, Path directory) {
    Path mark = directory.resolve(DeletionMark.FILE);
    return new RepairReport(Kind.CORRUPT_DELETION_MARK, persistenceId, mark, 0, 0, 0, 0);
  }

  @Override
  public String toString() {
    if (kind == Kind.MISSING_FILE) {
      String last = toSequenceNr == 0 ? "on" : "to " + toSequenceNr;
      return "MISSING_FILE %s: the events of %s from %d %s are missing"
          .formatted(file, persistenceId, fromSequenceNr, last);
    }
    String lost = "unknown sequence numbers";
    if (fromSequenceNr > 0) {
      String last = toSequenceNr > 0 ? "to " + toSequenceNr : "on";
      lost = "sequence numbers from %d %s".formatted(fromSequenceNr, last);
    }
    return "%s in %s (%s): %d bytes at %d, %s"
        .formatted(kind, file, persistenceId, bytes, position, lost);
  }

  /** Collects the damage found since the store was opened; each damaged region is reported once. */
  static final class Collector {
    /** Maximum number of reports to retain. Further reports are only logged. */
    static final int KEPT_MAX = 1000;

    private static final Logger log = LoggerFactory.getLogger(RepairReport.class);

    private final DamagedLogs damaged;
    private final Map<Place, RepairReport> reports = new LinkedHashMap<>();

    private record Place(Path file, long position, Kind kind) {}

    Collector(DamagedLogs damaged) {
      this.damaged = damaged;
    }

    void add(RepairReport report) {
      synchronized (this) {
        var place = new Place(report.file(), report.position(), report.kind());
        if (reports.containsKey(place)) {
          return;
        }
        if (reports.size() < KEPT_MAX) {
          reports.put(place, report);
        }
      }
      if (!mayBeDeleted(report)) {
        log.warn("Found damaged data: {}", report);
        if (report.kind() != Kind.TORN_TAIL) { // a torn tail is normal after a crash
          Incident.DISK_DAMAGE.report();
        }
      }
      damaged.add(report.persistenceId(), report.toSequenceNr(), report.toString());
    }

    /** Whether a missing file may have been deleted by a Raft entry that is yet to be replayed. */
    private boolean mayBeDeleted(RepairReport report) {
      return report.kind() == Kind.MISSING_FILE && damaged.isReplicated();
    }

    /** Records that a persistence ID was deleted, so that its files are not reported as missing. */
    synchronized void deleted(String persistenceId) {
      reports
          .values()
          .removeIf(each -> mayBeDeleted(each) && each.persistenceId().equals(persistenceId));
    }

    synchronized List<RepairReport> all() {
      return List.copyOf(reports.values());
    }
  }
}
