package io.herald.apps.admin;

import io.herald.apps.api.RequestTarget;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options that select dead letters, for listing and for redriving. */
final class DeadLetterFilter extends ContentFilter {

  @Option(
      names = "--reason",
      paramLabel = "TEXT",
      description =
          "Only messages with this failure reason, or this reason pattern from --by-reason; repeatable.")
  private List<String> reasons = new ArrayList<>();

  @Option(
      names = "--id",
      paramLabel = "ID",
      split = ",",
      hideParamSyntax = true,
      description = "Only the message with this ID (its own or the dead letter's); repeatable.")
  private List<String> ids = new ArrayList<>();

  @Override
  RequestTarget addTo(RequestTarget target) {
    return super.addTo(target).withEach("reason", reasons).withEach("id", ids);
  }
}
