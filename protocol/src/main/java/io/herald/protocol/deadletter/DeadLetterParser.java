package io.herald.protocol.deadletter;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import io.herald.common.text.UntrustedJson;
import io.herald.protocol.message.MessageId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.Optional;

/** Parses the output of {@link DeadLetter#toJson}, without building a tree. Not thread-safe. */
public final class DeadLetterParser {
  /** A dead letter has about 50 tokens, so JSON with many more is rejected early. */
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(StreamReadConstraints.builder().maxTokenCount(1000).build());

  private static final byte[] NO_BODY = {};

  private final boolean readsBodies;
  private String lastAtText; // neighbors often have the same time, and parsing it is slow
  private Instant lastAt;

  /** The fields of one JSON object. */
  private static final class Fields {
    String topic = "";
    String channel = "";
    String id = "";
    long timestampNanos;
    int attempts;
    String reason = "";
    String at = "";
    String key = "";
    int rounds = 1;
    Fields first;
    String body;
    String bodyBase64 = "";
  }

  /**
   * Creates a parser.
   *
   * @param readsBodies false to leave each body empty and unchecked. The parser then stops at the
   *     body, which Herald writes last
   */
  public DeadLetterParser(boolean readsBodies) {
    this.readsBodies = readsBodies;
  }

  /** The dead letter; empty if the text is not one. */
  public Optional<DeadLetter> parse(byte[] json) {
    try (JsonParser parser = JSON.createParser(json)) {
      parser.nextToken();
      Fields fields = read(parser);
      byte[] body = readsBodies ? body(fields) : NO_BODY;
      if (readsBodies && body.length == 0) {
        return Optional.empty();
      }
      Optional<DeadLetter> first =
          Optional.ofNullable(fields.first)
              .map(earlier -> letter(earlier, fields.key, body, 1, Optional.empty()));
      return Optional.of(letter(fields, fields.key, body, fields.rounds, first));
    } catch (IOException | RuntimeException notALetter) {
      return Optional.empty();
    }
  }

  private Fields read(JsonParser parser) throws IOException {
    if (!parser.isExpectedStartObjectToken()) {
      throw new IllegalArgumentException("not an object");
    }
    Fields fields = new Fields();
    for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
      if (!readsBodies && name.startsWith("body") && !fields.at.isEmpty()) {
        break;
      }
      parser.nextToken();
      switch (name) {
        case "topic" -> fields.topic = text(parser);
        case "channel" -> fields.channel = text(parser);
        case "id" -> fields.id = text(parser);
        case "timestamp" -> fields.timestampNanos = parser.getValueAsLong();
        case "attempts" -> fields.attempts = parser.getValueAsInt();
        case "reason" -> fields.reason = text(parser);
        case "at" -> fields.at = text(parser);
        case "key" -> fields.key = text(parser);
        case "rounds" -> fields.rounds = parser.getValueAsInt(1);
        case "first" -> fields.first = read(parser);
        case "body" -> fields.body = text(parser);
        case "body_base64" -> fields.bodyBase64 = text(parser);
        default -> {} // the partition and the offset are part of the ID
      }
      parser.skipChildren();
    }
    return fields;
  }

  private static String text(JsonParser parser) throws IOException {
    JsonToken value = parser.currentToken();
    return value.isScalarValue() ? parser.getText() : "";
  }

  private static byte[] body(Fields fields) {
    return fields.body == null
        ? Base64.getDecoder().decode(fields.bodyBase64)
        : fields.body.getBytes(StandardCharsets.UTF_8);
  }

  private DeadLetter letter(
      Fields fields, String key, byte[] body, int rounds, Optional<DeadLetter> first) {
    byte[] digits = fields.id.getBytes(StandardCharsets.UTF_8);
    long id = digits.length == MessageId.LENGTH ? MessageId.decode(digits, 0) : MessageId.NONE;
    if (id == MessageId.NONE) {
      throw new IllegalArgumentException("no message ID");
    }
    if (!fields.at.equals(lastAtText)) {
      lastAt = Instant.parse(fields.at);
      lastAtText = fields.at;
    }
    return new DeadLetter(
        fields.topic,
        fields.channel,
        id,
        fields.timestampNanos,
        fields.attempts,
        fields.reason,
        lastAt,
        key,
        body,
        rounds,
        first);
  }
}
