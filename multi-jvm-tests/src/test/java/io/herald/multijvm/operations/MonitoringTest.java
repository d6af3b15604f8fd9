package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.net.InetSocketAddress;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** GET /metrics of a node, and the dashboard and the alert rules that use it. */
public class MonitoringTest {
  private static final Path SHIPPED = Path.of("../docs/monitoring");
  public static final Set<String> NOT_WITH_REPLICATION =
      Set.of(
          "herald_commit_thread_busy_seconds_total",
          "herald_lease_renewal_failures_total",
          "herald_leases_lost_total");
  static final Set<String> SHARED_STORE =
      Set.of(
          "herald_disk_slow",
          "herald_raft_busy_seconds_total",
          "herald_raft_group_unavailable",
          "herald_raft_group_failures_tolerated",
          "herald_raft_term",
          "herald_raft_elections_total",
          "herald_raft_replica_stalled_seconds",
          "herald_lease_renewal_failures_total",
          "herald_leases_lost_total");
  private static final Pattern NAME = Pattern.compile("\\b(herald|jvm|process)_[a-z0-9_]+");

  /**
   * The metrics of pipes and backups, and those that {@link UnconsumedMessagesTest} makes appear.
   */
  private static final Pattern OCCASIONAL =
      Pattern.compile("herald_(backup|standby|certificate|pipe|stuck|recently)_.*");

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private static String metrics() {
    return metrics(BROKER.http());
  }

  private static String metrics(HttpProbe node) {
    try {
      return node.get("/metrics").text();
    } catch (IOException | InterruptedException failure) {
      throw new AssertionError(failure);
    }
  }

  private static Set<String> names(String text) {
    return NAME.matcher(text)
        .results()
        .map(MatchResult::group)
        .filter(OCCASIONAL.asMatchPredicate().negate())
        .collect(Collectors.toSet());
  }

  /**
   * The metrics used by the dashboard and alerts that a node lacks. The node must have a channel.
   */
  public static Set<String> missing(String metrics) throws IOException {
    AlertRulesTest.assertLabelsExist(metrics);
    Set<String> missing = new TreeSet<>();
    for (String file : List.of("grafana-dashboard.json", "alerts.yml")) {
      Set<String> used = names(Files.readString(SHIPPED.resolve(file)));
      assertThat(used).as(file).hasSizeGreaterThan(5);
      missing.addAll(used);
    }
    metrics.lines().map(line -> line.split("[{ ]", 2)[0]).forEach(missing::remove);
    // These have samples only if a channel is ordered; see KeyOperationsScenario.
    missing.removeIf(
        name -> name.matches(".*_(keys?|order)(_.*)?") && metrics.contains("# TYPE " + name + " "));
    return missing;
  }

