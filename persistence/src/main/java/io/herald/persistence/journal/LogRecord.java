package io.herald.persistence.journal;

import akka.actor.ExtendedActorSystem;
import akka.persistence.AtomicWrite;
import akka.persistence.PersistentRepr;
import akka.serialization.Serialization;
import akka.serialization.Serialization$;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import akka.serialization.SerializerWithStringManifest;
import akka.serialization.Serializers;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.Storage.WriteBuffer;
import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/**
 * The stored form of one event or snapshot. This file contains all code that depends on the record
 * layout: the {@link Header}, the {@link Converter} to and from objects, and the {@link Batch} of
 * records that are written together. An instance is a record that is about to be written; its
 * payload is not copied until then. Big-endian layout:
 *
 * <pre>
 *  0  magic             4  "HREC"
 *  4  header version    1  1
 *  5  reserved          1  0
 *  6  manifest bytes    2  serializer manifest
 *  8  writer bytes      2  writerUuid
 * 10  adapter bytes     2  manifest of the event adapter, usually empty
 * 12  metadata bytes    4  metadata of the event, usually empty
 * 16  payload bytes     4
 * 20  remaining         4  records of the same atomic write that follow this one
 * 24  sequence number   8
 * 32  timestamp         8  epoch milliseconds
 * 40  serializer ID     4
 * 44  body checksum     4  CRC32C of everything after the header
 * 48  header checksum   4  CRC32C of the file's salt and bytes 0 to 47
 * 52  manifest, writer, adapter manifest, metadata, payload
 * </pre>
 *
 * The salt (see {@link LogFile#salt}) differs from file to file. When scanning past a corrupt
 * header, it prevents a record that was <em>published as a message body</em> from being mistaken
 * for a real record.
 */
final class LogRecord {
  private final Header header;
  private final byte[][] names;
  private final ByteBuffer[] payload;

  /** The serialized parts of an event other than its payload. An absent part is an empty array. */
  record Names(byte[] manifest, byte[] writer, byte[] adapter, byte[] metadata) {
    private byte[][] inOrder() {
      return new byte[][] {manifest, writer, adapter, metadata};
    }
  }

  LogRecord(
      long sequenceNr,
      long timestamp,
      int remaining,
      int serializerId,
      Names names,
      ByteBuffer[] payload) {
    this.names = names.inOrder();
    this.payload = payload;
    long payloadBytes = 0;
    for (ByteBuffer part : payload) {
      payloadBytes += part.remaining();
    }
    checkSizes(names, payloadBytes);
    this.header =
        new Header(
            names.manifest().length,
            names.writer().length,
            names.adapter().length,
            names.metadata().length,
            (int) payloadBytes,
            remaining,
            sequenceNr,
            timestamp,
            serializerId,
            checksum());
  }

  private LogRecord(Header header, Names names, ByteBuffer payload) {
    this.header = header;
    this.names = names.inOrder();
    this.payload = new ByteBuffer[] {payload};
  }

  private static void checkSizes(Names names, long payloadBytes) {
    for (byte[] name : new byte[][] {names.manifest(), names.writer(), names.adapter()}) {
      if (name.length > Header.NAME_BYTES_MAX) {
        throw new IllegalArgumentException(
            "the manifest or writer ID of an event is longer than 65535 bytes");
      }
    }
    if (payloadBytes + names.metadata().length > Header.BODY_BYTES_MAX) {
      throw new IllegalArgumentException(
          "the event has %d bytes; the limit is %d".formatted(payloadBytes, Header.BODY_BYTES_MAX));
    }
  }

  private int checksum() {
    var crc = new CRC32C();
    for (byte[] name : names) {
      crc.update(name);
    }
    for (ByteBuffer part : payload) {
      crc.update(part.duplicate());
    }
    return (int) crc.getValue();
  }

  /** The CRC32C of a buffer's remaining bytes. Consumes the buffer. */
  static int crc32c(ByteBuffer bytes) {
    var crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }

  long sequenceNr() {
    return header.sequenceNr();
  }

  int recordBytes() {
    return header.recordBytes();
  }

  /**
   * This record with a {@link CompressedPayload}; empty if that is not worth it. Only for a record
   * that was decoded from a heap buffer.
   */
  Optional<LogRecord> compressed() {
    var renamed = new Names(CompressedPayload.manifest(names[0]), names[1], names[2], names[3]);
    return CompressedPayload.compress(payload[0])
        .map(
            stored ->
                new LogRecord(
                    header.sequenceNr(),
                    header.timestamp(),
                    header.remaining(),
                    header.serializerId(),
                    renamed,
                    new ByteBuffer[] {stored}));
  }

