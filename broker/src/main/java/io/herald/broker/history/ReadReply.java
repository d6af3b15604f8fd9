package io.herald.broker.history;

import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.util.List;

/** Where the batch with a given offset can be read. */
public sealed interface ReadReply {

  /**
   * It is in memory.
   *
   * @param batches the one with the offset and, if requested, some of the following ones
   */
  record Found(List<MessageBatch> batches) implements ReadReply {
    public MessageBatch first() {
      return batches.get(0);
    }
  }

  /**
   * It is in the store, in this event or a later one, unless it is lost.
   *
   * @param endOffset the end of the segment
   * @param eventMessagesMax no event of the segment has more messages
   */
  record Stored(String persistenceId, long fromSequenceNr, long endOffset, long eventMessagesMax)
      implements ReadReply {

    /** The events of a segment from a sequence number on. */
    public static Stored of(String persistenceId, Segment segment, long fromSequenceNr) {
      return new Stored(
          persistenceId, fromSequenceNr, segment.endOffset(), segment.eventMessagesMax());
    }

    /** The same without the events that begin at this offset or later. */
    public Stored below(long offset) {
      return new Stored(
          persistenceId, fromSequenceNr, Math.min(endOffset, offset), eventMessagesMax);
    }
  }

  /** It does not exist yet, or all messages below {@code nextOffset} have been deleted. */
  record Missing(long nextOffset) implements ReadReply {}
}
