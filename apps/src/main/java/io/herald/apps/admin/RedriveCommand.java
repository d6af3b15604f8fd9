package io.herald.apps.admin;

import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.ResponseBodies.Redriven;
import io.herald.protocol.name.TopicName;
import java.io.PrintStream;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code herald redrive}: returns dead letters to their original channel. */
@Command(
    name = "redrive",
    description = {
      "Redrive a channel's dead letters: republish each one to the topic, for"
          + " this channel only, with its attempt count reset."
    })
public final class RedriveCommand implements Callable<Integer> {
  /** The maximum number of messages that a node redrives per request. */
  private static final int ROUND_MAX = 1000;

  private final PrintStream out;

  @Spec private CommandSpec spec;

  @Mixin private Subject.OfChannel channel;

  @Mixin private NodeOptions node;

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "Maximum number of messages to redrive. [all]")
  private Long limit;

  @Option(
      names = "--contains",
      paramLabel = "TEXT",
      description = "Only messages whose body contains this text.")
  private String contains;

  @Option(
      names = "--id",
      paramLabel = "ID",
      description = "Only the message with this ID (the original ID or the dead letter's).")
  private String id;

  @Option(names = "--dry-run", description = "Count the messages without redriving them.")
  private boolean dryRun;

  public RedriveCommand(PrintStream out) {
    this.out = out;
  }

  /** Repeats the request until no dead letters are left, one node at a time. */
  @Override
  public Integer call() throws NodeException {
    if (limit != null && limit < 1) {
      throw new ParameterException(spec.commandLine(), "--limit=" + limit + ": must be 1 or more");
    }
    NodeResponses holders = node.ask(channel.subject().at("/channel/config"));
    long wanted = limit == null ? Long.MAX_VALUE : limit;
    long redriven = 0;
    long left = 0;
    boolean more = false;
    Redriven last = null;
    for (String holder : holders.byNode().keySet()) {
      if (redriven < wanted) {
        do {
          last = node.change(round(wanted - redriven), holder).read(Redriven.class).get(0);
          redriven += last.outcome().redriven();
        } while (last.outcome().more() && redriven < wanted && !dryRun);
        left += last.outcome().left();
        more |= last.outcome().more();
      }
    }
    TopicName letters = last.outcome().deadLetterTopic();
    RedriveOutcome sum = new RedriveOutcome(letters, dryRun, redriven, left, more);
    print(new Redriven(last.topic(), last.channel(), sum));
    holders.requireAll();
    return 0;
  }

  /** Builds one request. A dry run sends only one, because another would find the same messages. */
  private RequestTarget round(long wanted) {
    long most = Math.min(wanted, dryRun ? 10 * ROUND_MAX : ROUND_MAX);
    return channel
        .subject()
        .at("/channel/redrive")
        .with("limit", most)
        .with("dry_run", dryRun)
        .with("contains", contains)
        .with("id", id);
  }

  private void print(Redriven whole) {
    RedriveOutcome outcome = whole.outcome();
    if (node.isJson()) {
      out.println(HeraldJson.text(whole));
      return;
    }
    out.printf(
        "%s %s from %s to %s/%s%n",
        dryRun ? "would redrive" : "redrove",
        dryRun && outcome.more()
            ? outcome.redriven() + " or more messages"
            : TextTable.count(outcome.redriven(), "message"),
        outcome.deadLetterTopic(),
        whole.topic(),
        whole.channel());
    if (outcome.left() > 0) {
      out.printf("left %s%n", TextTable.count(outcome.left(), "other dead letter"));
    }
  }
}