  /** Writes the record. {@code remaining} more records follow in the same atomic write. */
  void encode(ByteBuffer target, int remaining, long salt) {
    header.encode(target, remaining, salt);
    for (byte[] name : names) {
      target.put(name);
    }
    for (ByteBuffer part : payload) {
      target.put(part.duplicate());
    }
  }

  /** Reads a record written by {@link #encode}. The payload is a view, not a copy. */
  static LogRecord decode(ByteBuffer source, long salt) {
    Header header = Header.decode(source, source.position(), salt);
    if (header == null) {
      throw new IllegalArgumentException("no intact record at " + source.position());
    }
    source.position(source.position() + Header.BYTES);
    var names =
        new Names(
            bytes(source, header.manifestBytes()),
            bytes(source, header.writerBytes()),
            bytes(source, header.adapterBytes()),
            bytes(source, header.metadataBytes()));
    ByteBuffer payload = source.slice(source.position(), header.payloadBytes());
    source.position(source.position() + header.payloadBytes());
    return new LogRecord(header, names, payload);
  }

  private static byte[] bytes(ByteBuffer source, int count) {
    var bytes = new byte[count];
    source.get(bytes);
    return bytes;
  }

  void writeTo(WriteBuffer buffer, long salt) throws IOException {
    header.encode(buffer.room(Header.BYTES), salt);
    for (byte[] name : names) {
      buffer.put(name);
    }
    for (ByteBuffer part : payload) {
      buffer.put(part.duplicate());
    }
  }

  /**
   * The records of one persistence ID that are written together, in order.
   *
   * @param writes one list per atomic write, which is stored completely or not at all
   * @param recordBytes the size of the records in a file
   */
  record Batch(String persistenceId, List<List<LogRecord>> writes, long recordBytes) {
    Batch(String persistenceId, List<List<LogRecord>> writes) {
      this(persistenceId, writes, bytesOf(writes));
    }

    long firstSequenceNr() {
      return writes.get(0).get(0).sequenceNr();
    }

    long lastSequenceNr() {
      List<LogRecord> last = writes.get(writes.size() - 1);
      return last.get(last.size() - 1).sequenceNr();
    }

    private static long bytesOf(List<List<LogRecord>> writes) {
      long bytes = 0;
      for (List<LogRecord> write : writes) {
        for (LogRecord record : write) {
          bytes += record.recordBytes();
        }
      }
      return bytes;
    }

    void writeTo(WriteBuffer buffer, long salt) throws IOException {
      for (List<LogRecord> write : writes) {
        for (LogRecord record : write) {
          record.writeTo(buffer, salt);
        }
      }
    }
  }

