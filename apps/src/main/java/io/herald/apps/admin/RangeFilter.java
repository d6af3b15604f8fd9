package io.herald.apps.admin;

import io.herald.apps.api.RequestTarget;
import io.herald.common.text.TimeText;
import picocli.CommandLine.Option;

/** The options that select messages from a topic's log, in a search or replay. */
final class RangeFilter extends ContentFilter {
  /** The help for {@code --from}, which each command declares, because a replay requires it. */
  static final String FROM_HELP =
      "The start of the range: " + TimeText.FORMS + "; or beginning, offset:N or id:ID.";

  @Option(
      names = "--to",
      paramLabel = "TIME",
      description = "The end of the range, as a time. [now]")
  private String to;

  @Option(names = "--partition", paramLabel = "N", description = "Only this partition. [all]")
  private Integer partition;

  RequestTarget addTo(RequestTarget target, String from, NodeOptions node) {
    return addTo(target)
        .with("from", node.position("--from", from))
        .with("to", node.rangeEnd("--to", to))
        .with("partition", partition);
  }
}
