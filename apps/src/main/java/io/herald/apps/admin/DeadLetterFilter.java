package io.herald.apps.admin;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options that select dead letters, for listing and for redriving. */
final class DeadLetterFilter {
  static final String HEADING = "%nFilters:%n";

  @Option(
      names = "--reason",
      paramLabel = "TEXT",
      description = "Only messages with exactly this failure reason; repeatable.")
  private List<String> reasons = new ArrayList<>();

  @Option(
      names = "--contains",
      paramLabel = "TEXT",
      description = "Only messages whose body contains this text.")
  private String contains;

  @Option(
      names = "--id",
      paramLabel = "ID",
      description = "Only the message with this ID (its own or the dead letter's); repeatable.")
  private List<String> ids = new ArrayList<>();

  boolean isEmpty() {
    return reasons.isEmpty() && contains == null && ids.isEmpty();
  }

  RequestTarget addTo(RequestTarget target) {
    return target.withEach("reason", reasons).with("contains", contains).withEach("id", ids);
  }
}
