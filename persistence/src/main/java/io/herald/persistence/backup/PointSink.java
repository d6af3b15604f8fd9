package io.herald.persistence.backup;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Receives the changes that make up a point, in order. */
public interface PointSink {
  /**
   * Receives a piece.
   *
   * @param blocks its records, on the heap; see {@link io.herald.persistence.journal.RecordBlocks}
   */
  void piece(Piece piece, ByteBuffer blocks) throws IOException;

  /** Removes a log, of which pieces may have been received. */
  void deleted(String id) throws IOException;

  /** Reports how much of a long operation is done. The total is an estimate, and may grow. */
  interface Progress {
    Progress NONE = (bytes, total) -> {};

    /** Reports progress. An exception aborts the operation. */
    void advanced(long bytes, long total) throws IOException;
  }
}
