package io.herald.persistence.journal;

import java.io.IOException;

/** The records of a log that a backup copies. Blocking; one thread at a time. */
public interface LogSource extends AutoCloseable {
  /** Adds the next records, about a megabyte at most. Returns false once all have been added. */
  boolean read(RecordBlocks.Writer target) throws IOException;

  /** Describes the records that have been skipped because they are unreadable; empty if none. */
  String damage();

  @Override
  void close() throws IOException;
}
