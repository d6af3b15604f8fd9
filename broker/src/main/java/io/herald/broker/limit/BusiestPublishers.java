package io.herald.broker.limit;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.MessageFrame;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The publishers that have sent the most to a topic in the last 10 to 20 seconds. The table is
 * bounded: a new publisher replaces the quietest one and inherits its rank (the Space-Saving
 * algorithm), so a heavy publisher stays in it however many others there are.
 */
public final class BusiestPublishers {
  /** The maximum number of publishers tracked per topic on each node. */
  static final int SIZE_MAX = 32;

  private static final long WINDOW_MILLIS = 10_000;

  /** The heap that an entry uses at most, with a name of 128 characters. */
  private static final int ENTRY_BYTES = 512;

  /**
   * One publisher. The rates include rejected messages.
   *
   * @param publisher its client ID or, if it has none, its IP address
   * @param address the address of its latest connection
   * @param limited whether it has exceeded the topic's limit
   */
  public record PublisherRate(
      String publisher,
      String address,
      double messagesPerSecond,
      double bytesPerSecond,
      boolean limited) {
    public static final Comparator<PublisherRate> ORDER =
        Comparator.comparingDouble(PublisherRate::messagesPerSecond)
            .reversed()
            .thenComparing(PublisherRate::publisher);

    /** Adds the same publisher's rates on another node. */
    public PublisherRate plus(PublisherRate other) {
      return new PublisherRate(
          publisher,
          address,
          messagesPerSecond + other.messagesPerSecond,
          bytesPerSecond + other.bytesPerSecond,
          limited || other.limited);
    }
  }

  /** A publisher's counts in the current window. The "all" fields include the previous window. */
  private static final class Entry {
    String address;
    long messages;
    long bytes;
    long rank;
    boolean isLimited;
    long allMessages;
    long allBytes;
    long allRank;
    boolean wasLimited;

    void nextWindow() {
      allMessages = messages;
      allBytes = bytes;
      allRank = rank;
      wasLimited = isLimited;
      messages = 0;
      bytes = 0;
      rank = 0;
      isLimited = false;
    }
  }

  private final HeapBudget budget;
  private final Map<String, Entry> entries = new HashMap<>();
  private long windowMillis; // when the current window began
  private long sinceMillis; // when the previous one began

  BusiestPublishers(HeapBudget budget) {
    this.budget = budget;
  }

  void add(String publisher, String address, long messages, long bytes, long now) {
    Entry entry = entry(publisher, address, now);
    long size = bytes + messages * MessageFrame.HEADER_BYTES;
    entry.messages += messages;
    entry.allMessages += messages;
    entry.bytes += bytes;
    entry.allBytes += bytes;
    entry.rank += size;
    entry.allRank += size;
  }

  void limited(String publisher, String address, long now) {
    entry(publisher, address, now).isLimited = true;
  }

  private Entry entry(String publisher, String address, long now) {
    sweep(now);
    if (entries.isEmpty()) {
      windowMillis = now;
      sinceMillis = now;
    }
    Entry entry = entries.get(publisher);
    if (entry == null) {
      entry = new Entry();
      if (entries.size() < 2) { // always track two publishers, even if memory is short
        budget.add(ENTRY_BYTES);
      } else if (entries.size() == SIZE_MAX || !budget.tryTake(ENTRY_BYTES)) {
        Entry replaced = entries.remove(quietest());
        entry.rank = replaced.rank;
        entry.allRank = replaced.allRank;
      }
      entries.put(publisher, entry);
    }
    entry.address = address;
    return entry;
  }

  private String quietest() {
    return Collections.min(
            entries.entrySet(), Comparator.comparingLong(it -> it.getValue().allRank))
        .getKey();
  }

  /** Starts a new window if the current one has ended, and removes inactive publishers. */
  void sweep(long now) {
    if (now - windowMillis >= 2 * WINDOW_MILLIS) {
      clear();
    } else if (now - windowMillis >= WINDOW_MILLIS) {
      int before = entries.size();
      entries.values().removeIf(entry -> entry.messages == 0 && !entry.isLimited);
      budget.add((long) (entries.size() - before) * ENTRY_BYTES);
      entries.values().forEach(Entry::nextWindow);
      sinceMillis = windowMillis;
      windowMillis += WINDOW_MILLIS;
    }
  }

  void clear() {
    budget.add((long) -entries.size() * ENTRY_BYTES);
    entries.clear();
  }

  List<PublisherRate> list(long now) {
    sweep(now);
    double seconds = Math.max(1, (now - sinceMillis) / 1000.0);
    return entries.entrySet().stream()
        .map(each -> rate(each.getKey(), each.getValue(), seconds))
        .sorted(PublisherRate.ORDER)
        .toList();
  }

  private static PublisherRate rate(String publisher, Entry entry, double seconds) {
    return new PublisherRate(
        publisher,
        entry.address,
        Math.round(100.0 * entry.allMessages / seconds) / 100.0,
        (double) Math.round(entry.allBytes / seconds),
        entry.isLimited || entry.wasLimited);
  }
}
