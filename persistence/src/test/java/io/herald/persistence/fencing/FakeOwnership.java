package io.herald.persistence.fencing;

import io.herald.cluster.leadership.Ownership;

/** An ownership that is always valid. */
public record FakeOwnership(long epoch) implements Ownership {
  @Override
  public boolean isValid() {
    return true;
  }
}
