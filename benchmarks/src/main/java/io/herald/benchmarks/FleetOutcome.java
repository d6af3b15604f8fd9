package io.herald.benchmarks;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/**
 * The result of a fleet on one broker. Only {@code crashes} counts jobs that are not healthy.
 *
 * @param seconds until all healthy jobs were done; if some never were, until the channel was empty
 * @param isCutOff whether neither happened, so that {@code seconds} is the time limit
 * @param emptySeconds until the channel was empty; negative if it was not at the time limit
 * @param left jobs that were not done, lost or dead-lettered at the time limit
 * @param dead jobs that became dead letters, even if they were also done
 * @param duplicates completed runs of jobs that were already done
 */
record FleetOutcome(
    double seconds,
    boolean isCutOff,
    double emptySeconds,
    int left,
    int lost,
    int dead,
    int duplicates,
    int crashes) {
  static final double RATIO_MAX = 1.2;

  /** The round with the median time, unless a round {@link #harmsJobs} and that matters. */
  static FleetOutcome representative(List<FleetOutcome> rounds, boolean prefersHarm) {
    List<FleetOutcome> sorted =
        rounds.stream().sorted(Comparator.comparingDouble(FleetOutcome::seconds)).toList();
    return sorted.stream()
        .filter(round -> prefersHarm && round.harmsJobs())
        .findFirst()
        .orElse(sorted.get(sorted.size() / 2));
  }

  boolean harmsJobs() {
    return lost + dead > 0;
  }

  boolean fails(FleetOutcome reference) {
    return harmsJobs() || isCutOff || seconds > RATIO_MAX * reference.seconds;
  }

  String ratio(FleetOutcome reference) {
    String bound = isCutOff ? ">" : reference.isCutOff ? "<" : "";
    return isCutOff && reference.isCutOff
        ? "?"
        : String.format(Locale.ROOT, "%s%.2f", bound, seconds / reference.seconds);
  }

  @Override
  public String toString() {
    return String.format(Locale.ROOT, "%s%4.1f s", isCutOff ? ">" : " ", seconds)
        + (isCutOff ? "" : emptiness())
        + count(left, "left")
        + count(lost, "lost")
        + count(dead, "dead")
        + count(duplicates, "duplicates")
        + count(crashes, "crashes");
  }

  /** Shows how long unhealthy jobs and duplicates kept the workers busy afterward. */
  private String emptiness() {
    if (emptySeconds < 0) {
      return ", never empty";
    } else if (emptySeconds > seconds + 1) {
      return String.format(Locale.ROOT, ", empty at %.0f s", emptySeconds);
    }
    return lost > 0 ? " until empty" : "";
  }

  private static String count(int number, String what) {
    return number == 0 ? "" : ", " + number + " " + what;
  }
}
