package io.herald.multijvm.faults.history;

/** Whether a successful request affects a particular message. */
public enum Effect {
  NONE,
  POSSIBLE,
  CERTAIN;

  /** This effect if a condition is known to hold, and otherwise at most {@link #POSSIBLE}. */
  public Effect certainIf(boolean condition) {
    return this == CERTAIN && !condition ? POSSIBLE : this;
  }

  /** The effect on exactly the other messages. */
  public Effect inverse() {
    return this == POSSIBLE ? POSSIBLE : this == NONE ? CERTAIN : NONE;
  }
}
