package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Tracks a node's disk operations in progress, both those of the store and those of Raft. A stalled
 * disk causes no error, so the age of these operations is the only evidence of it. Thread-safe.
 */
public final class DiskTimer {
  /** The name of a read. */
  static final String READING = "reading";

  /**
   * A read counts as waiting only from this age on. Only leaders serve consumers, so shorter reads
   * would make any leader look slower than its followers.
   */
  private static final long READ_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);

  private final Set<Operation> running = ConcurrentHashMap.newKeySet();

  /** A disk operation that is in progress until it is closed. Closing it again has no effect. */
  public final class Operation implements AutoCloseable {
    private final String name;
    private final Path path;
    private final long begunNanos = NodeClock.monotonicNanos();

    private Operation(String name, Path path) {
      this.name = name;
      this.path = path;
    }

    long ageNanos(long nowNanos) {
      return nowNanos - begunNanos;
    }

    @Override
    public void close() {
      running.remove(this);
    }

    @Override
    public String toString() {
      return name + " " + path;
    }
  }

  /** Records the start of an operation. In messages, the name precedes the path ("fsync of"). */
  public Operation begin(String name, Path path) {
    var operation = new Operation(name, path);
    running.add(operation);
    return operation;
  }

  /** Runs an operation on this thread, and returns its result. */
  public <T> T call(String name, Path path, IoCallable<T> work) throws IOException {
    Operation operation = begin(name, path);
    try (operation) {
      return work.run();
    }
  }

  /** Runs an operation on this thread. */
  public void run(String name, Path path, FileTask work) throws IOException {
    Operation operation = begin(name, path);
    try (operation) {
      work.run();
    }
  }

  List<Operation> running() {
    return List.copyOf(running);
  }

  /** How long the oldest operation in progress has waited, in nanoseconds; 0 if there is none. */
  public long longestWaitNanos() {
    long now = NodeClock.monotonicNanos();
    return running.stream()
        .filter(each -> !each.name.equals(READING) || each.ageNanos(now) >= READ_NANOS_MIN)
        .mapToLong(each -> each.ageNanos(now))
        .reduce(0, Math::max);
  }
}
