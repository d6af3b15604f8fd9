package io.herald.broker.stats;

import static com.sun.management.GarbageCollectionNotificationInfo.GARBAGE_COLLECTION_NOTIFICATION;

import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import javax.management.Notification;
import javax.management.NotificationEmitter;
import javax.management.openmbean.CompositeData;

/** JVM heap statistics, under the names of the Go statistics that nsqd reports (memStats). */
public final class MemoryStats {
  /** The latest garbage collection pauses in microseconds, as many as the Go runtime retains. */
  private static final long[] PAUSES = new long[256];

  private static long pauseCount;

  static {
    for (GarbageCollectorMXBean bean : ManagementFactory.getGarbageCollectorMXBeans()) {
      if (bean instanceof NotificationEmitter emitter) {
        emitter.addNotificationListener((event, unused) -> onCollection(event), null, null);
      }
    }
  }

  private MemoryStats() {}

  /**
   * The current values, with their /stats names and in nsqd's order. Sizes are in bytes and pauses
   * in microseconds. Pauses are recorded starting with the first call.
   */
  public static Map<String, Long> read() {
    MemoryUsage heap = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    long[] pauses = sortedPauses();
    Map<String, Long> values = new LinkedHashMap<>();
    values.put("heap_objects", 0L); // not available on the JVM
    values.put("heap_idle_bytes", heap.getCommitted() - heap.getUsed());
    values.put("heap_in_use_bytes", heap.getUsed()); // garbage included
    values.put("heap_released_bytes", 0L); // not available on the JVM
    values.put("gc_pause_usec_100", percentile(100, pauses));
    values.put("gc_pause_usec_99", percentile(99, pauses));
    values.put("gc_pause_usec_95", percentile(95, pauses));
    values.put("next_gc_bytes", heap.getCommitted()); // a JVM does not report when it will collect
    values.put("gc_total_runs", collections());
    return values;
  }

  /** The value that {@code percent} of the sorted values do not exceed. */
  private static long percentile(int percent, long[] sorted) {
    if (sorted.length == 0) {
      return 0;
    }
    int rank = (int) Math.ceil(percent / 100.0 * sorted.length);
    return sorted[Math.max(0, rank - 1)];
  }

  private static long collections() {
    return ManagementFactory.getGarbageCollectorMXBeans().stream()
        .mapToLong(GarbageCollectorMXBean::getCollectionCount)
        .filter(count -> count > 0)
        .sum();
  }

  private static void onCollection(Notification event) {
    if (event.getType().equals(GARBAGE_COLLECTION_NOTIFICATION)) {
      var info = GarbageCollectionNotificationInfo.from((CompositeData) event.getUserData());
      boolean isConcurrent =
          info.getGcName().contains("Concurrent") || info.getGcName().contains("Cycles");
      if (!isConcurrent) {
        addPause(info.getGcInfo().getDuration() * 1000);
      }
    }
  }

  private static synchronized void addPause(long micros) {
    PAUSES[(int) (pauseCount++ % PAUSES.length)] = micros;
  }

  private static synchronized long[] sortedPauses() {
    return Arrays.stream(PAUSES).limit(pauseCount).sorted().toArray();
  }
}
