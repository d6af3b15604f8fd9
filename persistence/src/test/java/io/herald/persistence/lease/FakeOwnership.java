package io.herald.persistence.lease;

import io.herald.persistence.leadership.Ownership;

/** An ownership that is always valid. */
public record FakeOwnership(long epoch) implements Ownership {
  @Override
  public boolean isValid() {
    return true;
  }

  @Override
  public void whenLost(Runnable task) {
    // never
  }
}
