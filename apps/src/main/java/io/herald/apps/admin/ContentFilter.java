package io.herald.apps.admin;

import io.herald.apps.api.RequestTarget;
import io.herald.common.text.FieldCondition;
import picocli.CommandLine.Option;

/** The options that select messages by their content, in a search, peek, replay or redrive. */
class ContentFilter {
  static final String HEADING = "%nFilters:%n";

  @Option(
      names = "--contains",
      paramLabel = "TEXT",
      description = "Only messages whose body contains this text, ignoring case.")
  private String contains;

  @Option(
      names = "--field",
      paramLabel = "A.B=VALUE",
      description = "Only JSON messages with this value in this field.")
  private FieldCondition field;

  @Option(
      names = "--key",
      paramLabel = "KEY",
      description = "Only messages with this partition key.")
  private String key;

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "Only messages with this header.")
  private String header;

  /** Explains an empty result if a condition may have been meant as a list or an expression. */
  void explain(long matches, NodeOptions node) {
    if (matches == 0) {
      FieldCondition.advice(String.valueOf(field)).ifPresent(node::warn);
      FieldCondition.advice(String.valueOf(header)).ifPresent(node::warn);
    }
  }

  RequestTarget addTo(RequestTarget target) {
    return target
        .with("contains", contains)
        .with("field", field == null ? null : field.path())
        .with("value", field == null ? null : field.value())
        .with("key", key)
        .with("header", header);
  }
}
