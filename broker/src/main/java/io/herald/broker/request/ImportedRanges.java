package io.herald.broker.request;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.topic.SettingValues;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import java.util.TreeMap;

/**
 * Records which offsets contain each channel's backlog after an import from nsqd. After a restart,
 * a channel uses these ranges to leave the other channels' messages out of its counts. Delivery
 * does not depend on the ranges, because each imported batch names its channel.
 *
 * <p>The ranges are stored as hidden topic settings of the form {@code imported-FROM=TO CHANNEL}.
 * Each range is a separate setting, so several nodes can import into a topic at the same time.
 */
public final class ImportedRanges {
  /** The partition that receives imported messages. */
  public static final int PARTITION = 0;

  /** Maximum ranges per channel. A channel gets several if clients publish during the import. */
  private static final int RANGES_MAX = 256;

  private static final String PREFIX = "imported-";

  private ImportedRanges() {}

  /** Returns the topic settings that record the offsets of a channel's imported messages. */
  public static Map<String, String> of(ChannelName channel, OffsetRanges offsets) {
    Map<String, String> values = new TreeMap<>();
    for (int n = 0; n < Math.min(offsets.rangeCount(), RANGES_MAX); n++) {
      values.put(PREFIX + offsets.start(n), offsets.end(n) + " " + channel);
    }
    return values;
  }

  public static boolean isRange(String name) {
    return name.startsWith(PREFIX);
  }

  /** The offsets in a partition that were imported for all channels except this one. */
  public static OffsetRanges foreignTo(ChannelName channel, int partition, SettingValues topic) {
    OffsetRanges all = OffsetRanges.EMPTY;
    for (Map.Entry<String, String> each : topic.byName().entrySet()) {
      if (partition == PARTITION && isRange(each.getKey())) {
        String[] words = each.getValue().split(" ", 2);
        if (!words[1].equals(channel.value())) {
          long from = Long.parseLong(each.getKey().substring(PREFIX.length()));
          all = all.union(OffsetRanges.of(from, Long.parseLong(words[0])));
        }
      }
    }
    return all;
  }
}
