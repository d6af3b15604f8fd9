package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.response.ResponseBodies.DeadLetterReasons;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "dead-letters", description = "List a channel's dead letters with their reasons.")
public final class DeadLettersCommand implements Callable<Integer> {
  private final PrintStream out;

  @Mixin private Subject.OfChannel channel;

  @Option(
      names = {"-n", "--limit"},
      paramLabel = "N",
      defaultValue = "20",
      description = ChannelMessages.LIMIT)
  private int limit;

  @Option(names = "--by-reason", description = "Count the dead letters for each reason instead.")
  private boolean byReason;

  @ArgGroup(exclusive = false, validate = false, heading = ContentFilter.HEADING, order = 10)
  private DeadLetterFilter filter = new DeadLetterFilter();

  @Mixin private NodeOptions node;

  public DeadLettersCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException {
    Subject subject = channel.subject();
    if (byReason) {
      node.print(
          out,
          node.call(filter.addTo(subject.at(ChannelOperations.DEAD_REASONS))),
          DeadLetterReasons.class,
          DeadLetterReasons::plus,
          this::lines);
    } else {
      ChannelMessages.print(out, node, subject, filter, "dead", limit);
    }
    return 0;
  }

  private List<String> lines(DeadLetterReasons all) {
    filter.explain(all.reasons().size(), node);
    List<String> lines =
        new ArrayList<>(
            TextTable.of(all.reasons()).only("COUNT", "LAST=LAST AT", "REASON").lines());
    if (all.other() > 0) {
      lines.add(all.other() + " with other reasons");
    }
    if (!all.isComplete()) {
      lines.add("only the oldest of " + all.total() + " dead letters were counted");
    }
    return lines.isEmpty() ? List.of("no dead letters") : lines;
  }
}
