package io.herald.multijvm.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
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

  @TempDir Path parent;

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
    Map<String, JsonNode> specs = new HashMap<>();
    objects(template(0, values)).forEach((name, object) -> specs.put(name, object.path("spec")));
    return specs;
  }

  /** The objects by KIND/NAME, which must be unique. */
  private static Map<String, JsonNode> objects(String output) {
    Map<String, JsonNode> objects = new HashMap<>();
    for (Object document : new Yaml().loadAll(output.substring(output.indexOf("---\n")))) {
      JsonNode object = new ObjectMapper().valueToTree(document);
      String name = object.path("kind").asText() + "/" + object.at("/metadata/name").asText();
      assertThat(objects.put(name, object)).as(name).isNull();
    }
    return objects;
  }

  /** Renders a parent chart that has this one under the aliases logs, jobs and spare. */
  private Map<String, JsonNode> renderParent(String release, String values) throws IOException {
    Path charts = Files.createDirectories(parent.resolve("charts"));
    Files.createSymbolicLink(charts.resolve("herald"), Path.of(CHART).toRealPath());
    Files.writeString(parent.resolve("values.yaml"), "tags: {spares: false}\n" + values);
    Files.writeString(
        parent.resolve("Chart.yaml"),
        """
        apiVersion: v2
        name: shop
        version: 1.0.0
        dependencies:
          - {name: herald, version: 0.0.0, alias: logs, condition: logs.enabled}
          - {name: herald, version: 0.0.0, alias: jobs, condition: jobs.enabled}
          - {name: herald, version: 0.0.0, alias: spare, tags: [spares]}
        """);
    return objects(run(0, "helm", "template", release, parent.toString(), "--kube-version=1.34.0"));
  }

  private static JsonNode yaml(String text) {
    return new ObjectMapper().valueToTree(new Yaml().load(text));
  }

  @ParameterizedTest
  @CsvSource({
    "shop, ''",
    "logs-and-jobs, ''",
    "a-release-name-of-the-greatest-length-that-helm-takes, ''",
    "shop, 'nameOverride: mq, fullnameOverride: queue'"
  })
  void twoAliasesHaveTheirOwnNamesAndPods(String release, String names) throws IOException {
    Map<String, JsonNode> objects =
        renderParent(
            release,
            """
            logs: {enabled: true, replicas: 1, %s}
            jobs: {nameOverride: %s}
            """
                .formatted(names, names.isEmpty() ? "''" : "mq"));
    List<JsonNode> pods =
        objects.values().stream()
            .filter(object -> object.at("/spec/template").isObject())
            .map(object -> object.at("/spec/template/metadata/labels"))
            .toList();
    assertThat(pods).as("two StatefulSets and their hooks").hasSize(4);
    for (JsonNode object : objects.values()) {
      boolean isStatefulSet = object.get("kind").asText().equals("StatefulSet");
      assertThat(object.at("/metadata/name").asText())
          .hasSizeLessThanOrEqualTo(isStatefulSet ? 52 : 63);
      for (JsonNode selector : object.findValues("selector")) {
        JsonNode labels = selector.has("matchLabels") ? selector.get("matchLabels") : selector;
        assertThat(pods)
            .filteredOn(pod -> pod.properties().containsAll(labels.properties()))
            .hasSize(1);
      }
    }
  }

  @Test
  void theCommonAndGlobalValuesReachEveryObject() throws IOException {
    Map<String, JsonNode> objects =
        renderParent(
            "shop",
            """
            global: {imageRegistry: mirror.example, imagePullSecrets: [a, {name: b}], defaultStorageClass: fast}
            jobs: {enabled: false}
            logs:
              fullnameOverride: queue
              namespaceOverride: mq
              commonLabels: {team: x}
              commonAnnotations: {owner: x}
              podAnnotations: {mesh: x}
              image: {repository: registry.example/our/herald}
              tls: {secret: tls}
              zones: {enabled: true, kubectlImage: our/kubectl}
              monitoring: {serviceMonitor: true, rules: true}
            """);
    for (JsonNode object : objects.values()) {
      assertThat(object.at("/metadata/name").asText()).startsWith("queue");
      assertThat(object.at("/metadata/labels/team").asText()).isEqualTo("x");
      assertThat(object.at("/metadata/annotations/owner").asText()).isEqualTo("x");
      assertThat(object.toString()).doesNotContainPattern("(?<!kubernetes)[.\"]default\\b");
    }
    for (String name : List.of("StatefulSet/queue", "Job/queue-scale-down")) {
      JsonNode pod = objects.get(name).at("/spec/template");
      assertThat(pod.at("/metadata/labels/team").asText()).isEqualTo("x");
      assertThat(pod.at("/metadata/annotations/mesh").asText()).isEqualTo("x");
      assertThat(pod.at("/spec/imagePullSecrets")).isEqualTo(yaml("[{name: a}, {name: b}]"));
      assertThat(pod.findValuesAsText("image"))
          .isSubsetOf("mirror.example/our/herald:latest", "mirror.example/our/kubectl");
    }
    assertThat(objects.get("StatefulSet/queue").findValuesAsText("storageClassName"))
        .containsExactly("fast");
  }

  @Test
  void patchesAreMergedIntoThePods() throws IOException {
    Map<String, JsonNode> objects =
        renderParent(
            "shop",
            """
            logs:
              patches:
                pods: {spec: {priorityClassName: high, securityContext: {runAsUser: {$patch: delete}}}}
                hookPod: {spec: {priorityClassName: low}}
                nodePod:
                  spec:
                    topologySpreadConstraints: [{topologyKey: rack}]
                    containers:
                      - {name: sidecar}
                      - name: herald
                        livenessProbe: {$patch: delete}
                        securityContext: {readOnlyRootFilesystem: false}
                        volumeMounts: [{name: tmp, mountPath: /scratch}]
            """);
    JsonNode pod = objects.get("StatefulSet/shop-logs").at("/spec/template/spec");
    assertThat(pod.get("priorityClassName").asText()).isEqualTo("high");
    assertThat(pod.get("securityContext").toString()).contains("fsGroup").doesNotContain("User");
    assertThat(pod.get("topologySpreadConstraints")).isEqualTo(yaml("[{topologyKey: rack}]"));
    assertThat(pod.get("containers"))
        .extracting(container -> container.get("name").asText())
        .containsExactly("herald", "sidecar");
    JsonNode herald = pod.at("/containers/0");
    assertThat(herald.toString())
        .contains("readinessProbe", "\"readOnlyRootFilesystem\":false")
        .doesNotContain("livenessProbe");
    assertThat(herald.findValuesAsText("mountPath"))
        .containsExactly("/data", "/tmp", "/etc/herald/tokens", "/scratch");
    assertThat(objects.get("Job/shop-logs-scale-down").findValuesAsText("priorityClassName"))
        .containsExactly("low");
    assertThat(objects.get("StatefulSet/shop-jobs").findValues("priorityClassName")).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"service, ''", "nodesService, -nodes", "consoleService, -console"})
  void eachServiceHasItsPatch(String patch, String suffix) throws IOException {
    Map<String, JsonNode> specs = render("patches." + patch + ".spec.ipFamilyPolicy=SingleStack");
    assertThat(specs.keySet())
        .filteredOn(name -> specs.get(name).has("ipFamilyPolicy"))
        .containsExactly("Service/shop-herald" + suffix);
  }

  @Test
  void aPatchChangesAndDeletesPorts() throws IOException {
    String values =
        "P[0].name=tcp,P[0].nodePort=30150,P[1].name=console,P[1].$patch=delete"
            .replace("P[", "patches.service.spec.ports[");
    assertThat(render(values).get("Service/shop-herald").get("ports"))
        .contains(yaml("{name: tcp, port: 4150, nodePort: 30150}"))
        .extracting(port -> port.get("name").asText())
        .containsExactly("http", "lookup-http", "tcp");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "replicas=2 | at least 3",
        "replicas=0 | replicas",
        "replica=5 | replica",
        "patches.pod.spec.a=b | pod",
        "patches.pods.affinity.a=b | affinity",
        "fullnameOverride=1st | fullnameOverride",
        "settings.store=cassandra | the chart controls it",
        "settings.data-path=/x | the chart controls it",
        "archive.secret=s3 | need archive.url",
        "backup.secret=s3 | need backup.url",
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
  void oneBackupPodFollowsTheNodesWithItsOwnSecrets() throws IOException {
    assertThat(render("replicas=3").keySet()).noneMatch(name -> name.endsWith("-backup"));
    assertThat(render("backup.url=s3://b/p,replicas=1").get("Deployment/shop-herald-backup"))
        .asString()
        .contains("\"--server=http://node-shop-herald-0.shop-herald-nodes.mq.svc:4151\"");
    String values =
        "backup.url=s3://b/p,backup.secret=s3,backup.keep=2d,tls.secret=tls,tokens.secret=tokens,replicas=5,monitoring.serviceMonitor=true";
    Map<String, JsonNode> specs = render(values);
    JsonNode backup = specs.get("Deployment/shop-herald-backup");
    assertThat(backup.get("replicas").asInt()).isOne();
    assertThat(backup.at("/strategy/type").asText()).isEqualTo("Recreate");
    JsonNode pod = backup.at("/template/spec");
    assertThat(pod.at("/containers/0/command"))
        .extracting(JsonNode::asText)
        .containsExactly(
            "herald",
            "backup",
            "s3://b/p",
            "--follow",
            "--server=@0.#,@1.#,@2.#"
                .replace("@", "https://shop-herald-")
                .replace("#", "shop-herald-nodes.mq.svc:4152"),
            "--metrics-address=:9100",
            "--keep=2d",
            "--tls-root-ca-file=/etc/herald/tls/ca.crt",
            "--token-file=/etc/herald/tokens/backup");
    assertThat(pod.at("/containers/0/envFrom/0/secretRef/name").asText()).isEqualTo("s3");
    assertThat(pod.get("volumes").findValuesAsText("key"))
        .containsExactly("ca.crt", "backup-token");
    assertThat(backup.at("/template/metadata/labels").properties())
        .containsAll(specs.get("Service/shop-herald-backup").get("selector").properties())
        .doesNotContainAnyElementsOf(specs.get("Service/shop-herald").get("selector").properties());
    assertThat(specs).containsKey("ServiceMonitor/shop-herald-backup");
  }

  @ParameterizedTest
  @CsvSource({"'', shop-herald-admin-token", "own, own"})
  void theNodesTheHookAndTheBackupShareAnAdminToken(String named, String secret)
      throws IOException {
    Map<String, JsonNode> objects =
        objects(template(0, "backup.url=s3://b/p,tokens.adminSecret=" + named));
    assertThat(objects.containsKey("Secret/" + secret)).isEqualTo(named.isEmpty());
    if (named.isEmpty()) {
      assertThat(objects.get("Secret/" + secret).at("/data/admin-token").asText())
          .asBase64Decoded()
          .asString()
          .matches("herald_\\w{43}");
    }
    Map.of(
            "StatefulSet/shop-herald", "--admin-token-file=",
            "Job/shop-herald-scale-down", "\"HERALD_TOKEN_FILE\",\"value\":\"",
            "Deployment/shop-herald-backup", "--token-file=")
        .forEach(
            (name, option) -> {
              JsonNode pod = objects.get(name).at("/spec/template/spec");
              JsonNode volume = pod.get("volumes").findValue("secret");
              assertThat(volume.get("secretName").asText()).isEqualTo(secret);
              assertThat(volume.at("/items/0/key").asText()).isEqualTo("admin-token");
              assertThat(pod.get("containers").toString())
                  .contains("\"mountPath\":\"/etc/herald/tokens\"")
                  .contains(option + "/etc/herald/tokens/" + volume.at("/items/0/path").asText());
            });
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
    assertThat(render("monitoring.rules=true").get("PrometheusRule/shop-herald"))
        .isEqualTo(yaml(rules));
  }

  @ParameterizedTest
  @CsvSource({
    "kubernetes.default.svc, 3, 0, ''",
    "kubernetes.default.svc h.svc node-h-0.d, 1, 0, ''",
    "kubernetes.default.svc h.svc node-h-0.d, 3, 0, ''",
    "'', 3, 1, DNS",
    "kubernetes.default.svc h.svc, 3, 1, --no-hooks",
    "kubernetes.default.svc h.svc, 1, 1, --no-hooks",
    "kubernetes.default.svc h.svc h-0.d h-1.d h-2.d, 3, 1, --no-hooks",
    "kubernetes.default.svc h.svc h-2.d, 1, 1, one node"
  })
  void withoutAResponseTheHookPassesOnlyIfThereIsNoCluster(
      String dns, int replicas, int exitCode, String reason) throws IOException {
    assertThat(hook(exitCode, dns, replicas, "false")).contains(reason);
  }

  /** The first columns are what "cluster status" does on each node, and "cluster remove". */
  @ParameterizedTest
  @CsvSource({
    "nodes 2, nodes 2, nodes 2, true, 0, ''",
    "false, nodes 2, nodes 2, true, 0, ''",
    "nodes 2 3 10, nodes 2 3 10, nodes 2, true, 0, 3 10",
    "nodes 2, nodes 2 3, nodes 3 4, true, 0, 3 4",
    "nodes 2 3, nodes 2, nodes 2, false, 1, 3 3 3",
    "nodes 2 3, nodes 2 3, nodes 2 3, [ $pod = 1 ], 0, 3 3",
    "nodes 2 3; exit 4, nodes 2; exit 4, false, true, 0, 3",
    "nodes 2, false, false, true, 1, ''",
    "nodes 2, true, echo '<html>', true, 1, ''",
    "nodes 2, nodes, nodes 2; false, true, 1, ''",
    "nodes 2, nodes 2 | sed s/nodes/members/, false, true, 1, ''"
  })
  void theHookRemovesWhatAnyNodeListsAndNeedsTwoLists(
      String first, String second, String third, String remove, int exitCode, String removed)
      throws IOException {
    String herald =
        """
        case $2$HERALD_SERVER in
          remove*) shift 2; for node; do echo "removing ${node%%%%.*}"; done; %s ;;
          *h-0*) %s ;;
          *h-1*) %s ;;
          *h-2*) %s ;;
        esac
        """
            .formatted(remove, first, second, third);
    assertThat(
            hook(exitCode, "kubernetes.default.svc h.svc h-0.d h-1.d h-2.d", 3, herald)
                .lines()
                .filter(line -> line.startsWith("removing "))
                .map(line -> line.replace("removing h-", ""))
                .collect(Collectors.joining(" ")))
        .isEqualTo(removed);
  }

  /** The columns are what a request without credentials gets from each node, and other pods. */
  @ParameterizedTest
  @CsvSource({
    "true, true, true, '', 0",
    "denied a token, denied a token, false, '', 0",
    "denied HTTPS, exit 4, false, '', 0",
    "denied a token, false, false, '', 1",
    "true, true, true, h-3.d, 1",
    "true, true, true, h-10.d, 1"
  })
  void theHookLetsTlsAndTokensChangeUnlessAPodIsDeleted(
      String first, String second, String third, String surplus, int exitCode) throws IOException {
    String herald =
        """
        denied() { echo "herald: it requires $*" >&2; false; }
        case ${3-}${HERALD_TOKEN_FILE-} in
          *http://h-0.d:4151) %s ;;
          *http://h-1.d:4151) %s ;;
          *http://h-2.d:4151) %s ;;
          *) false ;;
        esac
        """
            .formatted(first, second, third);
    hook(exitCode, "kubernetes.default.svc h.svc d h-0.d h-1.d h-2.d " + surplus, 3, herald);
  }

  private static String hook(int exitCode, String dns, int replicas, String herald)
      throws IOException {
    String script =
        """
        NAME=h DOMAIN=d SERVICE=h.svc SCHEME=http PORT=1 REPLICAS=%d HERALD_TOKEN_FILE=token
        names="%s"
        getent() {
          case " $names " in *" $2 "*) ;; *) return 2 ;; esac
          for name in $names; do
            case $2:$name in d:d) ;; d:h-*.d | "$name:$name") echo "address-of-$name  $2" ;; esac
          done
        }
        nodes() {
          printf '{"nodes":[{"zone":"[a]"}'
          for n; do printf ',{"address":"h-%%s.h-nodes:4550"}' "$n"; done
          echo ']}'
        }
        herald() {
          %s
        }
        . %s/scale-down.sh
        """;
    return run(exitCode, "sh", "-c", script.formatted(replicas, dns, herald, CHART));
  }
}
