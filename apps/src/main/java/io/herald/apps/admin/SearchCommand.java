package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.inspect.SearchMessages.SearchedRange;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.broker.seek.SeekTarget;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.ResponseBodies.Found;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(name = "search", description = "Find messages by time or content.")
public final class SearchCommand implements Callable<Integer> {
  private final PrintStream out;

  @Spec private CommandSpec spec;

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic to search.")
  private String topic;

  @Parameters(index = "1", arity = "0..1", paramLabel = "TEXT", description = "Same as --contains.")
  private String text;

  @Option(
      names = "--from",
      paramLabel = "POSITION",
      description = RangeFilter.FROM_HELP + " [beginning]")
  private String from;

  @ArgGroup(exclusive = false, validate = false, heading = ContentFilter.HEADING, order = 10)
  private RangeFilter filter = new RangeFilter();

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "Maximum number of messages, 1 to 1000; per partition if oldest first. [100]")
  private int limit = 100;

  @Option(
      names = "--order",
      paramLabel = "ORDER",
      description = "Which messages come first: newest or oldest. [newest]")
  private String order = "newest";

  @Option(
      names = "--scan",
      paramLabel = "BYTES",
      description = "Maximum size to scan per partition, such as 8MiB. [the node's limit]")
  private Long scan;

  @Mixin private NodeOptions node;

  public SearchCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException {
    node.print(
        out,
        node.call(target()),
        Found.class,
        (sum, more) -> order.equals("newest") ? sum.plusNewest(more, limit) : sum.plus(more),
        this::lines);
    return 0;
  }

  private RequestTarget target() {
    return filter
        .addTo(Subject.topic(spec, topic).at(MessageOperations.SEARCH), from, node)
        .with("contains", text)
        .with("order", order)
        .with("limit", limit)
        .with("scan", scan);
  }

  private record Hit(String id, String node, Instant published, long size, String body) {
    static Hit of(MessageResponse message) {
      String body = TextTable.preview(message);
      return new Hit(message.id(), message.node(), message.publishedAt(), message.size(), body);
    }
  }

  private List<String> lines(Found found) {
    filter.explain(found.messages().size(), node);
    List<String> lines = new ArrayList<>();
    if (found.messages().isEmpty()) {
      lines.add("no messages found");
    }
    lines.addAll(TextTable.of(found.messages().stream().map(Hit::of).toList()).lines());
    lines.add("");
    lines.addAll(
        TextTable.of(found.lookedAt())
            .only(
                "NODE",
                "PARTITION",
                "SEARCHED=MESSAGES",
                "SIZE=BYTES",
                order.equals("newest") ? "BACK TO=FROM TIME" : "UP TO=TO TIME",
                "COMPLETE")
            .lines());
    if (found.nextTo().isPresent()) {
      lines.add("continue with --to=" + SeekTarget.exactly(found.nextTo().get()));
      return lines;
    }
    boolean areSeveral = found.lookedAt().stream().map(Row::node).distinct().count() > 1;
    for (Row<SearchedRange> row : found.lookedAt()) {
      if (!row.answer().isComplete()) {
        String next =
            "continue with --partition=%d --from=offset:%d%s"
                .formatted(
                    row.partition(),
                    row.answer().nextOffset(),
                    areSeveral ? " --this-node --server=" + row.node() : "");
        lines.addAll(TextTable.wrapped(next));
      }
    }
    return lines;
  }
}
