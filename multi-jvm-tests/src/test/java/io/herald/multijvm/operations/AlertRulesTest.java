package io.herald.multijvm.operations;

import static io.herald.multijvm.operations.AlertCase.ONSET_MINUTE;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.Stuck;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.Incident;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The alert rules, against the failures in the documents. {@link MonitoringTest} checks that real
 * nodes export the metrics and labels that the cases simulate.
 */
class AlertRulesTest {
  private static final Path DOCS = Path.of("../docs");
  private static final Path RULES = DOCS.resolve("monitoring/alerts.yml");
  private static final String METRIC = "\\b((?:herald|jvm|process)_\\w+)";
  private static final String LABEL = "(\\w+)(?:=|!=|=~|!~)\"";
  private static final String FIRING = "ALERTS{alertstate='firing'}";

  private static Set<String> find(String regex, String text) {
    return Pattern.compile(regex)
        .matcher(text)
        .results()
        .flatMap(match -> Stream.of(match.group(1).split("\\||, ", -1)))
        .collect(toSet());
  }

  /** The other cells of each row in the tables of failures, by "section: failure". */
  private static Map<String, List<String>> failures(String page) throws IOException {
    Map<String, List<String>> rows = new HashMap<>();
    String section = "";
    boolean isInTable = false;
    for (String line : Files.readAllLines(DOCS.resolve(page))) {
      if (line.startsWith("#")) {
        section = line.replaceFirst("#+ ", "");
      } else if (isInTable && line.startsWith("| ")) {
        List<String> cells = List.of(line.split(" ?\\| ?", -1));
        rows.put(section + ": " + cells.get(1), cells.subList(2, 4));
      }
      isInTable = line.startsWith(isInTable ? "|" : "| Failure |");
    }
    return rows;
  }

  /** Checks that the rules and cases use only labels that the metrics in this scrape have. */
  static void assertLabelsExist(String scrape) throws IOException {
    String used = Files.readString(RULES).replace("job=", "") + Files.readString(AlertCase.FILE);
    for (String name : find(METRIC, used)) {
      if (scrape.contains("\n" + name + " ") || scrape.contains("\n" + name + "{")) {
        assertThat(find(LABEL, selectors(name, used)))
            .as(name)
            .isSubsetOf(find(LABEL, selectors(name, scrape)));
      }
    }
  }

  private static String selectors(String metric, String text) {
    return Pattern.compile(metric + "\\{[^}]*")
        .matcher(text)
        .results()
        .map(match -> match.group())
        .toList()
        .toString();
  }

  @Test
  void everyFailureHasACase() throws IOException {
    Set<String> documented = failures("reference/alerts.md").keySet();
    assertThat(failures("guarantees.md").keySet()).isNotEmpty().isSubsetOf(documented);
    assertThat(AlertCase.all().stream().flatMap(each -> each.list("failures").stream()))
        .containsExactlyInAnyOrderElementsOf(documented);
  }

  @Test
  void everyAlertHasACaseAndAnAction() throws IOException {
    JsonNode rules = AlertCase.readYaml(RULES);
    List<String> alerts = rules.findValuesAsText("alert");
    assertThat(rules.findValues("description")).hasSameSizeAs(alerts);
    for (String page : List.of("reference/alerts.md", "guide/monitoring.md")) {
      assertThat(find("\\| `(Herald\\w+)` \\|", Files.readString(DOCS.resolve(page))))
          .as(page)
          .containsExactlyInAnyOrderElementsOf(alerts);
    }
  }

  @Test
  void theRulesAndTheCasesUseTheSameMetricsAndLabels() throws IOException {
    String rules = Files.readString(RULES);
    String cases = Files.readString(AlertCase.FILE);
    assertThat(find(METRIC, rules)).isEqualTo(find(METRIC, cases));
    assertThat(find("(herald_\\w+?)(?:_bucket)?\\b", rules))
        .isSubsetOf(find(METRIC, Files.readString(DOCS.resolve("reference/metrics.md"))));
    Set<String> labels = new TreeSet<>(find(LABEL, cases));
    labels.addAll(List.of("cluster", "namespace", "service", "job", "instance"));
    assertThat(find("\\$labels\\.(\\w+)", rules)).isSubsetOf(labels);
    assertThat(find("\\b(?:by|on) \\(([^)]+)", rules)).isSubsetOf(labels);
  }

  /** They are sums, which change when a partition moves and depend on --metrics-detail. */
  @Test
  void noRuleUsesTheMetricsOfTopicsOrChannels() throws IOException {
    assertThat(Files.readString(RULES)).doesNotContain("herald_topic_", "herald_channel_");
  }

