package io.herald.node.store;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.Optional;

/**
 * Warns if the heap does not fit in the memory of the container or machine. Such a node starts
 * normally, but is killed without a log entry once its heap fills up.
 */
public final class HeapSize {
  private static final long MEBIBYTE = 1 << 20;

  /** The memory that a node needs besides its heap: 150 MiB measured under load, plus headroom. */
  private static final long NON_HEAP = 200 * MEBIBYTE;

  /** Non-heap memory with the replicated store, which also runs Raft. */
  private static final long NON_HEAP_REPLICATED = 300 * MEBIBYTE;

  private static final long MEMORY_REPLICATED_MIN = 384 * MEBIBYTE;

  private HeapSize() {}

  public static Optional<String> warning(boolean isReplicated) {
    return ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
        ? warning(Runtime.getRuntime().maxMemory(), system.getTotalMemorySize(), isReplicated)
        : Optional.empty();
  }

  static Optional<String> warning(long heapBytes, long memoryBytes, boolean isReplicated) {
    if (isReplicated && memoryBytes > 0 && memoryBytes < MEMORY_REPLICATED_MIN) {
      return Optional.of(
          ("this node has %d MiB of memory, but the replicated store needs at least %d MiB;"
                  + " give it more, or the kernel will kill it under load or while it catches up")
              .formatted(memoryBytes / MEBIBYTE, MEMORY_REPLICATED_MIN / MEBIBYTE));
    }
    long fittingBytes =
        isReplicated
            ? Math.max(memoryBytes / 3, memoryBytes - NON_HEAP_REPLICATED)
            : Math.max(memoryBytes / 2, memoryBytes - NON_HEAP);
    if (memoryBytes <= 0 || heapBytes <= fittingBytes) {
      return Optional.empty();
    }
    return Optional.of(
        ("the heap of %d MiB does not fit in %d MiB of memory, so the kernel will kill the node"
                + " when the heap fills up; set HERALD_HEAP=%dm, or give the node more memory")
            .formatted(heapBytes / MEBIBYTE, memoryBytes / MEBIBYTE, fittingBytes / MEBIBYTE));
  }
}
