package io.herald.broker.partition;

import io.herald.cluster.leadership.LeaderEpoch;

/** A leader epoch that a test can revoke. */
public final class RevocableEpoch implements LeaderEpoch {
  private final long epoch;
  private final long recoveredMillis;
  private volatile boolean isValid = true;

  public RevocableEpoch(long epoch) {
    this(epoch, 0);
  }

  public RevocableEpoch(long epoch, long recoveredMillis) {
    this.epoch = epoch;
    this.recoveredMillis = recoveredMillis;
  }

  public void valid(boolean valid) {
    isValid = valid;
  }

  /** Revokes the leadership permanently. */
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