  @Test
  void everyReasonThatANodeReportsHasACase() throws IOException {
    assertThat(reasons("herald_recently_discarded_messages", AlertCase.FILE))
        .isEqualTo(labels(Discards.Reason.values()));
    assertThat(reasons("herald_stuck_messages", AlertCase.FILE)).isEqualTo(labels(Stuck.values()));
    assertThat(reasons("herald_recent_incident", AlertCase.FILE))
        .isEqualTo(labels(Incident.values()));
    assertThat(reasons("herald_rejected_requests_total", RULES))
        .isSubsetOf(labels(Rejections.Reason.values()));
  }

  private static Set<String> reasons(String metric, Path file) throws IOException {
    return find("(?:reason|kind)=~?\"([^\"]+)", selectors(metric, Files.readString(file)));
  }

  private static Set<String> labels(Enum<?>[] constants) {
    return Stream.of(constants).map(each -> each.name().toLowerCase(Locale.ROOT)).collect(toSet());
  }

  @Test
  @Tag("long")
  @Tag("prometheus")
  void eachFailureRaisesItsAlertInTimeAndNothingElseRaisesAny(@TempDir Path directory)
      throws Exception {
    Optional<Path> promtool = Programs.find("promtool");
    assumeTrue(promtool.isPresent(), "no promtool: apt-get install prometheus");
    Map<String, List<String>> table = failures("reference/alerts.md");
    JsonNode groups = AlertCase.readYaml(RULES).path("groups");
    var json = new ObjectMapper();
    List<String> command = new ArrayList<>(List.of(promtool.get().toString(), "test", "rules"));
    for (AlertCase each : AlertCase.all()) {
      Path rules = directory.resolve(command.size() + "-rules.json");
      Path test = directory.resolve(command.size() + "-test.json");
      json.writeValue(rules.toFile(), Map.of("groups", affected(groups, each)));
      json.writeValue(
          test.toFile(),
          Map.of(
              "rule_files",
              List.of(rules.toString()),
              "evaluation_interval",
              AlertCase.STEP_SECONDS + "s",
              "tests",
              List.of(promtoolTest(each, table))));
      command.add(test.toString());
    }
    ChildProcess process = ChildProcess.start(command, WorkDirectory.newLog("promtool"));
    try {
      assertThat(process.awaitEnd(Duration.ofMinutes(10))).as("%s", process.output()).isZero();
    } finally {
      process.kill9();
    }
  }

  /** The groups of rules that read a series which the case changes. The others only cost time. */
  private static List<JsonNode> affected(JsonNode groups, AlertCase test) {
    Set<String> changed = find("\"[a-z]+ (\\w+)", test.source().path("series").toString());
    List<JsonNode> affected = new ArrayList<>();
    for (JsonNode group : groups) {
      if (changed.contains("up") || changed.stream().anyMatch(group.toString()::contains)) {
        affected.add(group);
      }
    }
    assertThat(affected).as("the rules for %s", changed).isNotEmpty();
    return affected;
  }

  private static Map<String, Object> promtoolTest(AlertCase test, Map<String, List<String>> table) {
    List<String> failures = test.list("failures");
    String name = failures.isEmpty() ? test.source().path("harmless").asText() : failures.get(0);
    Set<String> raised = new TreeSet<>(test.list("also"));
    List<Map<String, Object>> checks = new ArrayList<>();
    int end = ONSET_MINUTE + test.source().path("minutes").asInt();
    for (String failure : failures) {
      String alert = table.get(failure).get(0).replace("`", "");
      int due = ONSET_MINUTE + Integer.parseInt(table.get(failure).get(1).replace(" min", ""));
      raised.add(alert);
      end = Math.max(end, due);
      String firing = "ALERTS{alertstate='firing',namespace='main',alertname='" + alert + "'}";
      checks.add(check(name + ", in time", firing, due, Set.of(alert)));
    }
    String ever = "last_over_time(" + FIRING + "[1d])";
    int quietUntil = ONSET_MINUTE - 1 + test.source().path("not-before").asInt();
    checks.add(check(name + ", too early", ever, quietUntil, Set.of()));
    checks.add(check(name + ", all alerts", ever, end, raised));
    String resolved =
        "last_over_time((%s offset 30s unless %s)[%dm:30s])".formatted(FIRING, FIRING, end);
    checks.add(check(name + ", flapping", resolved, end, Set.of()));
    return Map.of(
        "interval",
        AlertCase.STEP_SECONDS + "s",
        "input_series",
        test.input(end),
        "promql_expr_test",
        checks);
  }

  /** promtool prints only the expression of a failed check, so its name is a comment there. */
  private static Map<String, Object> check(
      String name, String alerts, int minute, Set<String> expected) {
    return Map.of(
        "expr",
        "group by (alertname) (" + alerts + ") # " + name,
        "eval_time",
        minute + "m",
        "exp_samples",
        expected.stream()
            .map(
                alert ->
                    Map.<String, Object>of("labels", "{alertname='" + alert + "'}", "value", 1))
            .toList());
  }
}
