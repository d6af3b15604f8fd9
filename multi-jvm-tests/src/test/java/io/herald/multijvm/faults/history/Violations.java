package io.herald.multijvm.faults.history;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Collects violations. The first few of each invariant are listed, and the rest are counted. */
final class Violations {
  private static final int TOLD = 10;

  private final List<Finding> told = new ArrayList<>();
  private final Map<Invariant, Integer> counts = new EnumMap<>(Invariant.class);

  void add(Invariant invariant, String text) {
    add(new Finding(invariant, text));
  }

  void add(Finding finding) {
    if (counts.merge(finding.invariant, 1, Integer::sum) <= TOLD) {
      told.add(finding);
    }
  }

  List<Finding> findings() {
    List<Finding> all = new ArrayList<>(told);
    counts.forEach(
        (invariant, count) -> {
          if (count > TOLD) {
            all.add(new Finding(invariant, "and " + (count - TOLD) + " more"));
          }
        });
    return all;
  }
}