  /** The first 52 bytes of a record. */
  record Header(
      int manifestBytes,
      int writerBytes,
      int adapterBytes,
      int metadataBytes,
      int payloadBytes,
      int remaining,
      long sequenceNr,
      long timestamp,
      int serializerId,
      int bodyChecksum) {
    static final int BYTES = 52;
    static final int MAGIC = 0x48524543;
    static final int BODY_BYTES_MAX = 1 << 30;
    static final int NAME_BYTES_MAX = 0xFFFF;

    /** The serializer ID of a placeholder record that replaces lost records. Readers skip it. */
    static final int FILLER = Integer.MIN_VALUE;

    private static final int CHECKED_BYTES = 48;
    private static final byte VERSION = 1;

    /** The header of a placeholder for lost records. Its body is all zeros. */
    static Header filler(long sequenceNr, long recordBytes) {
      int body = (int) recordBytes - BYTES;
      return new Header(
          0, 0, 0, 0, body, 0, sequenceNr, 0, FILLER, crc32c(ByteBuffer.allocate(body)));
    }

    boolean isFiller() {
      return serializerId == FILLER;
    }

    /** Combines the timestamp and the checksum. The result is never 0, which means "no event". */
    long fingerprint() {
      return timestamp << Integer.SIZE | Integer.toUnsignedLong(bodyChecksum) | Long.MIN_VALUE;
    }

    int bodyBytes() {
      return manifestBytes + writerBytes + adapterBytes + metadataBytes + payloadBytes;
    }

    int recordBytes() {
      return BYTES + bodyBytes();
    }

    void encode(ByteBuffer target, long salt) {
      encode(target, remaining, salt);
    }

    /** Encodes the header with a different count of remaining records in the atomic write. */
    void encode(ByteBuffer target, int others, long salt) {
      int start = target.position();
      target.putInt(MAGIC).put(VERSION).put((byte) 0);
      target.putShort((short) manifestBytes).putShort((short) writerBytes);
      target.putShort((short) adapterBytes);
      target.putInt(metadataBytes).putInt(payloadBytes).putInt(others);
      target.putLong(sequenceNr).putLong(timestamp).putInt(serializerId).putInt(bodyChecksum);
      target.putInt(checksum(target, start, salt));
    }

    /** Reads the {@link #BYTES} bytes of a header at an absolute index; null if it is damaged. */
    static Header decode(ByteBuffer source, int at, long salt) {
      if (source.getInt(at) != MAGIC
          || source.get(at + 4) != VERSION
          || source.getInt(at + CHECKED_BYTES) != checksum(source, at, salt)) {
        return null;
      }
      var header =
          new Header(
              Short.toUnsignedInt(source.getShort(at + 6)),
              Short.toUnsignedInt(source.getShort(at + 8)),
              Short.toUnsignedInt(source.getShort(at + 10)),
              source.getInt(at + 12),
              source.getInt(at + 16),
              source.getInt(at + 20),
              source.getLong(at + 24),
              source.getLong(at + 32),
              source.getInt(at + 40),
              source.getInt(at + 44));
      return header.isPlausible() ? header : null;
    }

    /** Like {@link #decode}, but rejects an intact header with a later version. */
    static Header read(Object file, ByteBuffer source, int at, long salt)
        throws LaterFormatException {
      Header header = decode(source, at, salt);
      if (header == null
          && source.getInt(at) == MAGIC
          && source.getInt(at + CHECKED_BYTES) == checksum(source, at, salt)) {
        LaterFormatException.check("a record in " + file, versionOf(source, at), VERSION);
      }
      return header;
    }

    /** Rejects a file that starts with a later record, even if its checksum has moved. */
    static void checkFirst(Storage.File file) throws IOException {
      var start = ByteBuffer.allocate(Integer.BYTES + 1);
      if (file.readFully(start, 0) == start.capacity() && start.getInt(0) == MAGIC) {
        VersionField.check(file, versionOf(start, 0), VERSION, false);
      }
    }

    /** Rejects a later record in bytes that are known to be intact. */
    static void checkVersion(Object subject, ByteBuffer source, int at)
        throws LaterFormatException {
      if (source.limit() - at > Integer.BYTES && source.getInt(at) == MAGIC) {
        LaterFormatException.check(subject, versionOf(source, at), VERSION);
      }
    }

    private static int versionOf(ByteBuffer source, int at) {
      return Byte.toUnsignedInt(source.get(at + 4));
    }

    /** True if the body at an absolute index in the source matches its checksum. */
    boolean isIntact(ByteBuffer source, int bodyAt) {
      return crc32c(source.duplicate().position(bodyAt).limit(bodyAt + bodyBytes()))
          == bodyChecksum;
    }

    private boolean isPlausible() {
      return metadataBytes >= 0
          && payloadBytes >= 0
          && remaining >= 0
          && sequenceNr > 0
          && (long) metadataBytes + payloadBytes <= BODY_BYTES_MAX;
    }

    private static int checksum(ByteBuffer bytes, int start, long salt) {
      // CRC32C takes no seed, so XOR the file's salt into the result instead.
      return crc32c(bytes.duplicate().position(start).limit(start + CHECKED_BYTES))
          ^ Long.hashCode(salt);
    }
  }

  /** Converts events and snapshots to records and back, using Akka serializers. */
  static final class Converter {
    private static final byte[] NONE = new byte[0];

    private final ExtendedActorSystem system;
    private final Serialization serialization;
    private final Map<Integer, Serializer> byId = new ConcurrentHashMap<>();

    Converter(ExtendedActorSystem system) {
      this.system = system;
      this.serialization = SerializationExtension.get(system);
    }

    /** The records of one atomic write. Propagates serializer exceptions. */
    List<LogRecord> records(AtomicWrite write, long now) {
      return withTransportInformation(
          () -> {
            int remaining = write.size();
            var records = new ArrayList<LogRecord>(remaining);
            for (PersistentRepr event : CollectionConverters.asJava(write.payload())) {
              remaining--;
              records.add(record(event, remaining, now));
            }
            return records;
          });
    }

    private LogRecord record(PersistentRepr event, int remaining, long now) {
      return record(
          event.sequenceNr(),
          event.timestamp() == 0 ? now : event.timestamp(),
          remaining,
          event.payload(),
          event.writerUuid(),
          event.manifest(),
          event.metadata());
    }

