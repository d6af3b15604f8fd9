package io.herald.persistence.serialization;

import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Marker;
import io.herald.protocol.message.Marks.Occurrence;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.message.PartitionKeys;
import io.herald.protocol.message.Timestamps;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A compact message encoding, used between nodes and for large events. It omits frame headers and
 * repeated due times, which would multiply the size of an MPUB of small messages. The result is
 * about as large as the command that published them.
 *
 * <pre>
 *   bodies     { length (varint)  body }
 *   deferrals  runs { messages since the previous run  messages  due millis (signed) }
 * </pre>
 */
public final class PackedMessages {
  private static final int KEY_RUN_BYTES = 4; // minimum encoded size
  private static final int MARK_BYTES = 3; // minimum encoded size
  private static final int ORIGIN_RUN_BYTES = 6; // minimum encoded size
  private static final int TIMESTAMP_RUN_BYTES = 3; // minimum encoded size

  private PackedMessages() {}

  /** The number of bytes that {@link #writeBodies} writes. */
  public static int bodiesBytes(byte[] frames, int from, int count) {
    int bytes = 0;
    int at = from;
    for (int left = count; left > 0; left--) {
      int next = MessageFrame.next(frames, at);
      int body = next - at - MessageFrame.HEADER_BYTES;
      bytes = Math.addExact(bytes, lengthBytes(body) + body);
      at = next;
    }
    return bytes;
  }

  private static int lengthBytes(int body) {
    return (38 - Integer.numberOfLeadingZeros(body | 1)) / 7;
  }

  /** Writes the bodies of {@code count} frames, the first of which is at position {@code from}. */
  public static void writeBodies(byte[] frames, int from, int count, ByteBuffer out) {
    int at = from;
    for (int left = count; left > 0; left--) {
      int next = MessageFrame.next(frames, at);
      int body = next - at - MessageFrame.HEADER_BYTES;
      for (int rest = body; ; rest >>>= 7) {
        if (rest < 0x80) {
          out.put((byte) rest);
          break;
        }
        out.put((byte) (rest | 0x80));
      }
      out.put(frames, at + MessageFrame.HEADER_BYTES, body);
      at = next;
    }
  }

  /**
   * Reads bodies into frames without an ID or timestamp.
   *
   * @throws IllegalArgumentException if the input does not have {@code count} bodies
   */
  public static byte[] readBodies(ByteBuffer in, int count) {
    ByteBuffer ahead = in.duplicate();
    long bytes = 0;
    for (int left = count; left > 0; left--) {
      int body = length(ahead);
      if (body <= 0 || body > ahead.remaining()) {
        throw new IllegalArgumentException("invalid body length: " + body);
      }
      ahead.position(ahead.position() + body);
      bytes += MessageFrame.HEADER_BYTES + body;
    }
    byte[] frames = new byte[Math.toIntExact(bytes)];
    int at = 0;
    for (int left = count; left > 0; left--) {
      at = MessageFrame.layOut(frames, at, in, length(in));
    }
    return frames;
  }

  private static int length(ByteBuffer in) {
    int length = 0;
    for (int shift = 0; shift < Integer.SIZE; shift += 7) {
      if (!in.hasRemaining()) {
        break;
      }
      byte next = in.get();
      length |= (next & 0x7f) << shift;
      if (next >= 0) {
        return length;
      }
    }
    throw new IllegalArgumentException("the length of a body is missing or too large");
  }

  /** Writes the deferrals of messages starting at {@code baseOffset}. */
  public static void writeDeferrals(Deferrals deferrals, long baseOffset, VarintWriter out) {
    out.unsigned(runCount(deferrals));
    long previousEnd = baseOffset;
    int first = 0;
    while (first < deferrals.size()) {
      int end = runEnd(deferrals, first);
      out.unsigned(deferrals.offset(first) - previousEnd);
      out.unsigned(end - first);
      out.signed(deferrals.dueMillis(first));
      previousEnd = deferrals.offset(end - 1) + 1;
      first = end;
    }
  }

