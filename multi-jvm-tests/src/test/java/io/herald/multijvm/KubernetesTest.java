package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.multijvm.faults.harness.Namespaces;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;

/**
 * Tests the Kubernetes manifests. Each pod is a process in a separate network namespace, with the
 * command line, environment and probes from the manifest. A hosts file replaces DNS.
 */
@Tag("long")
@Tag("rotation-3")
@HeraldOnly("has no manifests")
class KubernetesTest {
  private static final Path MANIFESTS = Path.of("../apps/src/package/kubernetes");
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final int PODS = 3;

  private final ChildProcess[] pods = new ChildProcess[PODS];
  private Namespaces network;
  private Path files;
  private Path hosts;

  @BeforeEach
  void makeNetwork() throws IOException {
    assumeTrue(Namespaces.arePossible(), "needs root for a network of each pod");
    network = Namespaces.create(PODS);
    files = WorkDirectory.create();
    hosts = Files.writeString(files.resolve("hosts"), "127.0.0.1 localhost\n");
  }

  @AfterEach
  void stopAll() throws IOException {
    for (ChildProcess pod : pods) {
      if (pod != null) {
        pod.kill9();
      }
    }
    if (network != null) {
      network.close();
      WorkDirectory.delete(files);
    }
  }

  @Test
  void oneNodeGrowsToThreeAndKeepsItsMessages() throws Exception {
    JsonNode one = container("base/nodes.yaml");
    start(0, one);
    awaitProbes(0, one);
    for (JsonNode port : one.get("ports")) {
      NsqConnection.open(address(0, port.get("containerPort").asInt())).close();
    }
    HttpProbe http = new HttpProbe(address(0, port(one, "http")));
    assertThat(http.post("/topic/create?topic=t").status()).isEqualTo(200);
    assertThat(http.post("/channel/create?topic=t&channel=c").status()).isEqualTo(200);
    assertThat(http.post("/pub?topic=t", "from before").status()).isEqualTo(200);
    pods[0].signalTerminate();
    assertThat(pods[0].awaitEnd(LIMIT)).isZero();

    ObjectNode three = one.deepCopy();
    ObjectNode patch = (ObjectNode) container("replicated/replicas.yaml");
    ArrayNode variables = ((ArrayNode) three.get("env")).addAll((ArrayNode) patch.get("env"));
    three.setAll(patch);
    three.set("env", variables); // Kustomize merges them by name
    start(0, three);
    pods[0].awaitLine(
        Pattern.compile("Not yet resolvable in DNS: herald-1.herald-nodes, herald-2.herald-nodes"),
        LIMIT);
    start(1, three);
    start(2, three);
    for (int pod = 0; pod < PODS; pod++) {
      awaitProbes(pod, three);
    }
    JsonNode found =
        new HttpProbe(address(1, port(three, "lookup-http"))).get("/lookup?topic=t").json();
    assertThat(found.findValuesAsText("broadcast_address"))
        .isNotEmpty()
        .allMatch(name -> name.matches("herald-[012]\\.herald-nodes\\.default\\.svc"));
    try (NsqConnection consumer = NsqConnection.open(address(2, port(three, "tcp")))) {
      consumer.sub("t", "c");
      consumer.rdy(1);
      assertThat(consumer.delivery().text()).isEqualTo("from before");
    }
  }

  /** The container spec of a manifest, or the part of it that a patch replaces. */
  private static JsonNode container(String manifest) throws IOException {
    Object yaml = new Yaml().load(Files.readString(MANIFESTS.resolve(manifest)));
    return new ObjectMapper().valueToTree(yaml).at("/spec/template/spec/containers/0");
  }

  private static int port(JsonNode container, String name) {
    for (JsonNode port : container.get("ports")) {
      if (port.get("name").asText().equals(name)) {
        return port.get("containerPort").asInt();
      }
    }
    throw new AssertionError("no port " + name);
  }

  private InetSocketAddress address(int pod, int port) {
    return new InetSocketAddress(network.host(pod), port);
  }

  /** Starts the pod as the herald script does in the image, with a test directory as the volume. */
  private void start(int pod, JsonNode container) throws Exception {
    String name = "herald-" + pod + ".herald-nodes";
    String line = network.host(pod) + " " + name + " " + name + ".default.svc\n";
    Files.writeString(hosts, line, StandardOpenOption.APPEND);
    Map<String, String> variables = variables(pod, container);
    List<String> command = new ArrayList<>(network.wrapper(pod));
    String ownHosts = "mount --bind \"$0\" /etc/hosts && exec \"$@\"";
    command.addAll(List.of("sh", "-c", ownHosts, hosts.toString(), "env"));
    variables.forEach((key, value) -> command.add(key + "=" + value));
    command.addAll(JavaCommand.forHerald());
    command.addAll(List.of("-Xmx256m", "--add-opens", "java.base/java.nio=ALL-UNNAMED"));
    command.addAll(ClassArchive.options());
    command.add("io.herald.apps.Main");
    for (JsonNode word : container.get("command")) {
      if (!word.asText().equals("herald")) {
        command.add(
            expand(word.asText(), variables)
                .replaceFirst("=/data$", "=" + files.resolve("data" + pod)));
      }
    }
    pods[pod] = ChildProcess.start(command, WorkDirectory.newLog("pod"));
  }

  private static Map<String, String> variables(int pod, JsonNode container) {
    Map<String, String> variables = new LinkedHashMap<>();
    for (JsonNode variable : container.get("env")) {
      JsonNode secret = variable.at("/valueFrom/secretKeyRef/name");
      if (!secret.isMissingNode()) {
        variables.put(variable.get("name").asText(), "the value of " + secret.asText());
        continue;
      }
      String value =
          switch (variable.at("/valueFrom/fieldRef/fieldPath").asText()) {
            case "metadata.name" -> "herald-" + pod;
            case "metadata.namespace" -> "default";
            default -> expand(variable.get("value").asText(), variables);
          };
      variables.put(variable.get("name").asText(), value);
    }
    return variables;
  }

  private static String expand(String text, Map<String, String> variables) {
    String expanded = text;
    for (Map.Entry<String, String> variable : variables.entrySet()) {
      expanded = expanded.replace("$(" + variable.getKey() + ")", variable.getValue());
    }
    return expanded;
  }

  private void awaitProbes(int pod, JsonNode container) throws Exception {
    for (String probe : List.of("startupProbe", "livenessProbe", "readinessProbe")) {
      JsonNode get = container.get(probe).get("httpGet");
      HttpProbe http = new HttpProbe(address(pod, port(container, get.get("port").asText())));
      Await.until(
          () -> probe + " of " + pods[pod].logTail(),
          LIMIT,
          () -> isWell(http, get.get("path").asText()));
    }
  }

  private static boolean isWell(HttpProbe http, String path) throws InterruptedException {
    try {
      return http.get(path).status() == 200;
    } catch (IOException notYet) {
      return false;
    }
  }
}
