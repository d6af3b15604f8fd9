package io.herald.persistence.fencing;

import io.herald.cluster.leadership.LeaderEpoch;

/** A leader epoch that is always valid. */
public record FakeEpoch(long epoch) implements LeaderEpoch {
  @Override
  public boolean isValid() {
    return true;
  }
}
