package io.herald.benchmarks;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * {@code herald bench --features}: measures the CPU time per message of every feature, through each
 * of its interfaces and at two sizes. A round runs all cases, and the best round counts.
 */
final class FeatureBench {
  private static final int GROWTH = 10;

  /** The sizes are multiples of this, so that they divide into whole batches. */
  private static final int COUNT_STEP = 100;

  private final List<Feature> features;
  private final int rounds;
  private final double scale;
  private final FeatureTable table = new FeatureTable();
  private final Set<String> failed = new LinkedHashSet<>();

  /** {@code only} has names of cases or their beginnings; empty selects all. */
  FeatureBench(List<String> only, int rounds, double scale) {
    this.features = only.isEmpty() ? all() : selected(only);
    this.rounds = rounds;
    this.scale = scale;
  }

  static List<Feature> all() {
    return Stream.of(
            TcpFeatures.ALL,
            HttpFeatures.ALL,
            HistoryFeatures.ALL,
            ClientFeatures.ALL,
            CommandFeatures.ALL)
        .flatMap(List::stream)
        .toList();
  }

  /** The named cases and their references. */
  static List<Feature> selected(List<String> words) {
    List<String> names = new ArrayList<>();
    for (String word : words) {
      List<Feature> named = all().stream().filter(each -> each.isSelectedBy(word)).toList();
      if (named.isEmpty()) {
        throw new IllegalArgumentException(
            "unknown case " + word + " in --only; see herald bench --features --list");
      }
      named.forEach(each -> names.addAll(List.of(each.name(), each.reference())));
    }
    return all().stream().filter(each -> names.contains(each.name())).toList();
  }

  /** Prints the table, and then fails if a case has. */
  void run(int nodes) throws Exception {
    LocalSite.inNewDirectory("features", work -> run(nodes, work));
  }

  private void run(int nodes, Path work) throws Exception {
    try (LocalSite site = new LocalSite(work)) {
      site.startNodes(nodes);
      for (int round = 0; round < rounds; round++) {
        features.forEach(feature -> measure(site, feature));
      }
      features.stream().filter(this::isMeasuredAgain).forEach(feature -> measure(site, feature));
    }
    table.lines().forEach(System.out::println);
    if (!failed.isEmpty()) {
      throw new IllegalStateException(String.join(", ", failed) + " failed; see " + work);
    }
  }

  /** The references ran first, and have paid for the warm-up of the code that all cases use. */
  private boolean isMeasuredAgain(Feature feature) {
    return !feature.startsProcesses()
        && features.stream().anyMatch(other -> other.reference().equals(feature.name()));
  }

  /** The smaller size comes last, so that a warm-up cannot hide growth. */
  private void measure(LocalSite site, Feature feature) {
    long count = COUNT_STEP * Math.max(1, Math.round(feature.count() * scale / COUNT_STEP));
    try {
      if (!feature.startsProcesses()) {
        var unused = Trial.micros(site, feature, count);
      }
      double large = Trial.micros(site, feature, GROWTH * count);
      double small = Trial.micros(site, feature, count);
      table.add(feature, count, small, large);
      System.err.printf("%s: %.2f and %.2f µs%n", feature.name(), small, large);
    } catch (Exception failure) {
      failed.add(feature.name());
      System.err.println(feature.name() + " failed: " + failure);
    }
  }
}
