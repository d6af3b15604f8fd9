package io.herald.persistence.partition;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * An index of the messages that are addressed to a single channel, such as redriven dead letters
 * and imported backlogs. The other channels skip these offsets without reading or counting them.
 * Immutable.
 *
 * <p>The index is derived only from stored batches, so it is never wrong, but it may be incomplete.
 * A channel skips an unlisted batch after reading it, because each batch names its channel.
 *
 * @param byChannel the offsets that only this channel receives; never empty
 */
public record Audiences(Map<ChannelName, OffsetRanges> byChannel) {
  public static final Audiences NONE = new Audiences(Map.of());

  /**
   * The most ranges of all channels together, each about 5 bytes in a snapshot. That is enough for
   * 64 GiB of imported messages, even if clients publish between every two batches.
   */
  static final int RANGES_MAX = 1 << 16;

  public OffsetRanges of(ChannelName channel) {
    return byChannel.getOrDefault(channel, OffsetRanges.EMPTY);
  }

  /** The offsets of all channels. */
  public OffsetRanges all() {
    return byChannel.values().stream().reduce(OffsetRanges.EMPTY, OffsetRanges::union);
  }

  /** Adds a stored batch. Returns this index if the batch is for all channels. */
  public Audiences with(MessageBatch batch) {
    if (batch.metadata().audience().isEmpty()) {
      return this;
    }
    OffsetRanges offsets = OffsetRanges.of(batch.baseOffset(), batch.endOffset());
    return and(new Audiences(Map.of(batch.metadata().audience().get(), offsets)));
  }

  /** Both indexes. If they have too many ranges, the shortest are left out. */
  public Audiences and(Audiences other) {
    if (other.byChannel.isEmpty()) {
      return this;
    }
    Map<ChannelName, OffsetRanges> both = new TreeMap<>(byChannel);
    other.byChannel.forEach((name, offsets) -> both.merge(name, offsets, OffsetRanges::union));
    int ranges = both.values().stream().mapToInt(OffsetRanges::rangeCount).sum();
    return new Audiences(Collections.unmodifiableMap(ranges > RANGES_MAX ? longest(both) : both));
  }

  /** Leaves room for more ranges, so that the next batches do not sort them again. */
  private static Map<ChannelName, OffsetRanges> longest(Map<ChannelName, OffsetRanges> all) {
    record Range(ChannelName channel, long from, long to) {}
    List<Range> ranges = new ArrayList<>();
    all.forEach(
        (name, offsets) -> {
          for (int n = 0; n < offsets.rangeCount(); n++) {
            ranges.add(new Range(name, offsets.start(n), offsets.end(n)));
          }
        });
    Map<ChannelName, OffsetRanges.Builder> kept = new TreeMap<>();
    ranges.stream()
        .sorted(Comparator.comparingLong(each -> each.to - each.from))
        .skip(ranges.size() - RANGES_MAX / 8 * 7)
        .sorted(Comparator.comparingLong(Range::from))
        .forEachOrdered(
            each ->
                kept.computeIfAbsent(each.channel, any -> new OffsetRanges.Builder(0))
                    .append(each.from, each.to));
    Map<ChannelName, OffsetRanges> built = new TreeMap<>();
    kept.forEach((name, builder) -> built.put(name, builder.build()));
    return built;
  }

  /** The index of the messages at or after {@code offset}. */
  public Audiences from(long offset) {
    if (byChannel.values().stream().allMatch(offsets -> offsets.start(0) >= offset)) {
      return this;
    }
    Map<ChannelName, OffsetRanges> rest = new TreeMap<>(byChannel);
    rest.replaceAll((name, offsets) -> offsets.within(offset, Long.MAX_VALUE));
    rest.values().removeIf(OffsetRanges::isEmpty);
    return new Audiences(Collections.unmodifiableMap(rest));
  }
}
