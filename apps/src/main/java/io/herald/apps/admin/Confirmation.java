package io.herald.apps.admin;

import io.herald.protocol.text.Terminal;
import java.util.Optional;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/**
 * Makes the user confirm a destructive action by typing the name. Without a terminal, the command
 * requires {@code --yes}.
 */
public final class Confirmation {
  private final UnaryOperator<String> terminal;

  /**
   * Creates a confirmation prompt. {@code terminal} returns the typed line, or null at end of
   * input. Pass null if there is no terminal.
   */
  Confirmation(UnaryOperator<String> terminal) {
    this.terminal = terminal;
  }

  /** Uses this process's terminal, if both input and output are attached to it. */
  public static Confirmation atConsole() {
    return new Confirmation(
        Optional.ofNullable(System.console())
            .filter(console -> Terminal.isInteractive())
            .map(console -> (UnaryOperator<String>) prompt -> console.readLine("%s", prompt))
            .orElse(null));
  }

  /**
   * Returns if an action such as {@code delete} is confirmed. Throws a ParameterException if there
   * is no terminal, and a NodeException if something else is typed.
   */
  void demand(CommandSpec spec, boolean given, String action, Subject subject)
      throws NodeException {
    if (given) {
      return;
    }
    if (terminal == null) {
      throw new ParameterException(spec.commandLine(), action + " needs --yes without a terminal");
    }
    String prompt = "%s %s? Type its name, %s: ".formatted(action, subject, subject.name());
    if (!subject.name().equals(terminal.apply(prompt))) {
      throw new NodeException("not confirmed; nothing was changed");
    }
  }

  /** The option that skips the confirmation. */
  static final class Consent {
    @Option(names = "--yes", description = "Skip the confirmation; required without a terminal.")
    private boolean given;

    boolean isGiven() {
      return given;
    }
  }
}
