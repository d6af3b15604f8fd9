package io.herald.http.response;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.SerializableString;
import com.fasterxml.jackson.core.io.CharacterEscapes;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies.SnakeCaseStrategy;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.EnumFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.broker.inspect.DescribePartition.Age;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.wire.Shapes;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.UntrustedJson;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;

/**
 * Reads and writes JSON. A record component {@code isInFlight} becomes the field {@code in_flight}.
 * The output matches Go's encoding/json: no spaces, and HTML characters are escaped, except in a
 * {@link Payload}.
 */
public final class HeraldJson {
  public static final ObjectMapper MAPPER =
      new Shapes()
          .add(Age.class, Long.class, HeraldJson::millis, HeraldJson::age)
          .addText(Path.class, Path::toString, Path::of)
          .addTo(JsonMapper.builder(UntrustedJson.factory().setCharacterEscapes(new GoEscapes())))
          .propertyNamingStrategy(new Names())
          .enable(EnumFeature.WRITE_ENUMS_TO_LOWERCASE)
          .enable(MapperFeature.ACCEPT_CASE_INSENSITIVE_ENUMS)
          .build();

  private HeraldJson() {}

  /** The JSON of a record, without a limit. */
  public static String text(Object record) {
    try {
      return new String(MAPPER.writeValueAsBytes(record), StandardCharsets.UTF_8);
    } catch (JsonProcessingException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /** The JSON of a response, or 503 if it does not fit; see {@link ResponseBuffer}. */
  public static byte[] write(Object record) {
    return write(json -> MAPPER.writeValue(json, record));
  }

  /** Writes fields one by one, for responses that are too large to build as records. */
  public interface Content {
    void write(JsonGenerator json) throws IOException;
  }

  /** The JSON of a response, or 503 if it does not fit; see {@link ResponseBuffer}. */
  public static byte[] write(Content content) {
    try (ResponseBuffer bytes = new ResponseBuffer()) {
      try (JsonGenerator json = MAPPER.createGenerator(bytes)) {
        content.write(json.disable(JsonGenerator.Feature.AUTO_CLOSE_TARGET));
      }
      return bytes.toByteArray();
    } catch (IOException failure) {
      if (failure.getCause() instanceof HttpError rejection) { // wrapped by the mapper
        throw rejection;
      }
      throw new UncheckedIOException(failure);
    }
  }

  /**
   * Writes a message's body or header without escaping HTML characters, which could make it six
   * times as long. Only Herald's own endpoints return messages, so the output does not have to
   * match nsqd's.
   */
  public static final class Payload extends JsonSerializer<String> {
    @Override
    public void serialize(String text, JsonGenerator json, SerializerProvider provider)
        throws IOException {
      CharacterEscapes escapes = json.getCharacterEscapes();
      json.setCharacterEscapes(null).writeString(text);
      json.setCharacterEscapes(escapes);
    }
  }

  /** Writes a time that a client sends back as the end of a range. */
  public static final class RangeEnd extends JsonSerializer<Instant> {
    @Override
    public void serialize(Instant time, JsonGenerator json, SerializerProvider provider)
        throws IOException {
      json.writeString(SeekTarget.exactly(time));
    }
  }

  private static long millis(Age age) {
    return Math.max(0, Duration.between(age.since(), NodeClock.instant()).toMillis());
  }

  private static Age age(long millis) {
    return new Age(NodeClock.instant().minusMillis(millis));
  }

  private static final class Names extends SnakeCaseStrategy {
    private static final long serialVersionUID = 1L;

    @Override
    public String translate(String component) {
      return super.translate(component.matches("is[A-Z].*") ? component.substring(2) : component);
    }
  }

  private static final class GoEscapes extends CharacterEscapes {
    private static final long serialVersionUID = 1L;
    private static final SerializedString LINE_SEPARATOR = escape(0x2028);
    private static final SerializedString PARAGRAPH_SEPARATOR = escape(0x2029);

    private final int[] ascii = standardAsciiEscapesForJSON();
    private final SerializedString[] sequences = new SerializedString[ascii.length];

    GoEscapes() {
      for (char c : "<>&\b\f".toCharArray()) {
        ascii[c] = ESCAPE_CUSTOM;
        sequences[c] = escape(c);
      }
    }

    private static SerializedString escape(int c) {
      return new SerializedString(String.format("\\u%04x", c));
    }

    @Override
    public int[] getEscapeCodesForAscii() {
      return ascii.clone();
    }

    @Override
    public SerializableString getEscapeSequence(int c) {
      if (c < sequences.length) {
        return sequences[c];
      }
      return switch (c) {
        case 0x2028 -> LINE_SEPARATOR;
        case 0x2029 -> PARAGRAPH_SEPARATOR;
        default -> null;
      };
    }
  }
}
