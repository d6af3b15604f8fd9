package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.TextNode;
import io.herald.broker.auth.BearerToken;
import io.herald.multijvm.faults.harness.Namespaces;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Installs and scales the chart with Helm, on a {@link ControlPlane} whose pods are real nodes. */
@Tag("long")
@Tag("kubernetes")
@HeraldOnly("has no chart")
@StartsCluster
class KubernetesTest {
  private static final String UPGRADE =
      "upgrade herald " + ChartTest.CHART + " --timeout=30m --reuse-values --set ";
  private static final String HOOK = "herald-scale-down";
  private static final String SECURE = "tls.secret=tls,tls.caKey=tls.crt,tokens.secret=tokens";

  private final String admin = BearerToken.random();
  private final String reader = BearerToken.random();
  private Namespaces network;
  private ControlPlane plane;
  private Kubelet kubelet;

  @BeforeEach
  void startKubernetes() throws Exception {
    assumeTrue(ControlPlane.isInstalled(), "needs Helm, etcd and the Kubernetes servers");
    assumeTrue(Namespaces.arePossible(), "needs root for the network of each pod");
    network = Namespaces.create(Kubelet.SLOTS);
    StringBuilder names = new StringBuilder("DNS:*.herald-nodes.default.svc");
    for (int slot = 0; slot < Kubelet.SLOTS; slot++) {
      names.append(",IP:").append(network.host(slot));
    }
    plane = new ControlPlane(WorkDirectory.create(), names.toString());
    kubelet = new Kubelet(plane, network);
    plane.start();
    Files.writeString(
        plane.files().resolve("callers"),
        "admin %s admin *\nreader %s read *\n"
            .formatted(BearerToken.hashText(admin), BearerToken.hashText(reader)));
    plane.run(
        "kubectl create secret generic tokens --from-file=@callers --from-literal=admin-token=%s --from-literal=metrics-token=%s --from-literal=revoked-token=herald_x"
            .formatted(admin, reader));
    plane.run("kubectl create secret tls tls --cert=@tls.crt --key=@tls.key");
    plane.run(
        "kubectl create secret generic herald-cluster --from-literal=secret=9f2c71d04be85a36c1e7\n");
    plane.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted");
    plane.run("kubectl create -f src/test/resources/kubernetes.yaml");
  }

