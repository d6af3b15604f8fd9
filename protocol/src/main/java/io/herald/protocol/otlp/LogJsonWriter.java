package io.herald.protocol.otlp;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonFactoryBuilder;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.StreamWriteFeature;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.google.protobuf.ByteString;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.ArrayValue;
import io.opentelemetry.proto.common.v1.EntityRef;
import io.opentelemetry.proto.common.v1.InstrumentationScope;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.common.v1.KeyValueList;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.proto.logs.v1.ScopeLogs;
import io.opentelemetry.proto.resource.v1.Resource;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Writes the three pieces of a message, so that a scope or resource is encoded once for all its
 * records. The JSON suits a strict parser: it is valid UTF-8, and its keys are unique, short enough
 * and not blank. A field of the wrong type counts as absent. Not thread-safe.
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

  /** The deepest nesting of messages that protobuf parsers accept. */
  static final int DEPTH_MAX = 100;

  /** The most keys in an object and those around it, because they are all in memory at once. */
  static final int KEYS_MAX = 10_000;

  /** In characters. Jackson, and thus Elasticsearch, rejects a key above 50,000 bytes. */
  private static final int KEY_LENGTH_MAX = 16_000;

  /**
   * The start of a key's dot-separated part that needs one more {@code $}: one that is blank, which
   * Elasticsearch rejects, or that resembles {@link #BYTES} or {@link #DOUBLE}.
   */
  private static final String RESERVED =
      "(?=(\\$*+\\p{javaWhitespace}*+|\\$++(bytes|double))(\\.|\\z))";

  private static final Pattern TO_ESCAPE = Pattern.compile("(?<![^.])" + RESERVED);
  private static final Pattern ESCAPE = Pattern.compile("(?<![^.])\\$" + RESERVED);

  private static final JsonFactory JSON =
      new JsonFactoryBuilder()
          .rootValueSeparator("")
          .enable(JsonWriteFeature.COMBINE_UNICODE_SURROGATES_IN_UTF8)
          .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER)
          .build();

  /** Why a piece cannot be written, in words that follow "it". Has no stack trace. */
  static final class Unfit extends IOException {
    private static final long serialVersionUID = 1L;

    Unfit(String reason) {
      super(reason);
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
      return this;
    }
  }

  private final int bytesMax;
  private final Piece piece = new Piece();
  private JsonGenerator json; // null before the first piece
  private int keys;
  private long keyBytes; // of the whole piece as sent, which bounds the work for it

  LogJsonWriter(int bytesMax) {
    this.bytesMax = bytesMax;
  }

  static Unfit tooLarge(int bytesMax) {
    return new Unfit("exceeds " + bytesMax + " bytes as JSON (--max-msg-size)");
  }

  private static String escaped(String key) {
    int start = 0;
    while (start < key.length() && Character.isLetterOrDigit(key.charAt(start))) {
      start = key.indexOf('.', start) + 1;
      if (start == 0) {
        return key; // saves the regex for nearly all keys
      }
    }
    return TO_ESCAPE.matcher(key).replaceAll("\\$");
  }

  /** The key as it was sent. */
  static String unescaped(String key) {
    return key.indexOf('$') < 0 ? key : ESCAPE.matcher(key).replaceAll("");
  }

  /**
   * Converts a LogRecord.
   *
   * @throws IOException if it is malformed, or an {@link Unfit}
   */
  byte[] record(ByteString record) throws IOException {
    Fields fields = begin(record);
    if (!fields.bytes(LogRecord.TIME_UNIX_NANO_FIELD_NUMBER).isEmpty()) {
      throw new Unfit("is a span or a metric"); // their requests differ only from here on
    }
    time("timeUnixNano", fields.numbers[LogRecord.TIME_UNIX_NANO_FIELD_NUMBER]);
    time("observedTimeUnixNano", fields.numbers[LogRecord.OBSERVED_TIME_UNIX_NANO_FIELD_NUMBER]);
    int severity = (int) fields.numbers[LogRecord.SEVERITY_NUMBER_FIELD_NUMBER];
    number("severityNumber", severity);
    text("severityText", fields.bytes(LogRecord.SEVERITY_TEXT_FIELD_NUMBER));
    text("eventName", fields.bytes(LogRecord.EVENT_NAME_FIELD_NUMBER));
    if (fields.values[LogRecord.BODY_FIELD_NUMBER] != null) {
      json.writeFieldName("body");
      value(fields.bytes(LogRecord.BODY_FIELD_NUMBER), 1);
    }
    attributes(record, LogRecord.ATTRIBUTES_FIELD_NUMBER);
    dropped(fields.unsigned(LogRecord.DROPPED_ATTRIBUTES_COUNT_FIELD_NUMBER));
    id("traceId", fields.bytes(LogRecord.TRACE_ID_FIELD_NUMBER), TRACE_ID_BYTES);
    id("spanId", fields.bytes(LogRecord.SPAN_ID_FIELD_NUMBER), SPAN_ID_BYTES);
    number("flags", fields.unsigned(LogRecord.FLAGS_FIELD_NUMBER));
    return end(",\"scope\":");
  }

  /** Like {@link #record}, for the scope of a ScopeLogs. */
  byte[] scope(ByteString logs) throws IOException {
    ByteString scope = Protobuf.last(logs, ScopeLogs.SCOPE_FIELD_NUMBER);
    Fields fields = begin(scope);
    text("name", fields.bytes(InstrumentationScope.NAME_FIELD_NUMBER));
    text("version", fields.bytes(InstrumentationScope.VERSION_FIELD_NUMBER));
    attributes(scope, InstrumentationScope.ATTRIBUTES_FIELD_NUMBER);
    dropped(fields.unsigned(InstrumentationScope.DROPPED_ATTRIBUTES_COUNT_FIELD_NUMBER));
    text("schemaUrl", Protobuf.last(logs, ScopeLogs.SCHEMA_URL_FIELD_NUMBER));
    return end("},\"resource\":");
  }

  /** Like {@link #record}, for the resource of a ResourceLogs. */
  byte[] resource(ByteString logs) throws IOException {
    ByteString resource = Protobuf.last(logs, ResourceLogs.RESOURCE_FIELD_NUMBER);
    Fields fields = begin(resource);
    attributes(resource, Resource.ATTRIBUTES_FIELD_NUMBER);
    dropped(fields.unsigned(Resource.DROPPED_ATTRIBUTES_COUNT_FIELD_NUMBER));
    if (fields.values[Resource.ENTITY_REFS_FIELD_NUMBER] != null) {
      json.writeArrayFieldStart("entityRefs");
      for (Protobuf each = new Protobuf(resource); each.next(Resource.ENTITY_REFS_FIELD_NUMBER); ) {
        entity(each.bytes());
      }
      json.writeEndArray();
    }
    text("schemaUrl", Protobuf.last(logs, ResourceLogs.SCHEMA_URL_FIELD_NUMBER));
    return end("}}");
  }

  /** A string attribute of the resource of a ResourceLogs; empty if there is none. */
  String resourceAttribute(ByteString logs, String key) throws IOException {
    ByteString resource = Protobuf.last(logs, ResourceLogs.RESOURCE_FIELD_NUMBER);
    keyBytes = 0;
    ByteString value =
        pairs(resource, Resource.ATTRIBUTES_FIELD_NUMBER).getOrDefault(key, ByteString.EMPTY);
    return string(Protobuf.last(value, AnyValue.STRING_VALUE_FIELD_NUMBER));
  }

  private void entity(ByteString entity) throws IOException {
    json.writeStartObject();
    text("type", Protobuf.last(entity, EntityRef.TYPE_FIELD_NUMBER));
    texts("idKeys", entity, EntityRef.ID_KEYS_FIELD_NUMBER);
    texts("descriptionKeys", entity, EntityRef.DESCRIPTION_KEYS_FIELD_NUMBER);
    text("schemaUrl", Protobuf.last(entity, EntityRef.SCHEMA_URL_FIELD_NUMBER));
    json.writeEndObject();
    requireRoom(0);
  }

  private Fields begin(ByteString message) throws IOException {
    if (json == null || !json.getOutputContext().inRoot()) { // the previous piece has failed
      close();
      json = JSON.createGenerator(piece);
    }
    piece.reset();
    keys = 0;
    keyBytes = 0;
    json.writeStartObject();
    return new Fields(message);
  }

  /** Ends the current object with this text in place of its closing brace. */
  private byte[] end(String ending) throws IOException {
    requireRoom(0);
    json.writeRaw(ending);
    json.writeEndObject();
    json.flush();
    return piece.allButLast();
  }

  private void requireRoom(int bytes) throws Unfit {
    if ((long) piece.size() + json.getOutputBuffered() + bytes > bytesMax) {
      throw tooLarge(bytesMax);
    }
  }

  /** Replaces invalid UTF-8, which senders pass on from log files. */
  private String string(ByteString text) throws Unfit {
    requireRoom(text.size());
    return text.toStringUtf8();
  }

  /** A string, as in OTLP/JSON, because JavaScript would round the number. */
  private void time(String name, long nanos) throws IOException {
    if (nanos > 0) { // a negative one would be after the year 2262
      json.writeStringField(name, Long.toString(nanos));
    }
  }

  private void number(String name, long number) throws IOException {
    if (number != 0) {
      json.writeNumberField(name, number);
    }
  }

  private void dropped(long attributes) throws IOException {
    number("droppedAttributesCount", attributes);
  }

  private void text(String name, ByteString text) throws IOException {
    if (!text.isEmpty()) {
      json.writeStringField(name, string(text));
    }
  }

  private void texts(String name, ByteString message, int field) throws IOException {
    json.writeArrayFieldStart(name);
    for (Protobuf each = new Protobuf(message); each.next(field); ) {
      json.writeString(string(each.bytes()));
    }
    json.writeEndArray();
  }

  /** OTLP treats an ID of another length as absent. */
  private void id(String name, ByteString id, int bytes) throws IOException {
    if (id.size() == bytes) {
      json.writeStringField(name, HexFormat.of().formatHex(id.toByteArray()));
    }
  }

  private void attributes(ByteString message, int field) throws IOException {
    json.writeFieldName("attributes");
    object(message, field, 2);
  }

  /** The encoded values by key. The last value of a repeated key counts, as in the SDKs. */
  private Map<String, ByteString> pairs(ByteString message, int field) throws IOException {
    Map<String, ByteString> pairs = new LinkedHashMap<>();
    for (Protobuf each = new Protobuf(message); each.next(field); ) {
      ByteString key = Protobuf.last(each.bytes(), KeyValue.KEY_FIELD_NUMBER);
      keyBytes += key.size() + "\"\":0".length();
      if (keyBytes > bytesMax) {
        throw tooLarge(bytesMax);
      }
      String name = escaped(key.toStringUtf8());
      pairs.put(
          name.length() > KEY_LENGTH_MAX ? shortened(name) : name,
          Protobuf.last(each.bytes(), KeyValue.VALUE_FIELD_NUMBER));
      if (keys + pairs.size() > KEYS_MAX) {
        throw new Unfit("has more than " + KEYS_MAX + " attributes");
      }
    }
    return pairs;
  }

  private static String shortened(String key) {
    boolean isPair = Character.isLowSurrogate(key.charAt(KEY_LENGTH_MAX));
    return key.substring(0, isPair ? KEY_LENGTH_MAX - 1 : KEY_LENGTH_MAX) + "…";
  }

  private void object(ByteString message, int field, int depth) throws IOException {
    Map<String, ByteString> pairs = pairs(message, field);
    keys += pairs.size();
    json.writeStartObject();
    for (Map.Entry<String, ByteString> pair : pairs.entrySet()) {
      json.writeFieldName(pair.getKey());
      value(pair.getValue(), depth);
    }
    json.writeEndObject();
    keys -= pairs.size();
  }

  /** Writes an AnyValue that is {@code depth} messages below its record. */
  private void value(ByteString any, int depth) throws IOException {
    if (depth > DEPTH_MAX) {
      throw new Unfit("is nested too deeply");
    }
    requireRoom(0);
    int field = 0;
    long number = 0;
    ByteString bytes = ByteString.EMPTY;
    for (Protobuf each = new Protobuf(any); each.next(); ) {
      if (each.field() <= AnyValue.BYTES_VALUE_FIELD_NUMBER) {
        field = each.field();
        number = each.number();
        bytes = each.bytes();
      }
    }
    switch (field) {
      case AnyValue.STRING_VALUE_FIELD_NUMBER -> json.writeString(string(bytes));
      case AnyValue.BOOL_VALUE_FIELD_NUMBER -> json.writeBoolean(number != 0);
      case AnyValue.INT_VALUE_FIELD_NUMBER -> json.writeNumber(number);
      case AnyValue.DOUBLE_VALUE_FIELD_NUMBER -> real(Double.longBitsToDouble(number));
      case AnyValue.KVLIST_VALUE_FIELD_NUMBER ->
          object(bytes, KeyValueList.VALUES_FIELD_NUMBER, depth + 3);
      case AnyValue.BYTES_VALUE_FIELD_NUMBER -> {
        requireRoom(bytes.size());
        tagged(BYTES, Base64.getEncoder().encodeToString(bytes.toByteArray()));
      }
      case AnyValue.ARRAY_VALUE_FIELD_NUMBER -> {
        json.writeStartArray();
        for (Protobuf each = new Protobuf(bytes); each.next(ArrayValue.VALUES_FIELD_NUMBER); ) {
          value(each.bytes(), depth + 2);
        }
        json.writeEndArray();
      }
      default -> json.writeNull();
    }
  }

  private void real(double number) throws IOException {
    if (Double.isFinite(number)) {
      json.writeNumber(number);
    } else {
      tagged(DOUBLE, Double.toString(number));
    }
  }

  private void tagged(String tag, String text) throws IOException {
    json.writeStartObject();
    json.writeStringField(tag, text);
    json.writeEndObject();
  }

  /** Recycles the buffers. */
  void close() throws IOException {
    if (json != null) {
      json.close();
    }
  }

  /** The last value of each of a message's fields, by field number. */
  private static final class Fields {
    private static final int COUNT = LogRecord.EVENT_NAME_FIELD_NUMBER + 1;

    final long[] numbers = new long[COUNT];
    final ByteString[] values = new ByteString[COUNT]; // null = absent

    Fields(ByteString message) throws IOException {
      for (Protobuf each = new Protobuf(message); each.next(); ) {
        if (each.field() < COUNT) {
          numbers[each.field()] = each.number();
          values[each.field()] = each.isDelimited() ? each.bytes() : null;
        }
      }
    }

    ByteString bytes(int field) {
      return values[field] == null ? ByteString.EMPTY : values[field];
    }

    long unsigned(int field) {
      return Integer.toUnsignedLong((int) numbers[field]);
    }
  }

  /** Stops growing once it is above the limit, because escapes can multiply a string's size. */
  private final class Piece extends ByteArrayOutputStream {
    @Override
    public synchronized void write(byte[] from, int start, int bytes) {
      if (count <= bytesMax) {
        super.write(from, start, bytes);
      }
    }

    byte[] allButLast() {
      return Arrays.copyOf(buf, count - 1);
    }
  }
}
