package io.herald.benchmarks;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.S3Server;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.commons.io.FileUtils;

/** New nodes, as processes of {@code ./herald}. */
class LocalSite implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  final List<Target> nodes = new CopyOnWriteArrayList<>();
  final Path directory;
  final Map<String, String> environment = new HashMap<>();
  private final String secret = UUID.randomUUID().toString();
  private final Map<String, Process> processes = new HashMap<>();
  private final Map<String, List<String>> nodeArguments = new HashMap<>();

  LocalSite(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
  }

  /**
   * Runs the benchmark of {@code --option} with its files in {@code benchmarks/target}, because
   * /tmp may be in memory. A failure leaves the logs there.
   */
  static void inNewDirectory(String option, Tasks.Step<Path> experiment) throws Exception {
    Path target = Path.of("benchmarks/target").toAbsolutePath();
    if (!Files.isDirectory(target)) {
      throw new IllegalStateException("--" + option + " must run in the root of the checkout");
    }
    Path work = Files.createTempDirectory(target, option);
    Runtime.getRuntime().addShutdownHook(new Thread(LocalSite::killChildren));
    experiment.run(work);
    FileUtils.deleteQuietly(work.toFile());
  }

  private static void killChildren() {
    ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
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
      nodeArguments.put("n" + n, flags);
      long pid = start("n" + n, flags).pid();
      nodes.add(new Target("n" + n, tcp, Optional.of(http), Optional.of(pid)));
    }
    awaitReady();
  }

  /** Kills the last node, starts it again, and returns its new process ID once it is ready. */
  long restartLastNode() throws Exception {
    Target old = nodes.get(nodes.size() - 1);
    processes.get(old.name()).destroyForcibly().waitFor();
    long pid = start(old.name(), nodeArguments.get(old.name())).pid();
    nodes.set(
        nodes.size() - 1, new Target(old.name(), old.tcp(), old.httpPort(), Optional.of(pid)));
    awaitReady();
    return pid;
  }

  private void awaitReady() throws Exception {
    for (Target node : nodes) {
      await("a ready node", () -> send("GET", address(node) + "/ready", "").isPresent());
    }
  }

  /** Runs a short command to its end. */
  static void run(String... command) throws IOException, InterruptedException {
    if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) {
      throw new IllegalStateException(String.join(" ", command) + " failed");
    }
  }

  /** Sends a signal, such as {@code STOP}. Not every system has {@code kill} outside the shell. */
  static void signal(String name, long pid) throws IOException, InterruptedException {
    run("sh", "-c", "kill -s " + name + " " + pid);
  }

  static String address(Target node) {
    return "127.0.0.1:" + node.httpPort().orElseThrow();
  }

  Process start(String name, List<String> arguments) throws IOException {
    var command = new ProcessBuilder("./herald").redirectErrorStream(true);
    command.command().addAll(arguments);
    command.environment().putAll(S3Server.CREDENTIALS);
    command.environment().put("HERALD_CLUSTER_SECRET", secret);
    command.environment().putAll(environment);
    command.redirectOutput(Redirect.appendTo(directory.resolve(name + ".log").toFile()));
    processes.put(name, command.start());
    return processes.get(name);
  }

  void await(String what, Await.Probe<Boolean, Exception> condition) throws Exception {
    await(what, LIMIT, condition);
  }

  void await(String what, Duration limit, Await.Probe<Boolean, Exception> condition)
      throws Exception {
    for (long start = System.nanoTime(); !condition.get(); Await.pass(Duration.ofMillis(100))) {
      if (System.nanoTime() - start > limit.toNanos()
          || !processes.values().stream().allMatch(Process::isAlive)) {
        throw new IllegalStateException("waited in vain for " + what + "; see " + directory);
      }
    }
  }

  /** Sends an administrative request to the first node until it succeeds. */
  void change(String path) throws Exception {
    change(path, "");
  }

  void change(String path, String body) throws Exception {
    await(path, () -> send("POST", address(nodes.get(0)) + path, body).isPresent());
  }

  /**
   * Creates a topic, with further parameters that each begin with an ampersand, and its channel c.
   */
  void createTopic(String topic, String more) throws Exception {
    change("/topic/create?topic=" + topic + more);
    change("/channel/create?topic=" + topic + "&channel=c");
  }

  /** The body of a successful response; otherwise empty. */
  static Optional<String> send(String method, String url, String body) throws InterruptedException {
    try {
      var response = Target.request(method, url, body);
      return Optional.of(response.body()).filter(any -> response.statusCode() == 200);
    } catch (IOException notYet) {
      return Optional.empty();
    }
  }

  double nodeCpuSeconds() {
    return nodes.stream().mapToDouble(Target::cpuSeconds).sum();
  }

  @Override
  public void close() {
    processes.values().forEach(process -> process.destroyForcibly().onExit().join());
  }
}
