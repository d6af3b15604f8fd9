package io.herald.persistence.partition;

import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.Arrays;

/**
 * A sparse index of a segment. Each entry maps the first offset in an event to that event's
 * sequence number. Immutable.
 */
public final class OffsetIndex {
  public static final OffsetIndex EMPTY = new OffsetIndex(new long[0], new long[0]);

  /** Wire format: {@code count { offset - previous offset, sequenceNr - previous sequenceNr }}. */
  public static final Codec<OffsetIndex> CODEC =
      new Codec<>(OffsetIndex::write, OffsetIndex::read, EMPTY);

  private final long[] offsets;
  private final long[] sequenceNrs;

  /** Uses the arrays without copying them. The offsets must be in ascending order. */
  public OffsetIndex(long[] offsets, long[] sequenceNrs) {
    this.offsets = offsets;
    this.sequenceNrs = sequenceNrs;
  }

  public int size() {
    return offsets.length;
  }

  public long offset(int n) {
    return offsets[n];
  }

  public long sequenceNr(int n) {
    return sequenceNrs[n];
  }

  public OffsetIndex with(long offset, long sequenceNr) {
    long[] moreOffsets = Arrays.copyOf(offsets, offsets.length + 1);
    long[] moreSequenceNrs = Arrays.copyOf(sequenceNrs, offsets.length + 1);
    moreOffsets[offsets.length] = offset;
    moreSequenceNrs[offsets.length] = sequenceNr;
    return new OffsetIndex(moreOffsets, moreSequenceNrs);
  }

  /** This index with at most {@code entriesMax} evenly spaced entries, starting with the first. */
  OffsetIndex thinnedTo(int entriesMax) {
    if (size() <= entriesMax) {
      return this;
    }
    long[] fewerOffsets = new long[entriesMax];
    long[] fewerSequenceNrs = new long[entriesMax];
    for (int n = 0; n < entriesMax; n++) {
      int entry = (int) ((long) n * size() / entriesMax);
      fewerOffsets[n] = offsets[entry];
      fewerSequenceNrs[n] = sequenceNrs[entry];
    }
    return new OffsetIndex(fewerOffsets, fewerSequenceNrs);
  }

  /** A sequence number at or before the event that contains {@code offset}. */
  public long floorSequenceNr(long offset) {
    int found = Arrays.binarySearch(offsets, offset);
    int entry = found >= 0 ? found : -found - 2;
    return entry < 0 ? 1 : sequenceNrs[entry];
  }

  private static void write(OffsetIndex index, VarintWriter out) {
    out.unsigned(index.size());
    long offset = 0;
    long sequenceNr = 0;
    for (int n = 0; n < index.size(); n++) {
      out.unsigned(index.offsets[n] - offset);
      out.unsigned(index.sequenceNrs[n] - sequenceNr);
      offset = index.offsets[n];
      sequenceNr = index.sequenceNrs[n];
    }
  }

  private static OffsetIndex read(VarintReader in) {
    int size = in.count(2);
    long[] offsets = new long[size];
    long[] sequenceNrs = new long[size];
    long offset = 0;
    long sequenceNr = 0;
    for (int n = 0; n < size; n++) {
      offset += in.unsigned();
      sequenceNr += in.unsigned();
      offsets[n] = offset;
      sequenceNrs[n] = sequenceNr;
    }
    return new OffsetIndex(offsets, sequenceNrs);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof OffsetIndex that
        && Arrays.equals(offsets, that.offsets)
        && Arrays.equals(sequenceNrs, that.sequenceNrs);
  }

  @Override
  public int hashCode() {
    return 31 * Arrays.hashCode(offsets) + Arrays.hashCode(sequenceNrs);
  }
}
