package io.herald.persistence;

import static io.herald.persistence.partition.SegmentTimes.UNKNOWN_MILLIS;

import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.RecordCodecs;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Converts the records of the first layout of format 4 as they are read. They can be in logs,
 * commit files, Raft logs, Cassandra and backups, which all pass through here and need no
 * rewriting.
 *
 * <p>The two layouts have the same manifests, and one log can contain both. Each method says how
 * its record reveals its layout.
 */
final class FirstLayout {
  private static final int SEALED_AT_COMPONENT = 4;
  private static final long TIMES_PRESENCE_MAX = 0b1111;

  private record FirstSealed(long endOffset, long bytes, long sealedAtMillis, OffsetIndex index) {}

  private record FirstSegment(
      long number,
      long baseOffset,
      long endOffset,
      long bytes,
      long sealedAtMillis,
      OffsetIndex index,
      long carriedCount,
      ArchivedCopy archived) {}

  private final Map<Class<?>, Codec<Object>> plain;

  private FirstLayout(RecordCodecs codecs) {
    plain =
        Stream.of(
                FirstSealed.class,
                FirstSegment.class,
                Segment.class,
                SegmentSealed.class,
                SegmentsCarriedOver.class,
                SegmentState.class)
            .collect(Collectors.toUnmodifiableMap(type -> type, codecs::of));
  }

  /** Codecs that read both layouts, for the stored types in which they differ. */
  static Map<Class<?>, Codec<?>> codecs(Map<Class<?>, Codec<?>> handwritten) {
    var first = new FirstLayout(new RecordCodecs(handwritten));
    Map<Class<?>, Codec<?>> withSegment = new HashMap<>(handwritten);
    withSegment.put(Segment.class, first.codec(Segment.class, first::segment));
    return Map.of(
        ManifestState.class, new RecordCodecs(withSegment).of(ManifestState.class),
        SegmentSealed.class, first.codec(SegmentSealed.class, first::sealed),
        SegmentsCarriedOver.class, first.codec(SegmentsCarriedOver.class, first::carriedOver),
        SegmentState.class, first.codec(SegmentState.class, first::segmentState));
  }

  private Codec<Object> codec(Class<?> type, Function<VarintReader, Object> reader) {
    Codec<Object> current = plain.get(type);
    return new Codec<>(current.writer(), reader, current.absent());
  }

  private <T> T read(Class<T> type, VarintReader in) {
    return type.cast(plain.get(type).read(in));
  }

  /**
   * The index was component 3, which is now the last due time. A segment with a due time has
   * messages, and therefore also an index as component 4.
   */
  private SegmentSealed sealed(VarintReader in) {
    if (in.copy().unsigned() >> 3 != 1) {
      return read(SegmentSealed.class, in);
    }
    FirstSealed old = read(FirstSealed.class, in);
    return new SegmentSealed(
        old.endOffset, old.bytes, old.sealedAtMillis, UNKNOWN_MILLIS, old.index, Audiences.NONE);
  }

  private Segment segment(VarintReader in) {
    if (!hasSealedAt(in.copy())) {
      return read(Segment.class, in);
    }
    FirstSegment old = read(FirstSegment.class, in);
    return new Segment(
        old.number,
        old.baseOffset,
        old.endOffset,
        old.bytes,
        SegmentTimes.NONE.sealed(old.sealedAtMillis, old.bytes == 0 ? 0 : UNKNOWN_MILLIS),
        old.index,
        old.carriedCount,
        old.number < 0 ? old.endOffset : 0, // its gaps can be anywhere
        old.archived);
  }

  /**
   * A time since the epoch stood where {@link SegmentTimes} now starts with four presence bits.
   * Without either, the segment is not sealed, and the layouts are the same.
   */
  private static boolean hasSealedAt(VarintReader segment) {
    long presence = segment.unsigned();
    if ((presence & 1L << SEALED_AT_COMPONENT) == 0) {
      return false;
    }
    for (int n = Long.bitCount(presence % (1L << SEALED_AT_COMPONENT)); n > 0; n--) {
      var unused = segment.signed();
    }
    return segment.unsigned() > TIMES_PRESENCE_MAX;
  }

  /** It lacked {@code completeFrom}, which is never 0 for a segment with gaps. */
  private SegmentsCarriedOver carriedOver(VarintReader in) {
    SegmentsCarriedOver read = read(SegmentsCarriedOver.class, in);
    boolean hasGaps = read.segment() != 0 && read.count() < read.endOffset() - read.baseOffset();
    return read.completeFrom() != 0 || !hasGaps
        ? read
        : new SegmentsCarriedOver(
            read.baseOffset(),
            read.endOffset(),
            read.segment(),
            read.bytes(),
            read.compactedMillis(),
            read.index(),
            read.count(),
            read.endOffset());
  }

  /** It had no times, and 0 would make its messages look expired. */
  private SegmentState segmentState(VarintReader in) {
    SegmentState read = read(SegmentState.class, in);
    return read.bytes() == 0 || read.firstMillis() != 0
        ? read
        : new SegmentState(
            read.nextOffset(),
            read.bytes(),
            read.lastSequenceNr(),
            read.index(),
            read.unindexedBytes(),
            read.lostMessages(),
            read.keys(),
            0,
            UNKNOWN_MILLIS,
            UNKNOWN_MILLIS,
            read.audiences(),
            read.marks());
  }
}
