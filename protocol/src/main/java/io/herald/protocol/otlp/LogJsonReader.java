package io.herald.protocol.otlp;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.google.protobuf.ByteString;
import io.herald.common.text.UntrustedJson;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.ArrayValue;
import io.opentelemetry.proto.common.v1.EntityRef;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.common.v1.KeyValueList;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.proto.logs.v1.ScopeLogs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;

/** Reads what {@link LogJsonWriter} writes. Additional top-level fields become attributes. */
final class LogJsonReader {
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNestingDepth(64)
                  .maxTokenCount(1 << 20)
                  .maxNameLength(Integer.MAX_VALUE)
                  .maxStringLength(Integer.MAX_VALUE)
                  .build());

  private final JsonParser json;
  private final ResourceLogs.Builder resource = ResourceLogs.newBuilder();
  private final ScopeLogs.Builder scope = ScopeLogs.newBuilder();
  private final LogRecord.Builder record = LogRecord.newBuilder();
  private boolean hasResourceAttributes;

  private LogJsonReader(JsonParser json) {
    this.json = json;
  }

  private interface FieldReader {
    void read(String name) throws IOException;
  }

  private interface ElementReader<T> {
    T read() throws IOException;
  }

  /** Returns empty unless all of the message can be represented. */
  static Optional<LogEntry> read(String message) {
    if (!message.contains("\"resource\"")) { // saves an exception for most other messages
      return Optional.empty();
    }
    try (JsonParser json = JSON.createParser(message)) {
      LogJsonReader reader = new LogJsonReader(json);
      json.nextToken();
      reader.object(reader::recordField);
      require(reader.hasResourceAttributes && json.nextToken() == null);
      return Optional.of(
          new LogEntry(reader.resource.build(), reader.scope.build(), reader.record.build()));
    } catch (IOException | IllegalArgumentException otherFormat) {
      return Optional.empty();
    }
  }

  private void recordField(String name) throws IOException {
    switch (name) {
      case "timeUnixNano" -> record.setTimeUnixNano(Long.parseUnsignedLong(json.getText()));
      case "observedTimeUnixNano" ->
          record.setObservedTimeUnixNano(Long.parseUnsignedLong(json.getText()));
      case "severityNumber" -> record.setSeverityNumberValue(Integer.parseInt(json.getText()));
      case "severityText" -> record.setSeverityText(text());
      case "eventName" -> record.setEventName(text());
      case "body" -> record.setBody(value());
      case "attributes" -> record.addAllAttributes(attributes());
      case "droppedAttributesCount" -> record.setDroppedAttributesCount(unsigned());
      case "traceId" -> record.setTraceId(id(LogJsonWriter.TRACE_ID_BYTES));
      case "spanId" -> record.setSpanId(id(LogJsonWriter.SPAN_ID_BYTES));
      case "flags" -> record.setFlags(unsigned());
      case "scope" -> object(this::scopeField);
      case "resource" -> object(this::resourceField);
      default -> record.addAttributes(pair(name));
    }
  }

  private void scopeField(String name) throws IOException {
    switch (name) {
      case "name" -> scope.getScopeBuilder().setName(text());
      case "version" -> scope.getScopeBuilder().setVersion(text());
      case "attributes" -> scope.getScopeBuilder().addAllAttributes(attributes());
      case "droppedAttributesCount" ->
          scope.getScopeBuilder().setDroppedAttributesCount(unsigned());
      case "schemaUrl" -> scope.setSchemaUrl(text());
      default -> throw new IllegalArgumentException(name);
    }
  }

  private void resourceField(String name) throws IOException {
    hasResourceAttributes |= name.equals("attributes");
    switch (name) {
      case "attributes" -> resource.getResourceBuilder().addAllAttributes(attributes());
      case "droppedAttributesCount" ->
          resource.getResourceBuilder().setDroppedAttributesCount(unsigned());
      case "entityRefs" -> resource.getResourceBuilder().addAllEntityRefs(array(this::entity));
      case "schemaUrl" -> resource.setSchemaUrl(text());
      default -> throw new IllegalArgumentException(name);
    }
  }

  private EntityRef entity() throws IOException {
    EntityRef.Builder entity = EntityRef.newBuilder();
    object(
        name -> {
          switch (name) {
            case "type" -> entity.setType(text());
            case "idKeys" -> entity.addAllIdKeys(array(this::text));
            case "descriptionKeys" -> entity.addAllDescriptionKeys(array(this::text));
            case "schemaUrl" -> entity.setSchemaUrl(text());
            default -> throw new IllegalArgumentException(name);
          }
        });
    return entity.build();
  }

  private List<KeyValue> attributes() throws IOException {
    AnyValue value = value();
    require(value.hasKvlistValue());
    return value.getKvlistValue().getValuesList();
  }

  private KeyValue pair(String name) throws IOException {

    return KeyValue.newBuilder().setKey(LogJsonWriter.unescaped(name)).setValue(value()).build();
  }

  private AnyValue value() throws IOException {
    AnyValue.Builder value = AnyValue.newBuilder();
    switch (json.currentToken()) {
      case VALUE_STRING -> value.setStringValue(json.getText());
      case VALUE_TRUE, VALUE_FALSE -> value.setBoolValue(json.getBooleanValue());
      case VALUE_NUMBER_INT -> value.setIntValue(json.getLongValue());
      case VALUE_NUMBER_FLOAT -> value.setDoubleValue(json.getDoubleValue());
      case START_ARRAY ->
          value.setArrayValue(ArrayValue.newBuilder().addAllValues(array(this::value)));
      case START_OBJECT -> objectValue(value);
      default -> value.clearValue();
    }
    return value.build();
  }

  private void objectValue(AnyValue.Builder value) throws IOException {
    KeyValueList.Builder pairs = KeyValueList.newBuilder();
    object(
        name -> {
          switch (name) {
            case LogJsonWriter.BYTES ->
                value.setBytesValue(ByteString.copyFrom(Base64.getDecoder().decode(text())));
            case LogJsonWriter.DOUBLE -> value.setDoubleValue(Double.parseDouble(text()));
            default -> pairs.addValues(pair(name));
          }
        });
    if (value.getValueCase() == AnyValue.ValueCase.VALUE_NOT_SET) {
      value.setKvlistValue(pairs);
    } else {
      require(pairs.getValuesCount() == 0);
    }
  }

  private void object(FieldReader fields) throws IOException {
    require(json.hasToken(JsonToken.START_OBJECT));
    for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
      json.nextToken();
      fields.read(name);
    }
  }

  private <T> List<T> array(ElementReader<T> elements) throws IOException {
    require(json.hasToken(JsonToken.START_ARRAY));
    List<T> all = new ArrayList<>();
    while (json.nextToken() != JsonToken.END_ARRAY) {
      all.add(elements.read());
    }
    return all;
  }

  private String text() throws IOException {
    require(json.hasToken(JsonToken.VALUE_STRING));
    return json.getText();
  }

  private int unsigned() throws IOException {
    return Integer.parseUnsignedInt(json.getText());
  }

  private ByteString id(int bytes) throws IOException {
    require(text().length() == 2 * bytes);
    return ByteString.fromHex(text());
  }

  private static void require(boolean isValid) {
    if (!isValid) {
      throw new IllegalArgumentException();
    }
  }
}
