package io.herald.broker.partition;

import io.herald.cluster.leadership.Ownership;

/** An ownership that a test can revoke. */
public final class RevocableOwnership implements Ownership {
  private final long epoch;
  private final long recoveredMillis;
  private volatile boolean isValid = true;

  public RevocableOwnership(long epoch) {
    this(epoch, 0);
  }

  public RevocableOwnership(long epoch, long recoveredMillis) {
    this.epoch = epoch;
    this.recoveredMillis = recoveredMillis;
  }

  public void valid(boolean valid) {
    isValid = valid;
  }

  /** Revokes the ownership permanently. */
  public void lose() {
    isValid = false;
  }

  @Override
  public long epoch() {
    return epoch;
  }

  @Override
  public long recoveredMillis() {
    return recoveredMillis;
  }

  @Override
  public boolean isValid() {
    return isValid;
  }
}