  @AfterEach
  void stopAll() throws IOException {
    if (kubelet != null) {
      kubelet.close();
      plane.close();
      WorkDirectory.delete(plane.files());
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void aReleaseGrowsAndShrinksAndKeepsItsMessages() throws Exception {
    helm(
        0,
        "install herald " + ChartTest.CHART + " --set replicas=1,allowedHosts={ingress.example}");
    awaitReady("node-herald", 1);
    HttpProbe http = new HttpProbe(new InetSocketAddress(network.host(0), 4151));
    http.change("/topic/create?topic=t&partition_num=6");
    http.change("/channel/create?topic=t&channel=c");
    for (int partition = 0; partition < 6; partition++) {
      assertThat(http.post("/pub?topic=t&partition=" + partition, "kept").status()).isEqualTo(200);
    }
    expectConsoleNames();
    expectAdminToken();

    helm(
        0,
        UPGRADE
            + "replicas=3,zones.enabled=true,zones.kubectlImage=kubectl,monitoring.serviceMonitor=true,monitoring.rules=true,"
            + SECURE);
    awaitCluster(3);
    ChildProcess first = kubelet.process("herald-0");
    expectScrape();
    assertThat(helm(1, UPGRADE + "replicas=1")).contains("cannot shrink to one node");
    assertThat(helm(1, UPGRADE + "storage.size=30Gi")).contains("--cascade=orphan");

    helm(0, UPGRADE + "replicas=5");
    assertThat(kubelet.process(HOOK)).as("growing needs no hook").isNull();
    awaitCluster(5);
    kubelet.await(
        "a replica has moved",
        () -> get("/cluster").path("groups").toString().contains("herald-3"));
    helm(0, UPGRADE + "replicas=4");
    assertThat(kubelet.process(HOOK).output()).contains("herald-4").doesNotContain("herald-3");
    awaitCluster(4);
    helm(0, "rollback herald 2 --timeout=30m");
    assertThat(kubelet.process(HOOK).output()).contains("herald-3");
    awaitCluster(3);

    helm(0, UPGRADE + "replicas=4");
    awaitCluster(4);
    assertThat(kubelet.process("herald-3").output()).contains("joining as a new node");
    helm(0, UPGRADE + "tokens.adminKey=revoked-token"); // as if the nodes had other settings
    helm(0, "rollback herald 7 --timeout=30m");
    assertThat(kubelet.process(HOOK).output()).contains("revoked");
    helm(1, "rollback herald 1 --timeout=30m");
    assertThat(kubelet.process(HOOK).output()).contains("cannot shrink to one node");
    assertThat(first.isAlive()).as("scaling restarts no other pod").isTrue();

    helm(0, "uninstall herald");
    JsonNode claims = plane.get(ControlPlane.CORE + "persistentvolumeclaims").get("items");
    assertThat(claims).hasSize(5);
    assertThat(claims.toString()).doesNotContain("deletionTimestamp", "ownerReferences");
  }

  private String helm(int exitCode, String arguments) throws Exception {
    ChildProcess helm = plane.launch("helm " + arguments);
    kubelet.await(arguments, () -> !helm.isAlive());
    assertThat(helm.awaitEnd(ControlPlane.LIMIT))
        .as(
            () ->
                helm.logTail()
                    + Optional.ofNullable(kubelet.process(HOOK))
                        .map(ChildProcess::logTail)
                        .orElse(""))
        .isEqualTo(exitCode);
    return helm.output();
  }

  private void awaitReady(String statefulSet, int pods) throws Exception {
    String path = "/apis/apps/v1/namespaces/default/statefulsets/" + statefulSet;
    kubelet.await(
        pods + " pods are ready",
        () ->
            kubelet.podCount() == pods
                && plane.get(path).at("/status/readyReplicas").asInt() == pods);
  }

  private void awaitCluster(int nodes) throws Exception {
    awaitReady("herald", nodes);
    kubelet.await(
        nodes + " nodes are registered", () -> get("/cluster").path("nodes").size() == nodes);
    assertThat(get("/cluster").path("nodes").findValuesAsText("zone")).containsOnly("a", "b", "c");
    kubelet.await(
        "KEDA finds all messages",
        () -> get("/channel/keys?topic=t&channel=c&limit=1").path("processable").asInt() == 6);
    String budget = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/herald";
    kubelet.await(
        "one pod may be evicted",
        () -> plane.get(budget).at("/status/disruptionsAllowed").asInt() == 1);
  }

  private JsonNode get(String path) throws Exception {
    return new ObjectMapper()
        .readTree(
            plane.send("GET", "https://" + network.host(1) + ":4152" + path, reader, "").body());
  }

  private void expectAdminToken() throws Exception {
    String search = "http://" + network.host(0) + ":4151/message/search?topic=t";
    String token = kubelet.secret(new TextNode("herald-admin-token"), new TextNode("admin-token"));
    assertThat(plane.send("GET", search, "", "").statusCode()).isEqualTo(401);
    assertThat(plane.send("GET", search, token, "").body()).contains("kept");
  }

  private void expectScrape() throws Exception {
    JsonNode endpoint =
        plane
            .get("/apis/monitoring.coreos.com/v1/namespaces/default/servicemonitors/herald")
            .at("/spec/endpoints/0");
    JsonNode token = endpoint.at("/authorization/credentials");
    String url =
        kubelet.url(
            plane.get(ControlPlane.CORE + "pods/herald-2"),
            endpoint.get("scheme").asText(),
            endpoint.get("port").asText());
    assertThat(
            plane
                .send(
                    "GET",
                    url + "/metrics",
                    kubelet.secret(token.get("name"), token.get("key")),
                    "")
                .body())
        .contains("herald_healthy");
    assertThat(plane.send("GET", url + "/lookup?topic=t", "", "").statusCode())
        .as("KEDA's NSQ scaler sends no token")
        .isEqualTo(401);
  }

  private void expectConsoleNames() throws Exception {
    for (String service :
        List.of("herald", "herald-console", "herald-nodes", "node-herald-0.herald-nodes")) {
      for (String domain : List.of("", ".default", ".default.svc", ".default.svc.cluster.local")) {
        assertThat(consoleStatus(service + domain + ":4171")).as(service + domain).endsWith("200");
      }
    }
    assertThat(
            consoleStatus(
                plane.get(ControlPlane.CORE + "services/herald").at("/spec/clusterIP").asText()))
        .endsWith("200");
    assertThat(consoleStatus("ingress.example")).endsWith("200");
    assertThat(consoleStatus("evil.example")).endsWith("403");
  }

  private String consoleStatus(String host) throws IOException {
    try (Socket socket = new Socket(network.host(0), 4171)) {
      socket.setSoTimeout(Await.limitMillis());
      socket
          .getOutputStream()
          .write(
              ("GET /api/topics HTTP/1.1\r\nHost: "
                      + host
                      + "\r\nSec-Fetch-Site: same-origin\r\n\r\n")
                  .getBytes(UTF_8));
      return new String(socket.getInputStream().readNBytes("HTTP/1.1 200".length()), UTF_8);
    }
  }
}
