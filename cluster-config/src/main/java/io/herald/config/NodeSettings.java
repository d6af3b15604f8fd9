package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.PATH;
import static io.herald.config.ValueType.TEXT;

import java.nio.file.Path;
import java.util.regex.Pattern;

/** Name, data directory, port offset and log of the node. */
public record NodeSettings(
    String nodeName, Path dataPath, int portOffset, LogLevel logLevel, String logPrefix) {
  /** The largest {@code --port-offset}, which keeps every default port below 65,536. */
  public static final int PORT_OFFSET_MAX = 60_000;

  /** The file in the data directory that records the node's last cluster address. */
  public static final String ADDRESS_FILE = "cluster-address";

  /** The file in the data directory that lists the other nodes of the cluster. */
  public static final String MEMBERS_FILE = "cluster-members";

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,63}");

  static final Setting<String> NODE_NAME =
      Setting.derived("node-name", TEXT, NodeSettings::defaultName)
          .matching(
              NAME.asMatchPredicate(), "1 to 64 letters, digits, dots, dashes and underscores")
          .describedAs(
              "Name of this node in the cluster and in log lines. Defaults to the host name.");

  static final Setting<Path> DATA_PATH =
      Setting.ofNsqd("data-path", PATH, Path.of("data"))
          .describedAs(
              "Directory for everything the node stores"
                  + " (nsqd's default is the working directory).");

  static final Setting<Integer> PORT_OFFSET =
      Setting.of("port-offset", COUNT, 0)
          .within(0, PORT_OFFSET_MAX)
          .describedAs(
              "Number added to every default port, for several nodes on one machine: with 100,"
                  + " clients use 4250 and 4251. It is also appended to the default node name, and"
                  + " moves the default port of --cluster-address (to 4650).");

  static final Setting<LogLevel> LOG_LEVEL =
      Setting.ofNsqd("log-level", ValueType.words(LogLevel.class), LogLevel.INFO)
          .describedAs("Minimum level that is logged; can be changed at runtime.");

  static final Setting<String> LOG_PREFIX =
      Setting.ofNsqd("log-prefix", TEXT, "[herald] ").describedAs("Prefix for each log line.");

  /** Where the node's clock stores the time. */
  public Path clockFile() {
    return dataPath.resolve("clock");
  }

  /** Where the admin token is by default. */
  public Path adminTokenFile() {
    return dataPath.resolve("admin-token");
  }

  private static String defaultName() {
    return defaultName("");
  }

  static String defaultName(String suffix) {
    String name = Host.name() + suffix;
    return NAME.matcher(name).matches() ? name : "herald" + suffix;
  }
}
