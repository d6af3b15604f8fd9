package io.herald.apps.admin;

import io.herald.broker.request.DiscardPolicy;
import io.herald.common.text.Terminal;
import java.util.Optional;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/**
 * Makes the user confirm a destructive action by typing the name of the topic or channel. Without a
 * terminal, the command requires {@code --yes}.
 */
public final class Confirmation {
  private final UnaryOperator<String> terminal;

  /** Creates a prompt; {@code terminal} reads one line, and is null if there is no terminal. */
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
   * Requires confirmation of an action such as {@code delete}. Throws a ParameterException if there
   * is no terminal, and a NodeException if the user does not type the subject's name.
   *
   * @param warning says how many unfinished messages the action would discard; empty if unknown
   */
  void demand(CommandSpec spec, boolean given, String action, Subject subject, String warning)
      throws NodeException {
    if (given) {
      return;
    }
    String before = warning.isEmpty() ? "" : warning + "; ";
    if (terminal == null) {
      throw new ParameterException(
          spec.commandLine(), before + action + " needs --yes without a terminal");
    }
    String prompt =
        "%s%s %s? Type its name, %s: ".formatted(before, action, subject, subject.name());
    if (!subject.name().equals(terminal.apply(prompt))) {
      throw new NodeException("not confirmed; nothing was changed");
    }
  }

  /** Requires confirmation of an action that discards all unfinished messages of its subject. */
  void demand(CommandSpec spec, boolean given, String action, Subject subject, NodeOptions node)
      throws NodeException {
    long unfinished;
    try {
      unfinished = Traffic.read(node, subject, null).unfinished(subject);
    } catch (NodeException unknown) {
      unfinished = 0; // failing to read the stats must not block the action
    }
    demand(spec, given, action, subject, unfinished == 0 ? "" : DiscardPolicy.describe(unfinished));
    if (unfinished > 0 && given) {
      spec.commandLine().getErr().println("herald: unfinished messages to discard: " + unfinished);
    }
  }

  /**
   * Warns of an action that destroys nothing but cannot be undone. At a terminal, the user must
   * confirm it; a script only gets the warning on standard error.
   */
  void warn(CommandSpec spec, boolean given, String action, Subject subject, String warning)
      throws NodeException {
    if (given || terminal == null) {
      spec.commandLine().getErr().println("herald: " + warning);
    } else {
      demand(spec, false, action, subject, warning);
    }
  }

  interface Sender {
    NodeResponses send(RequestTarget target) throws NodeException;
  }

  /** Sends a change, and asks for a confirmation only if it would discard unfinished messages. */
  NodeResponses change(
      CommandSpec spec,
      boolean given,
      String action,
      Subject subject,
      RequestTarget target,
      Sender sender)
      throws NodeException {
    if (!given) {
      try {
        return sender.send(target);
      } catch (NodeException rejection) {
        if (!rejection.needsConfirmation()) {
          throw rejection;
        }
        demand(spec, false, action, subject, rejection.getMessage().replaceFirst(";.*", ""));
      }
    }
    return sender.send(target.with("confirm", true));
  }

  static final class Consent {
    @Option(names = "--yes", description = "Skip the confirmation; required without a terminal.")
    private boolean given;

    boolean isGiven() {
      return given;
    }
  }
}
