package io.herald.console;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The answer of {@code /stats/history}: an hour, a day or two weeks in equal intervals, the newest
 * last. Pure.
 *
 * @param node names the history of the node that answers; empty for several
 * @param end of the newest interval, in Unix seconds
 */
record History(String node, int intervalSeconds, long end, List<Series> series) {
  History {
    series = series == null ? List.of() : series;
  }

  /**
   * A topic, a channel or a node; all arrays have the same length, and null where nothing is known.
   *
   * @param topic empty = the whole node
   * @param published per second
   * @param finished per second
   * @param unfinished at the end of each interval
   */
  record Series(
      String topic, String channel, Double[] published, Double[] finished, Double[] unfinished) {
    /**
     * Ignores the values of a node that never had the topic. Otherwise, they would show zeros while
     * the node that hosts it is down.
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
        sum[missing + i] =
            before == null || shorter[i] == null
                ? (before == null ? shorter[i] : before)
                : (Double) (before + shorter[i]);
      }
      return sum;
    }

    /** The same as an array that ends some intervals later. */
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

  /** All series as one, without names. */
  History total() {
    return new History(
        node,
        intervalSeconds,
        end,
        series.stream()
            .map(each -> new Series("", "", each.published, each.finished, each.unfinished))
            .reduce(Series::plus)
            .stream()
            .toList());
  }

  /** Adds up what several nodes have seen of the same topics at the same time. */
  static History sum(Collection<History> nodes) {
    Map<String, Series> byName = new HashMap<>();
    int interval = nodes.stream().mapToInt(History::intervalSeconds).max().orElse(0);
    long end = nodes.stream().mapToLong(History::end).max().orElse(0);
    for (History node : nodes) {
      int later = (int) ((end - node.end) / Math.max(1, interval));
      node.series.forEach(
          each -> byName.merge(each.topic + '/' + each.channel, each.until(later), Series::plus));
    }
    return new History("", interval, end, List.copyOf(byName.values()));
  }
}
