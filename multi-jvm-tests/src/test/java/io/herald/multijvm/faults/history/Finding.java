package io.herald.multijvm.faults.history;

/** A violation of an invariant. Clients throw it if they cannot continue. */
public final class Finding extends AssertionError {
  public final Invariant invariant;

  public Finding(Invariant invariant, String text) {
    super(invariant + ": " + text);
    this.invariant = invariant;
  }

  /** A finding for an exception, which it includes as a suppressed one. */
  public static Finding unexpected(String what, Throwable cause) {
    Finding finding = new Finding(Invariant.I10_ORDERLY, what + ": " + cause);
    finding.addSuppressed(cause);
    return finding;
  }
}
