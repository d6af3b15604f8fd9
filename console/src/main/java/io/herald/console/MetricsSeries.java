package io.herald.console;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The {@code /stats/history} response: an hour, a day or two weeks in equal intervals, newest last.
 * Has no side effects.
 *
 * @param node identifies the responding node's history; empty for several nodes
 * @param end the end of the newest interval, in Unix seconds
 */
record MetricsSeries(String node, int intervalSeconds, long end, List<Series> series) {
  MetricsSeries {
    series = series == null ? List.of() : series;
  }

  /**
   * A topic, a channel or a node; all arrays have the same length and contain null where there is
   * no data.
   *
   * @param topic the topic name; empty for the whole node
   * @param published messages published per second
   * @param finished messages finished per second
   * @param unfinished the number of unfinished messages at the end of each interval
   */
  record Series(
      String topic, String channel, Double[] published, Double[] finished, Double[] unfinished) {
    /**
     * Adds another node's series, unless that node never had the topic. Its values would otherwise
     * show zeros while the node that hosts it is down.
     */
    private Series plus(Series other) {
      if (!topic.isEmpty() && isIdle() != other.isIdle()) {
        return isIdle() ? other : this;
      }
      return new Series(
          topic,
          channel,
          sum(published, other.published),
          sum(finished, other.finished),
          sum(unfinished, other.unfinished));
    }

    private boolean isIdle() {
      return Stream.of(published, finished, unfinished)
          .flatMap(Stream::of)
          .allMatch(value -> value == null || value == 0);
    }

    /** Adds arrays that end at the same time. */
    private static Double[] sum(Double[] one, Double[] other) {
      Double[] longer = one.length < other.length ? other : one;
      Double[] shorter = one.length < other.length ? one : other;
      Double[] sum = longer.clone();
      int missing = longer.length - shorter.length;
      for (int i = 0; i < shorter.length; i++) {
        Double before = sum[missing + i];
        if (shorter[i] != null) {
          sum[missing + i] = shorter[i] + (before == null ? 0 : before);
        }
      }
      return sum;
    }

    /** The same series, extended to end {@code later} intervals later. */
    private Series until(int later) {
      return later == 0
          ? this
          : new Series(
              topic,
              channel,
              move(published, later),
              move(finished, later),
              move(unfinished, later));
    }

    private static Double[] move(Double[] values, int later) {
      return Arrays.copyOfRange(values, Math.min(later, values.length), values.length + later);
    }
  }

  /** The sum of all series, without names. */
  MetricsSeries total() {
    return new MetricsSeries(
        node,
        intervalSeconds,
        end,
        series.stream()
            .map(each -> new Series("", "", each.published, each.finished, each.unfinished))
            .reduce(Series::plus)
            .stream()
            .toList());
  }

  /** Sums several nodes' series by topic and time. */
  static MetricsSeries sum(Collection<MetricsSeries> nodes) {
    Map<String, Series> byName = new HashMap<>();
    int interval = nodes.stream().mapToInt(MetricsSeries::intervalSeconds).max().orElse(0);
    long end = nodes.stream().mapToLong(MetricsSeries::end).max().orElse(0);
    for (MetricsSeries node : nodes) {
      int later = (int) ((end - node.end) / Math.max(1, interval));
      node.series.forEach(
          each -> byName.merge(each.topic + '/' + each.channel, each.until(later), Series::plus));
    }
    return new MetricsSeries("", interval, end, List.copyOf(byName.values()));
  }
}
