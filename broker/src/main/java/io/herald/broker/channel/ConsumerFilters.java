package io.herald.broker.channel;

import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.protocol.message.Headers;
import java.util.HashMap;
import java.util.Map;

/**
 * Assigns a number to each distinct filter of a channel's consumers; the ledger refers to filters
 * by these numbers. Different sample rates count as different filters, so all consumers with the
 * same number accept the same messages.
 */
final class ConsumerFilters {
  /** The highest filter number. Each is one bit of a long, and 0 means no filter. */
  private static final int MAX = 62;

  /** Limits the compiled regexes of all filters, so matching 4 KiB of headers takes under 65 ms. */
  private static final int INSTRUCTIONS_MAX = 1024;

  private record Key(HeaderFilter filter, int sampleRate) {
    static Key of(Subscriber consumer) {
      return new Key(consumer.filter(), consumer.sampleRate());
    }

    boolean takesAll() {
      return filter.equals(HeaderFilter.NONE) && sampleRate == 0;
    }
  }

  private static final class Entry {
    final int number;
    final HeaderFilter.Compiled filter;
    int consumers;

    Entry(int number, HeaderFilter.Compiled filter) {
      this.number = number;
      this.filter = filter;
    }
  }

  private final Map<Key, Entry> entries = new HashMap<>();
  private int instructions; // total regex instructions of all entries
  private long used; // bit mask of the filter numbers in use
  private int filtering; // number of consumers that do not accept all messages

  /** Whether a consumer can be added. If its filter is new, it must fit within the limits. */
  boolean hasRoomFor(Subscriber consumer) {
    Key key = Key.of(consumer);
    if (key.takesAll() || entries.containsKey(key)) {
      return true;
    }

    return Long.bitCount(used & ~1L) < MAX
        && instructions + key.filter().compile().instructions() <= INSTRUCTIONS_MAX;
  }

  /** Adds a consumer's filter and returns the filter's number. */
  int add(Subscriber consumer) {
    Entry entry =
        entries.computeIfAbsent(
            Key.of(consumer),
            added -> {
              int number = added.takesAll() ? 0 : Long.numberOfTrailingZeros(~(used | 1));
              used |= 1L << number;
              return new Entry(number, added.filter().compile());
            });
    instructions += entry.consumers == 0 ? entry.filter.instructions() : 0;
    entry.consumers++;
    filtering += isFiltering(consumer) ? 1 : 0;
    return entry.number;
  }

  static boolean isFiltering(Subscriber consumer) {
    return !consumer.filter().equals(HeaderFilter.NONE);
  }

  void remove(Subscriber consumer) {
    filtering -= isFiltering(consumer) ? 1 : 0;
    Key key = Key.of(consumer);
    Entry entry = entries.get(key);
    if (--entry.consumers == 0) {
      entries.remove(key);
      instructions -= entry.filter.instructions();
      used &= ~(1L << entry.number);
    }
  }

  boolean isAny() {
    return filtering > 0;
  }

  /** The filter numbers in use, as a bit mask. */
  long numbers() {
    return used;
  }

  /** The maximum cost of {@link #passed} for these headers, in {@link WorkSlice} units. */
  long cost(String headers) {
    return (1L + instructions) * headers.length() + (long) WorkSlice.MESSAGE_UNITS * entries.size();
  }

  /** Whether any consumer has a header filter or a sample rate. */
  boolean isAnySelective() {
    return (used & ~1L) != 0;
  }

  /**
   * The filters that a message with these headers passes, as a bit mask for {@link
   * ChannelLedger.Filters}. If the message passes a filter that requires a dispatch tag, the
   * filters without a tag are left out.
   */
  long passed(String headers) {
    Map<String, String> parsed = Headers.parse(headers);
    long tagged = 0;
    long others = 0;
    for (Map.Entry<Key, Entry> each : entries.entrySet()) {
      if (each.getValue().filter.test(parsed)) {
        long bit = 1L << each.getValue().number;
        tagged |= each.getKey().filter().tag().isEmpty() ? 0 : bit;
        others |= bit;
      }
    }
    return tagged != 0 ? tagged : others;
  }
}
