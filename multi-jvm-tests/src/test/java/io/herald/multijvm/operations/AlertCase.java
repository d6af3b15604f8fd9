package io.herald.multijvm.operations;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.yaml.snakeyaml.Yaml;

/**
 * A case from {@code alert-cases.yml}, which describes the notation.
 *
 * @param series the values of each series, such as {@code a up}, by the second at which they begin
 */
record AlertCase(JsonNode source, Map<String, NavigableMap<Integer, String>> series) {
  static final Path FILE = Path.of("src/test/resources/alert-cases.yml");
  static final int STEP_SECONDS = 30;
  static final int ONSET_MINUTE = 15;

  private static final String GONE = "gone";

  static JsonNode readYaml(Path file) throws IOException {
    Object content = new Yaml().load(Files.readString(file));
    return new ObjectMapper().valueToTree(content);
  }

  static List<AlertCase> all() throws IOException {
    JsonNode file = readYaml(FILE);
    List<AlertCase> all = new ArrayList<>();
    for (JsonNode source : file.path("cases")) {
      var each = new AlertCase(source, new TreeMap<>());
      file.path("healthy").properties().forEach(each::add);
      source.path("series").properties().forEach(each::add);
      all.add(each);
    }
    return all;
  }

  private void add(Map.Entry<String, JsonNode> line) {
    String[] nodesAndMetric = line.getKey().split(" ", 2);
    for (int n = 0; n < nodesAndMetric[0].length(); n++) {
      var values =
          series.computeIfAbsent(
              nodesAndMetric[0].charAt(n) + " " + nodesAndMetric[1],
              first -> new TreeMap<>(Map.of(0, GONE)));
      if (line.getValue().isValueNode()) {
        values.put(0, line.getValue().asText());
      }
      line.getValue()
          .properties()
          .forEach(from -> values.put(second(from.getKey()), from.getValue().asText()));
    }
  }

  private static int second(String minute) {
    return minute.equals("before") ? 0 : (int) (60 * (ONSET_MINUTE + Double.parseDouble(minute)));
  }

  List<String> list(String field) {
    List<String> texts = new ArrayList<>();
    source.path(field).forEach(each -> texts.add(each.asText()));
    return texts;
  }

  /** The {@code input_series} for promtool. */
  List<Map<String, String>> input(int endMinute) {
    return series.keySet().stream()
        .map(key -> Map.of("series", withTarget(key), "values", samples(key, endMinute)))
        .toList();
  }

  /** Adds the labels that a ServiceMonitor gives to a target. */
  private static String withTarget(String key) {
    char node = key.charAt(0);
    char pod = node == 'x' ? 'a' : node;
    String job =
        Map.of('p', "herald-pipe", 'f', "herald-backup", 's', "herald-standby")
            .getOrDefault(node, "herald");
    String target =
        "{job='%s',namespace='%s',service='herald',endpoint='http',instance='%s',pod='%s'"
            .formatted(job, node == 'x' ? "other" : "main", pod, pod);
    String metric = key.substring(2);
    return metric.contains("{") ? metric.replace("{", target + ",") : metric + target + "}";
  }

  private String samples(String key, int endMinute) {
    String up = key.charAt(0) + " up";
    StringJoiner samples = new StringJoiner(" ");
    for (int second = 0; second <= 60 * endMinute; second += STEP_SECONDS) {
      Map.Entry<Integer, String> value = series.get(key).floorEntry(second);
      boolean isScraped =
          key.equals(up) || series.get(up).floorEntry(second).getValue().equals("1");
      samples.add(
          isScraped && !value.getValue().equals(GONE)
              ? Long.toString(sum(value.getValue(), second - value.getKey(), second))
              : "stale");
    }
    return samples.toString();
  }

  private static long sum(String terms, int elapsed, int second) {
    double sum = 0;
    for (String term : terms.split(" ", -1)) {
      String[] parts = term.split("/s%?", -1);
      int factor = 1;
      if (parts.length > 1) {
        factor = parts[1].isEmpty() ? elapsed : second % Integer.parseInt(parts[1]);
      }
      sum += Double.parseDouble(parts[0]) * factor;
    }
    return Math.round(sum);
  }
}
