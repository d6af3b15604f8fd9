package io.herald.broker.stats;

import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;

/** Statistics for this node's use of the archive since it started. Thread-safe. */
@SuppressWarnings("EnumOrdinal") // only an index in arrays that are never stored
public final class ArchiveStats {
  /** A kind of request to the archive; deleting includes listing. */
  public enum Operation {
    UPLOAD,
    READ,
    DELETE;

    /** The name in metrics. */
    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private record Failure(String reason, long nanos) {}

  /** Longer than the pauses between retries. A failed read for a request is never retried. */
  private static final long ERROR_NANOS = Duration.ofMinutes(3).toNanos();

  private final AtomicReferenceArray<Failure> lastFailures =
      new AtomicReferenceArray<>(Operation.values().length);
  private final AtomicLongArray successes = new AtomicLongArray(Operation.values().length);
  private final AtomicLongArray failures = new AtomicLongArray(Operation.values().length);
  private final AtomicLong uploadedBytes = new AtomicLong();
  private final AtomicLong pendingBytes = new AtomicLong();

  public void succeeded(Operation operation) {
    successes.incrementAndGet(operation.ordinal());
    lastFailures.set(operation.ordinal(), null);
  }

  public void failed(Operation operation, String reason) {
    failures.incrementAndGet(operation.ordinal());
    lastFailures.set(operation.ordinal(), new Failure(reason, System.nanoTime()));
  }

  /** Why the latest operation of some kind has failed recently; empty if none has. */
  public Optional<String> error() {
    return IntStream.range(0, lastFailures.length())
        .mapToObj(lastFailures::get)
        .filter(last -> last != null && System.nanoTime() - last.nanos() < ERROR_NANOS)
        .map(Failure::reason)
        .findFirst();
  }

  /** The number of objects that were uploaded, opened for reading, or deleted. */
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
