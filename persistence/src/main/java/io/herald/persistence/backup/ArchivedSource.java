package io.herald.persistence.backup;

import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.RecordBlocks;
import java.io.IOException;
import java.util.Optional;

/** The records of an evicted segment, without those that an operator has declared lost. */
final class ArchivedSource implements LogSource {
  private final Optional<Reader> archive;
  private final ListedSegment segment;
  private final OffsetRanges events;
  private int range;
  private LogSource reading; // null between two ranges
  private String damage = "";

  /** See {@link SegmentArchive#records}. */
  interface Reader {
    LogSource records(String key, long bytes, String persistenceId, long from, long to);
  }

  ArchivedSource(Optional<Reader> archive, ListedSegment segment) {
    this.archive = archive;
    this.segment = segment;
    this.events = segment.archived().loss().intactEvents(1);
  }

  @Override
  public boolean read(RecordBlocks.Writer target) throws IOException {
    if (archive.isEmpty()) {
      damage = "it is missing: it is only in the archive, and the node has no --archive";
      return false;
    }
    if (reading == null) {
      long bytes = segment.archived().bytes();
      long last = events.end(range) - 1;
      reading =
          archive
              .get()
              .records(segment.objectKey(), bytes, segment.id(), events.start(range), last);
    }
    try {
      if (!reading.read(target)) {
        close();
        range++;
      }
      return range < events.rangeCount();
    } catch (ArchiveException failure) {
      if (failure.kind() == ArchiveException.Kind.UNAVAILABLE) {
        throw failure;
      }
      damage = failure.getMessage();
      return false;
    }
  }

  @Override
  public String damage() {
    return damage;
  }

  @Override
  public void close() throws IOException {
    if (reading != null) {
      reading.close();
      reading = null;
    }
  }
}
