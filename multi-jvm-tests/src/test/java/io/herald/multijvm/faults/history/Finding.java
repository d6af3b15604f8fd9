package io.herald.multijvm.faults.history;

/** A violation, as reported by its observer. */
record Finding(Invariant invariant, String text) {}
