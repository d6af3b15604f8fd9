package io.herald.apps.server;

import io.herald.common.file.PrivateFiles;
import io.herald.config.Endpoint;
import io.herald.config.SettingException;
import io.herald.http.response.HeraldJson;
import io.herald.node.RunningNode;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.commons.io.FileUtils;
import org.apache.commons.io.function.Uncheck;

/**
 * Implements {@code herald start --test}, which other programs run in their tests: it uses free
 * local ports, prints them as one line of JSON, and leaves no data behind.
 */
final class TestNode implements AutoCloseable {
  static final String FLAG = "--test";

  private static final String VARIABLES = "HERALD_";

  private final Path data;

  /** Captured at startup, because a process gets a new parent when the original one exits. */
  private final Optional<ProcessHandle> parent = ProcessHandle.current().parent();

  private TestNode(Path data) {
    this.data = data;
  }

  /** Creates the data directory in the temporary directory, or else in the working directory. */
  static TestNode prepare() {
    String problem = "";
    for (Path parent : List.of(PrivateFiles.temporaryDirectory(), Path.of(""))) {
      try {
        return new TestNode(Files.createTempDirectory(parent.toAbsolutePath(), "herald-test"));
      } catch (IOException failure) {
        problem = FileErrors.describe(failure);
      }
    }
    throw new SettingException(
        "--test needs a writable temporary or working directory: " + problem);
  }

  /** The JSON line that tells the parent process that the node is ready, and where to connect. */
  private record Addresses(
      Path dataPath,
      String tcpAddress,
      String httpAddress,
      String lookupTcpAddress,
      String lookupHttpAddress,
      String consoleAddress) {}

  static List<String> screen(Path data, RunningNode node) {
    return List.of(
        HeraldJson.text(
            new Addresses(
                data,
                node.tcp().toString(),
                node.http().toString(),
                node.lookupTcp().map(Endpoint::toString).orElse(""),
                node.lookupHttp().map(Endpoint::toString).orElse(""),
                node.console().map(Endpoint::toString).orElse(""))));
  }

  /**
   * Replaces all HERALD_ variables with test defaults, which only flags can override. The inherited
   * environment may be meant for a node with real data, and a test that used that node's store or
   * cluster would empty real topics.
   */
  Map<String, String> environment(Map<String, String> given) {
    Map<String, String> all = new HashMap<>(given);
    all.keySet().removeIf(name -> name.startsWith(VARIABLES));
    for (String port : List.of("TCP", "HTTP", "LOOKUP_TCP", "LOOKUP_HTTP", "CONSOLE")) {
      all.put(VARIABLES + port + "_ADDRESS", "127.0.0.1:0");
    }
    all.put("HERALD_BROADCAST_ADDRESS", "127.0.0.1");
    all.put("HERALD_DURABILITY", "process"); // test data need not survive power loss
    all.put("HERALD_DATA_PATH", data.toString());
    return all;
  }

  void endWithParent(Runnable stop) {
    var unused = parent.map(program -> program.onExit().thenRun(stop));
  }

  @Override
  public void close() {
    Uncheck.run(() -> FileUtils.deleteDirectory(data.toFile()));
  }
}
