package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.ResponseBodies.Peek;
import io.herald.http.response.ResponseBodies.Redriven;
import io.herald.protocol.name.TopicName;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
    name = "redrive",
    description = {
      "Return a channel's dead letters to it.",
      "Each is republished to the topic, for this channel only, with its attempt count reset."
    })
public final class RedriveCommand implements Callable<Integer> {
  /** The maximum number of messages that a node redrives per request. */
  private static final int ROUND_MAX = 1000;

  private final PrintStream out;

  @Mixin private Subject.OfChannel channel;

  @Mixin private NodeOptions node;

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "Maximum number of messages to redrive. [all]")
  private Long limit;

  @ArgGroup(exclusive = false, validate = false, heading = ContentFilter.HEADING, order = 10)
  private DeadLetterFilter filter = new DeadLetterFilter();

  @Option(names = "--dry-run", description = "Count the messages without redriving them.")
  private boolean dryRun;

  public RedriveCommand(PrintStream out) {
    this.out = out;
  }

  /**
   * Repeats the request until no dead letters are left, one node at a time. Redrives at most as
   * many as existed at the start; otherwise, messages that keep failing would make it run forever.
   */
  @Override
  public Integer call() throws NodeException {
    node.require(limit == null || limit >= 1, "--limit=" + limit + ": must be 1 or more");
    NodeResponses nodes = node.call(channel.subject().at(ChannelOperations.SETTINGS));
    long wanted = limit == null ? Long.MAX_VALUE : limit;
    long redriven = 0;
    long left = 0;
    boolean more = false;
    Redriven last = null;
    for (String nodeName : nodes.byNode().keySet()) {
      if (redriven < wanted) {
        long end = dryRun ? wanted : Math.min(wanted, redriven + Math.max(1, total(nodeName)));
        do {
          last = node.call(round(end - redriven), nodeName).read(Redriven.class).get(0);
          redriven += last.outcome().redriven();
        } while (last.outcome().more() && redriven < end && !dryRun);
        left += last.outcome().left();
        more |= last.outcome().more();
      } else {
        more = true;
      }
    }
    TopicName letters = last.outcome().deadLetterTopic();
    RedriveOutcome sum = new RedriveOutcome(letters, dryRun, redriven, left, more);
    filter.explain(redriven, node);
    Redriven whole = new Redriven(last.topic(), last.channel(), sum);
    node.print(out, whole, List.of(summary(whole)));
    if (!dryRun && !node.isJson()) {
      printRemaining(nodes, letters, more && redriven == wanted);
    }
    nodes.requireAll();
    return 0;
  }

  /** The number of unfinished messages in a node's dead-letter topic. */
  private long total(String nodeName) throws NodeException {
    RequestTarget peek =
        channel.subject().at(MessageOperations.PEEK).with("state", "dead").with("limit", 1);
    return node.call(peek, nodeName).read(Peek.class).get(0).total();
  }

  /**
   * Builds a request to redrive up to {@code wanted} messages. A dry run gets a higher cap, because
   * it sends only one request: a second would count the same messages again.
   */
  private RequestTarget round(long wanted) {
    long most = Math.min(wanted, dryRun ? 10 * ROUND_MAX : ROUND_MAX);
    return filter
        .addTo(channel.subject().at(ChannelOperations.REDRIVE))
        .with("limit", most)
        .with("dry_run", dryRun);
  }

  private String summary(Redriven whole) {
    RedriveOutcome outcome = whole.outcome();
    String messages =
        dryRun && outcome.more()
            ? outcome.redriven() + " or more messages"
            : TextTable.count(outcome.redriven(), "message");
    String route =
        "from %s to %s/%s".formatted(outcome.deadLetterTopic(), whole.topic(), whole.channel());
    return (dryRun ? "would redrive " : "redrove ") + messages + " " + route;
  }

  /**
   * Prints how many dead letters remain. Queries the nodes for that number, because a redrive that
   * stops at its limit does not count the rest.
   */
  private void printRemaining(NodeResponses nodes, TopicName letters, boolean isAtLimit)
      throws NodeException {
    long remaining = 0;
    for (String nodeName : nodes.byNode().keySet()) {
      remaining += total(nodeName);
    }
    if (remaining > 0) {
      out.printf(
          "%s%s left in %s%n",
          isAtLimit ? "stopped at --limit=" + limit + "; " : "",
          TextTable.count(remaining, "dead letter"),
          letters);
    }
  }
}
