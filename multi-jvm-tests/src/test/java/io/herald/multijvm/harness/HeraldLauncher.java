package io.herald.multijvm.harness;

import io.herald.testkit.JavaCommand;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Starts Herald's own main in a forked JVM, as the launcher script does. */
public final class HeraldLauncher {
  private static final Duration START_LIMIT = Duration.ofMinutes(5);
  private static final Pattern READY = Pattern.compile("(?m)^READY\\b");
  private static final String FREE_PORT = "127.0.0.1:0";

  private HeraldLauncher() {}

  static BrokerProcess launch(LaunchOptions options, Path dataPath) throws Exception {
    ChildProcess child = spawn(options, dataPath);
    try {
      child.awaitLine(READY, START_LIMIT);
    } catch (Exception | AssertionError isNotReady) {
      child.kill9(); // the caller has no handle to it
      throw isNotReady;
    }
    String output = child.output();
    BrokerProcess.Addresses addresses =
        new BrokerProcess.Addresses(
            address(output, "TCP"),
            address(output, "HTTP"),
            address(output, "lookup TCP"),
            address(output, "lookup HTTPS?"),
            address(output, "console"));
    return new BrokerProcess(child, List.of(), addresses, dataPath, options.dataPath() == null);
  }

  static ChildProcess spawn(LaunchOptions options, Path dataPath) throws Exception {
    return ChildProcess.start(command(options, dataPath), WorkDirectory.newLog("herald"));
  }

  /**
   * Uses the launcher script's JVM options and disables optimizing compilation. Most nodes exit
   * before it pays off, and startup uses half the CPU time without it. The last argument is the
   * class path.
   */
  public static List<String> java(LaunchOptions options) throws Exception {
    List<String> command = JavaCommand.forHerald();
    command.add("-Xmx" + options.maxHeapMebibytes() + "m");
    command.add("-XX:+UseG1GC");
    command.add("-Duser.language=fa"); // a locale with other digits must change nothing
    command.addAll(options.javaOptions());
    String flags = String.join("=", options.heraldFlags()) + options.flags();
    command.addAll(
        flags.contains("--cassandra") ? ClassArchive.optionsOnCassandra() : ClassArchive.options());
    return command;
  }

  private static List<String> command(LaunchOptions options, Path dataPath) throws Exception {
    List<String> command = new ArrayList<>(options.wrapper());
    command.addAll(options.herald());
    if (options.herald().isEmpty()) {
      command.addAll(java(options));
      command.add("io.herald.apps.Main");
    }
    command.add("start");
    for (String address : List.of("tcp", "http", "https", "lookup-tcp", "lookup-http", "console")) {
      addUnlessGiven(command, options, "--" + address + "-address", FREE_PORT);
    }
    addUnlessGiven(command, options, "--broadcast-address", "127.0.0.1");
    command.addAll(List.of("--data-path", dataPath.toString()));
    command.addAll(options.flags());
    command.addAll(options.heraldFlags());
    return command;
  }

  private static void addUnlessGiven(
      List<String> command, LaunchOptions options, String flag, String value) {
    if (!options.flags().contains(flag)) {
      command.addAll(List.of(flag, value));
    }
  }

  /** The address in the startup line {@code name}. */
  private static InetSocketAddress address(String output, String name) {
    Pattern line = Pattern.compile("(?im)^\\s*" + name + "\\s*:?\\s+(?:https?://)?(\\S+):(\\d+)");
    Matcher matcher = line.matcher(output);
    if (!matcher.find()) {
      throw new AssertionError("no start line for " + name + " in " + output);
    }
    return new InetSocketAddress(matcher.group(1), Integer.parseInt(matcher.group(2)));
  }
}
