package io.herald.broker.delivery;

import java.util.HashMap;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * The failure reasons that consumers have given, by offset. The limit is in bytes, so that a burst
 * of about 100,000 short reasons fits. Further reasons are dropped.
 */
final class FailureReasons {
  private static final int CHARACTERS_MAX = 1_000;
  private static final int BYTES_MAX = 20 << 20;
  private static final int ENTRY_BYTES = 140;

  /** This many reasons are retained even if the memory budget for channels is exhausted. */
  private static final int COUNT_MIN = 4;

  /**
   * Why a delivery failed.
   *
   * @param attempts the attempt count of that delivery
   * @param attemptsMax number of failed deliveries after which the message is dead-lettered
   */
  record Report(int attempts, String why, int attemptsMax) {
    Report {
      if (why.length() > CHARACTERS_MAX) {
        boolean splitsPair = Character.isHighSurrogate(why.charAt(CHARACTERS_MAX - 1));
        why = why.substring(0, splitsPair ? CHARACTERS_MAX - 1 : CHARACTERS_MAX) + "…";
      }
    }
  }

  private Map<Long, Report> byOffset = new HashMap<>();
  private long heapBytes;

  /** Replaces a message's failure reason. If there is no room, the message is left without one. */
  void put(long offset, Report report, MemoryPressure pressure) {
    remove(offset);
    if (byOffset.size() < COUNT_MIN || (!pressure.isSevere() && heapBytes < BYTES_MAX)) {
      byOffset.put(offset, report);
      heapBytes += heapBytes(report);
    }
  }

  /** A message's failure reason; null if it has none. */
  Report get(long offset) {
    return byOffset.isEmpty() ? null : byOffset.get(offset);
  }

  void remove(long offset) {
    Report removed = byOffset.isEmpty() ? null : byOffset.remove(offset);
    if (removed != null) {
      heapBytes -= heapBytes(removed);
      byOffset = byOffset.isEmpty() ? new HashMap<>() : byOffset; // frees the hash table
    }
  }

  void removeIf(LongPredicate isObsolete) {
    if (!byOffset.isEmpty()) {
      byOffset.keySet().stream().filter(isObsolete::test).toList().forEach(this::remove);
    }
  }

  boolean isEmpty() {
    return byOffset.isEmpty();
  }

  long heapBytes() {
    return heapBytes;
  }

  private static long heapBytes(Report report) {
    return ENTRY_BYTES + 2L * report.why().length();
  }
}