  /** The number of runs of consecutive messages that are due at the same time. */
  public static int runCount(Deferrals deferrals) {
    int runs = 0;
    for (int first = 0; first < deferrals.size(); first = runEnd(deferrals, first)) {
      runs++;
    }
    return runs;
  }

  private static int runEnd(Deferrals deferrals, int first) {
    int end = first + 1;
    while (end < deferrals.size()
        && deferrals.offset(end) == deferrals.offset(end - 1) + 1
        && deferrals.dueMillis(end) == deferrals.dueMillis(first)) {
      end++;
    }
    return end;
  }

  /**
   * Reads deferrals, with zero-based offsets.
   *
   * @param count number of messages; must already be validated, because it bounds the allocation
   * @throws IllegalArgumentException if a run extends past the last message
   */
  public static Deferrals readDeferrals(VarintReader in, int count) {
    int runs = in.count(3);
    if (runs == 0) {
      return Deferrals.NONE;
    }
    long[] offsets = new long[count];
    long[] dues = new long[count];
    int size = 0;
    long offset = 0;
    for (; runs > 0; runs--) {
      long gap = in.unsigned();
      long length = in.unsigned();
      long due = in.signed();
      if (length == 0 || gap > count - offset || length > count - offset - gap) {
        throw new IllegalArgumentException("deferrals extend past message " + count);
      }
      for (offset += gap; length > 0; length--) {
        offsets[size] = offset++;
        dues[size++] = due;
      }
    }
    return size == count
        ? new Deferrals(offsets, dues)
        : new Deferrals(Arrays.copyOf(offsets, size), Arrays.copyOf(dues, size));
  }

  /**
   * Writes partition keys as {@code count { gap after the previous run, messages, key }}. The first
   * gap starts at {@code baseOffset}.
   */
  public static void writeKeys(PartitionKeys keys, long baseOffset, VarintWriter out) {
    out.unsigned(keys.runs().size());
    long end = baseOffset;
    for (PartitionKeys.Run run : keys.runs()) {
      out.unsigned(run.from() - end);
      out.unsigned(run.to() - run.from());
      out.text(run.key());
      end = run.to();
    }
  }

  /** Reads the output of {@link #writeKeys}, and throws if a run is outside the batch. */
  public static PartitionKeys readKeys(VarintReader in, long baseOffset, int count) {
    PartitionKeys.Builder keys = new PartitionKeys.Builder();
    long end = baseOffset;
    for (int runs = in.count(KEY_RUN_BYTES); runs > 0; runs--) {
      long from = end + Math.min(in.unsigned(), count + 1L);
      end = from + Math.min(in.unsigned(), count + 1L);
      if (from < baseOffset || end <= from || end - baseOffset > count) {
        throw new IllegalArgumentException("a partition key refers to messages outside the batch");
      }
      keys.add(from, end, in.text());
    }
    return keys.build();
  }

  /**
   * Writes timestamps as {@code count { gap after the previous run, messages, difference from the
   * previous run's first timestamp (signed) }}. The first gap starts at {@code baseOffset}.
   */
  public static void writeTimestamps(Timestamps timestamps, long baseOffset, VarintWriter out) {
    out.unsigned(timestamps.runs().size());
    long end = baseOffset;
    long nanos = 0;
    for (Timestamps.Run run : timestamps.runs()) {
      out.unsigned(run.from() - end);
      out.unsigned(run.to() - run.from());
      out.signed(run.firstNanos() - nanos);
      end = run.to();
      nanos = run.firstNanos();
    }
  }

