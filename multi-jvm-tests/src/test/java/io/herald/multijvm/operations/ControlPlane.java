package io.herald.multijvm.operations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.tls.KeyMaterial;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A real etcd, Kubernetes API server and controller manager. Only a {@link Kubelet} runs their
 * pods.
 */
final class ControlPlane implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(5);
  static final String CORE = "/api/v1/namespaces/default/";
  private static final String TOKEN = "of-the-test";
  private static final ObjectMapper MAPPER = new ObjectMapper();

  private final List<ChildProcess> processes = new ArrayList<>();
  private final int port = FreePort.onLoopback().getPort();
  private final Path files;
  private final HttpClient client;

  static boolean isInstalled() {
    return Stream.of(
            "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "openssl")
        .allMatch(name -> Programs.find(name).isPresent());
  }

  /** Creates tls.crt and tls.key, for the API server and for further subject alternative names. */
  ControlPlane(Path files, String names) throws Exception {
    this.files = files;
    run(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout @tls.key -out @tls.crt -addext subjectAltName=IP:127.0.0.1,"
            + names);
    client =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .sslContext(KeyMaterial.context(KeyMaterial.trustedCas(files.resolve("tls.crt"))))
            .build();
    Files.writeString(files.resolve("users"), TOKEN + ",test,1,system:masters\n");
    Files.writeString(
        files.resolve("kubeconfig"),
        """
        current-context: test
        contexts: [{name: test, context: {cluster: test, user: test}}]
        clusters: [{name: test, cluster: {server: "https://127.0.0.1:%d", certificate-authority: tls.crt}}]
        users: [{name: test, user: {token: %s}}]
        """
            .formatted(port, TOKEN));
  }

  void start() throws Exception {
    String etcd = "http://" + FreePort.address();
    launch(
        "etcd --data-dir=@etcd --unsafe-no-fsync --listen-client-urls=%s --advertise-client-urls=%s --listen-peer-urls=http://%s"
            .formatted(etcd, etcd, FreePort.address()));
    ChildProcess server =
        launch(
            "kube-apiserver --bind-address=127.0.0.1 --advertise-address=192.0.2.1"
                + " --tls-cert-file=@tls.crt --tls-private-key-file=@tls.key --token-auth-file=@users"
                + " --service-account-key-file=@tls.key --service-account-signing-key-file=@tls.key"
                + " --service-account-issuer=test --service-cluster-ip-range=10.96.0.0/24"
                + " --watch-cache=false --disable-admission-plugins=ServiceAccount"
                + " --etcd-servers=%s --secure-port=%d".formatted(etcd, port));
    Await.until(
        server::logTail, LIMIT, () -> isOk(url("/readyz"), TOKEN) && isOk(url(CORE), TOKEN));
    launch(
        "kube-controller-manager --kubeconfig=@kubeconfig --leader-elect=false --secure-port=0"
            + " --controllers=statefulset,job,disruption,garbagecollector");
  }

  Path files() {
    return files;
  }

  /** Starts a command whose words are separated by spaces; {@code @} stands for {@link #files}. */
  ChildProcess launch(String line) throws IOException {
    List<String> command =
        new ArrayList<>(
            List.of("env", "HOME=" + files, "KUBECONFIG=" + files.resolve("kubeconfig")));
    String[] words = line.split(" ", -1);
    Stream.of(words).forEach(word -> command.add(word.replace("@", files + "/")));
    ChildProcess process = ChildProcess.start(command, WorkDirectory.newLog(words[0]));
    processes.add(process);
    return process;
  }

  /** Like {@link #launch}, and waits for the command to succeed. */
  void run(String line) throws IOException {
    ChildProcess process = launch(line);
    assertThat(process.awaitEnd(LIMIT)).as(process::logTail).isZero();
  }

  private String url(String path) {
    return "https://127.0.0.1:" + port + path;
  }

  JsonNode get(String path) throws Exception {
    HttpResponse<String> response = send("GET", url(path), TOKEN, "");
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return MAPPER.readTree(response.body());
  }

  /** Returns false if the object has been deleted or replaced. */
  boolean patch(String path, Map<String, ?> change) throws Exception {
    return send("PATCH", url(path), TOKEN, MAPPER.writeValueAsString(change)).statusCode() == 200;
  }

  boolean isOk(String url, String token) throws InterruptedException {
    try {
      return send("GET", url, token, "").statusCode() == 200;
    } catch (IOException closed) {
      return false;
    }
  }

  /** Sends a request to the API server or to a pod; the token may be empty. */
  HttpResponse<String> send(String method, String url, String token, String body)
      throws IOException, InterruptedException {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(url))
            .timeout(LIMIT)
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    if (method.equals("PATCH")) {
      request.header("Content-Type", "application/merge-patch+json");
    }
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
  }

  @Override
  public void close() {
    processes.forEach(ChildProcess::kill9);
  }
}
