package io.herald.persistence.journal;

import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import io.herald.common.file.IoCallable;
import io.herald.persistence.journal.CompressedFile.Summary;
import io.herald.persistence.journal.CompressedFileWriter.DamagedException;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * All files of a log as one stream of bytes, which {@link LogBundleReader} reads. Each part is a
 * {@link CompressedFile}. A file that is not compressed yet is compressed on the fly, so a bundle
 * needs no disk space. Blocking; only one thread may use an instance.
 *
 * <pre>
 * part | ... | for each part: bytes 8, last sequence number 8 | trailer
 *
 * trailer:  parts 4 | version 4 | magic 8 "HERALDOB" | CRC32C 4 of everything after the parts
 * </pre>
 */
public final class LogBundle implements AutoCloseable {
  static final int ENTRY_BYTES = 16;
  static final int TRAILER_BYTES = 20;
  static final int VERSION = 1;
  static final long MAGIC = 0x48455241_4C444F42L;

  private static final int COPY_BYTES = 64 * 1024;

  private final EventLog log;
  private final LogRecord.Converter converter;

  /**
   * Opened separately from the store's handles, so they survive a file's compression or deletion.
   */
  private final List<Storage.File> handles = new ArrayList<>();

  private final List<Part> parts = new ArrayList<>();

  public interface Visitor {
    void visit(Object event) throws IOException;
  }

  /**
   * A log file.
   *
   * @param isCompressed whether {@code stored} is already compressed, and so is copied unchanged
   * @param bytes the file's size in the bundle
   */
  private record Part(Storage.File stored, Summary summary, boolean isCompressed, long bytes) {}

  private LogBundle(EventLog log, LogRecord.Converter converter) {
    this.log = log;
    this.converter = converter;
  }

  /** Waits for the log's pending writes and creates its bundle. Call {@link #load} next. */
  public static CompletableFuture<LogBundle> of(
      ClassicActorSystemProvider system, String persistenceId) {
    var converter = new LogRecord.Converter((ExtendedActorSystem) system.classicSystem());
    return EmbeddedStore.of(system)
        .afterWrites(persistenceId)
        .thenApply(log -> new LogBundle(log, converter));
  }

  /**
   * Opens the log's files and verifies every record.
   *
   * @throws IOException if the log is damaged; the store then reports or repairs it
   */
  public void load(Visitor visitor) throws IOException {
    log.writeBack();
    EventLog.View view = log.view();
    try {
      for (LogFile file : view.files()) {
        Storage.File stored = log.context().storage().open(file.path());
        handles.add(stored);
        Optional<CompressedFile> compressed = CompressedFile.open(stored);
        Storage.File original = compressed.isPresent() ? compressed.get() : stored;
        long bytes = view.isLast(file) ? view.end() : original.bytes();
        visit(new StrictRecords(original, file.salt(), LogFile.HEADER_BYTES, bytes), visitor);
        if (compressed.isPresent()) {
          parts.add(new Part(stored, compressed.get().summary(), true, stored.bytes()));
        } else if (bytes > LogFile.HEADER_BYTES) {
          Summary summary =
              CompressedFileWriter.measure(
                  stored, bytes, log.persistenceId(), file.firstSequenceNr());
          parts.add(new Part(stored, summary, false, summary.storedBytes()));
        }
      }
    } catch (DamagedException e) {
      reportDamage(view);
      throw e;
    }
    log.checkIsComplete();
  }

  private void visit(StrictRecords records, Visitor visitor) throws IOException {
    LogRecord.Converter.Decoder decoder = converter.decoder();
    for (LogRecord.Header header = records.next(); header != null; header = records.next()) {
      if (!header.isFiller()) {
        visitor.visit(decoder.payload(header, records.body()));
      }
    }
  }

  /**
   * Reads the whole log, because the reader reports any damage, which triggers a replica repair.
   */
  private void reportDamage(EventLog.View view) throws IOException {
    var reader = new LogReader(log, 1, view.highestSequenceNr());
    boolean hasMore = true;
    while (hasMore) {
      hasMore = reader.read((header, body) -> true);
    }
  }

  /** Streams the bundle from its start. This invalidates earlier streams. */
  public InputStream stream() {
    List<IoCallable<ByteBuffer>> sources = new ArrayList<>();
    var table = ByteBuffer.allocate(parts.size() * ENTRY_BYTES + TRAILER_BYTES);
    for (Part part : parts) {
      sources.add(
          part.isCompressed()
              ? copy(part)
              : CompressedFileWriter.pieces(part.stored(), log.persistenceId(), part.summary()));
      table.putLong(part.bytes()).putLong(part.summary().lastSequenceNr());
    }
    endTable(table, parts.size());
    sources.add(() -> table.hasRemaining() ? table : null);
    return new PieceStream(sources);
  }

  /** Adds the trailer to the entries of the parts, and flips the buffer. */
  static void endTable(ByteBuffer table, int parts) {
    table.putInt(parts).putInt(VERSION).putLong(MAGIC);
    table.putInt(LogRecord.crc32c(table.slice(0, table.position()))).flip();
  }

  private static IoCallable<ByteBuffer> copy(Part part) {
    return new IoCallable<>() {
      private final ByteBuffer buffer = ByteBuffer.allocate(COPY_BYTES);
      private long position;

      @Override
      public ByteBuffer run() throws IOException {
        buffer.clear().limit((int) Math.min(COPY_BYTES, part.bytes() - position));
        position += part.stored().readFully(buffer, position);
        if (buffer.hasRemaining()) {
          throw new EOFException("a compressed log file has been truncated");
        }
        return buffer.flip().hasRemaining() ? buffer : null;
      }
    };
  }

  @Override
  public void close() throws IOException {
    for (Storage.File handle : handles) {
      handle.close();
    }
  }
}