    /** The record for a snapshot, or for an event that is alone in its atomic write. */
    LogRecord record(long sequenceNr, long timestamp, Object payload, Option<Object> metadata) {
      return withTransportInformation(
          () -> record(sequenceNr, timestamp, 0, payload, "", "", metadata));
    }

    private LogRecord record(
        long sequenceNr,
        long timestamp,
        int remaining,
        Object payload,
        String writer,
        String adapterManifest,
        Option<Object> metadata) {
      Serializer serializer = serialization.findSerializerFor(payload);
      String manifest = Serializers.manifestFor(serializer, payload);
      var names =
          new Names(utf8(manifest), utf8(writer), utf8(adapterManifest), metadata(metadata));
      return new LogRecord(
          sequenceNr,
          timestamp,
          remaining,
          serializer.identifier(),
          names,
          buffers(serializer, payload));
    }

    private static ByteBuffer[] buffers(Serializer serializer, Object payload) {
      if (serializer instanceof GatheringSerializer gathering) {
        return gathering.toBuffers(payload);
      }
      return new ByteBuffer[] {ByteBuffer.wrap(serializer.toBinary(payload))};
    }

    /** The layout: serializer ID (4 bytes), manifest length (2 bytes), manifest, content. */
    private byte[] metadata(Option<Object> metadata) {
      if (metadata.isEmpty()) {
        return NONE;
      }
      Object value = metadata.get();
      Serializer serializer = serialization.findSerializerFor(value);
      byte[] manifest = utf8(Serializers.manifestFor(serializer, value));
      byte[] content = serializer.toBinary(value);
      return ByteBuffer.allocate(6 + manifest.length + content.length)
          .putInt(serializer.identifier())
          .putShort((short) manifest.length)
          .put(manifest)
          .put(content)
          .array();
    }

    private static byte[] utf8(String text) {
      return text.isEmpty() ? NONE : text.getBytes(StandardCharsets.UTF_8);
    }

    Decoder decoder() {
      return new Decoder();
    }

    /** Decodes record bodies. Not thread-safe: its accessors describe the last record decoded. */
    final class Decoder {
      private String writer = "";
      private String adapter = "";
      private byte[] metadata = NONE;

      /** Reads all parts of a body and returns the payload object. */
      Object payload(Header header, ByteBuffer body) {
        String manifest = text(body, header.manifestBytes());
        writer = text(body, header.writerBytes());
        adapter = text(body, header.adapterBytes());
        metadata = bytes(body, header.metadataBytes());
        byte[] payload = bytes(body, header.payloadBytes());
        return deserialize(header.serializerId(), manifest, payload);
      }

      private static String text(ByteBuffer body, int bytes) {
        return bytes == 0 ? "" : new String(bytes(body, bytes), StandardCharsets.UTF_8);
      }

      String writer() {
        return writer;
      }

      String adapterManifest() {
        return adapter;
      }

      Option<Object> metadata() {
        if (metadata.length == 0) {
          return Option.empty();
        }
        ByteBuffer all = ByteBuffer.wrap(metadata);
        int serializerId = all.getInt();
        String name = text(all, Short.toUnsignedInt(all.getShort()));
        byte[] content = bytes(all, all.remaining());
        return Option.apply(deserialize(serializerId, name, content));
      }
    }

    private Object deserialize(int serializerId, String manifest, byte[] bytes) {
      Serializer serializer = byId.get(serializerId);
      if (serializer == null) {
        Option<Serializer> found = serialization.serializerByIdentity().get(serializerId);
        if (found.isDefined()) {
          serializer = found.get();
          byId.put(serializerId, serializer);
        }
      }
      if (serializer instanceof GatheringSerializer gathering) {
        try {
          return gathering.fromBytes(bytes, 0, bytes.length, manifest);
        } catch (NotSerializableException e) {
          throw unreadable(e);
        }
      }
      if (serializer instanceof SerializerWithStringManifest named) {
        return withSystem(named, bytes, manifest);
      }
      return serialization.deserialize(bytes, serializerId, manifest).get();
    }

    private Object withSystem(
        SerializerWithStringManifest serializer, byte[] bytes, String manifest) {
      return withTransportInformation(
          () -> {
            try {
              return serializer.fromBinary(bytes, manifest);
            } catch (NotSerializableException e) {
              throw unreadable(e);
            }
          });
    }

    private static IllegalStateException unreadable(NotSerializableException cause) {
      return new IllegalStateException(cause.getMessage(), cause);
    }

    /** Serializing actor references inside an event requires the address of this system. */
    private <T> T withTransportInformation(Supplier<T> work) {
      return Serialization$.MODULE$.withTransportInformation(system, work::get);
    }
  }
}
