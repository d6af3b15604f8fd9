package io.herald.protocol.otlp;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.herald.protocol.message.MessageFrame;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.common.v1.InstrumentationScope;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.proto.logs.v1.ScopeLogs;
import io.opentelemetry.proto.resource.v1.Resource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;

/**
 * The messages for the log records of one OTLP request. They can be far larger than the request, so
 * they share their resources and scopes until they are read. Parsed objects are larger still, so
 * only one record is parsed at a time.
 *
 * @param byService each {@code service.name}, which may be empty, with its batches in order
 * @param rejected the number of records that are too large or nested too deeply
 */
public record LogMessages(Map<String, List<Batch>> byService, long rejected) {
  /** The most services in one request; each needs a separate publish. */
  public static final int SERVICES_MAX = 10_000;

  static final String SERVICE_NAME = "service.name";

  /** A batch ends when its frames reach this size. */
  private static final int BATCH_BYTES = 1 << 20;

  /** The heap for a parsed value or a piece of a message, in addition to its text. */
  private static final int OBJECT_BYTES = 72;

  /** The heap for a publish in progress, in addition to its frames. */
  private static final int PUBLISH_BYTES = 2048;

  /** Up to this size, a record is parsed without first counting its objects. */
  private static final int SMALL_BYTES = 8 << 10;

  /** The request is valid, but exceeds a limit. */
  public static final class TooLargeException extends IOException {
    private static final long serialVersionUID = 1L;

    private TooLargeException(String message) {
      super(message);
    }
  }

  /**
   * Converts an ExportLogsServiceRequest.
   *
   * @param messageBytesMax a record with a larger message is counted as rejected
   * @param totalBytesMax the limit for all messages together
   * @param onGrowth receives the bytes of heap that are needed so far, including the body and the
   *     frames of one batch per service; throws to stop
   * @throws IOException if the request is malformed, or a {@link TooLargeException}
   */
  public static LogMessages of(
      byte[] body,
      OtlpEncoding encoding,
      int messageBytesMax,
      long totalBytesMax,
      LongConsumer onGrowth)
      throws IOException {
    MemoryMeter memory = new MemoryMeter(onGrowth);
    memory.hold(body.length);
    ByteString request =
        encoding.toProtobuf(body, ExportLogsServiceRequest.getDescriptor(), memory);
    LogJsonWriter json = new LogJsonWriter(messageBytesMax, memory);
    Splitter splitter = new Splitter(json, memory, messageBytesMax, totalBytesMax);
    Protobuf.forEach(
        request, ExportLogsServiceRequest.RESOURCE_LOGS_FIELD_NUMBER, splitter::addResource);
    json.close(); // only recycles its buffers
    return new LogMessages(splitter.byService, splitter.rejected);
  }

  /** Consecutive messages of one service. Each is assembled when it is read. */
  public static final class Batch extends AbstractList<byte[]> {
    private final List<byte[]> pieces = new ArrayList<>(); // three for each message
    private long frameBytes;

    private Batch() {}

    @Override
    public byte[] get(int index) {
      byte[] record = pieces.get(3 * index);
      byte[] scope = pieces.get(3 * index + 1);
      byte[] resource = pieces.get(3 * index + 2);
      return ByteBuffer.allocate(record.length + scope.length + resource.length)
          .put(record)
          .put(scope)
          .put(resource)
          .array();
    }

    @Override
    public int size() {
      return pieces.size() / 3;
    }
  }

  private static final class Splitter {
    private static final Parser<Resource> RESOURCE =
        DiscardUnknownFieldsParser.wrap(Resource.parser());
    private static final Parser<InstrumentationScope> SCOPE =
        DiscardUnknownFieldsParser.wrap(InstrumentationScope.parser());
    private static final Parser<LogRecord> RECORD =
        DiscardUnknownFieldsParser.wrap(LogRecord.parser());

    private final Map<String, List<Batch>> byService = new LinkedHashMap<>();
    private final LogJsonWriter json;
    private final MemoryMeter memory;
    private final int messageBytesMax;
    private final long totalBytesMax;
    private long totalBytes;
    private long rejected;
    private boolean needsRepair;

    // The context of the next record. If a piece is null, the record is rejected.
    private String service;
    private byte[] resource;
    private byte[] scope;

    Splitter(LogJsonWriter json, MemoryMeter memory, int messageBytesMax, long totalBytesMax) {
      this.json = json;
      this.memory = memory;
      this.messageBytesMax = messageBytesMax;
      this.totalBytesMax = totalBytesMax;
    }

