package io.herald.apps.admin;

import io.herald.apps.api.RequestTarget;
import io.herald.common.text.FieldCondition;
import io.herald.common.text.SingleValue;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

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
      converter = OneHeader.class,
      description = "Only messages with this header.")
  private String header;

  /** Rejects what looks like several headers, which as one value would match nothing. */
  static final class OneHeader implements ITypeConverter<String> {
    @Override
    public String convert(String text) {
      String[] pair = text.split("=", 2);
      try {
        return pair.length < 2 ? text : pair[0] + "=" + SingleValue.parse(pair[0], pair[1]);
      } catch (IllegalArgumentException ambiguous) {
        throw new TypeConversionException(ambiguous.getMessage());
      }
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
