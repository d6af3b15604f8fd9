package io.herald.persistence.archive;

import io.herald.persistence.journal.StoreHealth;
import java.time.Duration;
import java.time.Instant;

/**
 * Whether the object store is available, judged by recent operations. Only an upload clears the
 * failure of an upload, because a store that is full or read-only still serves reads. Thread-safe.
 */
final class ArchiveHealth {
  /** Callers retry sooner. An older failure belongs to work that no longer exists. */
  private static final Duration FAILURE_LIFETIME = Duration.ofMinutes(5);

  private StoreHealth health = new StoreHealth(true, "OK", Instant.now());
  private long failedNanos;
  private boolean isUploadFailing;

  synchronized void succeeded(boolean isUpload) {
    if (!health.isHealthy() && (isUpload || !isUploadFailing)) {
      health = new StoreHealth(true, "OK", Instant.now());
      isUploadFailing = false;
    }
  }

  synchronized void failed(boolean isUpload, String reason) {
    StoreHealth before = current();
    if (isUpload || !isUploadFailing) {
      health = new StoreHealth(false, reason, before.isHealthy() ? Instant.now() : before.since());
      failedNanos = System.nanoTime();
      isUploadFailing = isUpload;
    }
  }

  synchronized StoreHealth current() {
    if (System.nanoTime() - failedNanos > FAILURE_LIFETIME.toNanos()) {
      succeeded(true);
    }
    return health;
  }
}