    void addResource(ByteString logs) throws IOException {
      readResource(logs);
      Protobuf.forEach(logs, ResourceLogs.SCOPE_LOGS_FIELD_NUMBER, this::addScope);
    }

    private void readResource(ByteString logs) throws IOException {
      Resource parsed =
          parse(
              Protobuf.merged(logs, ResourceLogs.RESOURCE_FIELD_NUMBER),
              RESOURCE,
              Resource.getDescriptor());
      String schemaUrl = text(logs, ResourceLogs.SCHEMA_URL_FIELD_NUMBER);
      resource = parsed == null ? null : held(json.resource(parsed, schemaUrl));
      service = parsed == null ? "" : serviceOf(parsed);
    }

    private static String serviceOf(Resource resource) {
      for (KeyValue attribute : resource.getAttributesList()) {
        if (attribute.getKey().equals(SERVICE_NAME)) {
          return attribute.getValue().getStringValue();
        }
      }
      return "";
    }

    private void addScope(ByteString logs) throws IOException {
      readScope(logs);
      Protobuf.forEach(logs, ScopeLogs.LOG_RECORDS_FIELD_NUMBER, this::addRecord);
    }

    private void readScope(ByteString logs) throws IOException {
      InstrumentationScope parsed =
          parse(
              Protobuf.merged(logs, ScopeLogs.SCOPE_FIELD_NUMBER),
              SCOPE,
              InstrumentationScope.getDescriptor());
      String schemaUrl = text(logs, ScopeLogs.SCHEMA_URL_FIELD_NUMBER);
      scope = parsed == null ? null : held(json.scope(parsed, schemaUrl));
    }

    private void addRecord(ByteString encoded) throws IOException {
      LogRecord parsed =
          resource == null || scope == null
              ? null
              : parse(encoded, RECORD, LogRecord.getDescriptor());
      byte[] record = parsed == null ? null : held(json.record(parsed));
      long bytes =
          record == null ? Long.MAX_VALUE : (long) record.length + scope.length + resource.length;
      if (bytes > messageBytesMax) {
        rejected++;
        return;
      }
      totalBytes += bytes;
      if (totalBytes > totalBytesMax) {
        throw new TooLargeException(
            "with their resources and scopes, the records exceed " + totalBytesMax + " bytes");
      }
      List<Batch> batches = batches();
      Batch batch = batches.get(batches.size() - 1);
      Collections.addAll(batch.pieces, record, scope, resource);
      batch.frameBytes += MessageFrame.HEADER_BYTES + bytes;
      if (batches.size() == 1) { // later batches replace this one in memory
        memory.hold(MessageFrame.HEADER_BYTES + bytes);
      }
    }

    /** The batches of the current service, of which the last has room. */
    private List<Batch> batches() throws TooLargeException {
      List<Batch> batches = byService.computeIfAbsent(service, any -> new ArrayList<>());
      if (byService.size() > SERVICES_MAX) {
        throw new TooLargeException("there are more than " + SERVICES_MAX + " services");
      }
      if (batches.isEmpty() || batches.get(batches.size() - 1).frameBytes >= BATCH_BYTES) {
        memory.hold(PUBLISH_BYTES + 2L * service.length());
        batches.add(new Batch());
      }
      return batches;
    }

    /** Returns null if the value is too large or nested too deeply. */
    private <T> T parse(ByteString encoded, Parser<T> parser, Descriptor type) throws IOException {
      if (encoded.size() > messageBytesMax) {
        return null;
      }
      if (encoded.size() <= SMALL_BYTES && !needsRepair) {
        try {
          return parser.parseFrom(encoded);
        } catch (InvalidProtocolBufferException invalid) {
          needsRepair = true; // an exception for each record would be slow
        }
      }
      byte[] copy = encoded.toByteArray();
      long objects = Protobuf.repairAndCount(copy, type);
      if (objects == Protobuf.TOO_DEEP) {
        return null;
      }
      memory.borrow(objects * OBJECT_BYTES + 3L * copy.length);
      return parser.parseFrom(copy);
    }

    private String text(ByteString message, int field) throws IOException {
      ByteString text = Protobuf.last(message, field);
      memory.borrow(2L * text.size());
      return text.toStringUtf8();
    }

    private byte[] held(byte[] piece) {
      memory.hold(piece == null ? 0 : OBJECT_BYTES + piece.length);
      return piece;
    }
  }
}
