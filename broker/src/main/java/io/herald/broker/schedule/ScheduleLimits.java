package io.herald.broker.schedule;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.persistence.topic.Schedule;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** The budget of a topic's schedules. Its whole state must fit in one write and one message. */
public final class ScheduleLimits {
  public static final int COUNT_MAX = 10_000;

  /** Counts names, expressions, zones and bodies. */
  public static final int TEXT_BYTES_MAX = 2 << 20;

  /** An upper bound for an inter-node message with all schedules of a topic. */
  public static final int MESSAGE_BYTES_MAX = 2 * TEXT_BYTES_MAX;

  /** The heap of a schedule besides its text, in the topic and its partition. */
  private static final int OVERHEAD_BYTES = 640;

  private ScheduleLimits() {}

  /** Why a topic cannot have all of these schedules; empty if it can. */
  public static Optional<String> problem(Map<String, Schedule> all) {
    if (all.size() > COUNT_MAX) {
      return Optional.of("a topic can have at most " + COUNT_MAX + " schedules");
    }
    return textBytes(all) > TEXT_BYTES_MAX
        ? Optional.of(
            "the schedules of a topic can have at most %d bytes in total; use shorter bodies"
                .formatted(TEXT_BYTES_MAX))
        : Optional.empty();
  }

  public static long heapBytes(Map<String, Schedule> all) {
    return (long) OVERHEAD_BYTES * all.size() + 2 * textBytes(all);
  }

  /** How much more heap a topic needs once it has created or replaced some schedules. */
  public static long addedHeapBytes(Map<String, Schedule> existing, Map<String, Schedule> changed) {
    Map<String, Schedule> replaced = new HashMap<>(changed);
    replaced.keySet().removeIf(name -> !existing.containsKey(name));
    replaced.replaceAll((name, schedule) -> existing.get(name));
    return heapBytes(changed) - heapBytes(replaced);
  }

  private static long textBytes(Map<String, Schedule> all) {
    long bytes = 0;
    for (Map.Entry<String, Schedule> entry : all.entrySet()) {
      Schedule each = entry.getValue();
      bytes += entry.getKey().length() + each.cron().length() + each.zone().length();
      bytes += each.body().getBytes(UTF_8).length;
    }
    return bytes;
  }
}
