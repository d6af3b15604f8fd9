package io.herald.broker.stats;

import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/** Statistics for this node's use of the archive since it started. Thread-safe. */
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

  private final AtomicLongArray successes = new AtomicLongArray(Operation.values().length);
  private final AtomicLongArray failures = new AtomicLongArray(Operation.values().length);
  private final AtomicLong uploadedBytes = new AtomicLong();
  private final AtomicLong pendingBytes = new AtomicLong();

  public void count(Operation operation, boolean isSuccess) {
    (isSuccess ? successes : failures).incrementAndGet(operation.ordinal());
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
