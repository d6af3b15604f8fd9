package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.auth.BearerToken;
import io.herald.testkit.Await;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Every command applies a security option or rejects it, and no error shows a token. */
class SecurityOptionsTest {
  private static final String CONTRADICTION = " --server=http://127.0.0.1:1 --tls";

  /** Commands whose help has no example that runs as it is. */
  private static final List<String> MORE_EXAMPLES =
      List.of(
          "herald topic apply DIR/topics.yaml",
          "herald backup DIR/backup",
          "herald pipe from topic t to null",
          "herald pubsub");

  @TempDir private Path directory;
  private final ByteArrayOutputStream printed = new ByteArrayOutputStream();

  /** A command that never read {@code --tls} would not notice that it contradicts the URL. */
  @Test
  void everyCommandReadsOrRejectsTheTlsOption() throws IOException {
    Files.writeString(directory.resolve("topics.yaml"), "orders: {}\n");
    List<String> examples;
    try (InputStream text = CommandHelp.class.getResourceAsStream("examples.txt")) {
      examples =
          Stream.concat(MORE_EXAMPLES.stream(), new String(text.readAllBytes(), UTF_8).lines())
              .toList();
    }
    List<String> commands =
        all(HeraldCommand.complete(System.out))
            .filter(each -> each.getCommandSpec().findOption("--tls") != null)
            .map(each -> each.getCommandSpec().qualifiedName())
            .toList();
    assertThat(commands).hasSizeGreaterThan(30);

    for (String command : commands) {
      String example =
          examples.stream()
              .filter(each -> (each + " ").startsWith(command + " "))
              .findFirst()
              .orElseThrow();
      String arguments = example.substring(command.length()).replaceAll("'.*?'", "x");
      int code = run(command.substring("herald ".length()) + CONTRADICTION + arguments);
      assertThat(code + " " + printed.toString(UTF_8))
          .as(example)
          .startsWith("2 ")
          .contains("http:// cannot be combined with --tls");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "pipe --tls from stdin to http --post=http://127.0.0.1:1",
        "verify --data-path=DIR --token=x",
        "restore DIR/backup --data-path=DIR --token=x",
        "cluster recover --standalone --data-path=DIR --tls"
      })
  void aCommandThatContactsNoNodeRejectsTheOptions(String command) {
    assertThat(run(command)).isEqualTo(HeraldCommand.USAGE_ERROR);
    assertThat(printed.toString(UTF_8)).contains("options are for connections to a node");
  }

  @Test
  void anNsqToolAppliesTheVariables() throws Exception {
    try (ServerSocket broker = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Fork tool =
            Fork.main(
                directory,
                Map.of("HERALD_SERVER", "https://node"),
                Main.class,
                "nsq_tail",
                "--topic=t",
                "--nsqd-tcp-address=127.0.0.1:" + broker.getLocalPort())) {
      broker.setSoTimeout(Await.limitMillis() * 3);
      try (Socket client = broker.accept()) {
        var in = new DataInputStream(client.getInputStream());
        in.skipNBytes("  V2IDENTIFY\n".length());
        assertThat(new String(in.readNBytes(in.readInt()), UTF_8))
            .as("%s", tool.errors())
            .contains("\"tls_v1\":true");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "TOKEN",
        "status --token-file=TOKEN",
        "status --tokn=TOKEN",
        "status --server=http://ops:TOKEN@node",
        "token revoke a --file=TOKEN",
        "start --auth=TOKEN",
        "nsqlookupd TOKEN",
        "pipe from topic t --consumer-opt=auth_secret,@TOKEN to null",
        "to_nsq t --nsqd-tcp-address=a:1 --producer-opt=TOKEN"
      })
  void aMisplacedTokenIsMasked(String command) {
    String token = BearerToken.random();

    assertThat(run(command.replace("TOKEN", token))).isNotZero();
    assertThat(printed.toString(UTF_8)).contains("...").doesNotContain(token.substring(7, 20));
  }

  private static Stream<CommandLine> all(CommandLine command) {
    return Stream.concat(
        Stream.of(command),
        command.getSubcommands().values().stream().flatMap(SecurityOptionsTest::all));
  }

  private int run(String command) {
    printed.reset();
    PrintStream both = new PrintStream(printed, true, UTF_8);
    return HeraldCommand.run(
        Main.NODE,
        both,
        both,
        command.replace("DIR/", directory + "/").replace("=DIR", "=" + directory).split(" ", -1));
  }
}
