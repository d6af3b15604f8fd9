package io.herald.benchmarks;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.ProcessUsage;
import io.herald.testkit.S3Server;
import java.io.IOException;
import java.net.InetSocketAddress;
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
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/** New nodes and their {@code herald backup --follow}, as processes of {@code ./herald}. */
final class BackupSite implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  final List<Target> nodes = new ArrayList<>();
  private final Path directory;
  private final String secret = UUID.randomUUID().toString();
  private final String metrics = FreePort.address();
  private final List<Process> processes = new ArrayList<>();
  private Process follower;

  /**
   * The follower's metrics.
   *
   * @param beganSeconds when the newest point in the destination began, since 1970
   */
  record Stored(double points, double bytes, double beganSeconds, double failures) {
    double ageSeconds() {
      return System.currentTimeMillis() / 1e3 - beganSeconds;
    }
  }

  BackupSite(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
  }

  /** Starts a replicated cluster or a single node. */
  void startNodes(int count, String... options) throws Exception {
    List<String> seeds =
        Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort())
            .limit(count)
            .toList();
    for (int n = 0; n < count; n++) {
      InetSocketAddress tcp = FreePort.onLoopback();
      int http = FreePort.onLoopback().getPort();
      List<String> flags = new ArrayList<>(List.of("start", "--broadcast-address=127.0.0.1"));
      flags.add("--data-path=" + directory.resolve("n" + n));
      flags.add("--node-name=n" + n);
      flags.add("--tcp-address=127.0.0.1:" + tcp.getPort());
      flags.add("--http-address=127.0.0.1:" + http);
      for (String other : List.of("lookup-tcp", "lookup-http", "console")) {
        flags.add("--" + other + "-address=" + FreePort.address());
      }
      if (count > 1) {
        flags.addAll(List.of("--store=replicated", "--cluster-address=" + seeds.get(n)));
        seeds.forEach(seed -> flags.add("--cluster-seed=" + seed));
      }
      flags.addAll(List.of(options));
      long pid = start("n" + n, flags).pid();
      nodes.add(new Target("n" + n, tcp, Optional.of(http), Optional.of(pid)));
    }
    for (Target node : nodes) {
      await("a ready node", () -> send("GET", address(node), "/ready").isPresent());
    }
  }

  private static String address(Target node) {
    return "127.0.0.1:" + node.httpPort().orElseThrow();
  }

  /** Starts the follower, and waits for its first point. */
  void follow(String endpoint, String... options) throws Exception {
    String bucket = "s3://" + S3Server.BUCKET + "/" + directory.getFileName();
    List<String> flags = new ArrayList<>(List.of("backup", bucket, "--follow"));
    flags.addAll(List.of("--endpoint=" + endpoint, "--metrics-address=" + metrics));
    flags.add("--server=" + address(nodes.get(0)));
    flags.addAll(List.of(options));
    follower = start("follower", flags);
    awaitPoints(1);
  }

  private Process start(String name, List<String> arguments) throws IOException {
    var command = new ProcessBuilder("./herald").redirectErrorStream(true);
    command.command().addAll(arguments);
    command.environment().putAll(S3Server.CREDENTIALS);
    command.environment().put("HERALD_CLUSTER_SECRET", secret);
    processes.add(command.redirectOutput(directory.resolve(name + ".log").toFile()).start());
    return processes.get(processes.size() - 1);
  }

  private void await(String what, Await.Probe<Boolean, Exception> condition) throws Exception {
    for (long start = System.nanoTime(); !condition.get(); Await.pass(Duration.ofMillis(100))) {
      if (System.nanoTime() - start > LIMIT.toNanos()
          || !processes.stream().allMatch(Process::isAlive)) {
        throw new IllegalStateException("waited in vain for " + what + "; see " + directory);
      }
    }
  }

  /** Waits until the follower has stored this many further points. */
  Stored awaitPoints(int count) throws Exception {
    double wanted = stored().points() + count;
    await("a point", () -> stored().points() >= wanted);
    return stored();
  }

  Stored stored() throws InterruptedException {
    List<String> lines = send("GET", metrics, "/metrics").orElse("").lines().toList();
    return new Stored(
        metric(lines, "points_total"),
        metric(lines, "written_bytes_total"),
        metric(lines, "last_point_timestamp_seconds"),
        metric(lines, "failures_total"));
  }

  private static double metric(List<String> lines, String name) {
    String start = "herald_backup_follower_" + name + " ";
    return lines.stream()
        .filter(line -> line.startsWith(start))
        .mapToDouble(line -> Double.parseDouble(line.substring(start.length())))
        .sum();
  }

  /** Sends an administrative request to the first node until it succeeds. */
  void change(String path) throws Exception {
    await(path, () -> send("POST", address(nodes.get(0)), path).isPresent());
  }

  /** The body of a successful response; otherwise empty. */
  private static Optional<String> send(String method, String address, String path)
      throws InterruptedException {
    var request = HttpRequest.newBuilder(URI.create("http://" + address + path)).timeout(LIMIT);
    try {
      var response =
          HTTP.send(
              request.method(method, BodyPublishers.noBody()).build(), BodyHandlers.ofString());
      return Optional.of(response.body()).filter(any -> response.statusCode() == 200);
    } catch (IOException notYet) {
      return Optional.empty();
    }
  }

  /** Suspends or resumes the follower. Unlike a restart, this keeps its compiled code. */
  void setFollowing(boolean isFollowing) throws IOException, InterruptedException {
    String kill = "kill -s " + (isFollowing ? "CONT " : "STOP ") + follower.pid();
    if (new ProcessBuilder("sh", "-c", kill).inheritIO().start().waitFor() != 0) {
      throw new IllegalStateException(kill + " failed");
    }
  }

  double nodeCpuSeconds() {
    return nodes.stream().mapToDouble(Target::cpuSeconds).sum();
  }

  double followerCpuSeconds() {
    return new ProcessUsage(follower.pid()).cpu().toMillis() / 1e3;
  }

  @Override
  public void close() {
    processes.forEach(process -> process.destroyForcibly().onExit().join());
  }
}