  @Test
  void aNodeExportsAllMetricsUsedByTheDashboardAndAlerts() throws Exception {
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(BROKER.topic(), "channel");
    }
    assertThat(missing(metrics())).isEqualTo(SHARED_STORE);
  }

  @Test
  @Tag("long")
  void aNodeWithCassandraExportsAllMetricsUsedByTheDashboardAndAlerts() throws Exception {
    try (BrokerProcess node = BrokerProcess.start(CASSANDRA.common());
        NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.sub(BROKER.topic(), "channel");
      Set<String> absent =
          Set.of(
              "herald_disk_slow",
              "herald_commit_thread_busy_seconds_total",
              "herald_raft_busy_seconds_total",
              "herald_raft_group_unavailable",
              "herald_raft_group_failures_tolerated",
              "herald_raft_elections_total",
              "herald_raft_replica_stalled_seconds",
              "herald_raft_term",
              "herald_disk_reclaimable_bytes",
              "herald_disk_free_bytes",
              "herald_disk_min_free_bytes");
      assertThat(missing(metrics(new HttpProbe(node.http())))).isEqualTo(absent);
    }
  }

  @Test
  void aMessageIsMeasuredUntilItIsStoredDeliveredAndFinished() throws IOException {
    List<String> counts =
        List.of(
            "herald_publish_duration_seconds_count",
            "herald_delivery_delay_seconds_count",
            "herald_finish_delay_seconds_count");
    List<Long> before = counts.stream().map(MonitoringTest::value).toList();
    String topic = BROKER.topic();
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "channel");
      consumer.rdy(2);
      consumer.mpub(topic, List.of(new byte[1], new byte[2]));
      consumer.fin(consumer.delivery().id());
      consumer.fin(consumer.delivery().id());
      String finished =
          "herald_channel_finished_messages_total{topic=\"" + topic + "\",channel=\"channel\"}";
      Await.until("both are finished", () -> value(finished), count -> count == 2);
    }
    for (int n = 0; n < counts.size(); n++) {
      assertThat(value(counts.get(n))).as(counts.get(n)).isGreaterThanOrEqualTo(before.get(n) + 2);
    }
    assertHasBeenBusy(metrics(), "herald_event_loop_busy_seconds_total{loop=\"0\"}");
    assertHasBeenBusy(metrics(), "herald_commit_thread_busy_seconds_total");
  }

  /** Asserts that a series whose name and labels end with the given text is above zero. */
  public static void assertHasBeenBusy(String metrics, String series) {
    assertThat(metrics.lines().map(line -> line.split(" ")))
        .as(series)
        .anyMatch(line -> line[0].endsWith(series) && Double.parseDouble(line[1]) > 0);
  }

  @Test
  @Tag("long")
  void prometheusEvaluatesAllAlertsAndPanels() throws Exception {
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(BROKER.topic(), "channel");
      assertPrometheusWatches(List.of(BROKER.process()), SHARED_STORE);
    }
  }

  /**
   * Runs a real Prometheus that scrapes the nodes plus a missing one, and evaluates all alerts and
   * panels. Adds an ordered topic with a channel. Skips the rest of the test if there is no
   * Prometheus.
   *
   * @param absent the metrics that this kind of cluster does not have
   */
  public static void assertPrometheusWatches(Collection<BrokerProcess> nodes, Set<String> absent)
      throws Exception {
    Optional<Path> program = Programs.find("prometheus");
    assumeTrue(program.isPresent(), "no Prometheus: apt-get install prometheus");
    HttpProbe first = new HttpProbe(nodes.iterator().next().http());
    first.change("/topic/create?topic=monitored&ordered=true");
    first.change("/channel/create?topic=monitored&channel=ordered");
    Path data = WorkDirectory.create();
    Path rules =
        Files.writeString(
            data.resolve("alerts.yml"),
            Files.readString(SHIPPED.resolve("alerts.yml"))
                .replace("interval: 30s", "interval: 2s"));
    Path config =
        Files.writeString(
            data.resolve("prometheus.yml"),
            """
            global: {scrape_interval: 1s, evaluation_interval: 1s}
            rule_files: ["%s"]
            scrape_configs: [{job_name: herald, static_configs: [{targets: ["%s", "%s"]}]}]
            """
                .formatted(
                    rules.toAbsolutePath(),
                    nodes.stream()
                        .map(node -> target(node.http()))
                        .collect(Collectors.joining("\", \"")),
                    target(FreePort.onLoopback())));
    InetSocketAddress address = FreePort.onLoopback();
    ChildProcess process =
        ChildProcess.start(
            List.of(
                program.get().toString(),
                "--config.file=" + config,
                "--storage.tsdb.path=" + data,
                "--web.listen-address=" + target(address)),
            WorkDirectory.newLog("prometheus"));
    try {
      process.awaitLine(Pattern.compile("ready to receive"), Duration.ofSeconds(30));
      var prometheus = new HttpProbe(address);
      Await.until(
          "the metrics of all nodes are read",
          () -> query(prometheus, "sum(up{job=\"herald\"})").at("/0/value/1").asInt(),
          count -> count == nodes.size());
      assertPanelsShowSomething(prometheus, absent);
      assertAlertsWork(prometheus, absent);
    } finally {
      process.kill9();
      WorkDirectory.delete(data);
    }
  }

  private static void assertPanelsShowSomething(HttpProbe prometheus, Set<String> absent)
      throws Exception {
    String dashboard = Files.readString(SHIPPED.resolve("grafana-dashboard.json"));
    List<String> panels = new ObjectMapper().readTree(dashboard).findValuesAsText("expr");
    assertThat(panels).hasSizeGreaterThan(20);
    for (String panel : panels) {
      // A panel that ends with "> 0" hides its lines while nothing happens.
      String expression = panel.replaceAll("\\$\\w+", ".*").replaceFirst(" > 0$", "");
      if (OCCASIONAL.matcher(panel).find()) {
        query(prometheus, expression);
        continue;
      }
      boolean isExpected =
          panel.endsWith(" or vector(0)") || Collections.disjoint(names(panel), absent);
      Await.until(
          panel + (isExpected ? " shows something" : " is empty"),
          () -> query(prometheus, expression),
          lines -> lines.isEmpty() != isExpected);
    }
  }

  private static void assertAlertsWork(HttpProbe prometheus, Set<String> absent) throws Exception {
    Await.until(
        "the node that is missing raises an alert",
        () -> query(prometheus, "ALERTS{alertname=\"HeraldDown\"}"),
        alerts -> !alerts.isEmpty());
    JsonNode rules =
        Await.until(
            "all rules are evaluated without an error",
            () -> prometheus.get("/api/v1/rules").json().at("/data/groups"),
            all -> all.findValuesAsText("health").stream().allMatch("ok"::equals));
    assertThat(rules.findValues("query")).hasSizeGreaterThan(10);
    for (String expression : rules.findValuesAsText("query")) {
      query(prometheus, expression); // Prometheus may have evaluated it before it had any metrics.
      for (String name : names(expression)) {
        Await.until(
            name + (absent.contains(name) ? " is absent" : " is there"),
            () -> query(prometheus, name),
            series -> series.isEmpty() == absent.contains(name));
      }
    }
  }

  private static String target(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }

  private static JsonNode query(HttpProbe prometheus, String expression) throws Exception {
    JsonNode answer =
        prometheus.get("/api/v1/query?query=" + URLEncoder.encode(expression, UTF_8)).json();
    assertThat(answer.path("status").asText())
        .as("%s: %s", expression, answer)
        .isEqualTo("success");
    return answer.at("/data/result");
  }

  /** Prints the names of the heap memory pools, one per line. */
  static final class Pools {
    public static void main(String[] arguments) {
      ManagementFactory.getMemoryPoolMXBeans().stream()
          .filter(pool -> pool.getType() == MemoryType.HEAP)
          .forEach(pool -> System.out.println(pool.getName()));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"G1", "Parallel", "Serial", "Z"}) // the values of HERALD_GC
  @Tag("long")
  void theFullHeapAlertCoversThePoolOfEachCollector(String collector) throws Exception {
    Matcher pool =
        Pattern.compile("pool=~\"([^\"]+)\"")
            .matcher(Files.readString(SHIPPED.resolve("alerts.yml")));
    assertThat(pool.find()).isTrue();
    Process java =
        new ProcessBuilder(
                ProcessHandle.current().info().command().orElseThrow(),
                "-XX:+Use" + collector + "GC",
                "-cp",
                System.getProperty("java.class.path"),
                Pools.class.getName())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String names = new String(java.getInputStream().readAllBytes(), UTF_8);
    assertThat(names.lines().filter(name -> name.matches(pool.group(1)))).as(names).hasSize(1);
  }

  private static long value(String sample) {
    return metrics()
        .lines()
        .filter(line -> line.startsWith(sample + " "))
        .mapToLong(line -> (long) Double.parseDouble(line.substring(sample.length() + 1)))
        .findFirst()
        .orElse(-1);
  }
}
