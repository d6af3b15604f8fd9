package io.herald.benchmarks;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The quantities that a soak has sampled, and whether they grow from its middle to its end. */
final class SoakSamples {
  private static final double GROWTH_MAX = 1.1;

  private final int steps;
  private final Map<String, List<Sample>> byQuantity = new LinkedHashMap<>();

  private record Sample(int third, double value) {}

  SoakSamples(int steps) {
    this.steps = steps;
  }

  /** Records a value after a step, which counts from 0. */
  void add(int step, String quantity, double value) {
    byQuantity
        .computeIfAbsent(quantity, first -> new ArrayList<>())
        .add(new Sample(step * 3 / steps, value));
  }

  /** The quantities whose median is over a tenth higher in the last third than in the middle. */
  List<String> growing() {
    return byQuantity.keySet().stream()
        .filter(quantity -> !(median(quantity, 2) <= GROWTH_MAX * median(quantity, 1)))
        .toList();
  }

  /** The medians, in Markdown. */
  String table() {
    var table = new StringBuilder("| | First third | Middle | Last third | Last ÷ middle |\n");
    table.append("|---|---:|---:|---:|---:|\n");
    for (String quantity : byQuantity.keySet()) {
      double middle = median(quantity, 1);
      double last = median(quantity, 2);
      String row = "| %s | %.1f | %.1f | %.1f | %.2f |\n";
      table.append(
          String.format(
              Locale.ROOT, row, quantity, median(quantity, 0), middle, last, last / middle));
    }
    return table.toString();
  }

  /** NaN if there is no sample. */
  private double median(String quantity, int third) {
    double[] sorted =
        byQuantity.get(quantity).stream()
            .filter(sample -> sample.third() == third)
            .mapToDouble(Sample::value)
            .sorted()
            .toArray();
    return sorted.length == 0
        ? Double.NaN
        : (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }
}
