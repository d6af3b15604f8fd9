package io.herald.broker.stats;

import io.herald.cluster.runtime.NodeClock;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;

/** Statistics for this node's use of the archive since it started. Thread-safe. */
@SuppressWarnings("EnumOrdinal") // only an index in arrays that are never stored
public final class ArchiveStats {
  /** A kind of request to the archive; deleting includes listing, and checking includes probes. */
  public enum Operation {
    UPLOAD,
    READ,
    DELETE,
    CHECK;

    /** The name in metrics. */
    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Replaces an {@link #error} for callers that must not learn the names of topics and paths. */
  public static final String UNSPECIFIC_ERROR = "a request has failed; see the node's log";

  private record Failure(String reason, long nanos) {}

  /**
   * How long a failure is reported, which is longer than the pause between retries. Failures must
   * expire because some operations, such as a client's read, are never retried and so never clear
   * their failure.
   */
  private static final long ERROR_NANOS = Duration.ofMinutes(3).toNanos();

  private final AtomicReferenceArray<Failure> lastFailures =
      new AtomicReferenceArray<>(Operation.values().length);
  private final AtomicLongArray successes = new AtomicLongArray(Operation.values().length);
  private final AtomicLongArray failures = new AtomicLongArray(Operation.values().length);
  private final Map<Object, String> problems = new ConcurrentHashMap<>();
  private final AtomicLong uploadedBytes = new AtomicLong();
  private final AtomicLong pendingBytes = new AtomicLong();

  public void succeeded(Operation operation) {
    successes.incrementAndGet(operation.ordinal());
    recovered(operation);
  }

  /** Forgets the last failure without counting a success. */
  public void recovered(Operation operation) {
    lastFailures.set(operation.ordinal(), null);
  }

  /** Counts a failure whose reason is reported separately through {@link #setProblem}. */
  public void failed(Operation operation) {
    failures.incrementAndGet(operation.ordinal());
  }

  public void failed(Operation operation, String reason) {
    failures.incrementAndGet(operation.ordinal());
    lastFailures.set(operation.ordinal(), new Failure(reason, NodeClock.monotonicNanos()));
  }

  /**
   * Sets an ongoing problem of a subject, such as a partition. An empty string clears the problem.
   * Returns whether anything has changed.
   */
  public boolean setProblem(Object subject, String problem) {
    String before = problem.isEmpty() ? problems.remove(subject) : problems.put(subject, problem);
    return !problem.equals(before == null ? "" : before);
  }

  /** A problem set by {@code setProblem}, or else a recent failure that no success has cleared. */
  public Optional<String> error() {
    return problems.values().stream().sorted().findFirst().or(this::recentFailure);
  }

  private Optional<String> recentFailure() {
    return IntStream.range(0, lastFailures.length())
        .mapToObj(lastFailures::get)
        .filter(last -> last != null && NodeClock.monotonicNanos() - last.nanos() < ERROR_NANOS)
        .map(Failure::reason)
        .findFirst();
  }

  /** The number of objects that were uploaded, opened for reading, deleted or checked. */
  public long successes(Operation operation) {
    return successes.get(operation.ordinal());
  }

  public long failures(Operation operation) {
    return failures.get(operation.ordinal());
  }

  public void addUploadedBytes(long bytes) {
    uploadedBytes.addAndGet(bytes);
  }

  /** The total size of the uploaded objects, which are compressed. */
  public long uploadedBytes() {
    return uploadedBytes.get();
  }

  /** Changes {@link #pendingBytes}; the difference may be negative. */
  public void addPendingBytes(long difference) {
    pendingBytes.addAndGet(difference);
  }

  /** The uncompressed size of the sealed segments that this node has yet to upload. */
  public long pendingBytes() {
    return pendingBytes.get();
  }
}
