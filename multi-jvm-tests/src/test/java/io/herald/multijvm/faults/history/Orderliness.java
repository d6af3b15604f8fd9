package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I10_ORDERLY;

import io.herald.multijvm.harness.ErrorCodes;

/**
 * I10: only documented errors and bounded memory. Also reports violations found by the
 * participants.
 */
final class Orderliness {
  private Orderliness() {}

  static void check(History history, Limits limits, Violations violations) {
    for (String frame : history.errorFrames()) {
      if (!ErrorCodes.isDocumented(frame.split(" ", 2)[0])) {
        violations.add(I10_ORDERLY, "not documented: " + frame);
      }
    }
    if (history.residentMax() > limits.residentBytes()) {
      violations.add(I10_ORDERLY, "a node occupied " + history.residentMax() + " bytes");
    }
    history.findings().forEach(violations::add);
  }
}
