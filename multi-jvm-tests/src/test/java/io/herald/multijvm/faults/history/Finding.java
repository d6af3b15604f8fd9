package io.herald.multijvm.faults.history;

/** A violation of an invariant. Clients throw it if they cannot continue. */
public final class Finding extends AssertionError {
  public final Invariant invariant;

  public Finding(Invariant invariant, String text) {
    super(invariant + ": " + text);
    this.invariant = invariant;
  }
}
