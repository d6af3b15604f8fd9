package io.herald.broker.history;

import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/** Where the batch with a given offset can be read. */
public sealed interface ReadReply {

  /** The batch is in memory. The list starts with it, and may include the following ones. */
  record Found(List<MessageBatch> batches) implements ReadReply {
    public MessageBatch first() {
      return batches.get(0);
    }
  }

  /**
   * The batch is in the store, in the event at {@code fromSequenceNr} or a later one, unless it is
   * lost.
   *
   * @param endOffset the end of the segment
   * @param eventMessagesMax the maximum number of messages in any event of the segment
   * @param index the segment's index, which tells where a read can stop; may be empty
   * @param current the segment's latest entry in the manifest, which changes when it is archived;
   *     null once it has been deleted. Thread-safe
   * @param onMissing reports that the store lacks the segment or a part of it, and returns the
   *     exception with which the read fails. Thread-safe
   */
  record Stored(
      String persistenceId,
      long fromSequenceNr,
      long endOffset,
      long eventMessagesMax,
      OffsetIndex index,
      Supplier<Segment> current,
      Function<Segment, ArchiveException> onMissing)
      implements ReadReply {

    /**
     * No later event starts below {@code endOffset}. Without this bound, the store would read and
     * decompress ahead, which can cost several times as much as a short read itself.
     */
    long toSequenceNr() {
      for (int n = 0; n < index.size(); n++) {
        if (index.offset(n) >= endOffset) {
          return index.sequenceNr(n) - 1;
        }
      }
      return Long.MAX_VALUE;
    }

    /** A copy that excludes the events starting at or after this offset. */
    public Stored below(long offset) {
      return new Stored(
          persistenceId,
          fromSequenceNr,
          Math.min(endOffset, offset),
          eventMessagesMax,
          index,
          current,
          onMissing);
    }

    Stored from(long sequenceNr) {
      return new Stored(
          persistenceId, sequenceNr, endOffset, eventMessagesMax, index, current, onMissing);
    }

    /** Whether the segment has left the manifest, so that a read may lack existing messages. */
    public boolean isReplaced() {
      return current.get() == null;
    }

    public boolean isArchived() {
      Segment segment = current.get();
      return segment != null && segment.isArchived();
    }

    public boolean isEvicted() {
      Segment segment = current.get();
      return segment != null && segment.isEvicted();
    }
  }

  /** Locates the events of a partition's segments. Thread-safe. */
  interface Locator {
    Stored locate(Segment segment, long fromSequenceNr);
  }

  /**
   * The message is deleted, lost or not yet written. Reading can continue at {@code nextOffset}.
   *
   * @param isCompacted whether compaction has removed it, because it was finished
   */
  record Missing(long nextOffset, boolean isCompacted) implements ReadReply {
    public Missing(long nextOffset) {
      this(nextOffset, false);
    }
  }
}
