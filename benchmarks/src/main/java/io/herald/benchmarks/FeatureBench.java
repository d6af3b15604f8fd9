package io.herald.benchmarks;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * {@code herald bench --features}: measures the CPU time per message of every feature, through each
 * of its interfaces and at two sizes. A round runs all cases, so that a case and its reference see
 * a similar machine, and the first round warms up the nodes.
 */
final class FeatureBench {
  private static final int GROWTH = 10;

  /** The sizes are multiples of this, so that they divide into whole batches. */
  private static final int COUNT_STEP = 100;

  private final List<Feature> features;
  private final int rounds;
  private final double scale;
  private final FeatureTable table = new FeatureTable();
  private final List<Feature> failed = new ArrayList<>();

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
      for (int round = 1; round <= rounds; round++) {
        for (Feature feature : features) {
          if (!failed.contains(feature) && (round == rounds || !feature.startsProcesses())) {
            measure(site, feature, round);
          }
        }
      }
    }
    table.lines().forEach(System.out::println);
    if (!failed.isEmpty()) {
      List<String> names = failed.stream().map(Feature::name).toList();
      throw new IllegalStateException(String.join(", ", names) + " failed; see " + work);
    }
  }

  /** The larger size comes first, so that the smaller one does not pay for the warm-up. */
  private void measure(LocalSite site, Feature feature, int round) throws InterruptedException {
    long count = COUNT_STEP * Math.max(1, Math.round(feature.count() * scale / COUNT_STEP));
    String label = "round " + round + ", " + feature.name();
    try {
      double large = Trial.micros(site, feature, GROWTH * count);
      double small = Trial.micros(site, feature, count);
      table.add(feature, count, small, large);
      System.err.printf("%s: %.2f and %.2f µs%n", label, small, large);
    } catch (InterruptedException stopped) {
      throw stopped;
    } catch (Exception failure) {
      failed.add(feature);
      System.err.println(label + " failed: " + failure);
    }
  }
}
