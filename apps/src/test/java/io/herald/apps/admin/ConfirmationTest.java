package io.herald.apps.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.Subject;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Commands that destroy data need a confirmation. */
class ConfirmationTest {
  private static final Subject CHANNEL = new Subject("orders", "archive");

  private final CommandSpec spec = new CommandLine(new Any()).getCommandSpec();
  private final List<String> prompts = new ArrayList<>();

  @Command
  private static final class Any {}

  @Test
  void typingTheNameConfirms() {
    assertThatCode(() -> typing("archive").demand(spec, false, "delete", CHANNEL, ""))
        .doesNotThrowAnyException();
    assertThat(prompts)
        .containsExactly("delete channel archive of topic orders? Type its name, archive: ");
  }

  @ParameterizedTest
  @NullSource
  @ValueSource(strings = {"", "y", "yes", "orders", "Archive"})
  void anythingElseStopsIt(String typed) {
    assertThatThrownBy(() -> typing(typed).demand(spec, false, "delete", CHANNEL, ""))
        .isInstanceOf(NodeException.class)
        .hasMessage("not confirmed; nothing was changed");
  }

  @Test
  void theYesFlagSkipsThePrompt() throws NodeException {
    typing("no").demand(spec, true, "delete", CHANNEL, "");

    assertThat(prompts).isEmpty();
  }

  @Test
  void theYesFlagIsRequiredWithoutATerminal() throws NodeException {
    Confirmation withoutTerminal = new Confirmation(null);

    withoutTerminal.demand(spec, true, "empty", CHANNEL, "");
    assertThatThrownBy(() -> withoutTerminal.demand(spec, false, "empty", CHANNEL, ""))
        .isInstanceOf(ParameterException.class)
        .hasMessage("empty needs --yes without a terminal");
  }

  @Test
  void aWarningStopsAPersonButNotAScript() throws NodeException {
    new Confirmation(null).warn(spec, false, "rewind", CHANNEL, "risky");
    assertThatThrownBy(() -> typing("no").warn(spec, false, "rewind", CHANNEL, "risky"))
        .isInstanceOf(NodeException.class);
    assertThat(prompts).singleElement().asString().startsWith("risky\nrewind channel archive");
  }

  private Confirmation typing(String line) {
    return new Confirmation(
        prompt -> {
          prompts.add(prompt);
          return line;
        });
  }
}
