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

  /** The store gets a third of the descriptors up to this many, and beyond that an eighth. */
  private static final int STORE_USUAL = 2048;

  /** An open file takes about 1% of this, which no memory budget counts. */
  private static final int HEAP_BYTES_PER_FILE = 64 << 10;

  private static final int CONNECTIONS_MIN = 16;

  /** The number of descriptors reserved for HTTP, cluster connections and briefly opened files. */
  private static final int OTHERS = 96;

  public static OpenFileLimit ofThisProcess() {
    return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
        ? of(
            unix.getMaxFileDescriptorCount(),
            unix.getOpenFileDescriptorCount(),
            Runtime.getRuntime().maxMemory())
        : new OpenFileLimit(Integer.MAX_VALUE, Integer.MAX_VALUE);
  }

  /**
   * Divides the descriptors of a process whose limit is {@code max} and that already has {@code
   * open} files open.
   */
  static OpenFileLimit of(long max, long open, long heapBytes) {
    long left = max - open - OTHERS;
    long wanted = Math.max(STORE_USUAL, Math.min(left / 8, heapBytes / HEAP_BYTES_PER_FILE));
    int store = (int) Math.max(STORE_MIN, Math.min(wanted, left / 3));
    long connections = Math.max(CONNECTIONS_MIN, left - store);
    return new OpenFileLimit(store, (int) Math.min(Integer.MAX_VALUE, connections));
  }
}
