package io.herald.apps.admin;

import io.herald.apps.api.RequestTarget;
import java.util.Arrays;
import picocli.CommandLine.Option;

/** The options that select messages by their content, in a search, peek or redrive. */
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
  private String field;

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

  RequestTarget addTo(RequestTarget target) {
    String[] condition = field == null ? new String[2] : Arrays.copyOf(field.split("=", 2), 2);
    return target
        .with("contains", contains)
        .with("field", condition[0])
        .with("value", condition[1])
        .with("key", key)
        .with("header", header);
  }
}
