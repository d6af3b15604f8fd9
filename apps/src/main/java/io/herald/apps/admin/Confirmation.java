package io.herald.apps.admin;

import io.herald.protocol.text.Terminal;
import java.util.Optional;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/**
 * Asks for the name of what is to be destroyed. Without a terminal, the command needs {@code
 * --yes}.
 */
public final class Confirmation {
  private final UnaryOperator<String> terminal;

  /** The terminal returns what is typed, null at the end of input; it is null if there is none. */
  Confirmation(UnaryOperator<String> terminal) {
    this.terminal = terminal;
  }

  /** Uses this process's terminal, if both input and output are one. */
  public static Confirmation atConsole() {
    return new Confirmation(
        Optional.ofNullable(System.console())
            .filter(console -> Terminal.isInteractive())
            .map(console -> (UnaryOperator<String>) question -> console.readLine("%s", question))
            .orElse(null));
  }

  /**
   * Returns if an action such as {@code delete} is confirmed. Throws a ParameterException if nobody
   * can be asked, and a NodeException if something else is typed.
   */
  void demand(CommandSpec spec, boolean given, String action, Subject subject)
      throws NodeException {
    if (given) {
      return;
    }
    if (terminal == null) {
      throw new ParameterException(spec.commandLine(), action + " needs --yes without a terminal");
    }
    String question = "%s %s? Type its name, %s: ".formatted(action, subject, subject.name());
    if (!subject.name().equals(terminal.apply(question))) {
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
