package io.herald.broker.partition;

import io.herald.persistence.journal.DiskSpace;

/** A disk with a reserve of 16 MiB. Publishes stop at 10 MiB, and dead letters at 2 MiB. */
public final class SimulatedDisk implements DiskSpace {
  private volatile long freeMib = 200;

  public void free(long mib) {
    freeMib = mib;
  }

  @Override
  public long freeBytes() {
    return freeMib << 20;
  }

  @Override
  public long totalBytes() {
    return 300L << 20;
  }
}
