package io.herald.protocol.otlp;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.proto.logs.v1.ScopeLogs;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A message as an OTLP log record with its resource and scope. They are kept encoded, because
 * parsed objects can be many times larger.
 */
public final class LogEntry {
  private static final Pattern TRACEPARENT =
      Pattern.compile("[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})");

  private final ByteString resource;
  private final ByteString scope;
  private final ByteString record;

  /** The resource has no scopes, and the scope has no records. */
  LogEntry(ResourceLogs resource, ScopeLogs scope, LogRecord record) {
    this.resource = resource.toByteString();
    this.scope = scope.toByteString();
    this.record = record.toByteString();
  }

  /**
   * Restores the record of one of the {@link LogMessages}. Any other message becomes the body of a
   * new record, to which the other arguments apply.
   *
   * @param service the {@code service.name}; empty = none
   * @param observedNanos nanoseconds since the epoch
   * @param headers the attributes; {@code traceparent} also sets the trace context
   */
  public static LogEntry of(
      byte[] message, String service, long observedNanos, Map<String, String> headers) {
    ByteString bytes = UnsafeByteOperations.unsafeWrap(message);
    if (!bytes.isValidUtf8()) {
      return wrap(AnyValue.newBuilder().setBytesValue(bytes), service, observedNanos, headers);
    }
    String text = bytes.toStringUtf8();
    return LogJsonReader.read(text)
        .orElseGet(
            () ->
                wrap(AnyValue.newBuilder().setStringValue(text), service, observedNanos, headers));
  }

  private static LogEntry wrap(
      AnyValue.Builder body, String service, long observedNanos, Map<String, String> headers) {
    LogRecord.Builder record =
        LogRecord.newBuilder().setObservedTimeUnixNano(observedNanos).setBody(body);
    headers.forEach((name, value) -> record.addAttributes(attribute(name, value)));
    Matcher trace = TRACEPARENT.matcher(headers.getOrDefault("traceparent", ""));
    if (trace.lookingAt()) {
      record
          .setTraceId(ByteString.fromHex(trace.group(1)))
          .setSpanId(ByteString.fromHex(trace.group(2)))
          .setFlags(HexFormat.fromHexDigits(trace.group(3)));
    }
    ResourceLogs.Builder resource = ResourceLogs.newBuilder();
    if (!service.isEmpty()) {
      resource.getResourceBuilder().addAttributes(attribute(LogMessages.SERVICE_NAME, service));
    }
    return new LogEntry(resource.build(), ScopeLogs.getDefaultInstance(), record.build());
  }

  private static KeyValue attribute(String name, String value) {
    return KeyValue.newBuilder()
        .setKey(name)
        .setValue(AnyValue.newBuilder().setStringValue(value))
        .build();
  }

  /**
   * Encodes an ExportLogsServiceRequest that lists each resource once. Only consecutive records of
   * a resource share a scope, so that they stay in order.
   */
  public static byte[] request(List<LogEntry> entries) {
    Map<ByteString, List<LogEntry>> byResource = new LinkedHashMap<>();
    for (LogEntry entry : entries) {
      byResource.computeIfAbsent(entry.resource, any -> new ArrayList<>()).add(entry);
    }
    List<ByteString> resources = new ArrayList<>();
    byResource.forEach((resource, its) -> resources.add(resource.concat(scopes(its))));
    return Protobuf.field(ExportLogsServiceRequest.RESOURCE_LOGS_FIELD_NUMBER, resources)
        .toByteArray();
  }

  private static ByteString scopes(List<LogEntry> entries) {
    List<ByteString> scopes = new ArrayList<>();
    for (int next = 0; next < entries.size(); ) {
      ByteString scope = entries.get(next).scope;
      List<ByteString> records = new ArrayList<>();
      while (next < entries.size() && entries.get(next).scope.equals(scope)) {
        records.add(entries.get(next++).record);
      }
      scopes.add(scope.concat(Protobuf.field(ScopeLogs.LOG_RECORDS_FIELD_NUMBER, records)));
    }
    return Protobuf.field(ResourceLogs.SCOPE_LOGS_FIELD_NUMBER, scopes);
  }
}
