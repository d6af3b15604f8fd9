package io.herald.broker.placement;

import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The string format in which a node reports its shard loads: {@code 17=1200 44=3}. */
public final class ShardReport {
  private ShardReport() {}

  /** Formats a report, with loads in whole messages per second. */
  public static String write(Map<Integer, Double> loads) {
    return new TreeMap<>(loads)
        .entrySet().stream()
            .map(each -> each.getKey() + "=" + Math.round(each.getValue()))
            .collect(Collectors.joining(" "));
  }

  /**
   * Parses the loads by shard. Returns an empty map if the report is from an incompatible version.
   */
  public static Map<Integer, Double> read(String text) {
    Map<Integer, Double> loads = new TreeMap<>();
    try {
      for (String each : text.isEmpty() ? new String[0] : text.split(" ")) {
        int equals = each.indexOf('=');
        loads.put(
            Integer.valueOf(each.substring(0, equals)), Double.valueOf(each.substring(equals + 1)));
      }
    } catch (NumberFormatException | StringIndexOutOfBoundsException foreign) {
      return Map.of();
    }
    return loads;
  }
}
