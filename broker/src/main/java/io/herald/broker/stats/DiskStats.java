package io.herald.broker.stats;

import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/** The disk of the node's data directory. All zero if the store has none. */
public final class DiskStats {
  private final AtomicLong freeBytes = new AtomicLong();
  private final AtomicLong minFreeBytes = new AtomicLong();
  private final AtomicLong earlyDeletedBytes = new AtomicLong();
  private volatile Optional<BooleanSupplier> slowness = Optional.empty();

  /** Sets who knows {@link #isSlow}. */
  public void slowness(BooleanSupplier source) {
    slowness = Optional.of(source);
  }

  /** Whether other nodes run the topics because this disk is slow; empty without copies. */
  public Optional<Boolean> isSlow() {
    return slowness.map(BooleanSupplier::getAsBoolean);
  }

  /** Sets the free space, and the part of it that must stay free. */
  public void measured(long free, long minFree) {
    freeBytes.set(free);
    minFreeBytes.set(minFree);
  }

  /** Counts finished messages that were deleted before their retention ended. */
  public void deletedEarly(long bytes) {
    earlyDeletedBytes.addAndGet(bytes);
  }

  /** The free space, at most a second old. */
  public long freeBytes() {
    return freeBytes.get();
  }

  /** The free space below which finished messages are deleted early; 0 without a disk. */
  public long minFreeBytes() {
    return minFreeBytes.get();
  }

  /** The size of finished messages deleted early since the node started, because of the disk. */
  public long earlyDeletedBytes() {
    return earlyDeletedBytes.get();
  }
}
