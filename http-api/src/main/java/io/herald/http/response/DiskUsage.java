package io.herald.http.response;

import java.util.Comparator;
import java.util.List;
import java.util.function.ToLongFunction;

/** How the command line and the console interpret the sizes in {@code /stats}. */
public final class DiskUsage {
  /** The size on disk of a topic in Cassandra. */
  public static final long UNKNOWN = -1;

  private static final int LARGEST_MAX = 3;

  private DiskUsage() {}

  /**
   * A topic's size on disk, or {@link #UNKNOWN} if it has messages that are neither in memory, nor
   * on a node's disk, nor in the archive.
   */
  public static long bytes(String topic, long storedBytes, long diskBytes, long archivedBytes) {
    boolean isElsewhere = storedBytes > 0 && diskBytes == 0 && archivedBytes == 0;
    return isElsewhere && !topic.endsWith("#ephemeral") ? UNKNOWN : diskBytes;
  }

  /** Whether free space is below twice the level at which finished messages are deleted early. */
  public static boolean isLow(long freeBytes, long minFreeBytes) {
    return freeBytes < 2 * minFreeBytes;
  }

  /** The few topics that take the most space, largest first. */
  public static <T> List<T> largest(List<T> topics, ToLongFunction<T> bytes) {
    return topics.stream()
        .filter(topic -> bytes.applyAsLong(topic) > 0)
        .sorted(Comparator.comparingLong(bytes).reversed())
        .limit(LARGEST_MAX)
        .toList();
  }
}
