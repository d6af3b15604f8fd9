package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * How often each kind of step has succeeded. The model accepts most rejections, so a node that
 * rejects everything would match it. Thread-safe.
 */
final class Tally {
  /** A kind that has been tried this often must have succeeded once. */
  private static final int TRIES = 3;

  /** These often find nothing to do, or conflict with a script's settings. */
  private static final Pattern MAY_FAIL =
      Pattern.compile(".*(cancel|unblock|skip-lost|expand|apply)|SUB_.*|INTERNAL_.*");

  private final Map<String, Integer> tries = new TreeMap<>();
  private final Map<String, Integer> successes = new TreeMap<>();

  synchronized void count(String kind, boolean isSuccess) {
    tries.merge(kind, 1, Integer::sum);
    successes.merge(kind, isSuccess ? 1 : 0, Integer::sum);
  }

  /** Fails if a required kind, or one that was tried often, has never succeeded. */
  synchronized void assertExercised(Set<String> required) {
    Set<String> missing = new TreeSet<>(required);
    tries.forEach(
        (kind, count) -> {
          if (count >= TRIES && !MAY_FAIL.matcher(kind).matches()) {
            missing.add(kind);
          }
        });
    missing.removeIf(kind -> successes.getOrDefault(kind, 0) > 0);
    assertThat(missing).as("steps that never succeeded in %s", this).isEmpty();
  }

  @Override
  public synchronized String toString() {
    return tries.keySet().stream()
        .map(kind -> kind + " " + successes.get(kind) + "/" + tries.get(kind))
        .toList()
        .toString();
  }
}
