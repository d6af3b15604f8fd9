package io.herald.cluster.runtime;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * An event that may have caused data loss, but that the node survives. The metrics show whether one
 * happened recently. A counter would show no increase, because most incidents happen at startup,
 * before the first scrape. Thread-safe.
 */
public enum Incident {
  /** The data directory was not closed cleanly. */
  CRASH,
  /** A file in the data directory is corrupt or missing. */
  DISK_DAMAGE,
  /** An object in the archive is corrupt or missing. */
  ARCHIVE_DAMAGE,
  /** A partition was restored from a backup or from its last replica. */
  RESTORE;

  /** How long the metrics show an event. */
  public static final Duration RECENT = Duration.ofMinutes(10);

  private static final Map<Incident, Long> LAST_NANOS = new ConcurrentHashMap<>();

  public void report() {
    LAST_NANOS.put(this, NodeClock.monotonicNanos());
  }

  public boolean isRecent() {
    Long last = LAST_NANOS.get(this);
    return last != null && NodeClock.monotonicNanos() - last < RECENT.toNanos();
  }
}
