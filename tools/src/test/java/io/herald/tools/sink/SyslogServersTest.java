package io.herald.tools.sink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Real syslog servers store each message whole and as one record, or the pipe rejects it. */
@Tag("long")
class SyslogServersTest {
  private static final int HEADER_BYTES =
      "<14>1 2025-12-19T22:01:02.000000Z web1 orders - 0000000000000000 - ".length();

  @TempDir private Path directory;
  private final int port = FreePort.onLoopback().getPort();
  private Process server;

  @AfterEach
  void stopServer() throws InterruptedException {
    if (server != null) {
      server.destroyForcibly().waitFor();
    }
  }

  @ParameterizedTest
  @CsvSource({"rsyslogd, tcp", "rsyslogd, udp", "syslog-ng, tcp", "syslog-ng, udp"})
  void theDefaultLimitSuitsAServerWithDefaults(String program, String transport) throws Exception {
    start(program);
    String forged = "x".repeat(250_000) + "\n<14>1 - web1 orders - - - forged\n";
    expect(
        List.of("first", sized(8_096), "second", "last"),
        List.of(sized(8_097), forged),
        "--" + transport + "=127.0.0.1:" + port);
  }

  @Test
  void aLimitAboveThatOfTheServerCostsOnlyTheLongMessages() throws Exception {
    start("syslog-ng");
    expect(
        List.of("first", sized(65_536), "second", "last"),
        List.of(sized(70_000), sized(80_000)),
        "--tcp=127.0.0.1:" + port,
        "--max-size=1000000");
  }

  @Test
  void aStackTraceIsOneWholeRecordAlthoughRsyslogEscapesItsLineFeeds() throws Exception {
    start("rsyslogd");
    String lines = "x\n".repeat(100);
    expect(
        List.of("first", lines + sized(8_093 - 500), "last"),
        List.of(lines + sized(8_094 - 500)),
        "--tcp=127.0.0.1:" + port);
  }

  /** The body of a message that has this size with its header. */
  private static String sized(int bytes) {
    return "x".repeat(bytes - HEADER_BYTES);
  }

  private void expect(List<String> fitting, List<String> tooLong, String... options)
      throws Exception {
    List<String> bodies = new ArrayList<>(fitting);
    bodies.addAll(2, tooLong);
    SyslogOutput output = NumberedInput.with(new SyslogOutput(), with(options, "--host=web1"));

    Map<String, String> rejected = new NumberedInput(bodies.size(), bodies::get).moveTo(output);

    assertThat(rejected.keySet().stream().map(String::length))
        .containsExactlyInAnyOrderElementsOf(tooLong.stream().map(String::length).toList());
    assertThat(rejected.values()).allMatch(reason -> reason.contains("--max-size"));
    List<String> records =
        Await.until("the last record", this::records, all -> all.contains("last"));
    assertThat(records.stream().distinct().map(String::length))
        .containsExactlyElementsOf(fitting.stream().map(String::length).toList());
  }

  private static String[] with(String[] options, String more) {
    return (String.join(" ", options) + " " + more).split(" ", -1);
  }

  private List<String> records() throws IOException {
    return Files.readAllLines(directory.resolve("records")).stream()
        .map(record -> record.replace("#012", "\n"))
        .toList();
  }

  private void start(String name) throws Exception {
    Optional<Path> program = Programs.find(name);
    assumeTrue(program.isPresent(), name + " is not installed");
    boolean isRsyslog = name.equals("rsyslogd");
    Files.createFile(directory.resolve("records"));
    Files.writeString(
        directory.resolve("conf"),
        (isRsyslog ? RSYSLOG : SYSLOG_NG)
            .replace("DIR", "" + directory)
            .replace("PORT", "" + port));
    List<String> command = new ArrayList<>(List.of(program.get().toString(), "-f", "DIR/conf"));
    command.addAll(
        isRsyslog
            ? List.of("-n", "-i", "DIR/pid")
            : List.of("-F", "--no-caps", "-p", "DIR/pid", "-R", "DIR/persist", "-c", "DIR/ctl"));
    command.replaceAll(word -> word.replace("DIR", directory.toString()));
    server = new ProcessBuilder(command).inheritIO().start();
    Await.until(name + " listens", this::isListening);
  }

  /** Both servers open the UDP port first. */
  private boolean isListening() {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  private static final String RSYSLOG =
      """
      global(workDirectory="DIR")
      module(load="imudp")
      module(load="imtcp")
      template(name="body" type="string" string="%msg%\\n")
      ruleset(name="all") { action(type="omfile" file="DIR/records" template="body") }
      input(type="imudp" address="127.0.0.1" port="PORT" ruleset="all")
      input(type="imtcp" address="127.0.0.1" port="PORT" ruleset="all")
      action(type="omfile" file="DIR/own")
      """;

  private static final String SYSLOG_NG =
      """
      @version: current
      options { use-dns(no); };
      log {
        source {
          syslog(ip(127.0.0.1) port(PORT) transport(udp));
          syslog(ip(127.0.0.1) port(PORT) transport(tcp));
        };
        destination { file("DIR/records" template("$MSG\\n")); };
      };
      """;
}
