package io.herald.apps.server;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.common.concurrent.DaemonThread;
import io.herald.config.AuthSettings;
import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** One node of {@code herald cluster local}: its settings, its files and its current process. */
public final class LocalClusterNode {
  /** The system property that makes a node exit with the process that started it. */
  public static final String SUPERVISED = "herald.exit-on-eof";

  public static final int COUNT = 3;

  /** The distance between the ports of one node and those of the next. */
  static final int PORT_STEP = 100;

  private static final String HOST = "127.0.0.1";
  private static final int CLUSTER_PORT = 4550;
  private static final int TIMEOUT_MILLIS = 1000;

  private final Path directory;
  private final int number;
  private final List<String> flags = new ArrayList<>();
  private final Settings settings;
  private Process process;

  /**
   * Builds a node's settings. Numbers start at 1. {@code more} contains the user's extra flags.
   *
   * @throws io.herald.config.SettingException if a flag is invalid
   */
  public LocalClusterNode(Path directory, int number, int portOffset, List<String> more) {
    this.directory = directory;
    this.number = number;
    int offset = portOffset + (number - 1) * PORT_STEP;
    flags.add("--node-name=" + name());
    flags.add("--data-path=" + directory.resolve(name()));
    flags.add("--store=replicated");
    flags.add("--broadcast-address=" + HOST);
    flags.add(address("tcp-address", 4150 + offset));
    flags.add(address("http-address", 4151 + offset));
    flags.add(address("https-address", 4152 + offset));
    flags.add("--port-offset=" + offset); // for the lookup and console ports
    flags.add(address("cluster-address", CLUSTER_PORT + offset));
    for (int seed = 0; seed < COUNT; seed++) {
      flags.add(address("cluster-seed", CLUSTER_PORT + portOffset + seed * PORT_STEP));
    }
    flags.addAll(more);
    settings = SettingsLoader.load(flags, Map.of()).settings();
  }

  private static String address(String setting, int port) {
    return "--" + setting + "=" + HOST + ":" + port;
  }

  /**
   * Makes the calling node process halt when its standard input ends. Standard input is a pipe from
   * the supervisor process, and the operating system closes it when the supervisor exits, even
   * after {@code kill -9}.
   */
  public static void exitWithSupervisor() {
    Runnable watch =
        () -> {
          try {
            System.in.transferTo(OutputStream.nullOutputStream());
          } catch (IOException broken) {
            // A read error, like the end of the input, means that the supervisor has exited.
          }
          Runtime.getRuntime().halt(0);
        };
    new DaemonThread("herald-supervisor").start(watch);
  }

  String name() {
    return "node" + number;
  }

  public Settings settings() {
    return settings;
  }

  Path log() {
    return directory.resolve(name() + ".log");
  }

  /** The file with the node's process ID. It exists only while the node runs. */
  Path pidFile() {
    return directory.resolve(name() + ".pid");
  }

  /** Creating this file requests a restart of the node. The supervisor then deletes it. */
  Path restartFile() {
    return directory.resolve(name() + ".restart");
  }

  Process process() {
    return process;
  }

  /** Starts the node's process with the same JVM options that the launcher gave this process. */
  void start(String secret) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.add("-D" + SUPERVISED + "=true");
    String classPath = System.getProperty("java.class.path");
    command.addAll(
        classPath.contains(File.pathSeparator)
            ? List.of("-cp", classPath, "io.herald.apps.Main")
            : List.of("-jar", classPath)); // the jar's manifest also sets JVM options
    command.add("start");
    command.addAll(flags);
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()));
    // Remove inherited HERALD_* variables, which may be meant for a node with real data.
    builder.environment().keySet().removeIf(name -> name.matches("HERALD_.*|NOTIFY_SOCKET"));
    builder.environment().put("HERALD_CLUSTER_SECRET", secret);
    process = builder.start();
    Files.writeString(pidFile(), process.pid() + "\n");
  }

  /** Whether the node serves clients and its replicas have caught up. */
  boolean isReady() {
    return get("/ready").isPresent();
  }

  /** The Raft replicas that the node reports; empty if it does not respond or needs a token. */
  List<ReplicaSummary> replicas() throws IOException {
    boolean needsToken = settings.auth().auth() != AuthSettings.Auth.NONE;
    Optional<byte[]> json = needsToken ? Optional.empty() : get("/cluster");
    if (json.isEmpty()) {
      return List.of();
    }
    ClusterResponse cluster = HeraldJson.MAPPER.readValue(json.get(), ClusterResponse.class);
    return cluster.members().stream()
        .filter(member -> member.address().equals(cluster.self()))
        .flatMap(member -> member.replicas().stream())
        .toList();
  }

  private Optional<byte[]> get(String path) {
    URI uri =
        URI.create(
            settings.lookup().lookupHttpAddress().orElse(settings.http().httpAddress()).url("http")
                + path);
    try {
      HttpURLConnection request = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
      request.setConnectTimeout(TIMEOUT_MILLIS);
      request.setReadTimeout(TIMEOUT_MILLIS);
      boolean isOk = request.getResponseCode() == HttpURLConnection.HTTP_OK;
      try (InputStream body = isOk ? request.getInputStream() : request.getErrorStream()) {
        // Reading an error to its end also allows the connection to be reused.
        byte[] bytes = body == null ? new byte[0] : body.readAllBytes();
        return isOk ? Optional.of(bytes) : Optional.empty();
      }
    } catch (IOException unreachable) {
      return Optional.empty();
    }
  }
}
