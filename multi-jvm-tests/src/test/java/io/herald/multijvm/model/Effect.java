package io.herald.multijvm.model;

/** Whether a successful request affects a particular message. */
enum Effect {
  NONE,
  POSSIBLE,
  CERTAIN;

  /** This effect if a condition is known to hold, and otherwise at most {@link #POSSIBLE}. */
  Effect certainIf(boolean condition) {
    return this == CERTAIN && !condition ? POSSIBLE : this;
  }

  /** The effect on exactly the other messages. */
  Effect inverse() {
    return this == POSSIBLE ? POSSIBLE : this == NONE ? CERTAIN : NONE;
  }
}
