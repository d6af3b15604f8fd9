package io.herald.broker.stats;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The metrics of a node, its topics and their channels for one interval. Names are hashed, so that
 * each entry uses 20 bytes and each sample is self-contained:
 *
 * <pre>
 *   hash of the name u64 | published f32 | finished f32 | unfinished at the end f32
 * </pre>
 *
 * <p>The counts are floats, because they can exceed 2^32 and a graph needs few digits. They are
 * exact up to 2^24. The node itself comes first, then the other entries from most to least active.
 *
 * @param end the end of the interval, in Unix seconds
 * @param seconds its length
 * @param isComplete whether all omitted topics and channels were idle
 * @param data the entries, in the layout above
 */
public record MetricsSample(long end, int seconds, boolean isComplete, byte[] data) {
  static final int NAME_BYTES = 20;

  public static final long NODE = key("", "");

  /** Hashes a topic and channel name (64-bit FNV-1a). Two empty names stand for the whole node. */
  static long key(String topic, String channel) {
    long hash = 0xcbf29ce484222325L;
    String name = topic + '/' + channel;
    for (int i = 0; i < name.length(); i++) {
      hash = (hash ^ name.charAt(i)) * 0x100000001b3L;
    }
    return hash;
  }

  /** The first builds of 1.0 stored integers. As floats they lie below 1, where no count does. */
  static long readCount(ByteBuffer data) {
    int bits = data.getInt();
    float count = Float.intBitsToFloat(bits);
    return count > 0 && count < 1 ? bits : (long) count;
  }

  /** A copy of this sample with only its {@code namesMax} most active entries. */
  public MetricsSample busiest(int namesMax) {
    return data.length <= namesMax * NAME_BYTES
        ? this
        : new MetricsSample(end, seconds, false, Arrays.copyOf(data, namesMax * NAME_BYTES));
  }

  /** Aggregates metrics or consecutive samples. Not thread-safe. */
  static final class Sum {
    private static final int NAMES_MAX = 30_000;

    private record Entry(long key, long published, long finished, long unfinished) {
      Entry plus(Entry next) {
        return new Entry(
            key, published + next.published, finished + next.finished, next.unfinished);
      }

      /** The sort key. The entry for the whole node always ranks as the most active. */
      long activity() {
        return key == NODE ? Long.MAX_VALUE : published + finished;
      }
    }

    private final Map<Long, Entry> entries = new HashMap<>();
    private boolean isComplete = true;
    private int seconds;

    void add(long key, long published, long finished, long unfinished) {
      if (published + finished + unfinished == 0) {
        return;
      }
      if (entries.size() < NAMES_MAX || entries.containsKey(key)) {
        entries.merge(key, new Entry(key, published, finished, unfinished), Entry::plus);
      } else {
        isComplete = false;
      }
    }

    void add(MetricsSample next) {
      if (next.isComplete) { // a complete sample omits only entries with no backlog
        entries.replaceAll((key, sum) -> sum.plus(new Entry(key, 0, 0, 0)));
      }
      ByteBuffer data = ByteBuffer.wrap(next.data);
      while (data.remaining() >= NAME_BYTES) {
        add(data.getLong(), readCount(data), readCount(data), readCount(data));
      }
      isComplete &= next.isComplete;
      seconds += next.seconds;
    }

    int seconds() {
      return seconds;
    }

    /** The totals as one sample that covers the {@code length} seconds before {@code end}. */
    MetricsSample step(long end, int length) {
      List<Entry> sorted =
          entries.values().stream()
              .sorted(
                  Comparator.comparingLong(Entry::activity)
                      .thenComparingLong(Entry::unfinished)
                      .reversed())
              .toList();
      ByteBuffer data = ByteBuffer.allocate(sorted.size() * NAME_BYTES);
      for (Entry entry : sorted) {
        data.putLong(entry.key)
            .putFloat((float) entry.published)
            .putFloat((float) entry.finished)
            .putFloat((float) entry.unfinished);
      }
      return new MetricsSample(end, length, isComplete, data.array());
    }
  }
}
