package io.herald.config;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;

/**
 * Divides the process's file descriptor limit ({@code ulimit -n}) between log files and sockets. A
 * node with a low limit is then slower or accepts fewer clients, but does not fail.
 *
 * @param storeMax the number of descriptors for the log files of the embedded store
 * @param connectionsMax the number of descriptors for NSQ TCP clients
 */
public record OpenFileLimit(int storeMax, int connectionsMax) {
  private static final int STORE_MIN = 16;

  /** Maximum number of log files that the embedded store keeps open. */
  private static final int STORE_MAX = 2048;

  private static final int CONNECTIONS_MIN = 16;

  /** The number of descriptors reserved for HTTP, cluster connections and briefly opened files. */
  private static final int OTHERS = 96;

  public static OpenFileLimit ofThisProcess() {
    return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
        ? of(unix.getMaxFileDescriptorCount(), unix.getOpenFileDescriptorCount())
        : new OpenFileLimit(Integer.MAX_VALUE, Integer.MAX_VALUE);
  }

  /**
   * Divides the descriptors of a process whose limit is {@code max} and that already has {@code
   * open} files open.
   */
  static OpenFileLimit of(long max, long open) {
    long left = max - open - OTHERS;
    int store = (int) Math.max(STORE_MIN, Math.min(STORE_MAX, left / 3));
    long connections = Math.max(CONNECTIONS_MIN, left - store);
    return new OpenFileLimit(store, (int) Math.min(Integer.MAX_VALUE, connections));
  }
}
