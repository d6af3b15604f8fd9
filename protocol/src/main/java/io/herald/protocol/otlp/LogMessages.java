package io.herald.protocol.otlp;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.otlp.LogJsonWriter.Unfit;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.proto.logs.v1.ScopeLogs;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Converts the log records of one ExportLogsServiceRequest to messages. They can be far larger than
 * the request, so they are produced in rounds, and {@link #heapBytes} is known in advance. The same
 * request always gives the same rounds. A record's fault affects only that record. Not thread-safe.
 */
public final class LogMessages {
  /** The most batches for one request, in all rounds. Further records are rejected. */
  static final int BATCHES_MAX = 16_384;

  /** The most bytes in all messages of one request. Further records are rejected. */
  static final long TOTAL_BYTES_MAX = 512 << 20;

  static final String SERVICE_NAME = "service.name";

  /** A round ends when it needs this much heap. */
  private static final int ROUND_BYTES_MAX = 1 << 20;

  /** The heap for a publish in progress, in addition to its frames. */
  private static final int PUBLISH_BYTES = 2048;

  /** An upper bound for the bytes of JSON per byte of protobuf, and for a message's fixed text. */
  private static final int EXPANSION_MAX = 20;

  private static final int FIXED_BYTES = 128;

  private final int messageBytesMax;
  private final long roundBytesMax;
  private final LogJsonWriter writer;
  private JsonToProtobuf json; // null once there is protobuf

  // The request, and the ResourceLogs and ScopeLogs that are being read.
  private final Level[] levels = {
    new Level(ExportLogsServiceRequest.RESOURCE_LOGS_FIELD_NUMBER, 0),
    new Level(ResourceLogs.SCOPE_LOGS_FIELD_NUMBER, ResourceLogs.SCHEMA_URL_FIELD_NUMBER),
    new Level(ScopeLogs.LOG_RECORDS_FIELD_NUMBER, ScopeLogs.SCHEMA_URL_FIELD_NUMBER)
  };
  private int depth; // the index in levels; -1 at the end
  private String service = "";

  private Map<String, Batch> round = new LinkedHashMap<>();
  private long roundBytes;
  private long totalBytes;
  private int batches;

  private long rejected;
  private String firstReason = "";
  private boolean isTooLarge;
  private long dropped;
  private boolean hasOtherContent;

  /** A message that contains a list of those on the next level. */
  private static final class Level {
    final int childField;
    final int lastField; // of those that are known
    ByteString message;
    Protobuf fields;
    boolean hasChild;
    boolean hasUnknown;
    byte[] piece; // null until a record needs it
    IOException fault; // why there is no piece

    Level(int childField, int lastField) {
      this.childField = childField;
      this.lastField = lastField;
    }

    void open(ByteString next) {
      message = next;
      fields = new Protobuf(next);
      hasChild = false;
      hasUnknown = false;
      piece = null;
      fault = null;
    }
  }

  /**
   * Prepares the conversion.
   *
   * @param body may be modified, but always in the same way
   * @param messageBytesMax a record with a larger message is rejected
   */
  public LogMessages(byte[] body, OtlpEncoding encoding, int messageBytesMax) throws IOException {
    this.messageBytesMax = messageBytesMax;
    this.roundBytesMax = roundBytesMax(body.length);
    this.writer = new LogJsonWriter(messageBytesMax);
    if (encoding == OtlpEncoding.JSON) {
      json = new JsonToProtobuf(body, ExportLogsServiceRequest.getDescriptor(), messageBytesMax);
    } else {
      levels[0].open(UnsafeByteOperations.unsafeWrap(body));
    }
  }

  private static long roundBytesMax(long bodyBytes) {
    return Math.min(ROUND_BYTES_MAX, 4L * PUBLISH_BYTES + EXPANSION_MAX * bodyBytes);
  }

  /**
   * The heap for a request: its body, a decoded copy of it, the pieces that are being written, and
   * one round with its frames.
   */
  public static long heapBytes(long bodyBytes, int messageBytesMax) {
    long message = Math.min(messageBytesMax, FIXED_BYTES + EXPANSION_MAX * bodyBytes);
    return 2 * bodyBytes + 2 * message + 2 * (roundBytesMax(bodyBytes) + message);
  }

  /**
   * Converts at most one record, and returns whether a round is ready for {@link #takeRound}.
   *
   * @throws IOException if the request cannot be divided into records
   */
  public boolean step() throws IOException {
    if (json != null) {
      ByteString request = json.step();
      if (request != null) {
        levels[0].open(request);
        dropped = json.dropped();
        json = null;
      }
    } else if (!isDone()) {
      readField(levels[depth]);
    }
    return isDone() || roundBytes >= roundBytesMax;
  }

  /** Removes the round's messages, by {@code service.name}, which may be empty. */
  public Map<String, ? extends List<byte[]>> takeRound() {
    Map<String, Batch> taken = round;
    round = new LinkedHashMap<>();
    roundBytes = 0;
    return taken;
  }

  /** Whether the whole request has been read. */
  public boolean isDone() {
    return depth < 0;
  }

  /** The number of records that have no message. */
  public long rejected() {
    return rejected;
  }

  /** Whether the first rejected record exceeds a size limit. */
  public boolean isTooLarge() {
    return isTooLarge;
  }

  /** What the messages lack, for the sender; empty if they have everything. */
  public String warning() {
    List<String> all = new ArrayList<>();
    if (rejected > 0) {
      all.add("rejected " + rejected + " of the records, the first because it " + firstReason);
    }
    if (hasOtherContent) {
      all.add("ignored content that is not in resourceLogs, scopeLogs and logRecords");
    }
    if (dropped > 0) {
      all.add("dropped " + dropped + " of the values, which have the wrong type or range");
    }
    return String.join("; ", all);
  }

  private void readField(Level level) throws IOException {
    Protobuf fields = level.fields;
    if (!fields.next()) {
      hasOtherContent |= level.hasUnknown && !level.hasChild;
      if (--depth < 0) {
        writer.close();
      }
    } else if (fields.field() != level.childField || !fields.isDelimited()) {
      level.hasUnknown |= fields.field() > level.lastField || fields.field() == level.childField;
    } else if (depth < levels.length - 1) {
      level.hasChild = true;
      levels[++depth].open(fields.bytes());
    } else {
      level.hasChild = true;
      try {
        add(fields.bytes());
      } catch (IOException fault) {
        if (rejected++ == 0) {
          firstReason = fault instanceof Unfit ? fault.getMessage() : "is malformed";
          isTooLarge = firstReason.startsWith("exceeds");
        }
      }
    }
  }

  private void add(ByteString encoded) throws IOException {
    if (totalBytes >= TOTAL_BYTES_MAX || batches >= BATCHES_MAX) {
      throw new Unfit("exceeds the size or service limit of a request; send smaller batches");
    }
    byte[] resource = piece(1);
    byte[] scope = piece(2);
    byte[] record = writer.record(encoded);
    long bytes = (long) record.length + scope.length + resource.length;
    if (bytes > messageBytesMax) {
      throw LogJsonWriter.tooLarge(messageBytesMax);
    }
    Batch batch = round.get(service);
    if (batch == null) {
      batch = new Batch();
      round.put(service, batch);
      batches++;
      roundBytes += PUBLISH_BYTES + service.length();
    }
    Collections.addAll(batch.pieces, record, scope, resource);
    roundBytes += MessageFrame.HEADER_BYTES + bytes;
    totalBytes += bytes;
  }

  /** The JSON of the current resource or scope. Its fault is that of all its records. */
  private byte[] piece(int index) throws IOException {
    Level level = levels[index];
    if (level.piece == null && level.fault == null) {
      try {
        level.piece = index == 1 ? writer.resource(level.message) : writer.scope(level.message);
        service = index == 1 ? writer.resourceAttribute(level.message, SERVICE_NAME) : service;
      } catch (IOException fault) {
        level.fault = fault;
      }
    }
    if (level.fault != null) {
      throw level.fault;
    }
    return level.piece;
  }

  /** Messages that share their resources and scopes. Each is assembled when it is read. */
  private static final class Batch extends AbstractList<byte[]> {
    private final List<byte[]> pieces = new ArrayList<>(); // three for each message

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
}
