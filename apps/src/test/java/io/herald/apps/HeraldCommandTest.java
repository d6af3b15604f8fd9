package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.SettingTable;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The commands that need no node. */
class HeraldCommandTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @Test
  void theHelpTellsANewcomerWhatToTypeAndListsEverySetting() {
    assertThat(output("--help"))
        .startsWith("Herald: an NSQ-compatible message broker that stores every message on disk.\n")
        .contains("herald start ", "herald publish greetings hello");
    assertThat(output("start --help").lines())
        .contains(
            "  --tcp-address=<host:port|path>  (default 0.0.0.0:4150)",
            "  --cluster-seed=<host[:port]>")
        .anyMatch(line -> line.contains("--help-all"))
        .hasSizeLessThan(90);
    assertThat(output("start --help-all"))
        .contains(SettingTable.all().stream().map(each -> "  --" + each.name() + "=").toList());
  }

  @Test
  void theOverviewIsTheSameWithoutLoadingTheCommands() {
    assertThat(output("--help")).isEqualTo(HeraldCommand.complete(System.out).getUsageMessage());
  }

  @Test
  void configShowHidesPasswords() {
    assertThat(output("config show --cassandra-password=geheim"))
        .containsPattern("(?m)^cassandra-password +\\*+ +flag$")
        .doesNotContain("geheim");
  }

  @Test
  void configShowPrintsJson() throws Exception {
    assertThat(new ObjectMapper().readTree(output("config show --json --node-id=5")))
        .extracting(line -> line.path("key") + " " + line.path("value") + " " + line.path("source"))
        .contains("\"node-id\" \"5\" \"flag\"");
  }

  @Test
  void schemaShowPrintsWhatApplyWouldRun() {
    assertThat(output("schema show --cassandra-keyspace=orders"))
        .contains(
            "CREATE KEYSPACE IF NOT EXISTS orders WITH replication ="
                + " {'class': 'NetworkTopologyStrategy', 'datacenter1': 3};",
            "CREATE TABLE IF NOT EXISTS orders.messages (",
            "INSERT INTO orders.schema_version (part, version) VALUES ('herald', 1);")
        .doesNotContain("$");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "config show --tpc-address=:4150|unknown flag --tpc-address: did you mean --tcp-address?",
        "strat|unknown command or option 'strat': did you mean start?",
        "cassandra|Missing required option: '--data-path=DIR'",
        "cassandra --data-path=c --port=70000|--port=70000: must be a whole number from 1 to 65535",
        "schema show --replication-factor=0|--replication-factor=0: must be a whole number from 1 to 99"
      })
  void aUsageErrorIsOneLineAndExitCode2(String command, String problem) {
    assertThat(run(command)).isEqualTo(2);
    assertThat(err.toString(UTF_8).lines()).containsExactly("herald: " + problem);
    assertThat(out.size()).isZero();
  }

  @Test
  void cassandraReportsAPortInUseInOneLine(@TempDir Path directory) throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      int port = taken.getLocalPort();
      assertThat(run("cassandra --data-path=" + directory + " --port=" + port)).isOne();
      assertThat(err.toString(UTF_8).lines())
          .containsExactly(
              "herald: cannot start Cassandra: 127.0.0.1:" + port + ": Address already in use");
    }
  }

  private String output(String command) {
    assertThat(run(command)).isZero();
    assertThat(err.toString(UTF_8)).isEmpty();
    return out.toString(UTF_8);
  }

  private int run(String command) {
    out.reset();
    return HeraldCommand.run(
        Main.NODE,
        new PrintStream(out, true, UTF_8),
        new PrintStream(err, true, UTF_8),
        command.split(" ", -1));
  }
}
