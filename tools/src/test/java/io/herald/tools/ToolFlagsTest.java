package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** How the NSQ utilities parse their flags. */
final class ToolFlagsTest {
  @Command(name = "herald")
  private static final class Herald {}

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  private final Tools tools =
      new Tools(
          InputStream.nullInputStream(),
          new PrintStream(out, true, UTF_8),
          new PrintStream(err, true, UTF_8),
          "1.3.0",
          TailCommand::new);

  private int run(String... arguments) {
    CommandLine tool = tools.named(arguments[0]);
    return new CommandLine(new Herald())
        .addSubcommand(tool)
        .execute(Tools.spelledOut(tool, arguments));
  }

  private String[] spelledOut(String... arguments) {
    return Tools.spelledOut(tools.named(arguments[0]), arguments);
  }

  @Test
  void flagsAreParsedAsInGo() {
    assertThat(spelledOut("nsq_to_file", "-topic", "-x", "--gzip=false", "-gzip", "-work-dir=w=1"))
        .containsExactly("nsq_to_file", "--topic=-x", "--gzip", "--work-dir=w=1");
    assertThat(spelledOut("nsq_tail", "--n", "1", "--nothing"))
        .containsExactly("nsq_tail", "-n=1", "--nothing");
  }

  /** The last one counts. */
  @Test
  void theLastOfRepeatedFlagsCounts() {
    String channel =
        tools
            .named("nsq_to_file")
            .parseArgs(
                "--http-client-connect-timeout=1s", // two names of one option
                "--http-client-request-timeout=2s",
                "--channel=a",
                "--channel=b")
            .matchedOptionValue("--channel", "");
    assertThat(channel).isEqualTo("b");
  }

  @Test
  void theVersionIsPrintedAsTheOriginalsDo() {
    assertThat(run("nsq_tail", "-version")).isZero();
    assertThat(out.toString(UTF_8)).isEqualTo("nsq_tail v1.3.0\n");
  }

  @Test
  void errorMessagesMatchTheOriginals() {

    assertThat(run("nsq_tail", "--topic=t")).isEqualTo(1);
    assertThat(run("to_nsq", "--topic=t", "--delimiter=ab")).isEqualTo(1);
    assertThat(
            err.toString(UTF_8).replaceAll("(?m)^\\d{4}/\\d\\d/\\d\\d \\d\\d:\\d\\d:\\d\\d ", ""))
        .isEqualTo(
            """
            --nsqd-tcp-address or --lookupd-http-address required
            --delimiter must be a single byte
            """);
  }

  @Test
  void jsonIsFilteredAndWrittenAsGoDoes() {
    String message =
        "{\"z\":\"<a>&\",\"n\":1.0,\"o\":{\"y\":2.5,\"b\":[3e2]},\"id\":9007199254740993}";
    assertThat(copied(message, "--whitelist-json-field=z", "--whitelist-json-field=n"))
        .contains("{\"n\":1,\"z\":\"\\u003ca\\u003e\\u0026\"}");
    assertThat(copied(message, "--whitelist-json-field=o", "--whitelist-json-field=id"))
        .contains("{\"id\":9007199254740993,\"o\":{\"b\":[300],\"y\":2.5}}");
    assertThat(copied(message, "--require-json-field=n", "--require-json-value=1"))
        .contains(message);
    assertThat(copied(message, "--require-json-field=z", "--require-json-value=b")).isEmpty();
    assertThat(copied(message, "--require-json-field=missing")).isEmpty();
    assertThat(copied("no json", "--require-json-field=n")).isEmpty();
  }

  private static Optional<String> copied(String message, String... flags) {
    JsonRules rules = new JsonRules();
    CommandLine.populateCommand(rules, flags);
    return rules
        .apply(new Item("t", "0", 0, 1, message.getBytes(UTF_8), Receipt.NONE))
        .map(Item::text);
  }
}