  /** Reads the output of {@link #writeTimestamps}, and throws if a run is outside the batch. */
  public static Timestamps readTimestamps(VarintReader in, long baseOffset, int count) {
    Timestamps.Builder timestamps = new Timestamps.Builder();
    long end = baseOffset;
    long nanos = 0;
    for (int runs = in.count(TIMESTAMP_RUN_BYTES); runs > 0; runs--) {
      long from = end + Math.min(in.unsigned(), count + 1L);
      end = from + Math.min(in.unsigned(), count + 1L);
      if (from < baseOffset || end - baseOffset > count) {
        throw new IllegalArgumentException("a timestamp refers to messages outside the batch");
      }
      nanos += in.signed();
      timestamps.add(from, end, nanos);
    }
    return timestamps.build();
  }

  /**
   * Writes the origins of restored messages. Both times are differences from the previous run.
   *
   * <pre>
   *   count { offset - end of previous run   messages   publish time (ns, signed)
   *           start of the TTL (ms, signed)   attempts   failures }
   * </pre>
   */
  public static void writeOrigins(Origins origins, long baseOffset, VarintWriter out) {
    out.unsigned(origins.runs().size());
    long end = baseOffset;
    long nanos = 0;
    long millis = 0;
    for (Origins.Run run : origins.runs()) {
      out.unsigned(run.from() - end);
      out.unsigned(run.to() - run.from());
      out.signed(run.first().publishedNanos() - nanos);
      out.signed(run.first().ttlFromMillis() - millis);
      out.unsigned(run.first().attempts());
      out.unsigned(run.first().failures());
      end = run.to();
      nanos = run.first().publishedNanos();
      millis = run.first().ttlFromMillis();
    }
  }

  /** Reads the output of {@link #writeOrigins}, and throws if a run is outside the batch. */
  public static Origins readOrigins(VarintReader in, long baseOffset, int count) {
    Origins.Builder origins = new Origins.Builder();
    long end = baseOffset;
    long nanos = 0;
    long millis = 0;
    for (int runs = in.count(ORIGIN_RUN_BYTES); runs > 0; runs--) {
      long from = end + Math.min(in.unsigned(), count + 1L);
      end = from + Math.min(in.unsigned(), count + 1L);
      if (from < baseOffset || end - baseOffset > count) {
        throw new IllegalArgumentException("an origin refers to messages outside the batch");
      }
      nanos += in.signed();
      millis += in.signed();
      int attempts = (int) Math.min(in.unsigned(), Integer.MAX_VALUE);
      int failures = (int) Math.min(in.unsigned(), Integer.MAX_VALUE);
      origins.add(from, end, new Origin(nanos, millis, attempts, failures));
    }
    return origins.build();
  }

  /**
   * Writes marks.
   *
   * <pre>
   *   count { offset - offset of the previous marker   key }
   *   count { schedule   revision   time (ms) }
   * </pre>
   */
  public static void writeMarks(Marks marks, long baseOffset, VarintWriter out) {
    out.unsigned(marks.markers().size());
    long previous = baseOffset;
    for (Marker marker : marks.markers()) {
      out.unsigned(marker.before() - previous);
      out.text(marker.key());
      previous = marker.before();
    }
    out.unsigned(marks.occurrences().size());
    for (Occurrence occurrence : marks.occurrences()) {
      out.text(occurrence.schedule());
      out.unsigned(occurrence.revision());
      out.unsigned(occurrence.millis());
    }
  }

  /** Reads the output of {@link #writeMarks}, and throws if a marker is outside the batch. */
  public static Marks readMarks(VarintReader in, long baseOffset, int count) {
    List<Marker> markers = new ArrayList<>();
    long before = baseOffset;
    for (int left = in.count(MARK_BYTES); left > 0; left--) {
      long gap = in.unsigned();
      if (gap < 0 || gap > baseOffset + count - before) {
        throw new IllegalArgumentException("a marker refers to messages outside the batch");
      }
      before += gap;
      markers.add(new Marker(before, in.text()));
    }
    List<Occurrence> occurrences = new ArrayList<>();
    for (int left = in.count(MARK_BYTES); left > 0; left--) {
      occurrences.add(new Occurrence(in.text(), in.unsigned(), in.unsigned()));
    }
    return new Marks(markers, occurrences);
  }
}
