package io.herald.benchmarks;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The lowest costs that have been measured for features, and their comparison in Markdown. */
final class FeatureTable {
  private final Map<String, Row> rows = new LinkedHashMap<>();

  /**
   * The costs are CPU microseconds per message, at {@code count} messages and ten times as many.
   */
  private record Row(Feature feature, long count, double small, double large) {
    Row best(Row other) {
      return new Row(feature, count, Math.min(small, other.small), Math.min(large, other.large));
    }
  }

  void add(Feature feature, long count, double smallMicros, double largeMicros) {
    rows.merge(feature.name(), new Row(feature, count, smallMicros, largeMicros), Row::best);
  }

  /** The highest ratio comes first, and the cases without a measured reference come last. */
  List<String> lines() {
    List<String> lines = new ArrayList<>();
    lines.add("| Case | Reference | Ratio | CPU µs | N | Growth |");
    lines.add("|---|---|---:|---:|---:|---:|");
    rows.values().stream()
        .sorted(Comparator.comparingDouble(this::ratio).reversed())
        .forEach(row -> lines.add(line(row)));
    return lines;
  }

  private String line(Row row) {
    return String.format(
        Locale.ROOT,
        "| %s | %s | %s | %s | %,d | %s |",
        row.feature().name(),
        row.feature().reference(),
        ratio(row) == 0 ? "" : rounded(ratio(row)),
        rounded(row.large()),
        row.count(),
        rounded(row.large() / row.small()));
  }

  private double ratio(Row row) {
    Row reference = rows.get(row.feature().reference());
    return reference == null ? 0 : row.large() / reference.large();
  }

  private static String rounded(double value) {
    return BigDecimal.valueOf(value).round(new MathContext(2)).toPlainString();
  }
}
