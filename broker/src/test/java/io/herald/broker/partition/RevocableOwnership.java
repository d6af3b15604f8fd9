package io.herald.broker.partition;

import io.herald.persistence.leadership.Ownership;
import java.util.concurrent.CompletableFuture;

/** An ownership that a test can revoke. */
public final class RevocableOwnership implements Ownership {
  private final long epoch;
  private final CompletableFuture<Void> loss = new CompletableFuture<>();
  private volatile boolean isValid = true;

  public RevocableOwnership(long epoch) {
    this.epoch = epoch;
  }

  public void valid(boolean valid) {
    isValid = valid;
  }

  /** Revokes the ownership permanently. */
  public void lose() {
    isValid = false;
    loss.complete(null);
  }

  @Override
  public long epoch() {
    return epoch;
  }

  @Override
  public boolean isValid() {
    return isValid;
  }

  @Override
  public void whenLost(Runnable task) {
    var unused = loss.thenRun(task);
  }
}
