package io.herald.persistence.journal;

import static io.herald.persistence.journal.LogBundle.ENTRY_BYTES;
import static io.herald.persistence.journal.LogBundle.TRAILER_BYTES;

import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.Offset;
import io.herald.persistence.journal.CompressedFileWriter.DamagedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * Reads the events of a {@link LogBundle} in order, one chunk per call. Only {@link #salvage} skips
 * damage. Blocking; successive calls may come from different threads.
 */
public final class LogBundleReader {
  /** How far this reader may seek backward in its source: the size of one compressed frame. */
  public static final int REREAD_BYTES = FrameCodec.STORED_BYTES_MAX;

  /** The subject of error messages, to which the caller adds the key. */
  private static final String OBJECT = "the object";

  private static final int CHUNK_BYTES = 192 * 1024;

  /** A sanity limit on the number of log files in one object. A 1 GiB segment has only 17. */
  private static final int PARTS_MAX = 1 << 16;

  private final LogRecord.Converter converter; // null if the records are only verified
  private final Bytes source;
  private final String persistenceId;
  private final long fromSequenceNr;
  private final long toSequenceNr;
  private ByteBuffer table; // table of contents: the unread log files; null until loaded
  private long nextPartAt;
  private CompressedFile file; // the log file being read
  private long salt;
  private StrictRecords records; // null between two log files

  /** The bytes of a bundle. Reads fill their target completely. */
  public interface Bytes {
    long size();

    /** Reads index data, which is worth caching because every reader of the bundle needs it. */
    void readIndex(ByteBuffer target, long position) throws IOException;

    /** Reads events; successive reads are mostly sequential. */
    void read(ByteBuffer target, long position) throws IOException;
  }

  /** Receives the intact records and the gaps of a damaged bundle, in order. */
  public interface Remains {
    /** Receives an intact record; {@code event} is null if it is a placeholder for lost records. */
    void intact(long sequenceNr, Object event) throws IOException;

    /** Reports a gap: records are lost between the previous and the next intact record. */
    void damaged();
  }

  /** Thrown if a bundle is damaged or belongs to another log. */
  public static final class CorruptException extends IOException {
    private static final long serialVersionUID = 1L;

    CorruptException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** Creates a reader for an inclusive range of events, without reading anything. */
  public LogBundleReader(
      ClassicActorSystemProvider system,
      Bytes source,
      String persistenceId,
      long fromSequenceNr,
      long toSequenceNr) {
    this(
        new LogRecord.Converter((ExtendedActorSystem) system.classicSystem()),
        source,
        persistenceId,
        fromSequenceNr,
        toSequenceNr);
  }

  /** Creates a reader that only supports {@link #copyTo}, and so needs no actor system. */
  public LogBundleReader(Bytes source, String persistenceId, long from, long to) {
    this((LogRecord.Converter) null, source, persistenceId, from, to);
  }

  private LogBundleReader(
      LogRecord.Converter converter,
      Bytes source,
      String persistenceId,
      long fromSequenceNr,
      long toSequenceNr) {
    this.converter = converter;
    this.source = source;
    this.persistenceId = persistenceId;
    this.fromSequenceNr = fromSequenceNr;
    this.toSequenceNr = toSequenceNr;
  }

  /**
   * Reads a whole bundle and verifies the checksums of its records, which also cover the log's ID.
   *
   * @throws CorruptException if an event cannot be read
   */
  public static void verify(Bytes source, String persistenceId) throws IOException {
    var reader =
        new LogBundleReader((LogRecord.Converter) null, source, persistenceId, 1, Long.MAX_VALUE);
    reader.table = reader.readTable();
    try {
      while (reader.table.hasRemaining()) {
        reader.openNextPart();
        while (reader.records != null && reader.records.next() != null) {
          reader.records.body();
        }
      }
    } catch (DamagedException e) {
      throw corruptRecord(e);
    }
  }

  /**
   * Reads the whole bundle, and continues after damage with the next intact frame. Each run of
   * intact records that this reports can later be read with a normal reader.
   *
   * @throws CorruptException if nothing can be read
   */
  public void salvage(Remains remains) throws IOException {
    table = readTable();
    while (table.hasRemaining()) {
      try {
        openNextPart();
      } catch (CorruptException e) {
        remains.damaged();
      }
      while (records != null) {
        salvageRecord(remains);
      }
    }
  }

  private void salvageRecord(Remains remains) throws IOException {
    long position = records.position();
    try {
      LogRecord.Header header = records.next();
      if (header == null) {
        records = null;
      } else {
        Object event =
            header.isFiller() ? null : converter.decoder().payload(header, records.body());
        remains.intact(header.sequenceNr(), event);
      }
    } catch (DamagedException e) {
      remains.damaged();
      OptionalLong next = file.writeAfter(position);
      records =
          next.isEmpty() ? null : new StrictRecords(file, salt, next.getAsLong(), file.bytes());
    }
  }

  private static CorruptException corruptRecord(DamagedException cause) {
    return new CorruptException("the object is damaged or belongs to another segment", cause);
  }

  /** The next events; empty only at the end of the bundle. */
  public List<EventEnvelope> next() throws IOException {
    if (table == null) {
      table = readTable();
    }
    List<EventEnvelope> events = new ArrayList<>();
    while (events.isEmpty() && (records != null || table.hasRemaining())) {
      if (records == null) {
        openNextPart();
      } else {
        readChunk(events);
      }
    }
    return events;
  }

  /** Adds the next records to a backup without decoding them. Returns false at the end. */
  public boolean copyTo(RecordBlocks.Writer target) throws IOException {
    table = table == null ? readTable() : table;
    while (records == null && table.hasRemaining()) {
      openNextPart();
    }
    if (records != null) {
      readChunk(target::addEvent);
    }
    return records != null || table.hasRemaining();
  }

  private ByteBuffer readTable() throws IOException {
    ByteBuffer trailer = readEnd(TRAILER_BYTES);
    int parts = trailer.getInt(0);
    if (trailer.getLong(8) != LogBundle.MAGIC) {
      throw corruptIndex();
    }
    VersionField.check(OBJECT, trailer.getInt(4), LogBundle.VERSION, false);
    if (parts < 0 || parts > PARTS_MAX) {
      throw corruptIndex();
    }
    ByteBuffer entries = readEnd(parts * ENTRY_BYTES + TRAILER_BYTES);
    int checked = entries.capacity() - Integer.BYTES;
    if (entries.getInt(checked) != LogRecord.crc32c(entries.slice(0, checked))) {
      throw corruptIndex();
    }
    VersionField.check(OBJECT, trailer.getInt(4), LogBundle.VERSION, true);
    return entries.limit(parts * ENTRY_BYTES);
  }

  private ByteBuffer readEnd(int bytes) throws IOException {
    if (bytes > source.size()) {
      throw corruptIndex();
    }
    var end = ByteBuffer.allocate(bytes);
    source.readIndex(end, source.size() - bytes);
    return end.flip();
  }

  private static CorruptException corruptIndex() {
    return new CorruptException("the index of the object is damaged", null);
  }

  private void openNextPart() throws IOException {
    var part = new Part(source, nextPartAt, table.getLong());
    long lastSequenceNr = table.getLong();
    nextPartAt += part.bytes();
    if (lastSequenceNr >= fromSequenceNr) {
      file = CompressedFile.open(part).orElseThrow(LogBundleReader::corruptIndex);
      long start = file.floor(fromSequenceNr).position();
      part.isIndexLoaded = true;
      salt = LogFile.salt(persistenceId, file.summary().firstSequenceNr());
      records = new StrictRecords(file, salt, start, file.bytes());
    }
  }

  private void readChunk(List<EventEnvelope> events) throws IOException {
    LogRecord.Converter.Decoder decoder = converter.decoder();
    readChunk(
        (header, body) ->
            events.add(
                new EventEnvelope(
                    Offset.sequence(header.sequenceNr()),
                    persistenceId,
                    header.sequenceNr(),
                    decoder.payload(header, body),
                    header.timestamp(),
                    decoder.metadata())));
  }

  /** Receives the current record. */
  private interface Sink {
    void accept(LogRecord.Header header, ByteBuffer body) throws IOException;
  }

  private void readChunk(Sink sink) throws IOException {
    try {
      for (long bytes = 0; bytes < CHUNK_BYTES; ) {
        LogRecord.Header header = records.next();
        if (header == null) {
          records = null;
          return;
        }
        if (header.sequenceNr() >= fromSequenceNr && !header.isFiller()) {
          ByteBuffer body = records.body();
          bytes += (long) header.recordBytes() + CompressedPayload.growthBytes(header, body);
          sink.accept(header, body);
        }
        if (header.sequenceNr() >= toSequenceNr) { // stop now: the next record may be damaged
          records = null;
          table.position(table.limit());
          return;
        }
      }
    } catch (DamagedException e) {
      throw corruptRecord(e);
    }
  }

  /** One of the log files in an archived object, as a read-only file. */
  private static final class Part implements Storage.File {
    private final Bytes source;
    private final long start;
    private final long bytes;
    private boolean isIndexLoaded;

    Part(Bytes source, long start, long bytes) {
      this.source = source;
      this.start = start;
      this.bytes = bytes;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      if (position >= bytes) {
        return -1;
      }
      int count = (int) Math.min(target.remaining(), bytes - position);
      ByteBuffer range = target.slice(target.position(), count);
      if (isIndexLoaded) {
        source.read(range, start + position);
      } else {
        source.readIndex(range, start + position);
      }
      target.position(target.position() + count);
      return count;
    }

    @Override
    public long bytes() {
      return bytes;
    }

    @Override
    public int write(ByteBuffer content, long position) throws IOException {
      throw new IOException("a bundle cannot be written");
    }

    @Override
    public void truncate(long length) throws IOException {
      throw new IOException("a bundle cannot be truncated");
    }

    @Override
    public void force() {}

    @Override
    public void close() {}

    @Override
    public String toString() {
      return OBJECT;
    }
  }
}
