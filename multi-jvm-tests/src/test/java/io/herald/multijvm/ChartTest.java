package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.yaml.snakeyaml.Yaml;

/**
 * Renders the Helm chart without a cluster, as Argo CD does. {@link KubernetesTest} installs it.
 */
@Tag("long")
@HeraldOnly("has no chart")
class ChartTest {
  static final String CHART = "../apps/src/package/chart";

  @BeforeAll
  static void needsHelm() {
    assumeTrue(Programs.find("helm").isPresent(), "needs Helm");
  }

  private static String run(int exitCode, String... command) throws IOException {
    ChildProcess process = ChildProcess.start(List.of(command), WorkDirectory.newLog("chart"));
    assertThat(process.awaitEnd(Duration.ofMinutes(1))).as(process::logTail).isEqualTo(exitCode);
    return process.output();
  }

  private static String template(int exitCode, String values) throws IOException {
    return run(
        exitCode,
        "helm",
        "template",
        "shop",
        CHART,
        "--namespace=mq",
        "--kube-version=1.34.0",
        "--set",
        values);
  }

  /** The specs by KIND/NAME. */
  private static Map<String, JsonNode> render(String values) throws IOException {
    String output = template(0, values);
    Map<String, JsonNode> specs = new HashMap<>();
    for (Object document : new Yaml().loadAll(output.substring(output.indexOf("---\n")))) {
      JsonNode object = new ObjectMapper().valueToTree(document);
      specs.put(
          object.path("kind").asText() + "/" + object.at("/metadata/name").asText(),
          object.path("spec"));
    }
    return specs;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "replicas=2 | at least 3",
        "replicas=0 | replicas",
        "replica=5 | replica",
        "settings.store=cassandra | the chart controls it",
        "settings.data-path=/x | the chart controls it",
        "archive.secret=s3 | need archive.url",
        "replicas=6,zones.enabled=true | zones.kubectlImage"
      })
  void invalidValuesAreRejectedWithTheReason(String values, String reason) throws IOException {
    assertThat(template(1, values)).contains(reason);
  }

  @Test
  void settingsAndTheArchiveBecomeFlags() throws IOException {
    JsonNode container =
        render(
                "archive.url=s3://b/p,archive.secret=s3,settings.snappy=false,settings.max-msg-size=2000000,settings.admin-user={a,b}")
            .get("StatefulSet/shop-herald")
            .at("/template/spec/containers/0");
    assertThat(container.get("command"))
        .extracting(JsonNode::asText)
        .contains(
            "--archive=s3://b/p",
            "--snappy=false",
            "--max-msg-size=2000000",
            "--admin-user=a",
            "--admin-user=b");
    assertThat(container.at("/envFrom/0/secretRef/name").asText()).isEqualTo("s3");
  }

  @Test
  void lookupsAndTheConsoleNeedNoReadyNode() throws IOException {
    Map<String, JsonNode> specs = render("replicas=3");
    Map.of("Service/shop-herald-nodes", "4161", "Service/shop-herald-console", "4171")
        .forEach(
            (service, port) -> {
              assertThat(specs.get(service).path("publishNotReadyAddresses").asBoolean()).isTrue();
              assertThat(specs.get(service).findValuesAsText("port")).contains(port);
            });
  }

  @Test
  void theRulesAreThoseOfTheGuideForThisRelease() throws IOException {
    String rules =
        Files.readString(Path.of("../docs/monitoring/alerts.yml"))
            .replace(
                "job=\"herald\"", "job=\"herald\",namespace=\"mq\",service=\"shop-herald-nodes\"");
    JsonNode expected = new ObjectMapper().valueToTree(new Yaml().load(rules));
    assertThat(render("monitoring.rules=true").get("PrometheusRule/shop-herald"))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"0, 3, 0", "3, 3, 0", "3, 5, 0", "5, 3, 1", "3, 1, 1", "0, 1, 0"})
  void anUnresponsiveClusterCanBeUpgradedButNotShrunk(int pods, int replicas, int exitCode)
      throws IOException {
    hook(exitCode, pods, replicas, "herald() { false; }");
  }

  @Test
  void theHookFailsWithoutDns() throws IOException {
    assertThat(hook(1, 5, 3, "getent() { false; }")).contains("DNS");
  }

  @ParameterizedTest
  @CsvSource({"true, 0, 1", "false, 1, 2"})
  void theHookFindsNodesThatTheFirstOneDoesNotKnow(boolean succeeds, int exitCode, int attempts)
      throws IOException {
    String herald =
        """
        herald() {
          case $2$HERALD_SERVER in
            remove*) echo "$*" && %s ;;
            *h-0*) echo '"nodes":[{"address":"h-2.h-nodes:4550"}]' ;;
            *) echo '"nodes":[{"address":"h-2.h-nodes:4550"},{"address":"h-3.h-nodes:4550"}]' ;;
          esac
        }
        """;
    assertThat(hook(exitCode, 4, 3, herald.formatted(succeeds)).lines())
        .filteredOn("cluster remove h-3.h-nodes:4550"::equals)
        .hasSize(attempts);
  }

  private static String hook(int exitCode, int pods, int replicas, String functions)
      throws IOException {
    String script =
        """
        NAME=h DOMAIN=d SCHEME=http PORT=1 REPLICAS=%d
        getent() { [ "$2" = kubernetes.default.svc ] || [ "$(echo "$2" | tr -cd 0-9)" -lt %d ]; }
        %s
        . %s/scale-down.sh
        """;
    return run(exitCode, "sh", "-c", script.formatted(replicas, pods, functions, CHART));
  }
}
