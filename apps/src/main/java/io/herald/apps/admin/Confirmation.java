package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.seek.Undo;
import io.herald.common.text.Terminal;
import io.herald.http.operation.TopicOperations;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.ToLongFunction;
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
   * @param warning what the action would discard, and whether it can be undone; may be empty
   */
  void demand(CommandSpec spec, boolean given, String action, Subject subject, String warning)
      throws NodeException {
    if (given) {
      return;
    }
    String before = warning.isEmpty() ? "" : warning + (terminal == null ? "; " : "\n");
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

  /**
   * Requires confirmation of {@code empty} or {@code delete}, which discard all unfinished messages
   * of their subject.
   */
  void demand(CommandSpec spec, boolean given, String action, Subject subject, NodeOptions node)
      throws NodeException {
    demand(spec, given, action, subject, node, traffic -> traffic.unfinished(subject));
  }

  /** The same for an action that discards only some of them, which {@code discarded} counts. */
  void demand(
      CommandSpec spec,
      boolean given,
      String action,
      Subject subject,
      NodeOptions node,
      ToLongFunction<Traffic> discarded)
      throws NodeException {
    boolean isFinal = action.equals("delete") && subject.channel().isEmpty();
    List<String> warning = new ArrayList<>();
    try {
      Traffic traffic = Traffic.read(node, subject, null);
      long unfinished = discarded.applyAsLong(traffic);
      if (unfinished > 0) {
        warning.add(
            given
                ? "unfinished messages to discard: " + unfinished
                : DiscardPolicy.describe(unfinished));
      }
      if (!traffic.responses().isComplete()) {
        warning.add("the unfinished messages of some nodes could not be counted");
      }
    } catch (NodeException unknown) { // failing to read the stats must not block the action
      warning.add("the unfinished messages could not be counted");
    }
    if (!warning.isEmpty() || (isFinal && !given)) {
      warning.add(isFinal ? "this cannot be undone without a backup" : undo(action, subject, node));
    }
    demand(spec, given, action, subject, String.join("; ", warning));
    if (given && !warning.isEmpty()) {
      spec.commandLine().getErr().println("herald: " + String.join("; ", warning));
    }
  }

  /** Says whether, for how long and how the action can be undone. */
  private static String undo(String action, Subject subject, NodeOptions node) {
    try {
      NodeResponses responses = node.call(subject.at(TopicOperations.UNDO).with("action", action));
      String known = DiscardPolicy.ofNodes(responses.texts("undo")).orElse(Undo.UNKNOWN);
      return responses.isComplete() ? known : known + "; on the other nodes, " + Undo.UNKNOWN;
    } catch (NodeException unknown) {
      return Undo.UNKNOWN;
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
        demand(
            spec,
            false,
            action,
            subject,
            rejection.getMessage().replace(DiscardPolicy.UNCONFIRMED, ""));
      }
    }
    return sender.send(target.with("confirm", true));
  }

  static final class Consent {
    @Option(
        names = "--yes",
        description = "Skip the confirmation. Without a terminal, destructive changes need it.")
    private boolean given;

    boolean isGiven() {
      return given;
    }
  }
}
