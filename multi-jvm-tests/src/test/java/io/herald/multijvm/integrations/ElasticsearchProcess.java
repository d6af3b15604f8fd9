package io.herald.multijvm.integrations;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A single-node Elasticsearch in a separate process that can be killed and restarted, or the
 * OpenSearch specified by {@code -Dherald.opensearch}. Neither runs as root, and other users may
 * not be able to read the checkout. They therefore run as an unprivileged user from a copy in the
 * temporary directory.
 */
final class ElasticsearchProcess implements AutoCloseable {
  private static final Duration START_LIMIT = Duration.ofMinutes(3);
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String UNPRIVILEGED_UID = "65534";
  private static final String OPENSEARCH = System.getProperty("herald.opensearch", "");

  private final Path home = Files.createTempDirectory("elasticsearch-");
  private final int port = FreePort.onLoopback().getPort();
  private final int transportPort = FreePort.onLoopback().getPort();
  private final boolean isRoot = System.getProperty("user.name").equals("root");
  private final HttpClient client = HttpClient.newHttpClient();
  private ChildProcess server;

  private ElasticsearchProcess() throws IOException {}

  static ElasticsearchProcess start() throws Exception {
    ElasticsearchProcess search = new ElasticsearchProcess();
    search.layOut(
        OPENSEARCH.isEmpty() ? LogServers.path("elasticsearch-7.10.2") : Path.of(OPENSEARCH));
    try {
      search.restart();
    } catch (AssertionError late) {
      search.close();
      throw late;
    }
    return search;
  }

  private void layOut(Path from) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path each : (Iterable<Path>) files::iterator) {
        Path copy = home.resolve(from.relativize(each).toString());
        if (!copy.equals(home)) {
          Files.copy(each, copy);
        }
      }
    }
    Files.createDirectories(home.resolve("data"));
    Files.createDirectories(home.resolve("tmp"));
    if (isRoot) {
      try (Stream<Path> files = Files.walk(home)) {
        for (Path each : (Iterable<Path>) files::iterator) {
          Files.setOwner(
              each,
              home.getFileSystem()
                  .getUserPrincipalLookupService()
                  .lookupPrincipalByName(UNPRIVILEGED_UID));
        }
      }
    }
  }

  String url() {
    return "http://127.0.0.1:" + port;
  }

  /** Restarts with the same data after {@link #kill9}. */
  void restart() throws Exception {
    List<String> command = new ArrayList<>();
    String program = OPENSEARCH.isEmpty() ? "es" : "opensearch"; // its property prefix
    if (isRoot) {
      command.addAll(List.of("setpriv", "--reuid=" + UNPRIVILEGED_UID, "--clear-groups"));
    }
    command.addAll(JavaCommand.shortLived());
    command.addAll(
        List.of(
            "-Xms384m",
            "-Xmx384m",
            "-XX:+UseSerialGC",
            "-Djava.io.tmpdir=" + home.resolve("tmp"),
            "-Dlog4j2.disable.jmx=true",
            "-Djava.security.manager=allow",
            "-D" + program + ".path.home=" + home,
            "-D" + program + ".path.conf=" + home.resolve("config"),
            "-D" + program + ".distribution.flavor=oss",
            "-D" + program + ".distribution.type=zip",
            "-D" + program + ".bundled_jdk=false",
            "-cp",
            home.resolve("lib") + "/*",
            OPENSEARCH.isEmpty()
                ? "org.elasticsearch.bootstrap.Elasticsearch"
                : "org.opensearch.bootstrap.OpenSearch",
            "-Ediscovery.type=single-node",
            "-Enetwork.host=127.0.0.1",
            "-Ehttp.port=" + port,
            "-Etransport.port=" + transportPort,
            "-Ecluster.routing.allocation.disk.threshold_enabled=false"));
    server = ChildProcess.start(command, WorkDirectory.newLog("elasticsearch"));
    Await.until(
        () -> "Elasticsearch does not answer: " + server.logTail(), START_LIMIT, this::isReady);
  }

  private boolean isReady() throws Exception {
    Await.pass(PAUSE); // leave it the CPU
    if (!server.isAlive()) {
      throw new AssertionError("Elasticsearch ended: " + server.logTail());
    }
    try {
      return ask("GET", "/_cluster/health", "").path("status").asText().matches("green|yellow");
    } catch (IOException e) {
      return false;
    }
  }

  /** Sends SIGKILL. The data is preserved. */
  void kill9() {
    server.kill9();
  }

  /** Sends SIGSTOP, so that requests hang. */
  void pause() throws Exception {
    server.pause();
  }

  /** SIGCONT. */
  void resume() throws Exception {
    server.resume();
  }

  /** Returns the response regardless of its status. */
  JsonNode ask(String method, String path, String body) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(url() + path))
            .timeout(Duration.ofSeconds(20))
            .header("Content-Type", "application/json")
            .method(
                method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .build();
    return JSON.readTree(client.send(request, BodyHandlers.ofByteArray()).body());
  }

  /** How many documents there are. */
  int count(String index) throws IOException, InterruptedException {
    ask("POST", "/" + index + "/_refresh", "");
    return ask("GET", "/" + index + "/_count", "").path("count").asInt();
  }

  @Override
  public void close() throws IOException {
    kill9();
    WorkDirectory.delete(home);
  }
}
