package io.herald.protocol.otlp;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonFactoryBuilder;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.google.protobuf.ByteString;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.EntityRef;
import io.opentelemetry.proto.common.v1.InstrumentationScope;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.resource.v1.Resource;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Writes the three pieces of a message, so that a scope or resource is encoded once for all its
 * records. Each method returns null if its piece exceeds the limit. Not thread-safe.
 *
 * <pre>
 *   {"body":"paid",…,"scope":   {"name":"shop",…},"resource":   {"attributes":{…}}}
 *   └──────── record ───────┘   └────────── scope ──────────┘   └──── resource ───┘
 * </pre>
 */
final class LogJsonWriter {
  /** The only key of an object that stands for a value that JSON lacks. */
  static final String BYTES = "$bytes";

  static final String DOUBLE = "$double";

  static final int TRACE_ID_BYTES = 16;
  static final int SPAN_ID_BYTES = 8;

  private static final Pattern RESERVED = Pattern.compile("\\$++(bytes|double)");
  private static final JsonFactory JSON =
      new JsonFactoryBuilder()
          .rootValueSeparator("")
          .enable(JsonWriteFeature.COMBINE_UNICODE_SURROGATES_IN_UTF8)
          .build();

  private final Piece piece;
  private final JsonGenerator json;

  LogJsonWriter(int bytesMax, MemoryMeter memory) throws IOException {
    this.piece = new Piece(bytesMax, memory);
    this.json = JSON.createGenerator(piece);
  }

  /** Whether a key needs one more {@code $} to differ from {@link #BYTES} and {@link #DOUBLE}. */
  static boolean isReserved(String key) {
    return key.startsWith("$") && RESERVED.matcher(key).matches();
  }

  byte[] record(LogRecord record) throws IOException {
    json.writeStartObject();
    time("timeUnixNano", record.getTimeUnixNano());
    time("observedTimeUnixNano", record.getObservedTimeUnixNano());
    number("severityNumber", record.getSeverityNumberValue());
    text("severityText", record.getSeverityText());
    text("eventName", record.getEventName());
    if (record.hasBody()) {
      json.writeFieldName("body");
      value(record.getBody());
    }
    attributes(record.getAttributesList(), record.getDroppedAttributesCount());
    id("traceId", record.getTraceId(), TRACE_ID_BYTES);
    id("spanId", record.getSpanId(), SPAN_ID_BYTES);
    number("flags", Integer.toUnsignedLong(record.getFlags()));
    return end(",\"scope\":");
  }

  byte[] scope(InstrumentationScope scope, String schemaUrl) throws IOException {
    json.writeStartObject();
    text("name", scope.getName());
    text("version", scope.getVersion());
    attributes(scope.getAttributesList(), scope.getDroppedAttributesCount());
    text("schemaUrl", schemaUrl);
    return end("},\"resource\":");
  }

  byte[] resource(Resource resource, String schemaUrl) throws IOException {
    json.writeStartObject();
    attributes(resource.getAttributesList(), resource.getDroppedAttributesCount());
    if (resource.getEntityRefsCount() > 0) {
      json.writeArrayFieldStart("entityRefs");
      for (EntityRef entity : resource.getEntityRefsList()) {
        json.writeStartObject();
        text("type", entity.getType());
        texts("idKeys", entity.getIdKeysList());
        texts("descriptionKeys", entity.getDescriptionKeysList());
        text("schemaUrl", entity.getSchemaUrl());
        json.writeEndObject();
      }
      json.writeEndArray();
    }
    text("schemaUrl", schemaUrl);
    return end("}}");
  }

  /** Ends the current object with this text in place of its closing brace. */
  private byte[] end(String ending) throws IOException {
    json.writeRaw(ending);
    json.writeEndObject();
    json.flush();
    return piece.takeAllButLast();
  }

  /** A string, as in OTLP/JSON, because JavaScript would round the number. */
  private void time(String name, long nanos) throws IOException {
    if (nanos != 0) {
      json.writeStringField(name, Long.toUnsignedString(nanos));
    }
  }

  private void number(String name, long number) throws IOException {
    if (number != 0) {
      json.writeNumberField(name, number);
    }
  }

  private void text(String name, String text) throws IOException {
    if (!text.isEmpty()) {
      json.writeStringField(name, text);
    }
  }

  private void texts(String name, List<String> texts) throws IOException {
    json.writeFieldName(name);
    json.writeArray(texts.toArray(String[]::new), 0, texts.size());
  }

  /** OTLP treats an ID of another length as absent. */
  private void id(String name, ByteString id, int bytes) throws IOException {
    if (id.size() == bytes) {
      json.writeStringField(name, HexFormat.of().formatHex(id.toByteArray()));
    }
  }

  private void attributes(List<KeyValue> attributes, int dropped) throws IOException {
    json.writeFieldName("attributes");
    object(attributes);
    number("droppedAttributesCount", Integer.toUnsignedLong(dropped));
  }

  private void object(List<KeyValue> pairs) throws IOException {
    json.writeStartObject();
    for (KeyValue pair : pairs) {
      json.writeFieldName(isReserved(pair.getKey()) ? "$" + pair.getKey() : pair.getKey());
      value(pair.getValue());
    }
    json.writeEndObject();
  }

  private void value(AnyValue value) throws IOException {
    switch (value.getValueCase()) {
      case STRING_VALUE -> json.writeString(value.getStringValue());
      case BOOL_VALUE -> json.writeBoolean(value.getBoolValue());
      case INT_VALUE -> json.writeNumber(value.getIntValue());
      case KVLIST_VALUE -> object(value.getKvlistValue().getValuesList());
      case BYTES_VALUE ->
          tagged(BYTES, Base64.getEncoder().encodeToString(value.getBytesValue().toByteArray()));
      case DOUBLE_VALUE -> {
        if (Double.isFinite(value.getDoubleValue())) {
          json.writeNumber(value.getDoubleValue());
        } else {
          tagged(DOUBLE, Double.toString(value.getDoubleValue()));
        }
      }
      case ARRAY_VALUE -> {
        json.writeStartArray();
        for (AnyValue element : value.getArrayValue().getValuesList()) {
          value(element);
        }
        json.writeEndArray();
      }
      default -> json.writeNull();
    }
  }

  private void tagged(String tag, String text) throws IOException {
    json.writeStartObject();
    json.writeStringField(tag, text);
    json.writeEndObject();
  }

  void close() throws IOException {
    json.close();
  }

  /** A buffer that only counts what exceeds its limit. */
  private static final class Piece extends OutputStream {
    private final int bytesMax;
    private final MemoryMeter memory;
    private byte[] bytes = new byte[0];
    private long length;

    Piece(int bytesMax, MemoryMeter memory) {
      this.bytesMax = bytesMax;
      this.memory = memory;
    }

    @Override
    public void write(int one) {
      write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] from, int start, int count) {
      length += count;
      if (length > bytesMax) {
        return;
      }
      if (length > bytes.length) {
        long capacity = Math.min(2 * length, bytesMax);
        memory.hold(capacity - bytes.length);
        bytes = Arrays.copyOf(bytes, (int) capacity);
      }
      System.arraycopy(from, start, bytes, (int) length - count, count);
    }

    byte[] takeAllButLast() {
      byte[] taken = length > bytesMax ? null : Arrays.copyOf(bytes, (int) length - 1);
      length = 0;
      return taken;
    }
  }
}
