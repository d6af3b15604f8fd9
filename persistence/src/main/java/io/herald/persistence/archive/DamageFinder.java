package io.herald.persistence.archive;

import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.LogBundleReader;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;

/** Derives the lost events and offsets of a segment from the intact events around them. */
public final class DamageFinder implements LogBundleReader.Remains {
  private final Segment segment;
  private Loss loss = Loss.NONE;
  private long nextSequenceNr = 1;
  private long nextOffset;
  private long intactMessages;
  private boolean isInGap;

  public DamageFinder(Segment segment) {
    this.segment = segment;
    this.nextOffset = segment.baseOffset();
  }

  @Override
  public void intact(long sequenceNr, Object event) {
    if (event instanceof MessagesAppended appended) {
      MessageBatch batch = appended.batch();
      endGap(sequenceNr, batch.baseOffset());
      // Batches past the segment's end are unacknowledged writes of a former leader.
      intactMessages += batch.baseOffset() < segment.endOffset() ? batch.count() : 0;
      nextSequenceNr = sequenceNr + 1;
      nextOffset = batch.endOffset();
    }
  }

  @Override
  public void damaged() {
    isInGap = true;
  }

  private void endGap(long sequenceNr, long offset) {
    if (isInGap) {
      isInGap = false;
      OffsetRanges offsets = range(nextOffset, Math.min(offset, segment.endOffset()));
      loss = loss.plus(new Loss(range(nextSequenceNr, sequenceNr), offsets));
    }
  }

  private static OffsetRanges range(long from, long to) {
    return from < to ? OffsetRanges.of(from, to) : OffsetRanges.EMPTY;
  }

  /** The lost events and offsets, and the intact message count. Call after the last record. */
  public Damage result() {
    endGap(Loss.END, segment.endOffset());
    return new Damage(loss, intactMessages);
  }
}
