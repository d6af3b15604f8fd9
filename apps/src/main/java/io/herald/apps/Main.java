package io.herald.apps;

import ch.qos.logback.classic.LoggerContext;
import io.herald.apps.server.LocalClusterNode;
import io.herald.cluster.runtime.LogQueue;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.slf4j.LoggerFactory;

public final class Main {
  /** Starts a real node; tests replace it. */
  static final RunningNode.Starter NODE = Node::start;

  private Main() {}

  public static void main(String[] arguments) {
    setUp(arguments);
    System.exit(HeraldCommand.run(NODE, System.out, System.err, arguments));
  }

  /** Prepares this process for a command line. */
  static void setUp(String... arguments) {
    prepare();
    Optional<String> garbled = findGarbledInput(arguments, System.getenv());
    if (garbled.isPresent()) {
      System.err.println("herald: " + garbled.get());
      System.exit(HeraldCommand.USAGE_ERROR);
    }
    nameProcess(arguments);
    if (HeraldCommand.isServer(arguments)
        && LoggerFactory.getILoggerFactory() instanceof LoggerContext loggers) {
      LogQueue.install(loggers);
    }
    if (Boolean.getBoolean(LocalClusterNode.SUPERVISED)) {
      LocalClusterNode.exitWithSupervisor();
    }
  }

  /** Sets properties before the classes that read them are loaded. */
  static void prepare() {
    // Some locales use different digits, which would break programs that parse the output.
    Locale.setDefault(Locale.ROOT);
    // With two CPUs, the common pool would have one thread, and CompletableFuture would then start
    // a new thread for every async step. An HTTP publish took ten times the CPU time.
    int threads = Math.max(2, Runtime.getRuntime().availableProcessors());
    preset("java.util.concurrent.ForkJoinPool.common.parallelism", Integer.toString(threads));
    // Otherwise Netty loads Flight Recorder to register events that are not recorded by default.
    preset("io.netty.jfr.enabled", "false");
    // By default, the JDK accepts 384 KiB of response headers.
    preset("jdk.http.maxHeaderSize", "16384");
    // The JDK aborts the handshake if the SNI host name contains an underscore, as Docker names do.
    // Disabling the extension skips that check, and a node has only one certificate anyway.
    preset("jdk.tls.server.disableExtensions", "server_name");
    NativeLibraries.locate();
  }

  /**
   * Describes the first argument, environment variable or path that the JVM could not decode. The
   * JVM replaces invalid bytes with U+FFFD, so the command would publish an altered message or use
   * the wrong path.
   */
  static Optional<String> findGarbledInput(String[] arguments, Map<String, String> environment) {
    Map<String, String> inputs = new LinkedHashMap<>();
    for (int i = 0; i < arguments.length; i++) {
      inputs.put("argument " + (i + 1), arguments[i]);
    }
    environment.forEach((name, value) -> inputs.put(name, name.startsWith("HERALD_") ? value : ""));
    inputs.put("the path of the working directory", System.getProperty("user.dir"));
    boolean isUtf8 = "UTF-8".equals(System.getProperty("sun.jnu.encoding"));
    String problem =
        isUtf8
            ? " is not valid UTF-8; binary messages can be published from standard input"
            : " is not ASCII, and Java has no UTF-8 locale; install the locale C.UTF-8";
    return inputs.entrySet().stream()
        .filter(input -> input.getValue().contains("\uFFFD"))
        .map(input -> input.getKey() + problem)
        .findFirst();
  }

  /** Renames the process, so that {@code pgrep -x nsqd} finds it. */
  private static void nameProcess(String[] arguments) {
    if (arguments.length > 0 && arguments[0].contains("nsq")) {
      try {
        Files.writeString(Path.of("/proc/self/comm"), arguments[0], StandardOpenOption.WRITE);
      } catch (IOException notLinux) {
        // The process keeps the name java.
      }
    }
  }

  static void preset(String property, String value) {
    if (System.getProperty(property) == null) {
      System.setProperty(property, value);
    }
  }
}
