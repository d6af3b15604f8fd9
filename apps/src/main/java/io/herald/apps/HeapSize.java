package io.herald.apps;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.Optional;

/**
 * Warns of a heap that does not fit into the memory of the container or machine. Such a node
 * starts, and is killed when it has filled its heap, without a line in its log.
 */
final class HeapSize {
  private static final long MEBIBYTE = 1 << 20;

  /**
   * What a node needs beside its heap: measured 150 MiB under load, and some for connections. With
   * little memory, the start script reduces that, and takes half or less for the heap.
   */
  private static final long BESIDE_HEAP = 200 * MEBIBYTE;

  /** The same for a node of three copies, which also runs Raft and Akka's cluster. */
  private static final long BESIDE_HEAP_WITH_COPIES = 300 * MEBIBYTE;

  private static final long MEMORY_WITH_COPIES_MIN = 384 * MEBIBYTE;

  private HeapSize() {}

  /** The warning for this process; empty if all is well. */
  static Optional<String> warning(boolean hasCopies) {
    return ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
        ? warning(Runtime.getRuntime().maxMemory(), system.getTotalMemorySize(), hasCopies)
        : Optional.empty();
  }

  /** The warning for a heap, if there is so much memory for the whole process. */
  static Optional<String> warning(long heapBytes, long memoryBytes, boolean hasCopies) {
    if (hasCopies && memoryBytes > 0 && memoryBytes < MEMORY_WITH_COPIES_MIN) {
      return Optional.of(
          "this node has %d MiB of memory, but a node of three copies needs at least %d MiB"
                  .formatted(memoryBytes / MEBIBYTE, MEMORY_WITH_COPIES_MIN / MEBIBYTE)
              + "; give it more, or the kernel will kill it under load or while it copies");
    }
    long fittingBytes =
        hasCopies
            ? Math.max(memoryBytes / 3, memoryBytes - BESIDE_HEAP_WITH_COPIES)
            : Math.max(memoryBytes / 2, memoryBytes - BESIDE_HEAP);
    if (memoryBytes <= 0 || heapBytes <= fittingBytes) {
      return Optional.empty();
    }
    return Optional.of(
        "the heap of %d MiB does not fit into the memory of %d MiB, and the kernel will kill the node"
                .formatted(heapBytes / MEBIBYTE, memoryBytes / MEBIBYTE)
            + " when it is full; set HERALD_HEAP="
            + fittingBytes / MEBIBYTE
            + "m, or give the node more memory");
  }
}
