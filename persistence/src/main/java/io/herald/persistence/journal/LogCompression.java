package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import io.herald.common.format.DataFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the files of a log with {@link CompressedFile}s. Blocking; one thread per log.
 *
 * <ol>
 *   <li>The original is sealed and fsynced, so that neither the commit log nor a failed fsync has
 *       anything left to write to it. A later append starts a new file.
 *   <li>The compressed file is written to the trash, which is emptied at startup. It is fsynced,
 *       read back and compared with the original.
 *   <li>It is renamed over the original. A crash leaves one of the two, with the same content.
 * </ol>
 */
final class LogCompression {
  private static final Logger LOG = LoggerFactory.getLogger(LogCompression.class);

  /** The suffix of an empty file that marks the log file of the same name as incompressible. */
  static final String SKIP_SUFFIX = ".skip";

  private static final int BLOCK_BYTES = 4096;

  /** A file stays uncompressed if compression would leave more than this fraction of its size. */
  private static final double RATIO_MAX = 0.9;

  private static final Duration CLOSE_CHECK = Duration.ofMillis(100);

  private final EmbeddedStore store;
  private final Storage storage;
  private final BooleanSupplier isClosing;
  private final AtomicLong files = new AtomicLong();
  private final AtomicLong originalBytes = new AtomicLong();
  private final AtomicLong compressedBytes = new AtomicLong();
  private final AtomicLong incompressibleFiles = new AtomicLong();
  private boolean isFormatRaised;
  private boolean hasWarnedOfLibrary;

  /**
   * The size of a log's files.
   *
   * @param bytes the size on disk
   * @param originalBytes the size before compression
   * @param candidateBytes the size of the files that {@link #compress} would try to compress
   */
  record Size(long bytes, long originalBytes, long candidateBytes) {
    Size plus(Size other) {
      return new Size(
          bytes + other.bytes,
          originalBytes + other.originalBytes,
          candidateBytes + other.candidateBytes);
    }
  }

  LogCompression(EmbeddedStore store, Storage storage, BooleanSupplier isClosing) {
    this.store = store;
    this.storage = storage;
    this.isClosing = isClosing;
  }

  Compression.Counters counters(long failures, long pendingBytes) {
    return new Compression.Counters(
        files.get(),
        originalBytes.get(),
        compressedBytes.get(),
        incompressibleFiles.get(),
        failures,
        pendingBytes);
  }

  /** Whether zstd is available. Logs the reason once if it is not. */
  boolean isPossible() {
    if (FrameCodec.failure().isPresent() && !hasWarnedOfLibrary) {
      hasWarnedOfLibrary = true;
      LOG.warn("Segments are not compressed: {}", FrameCodec.failure().get());
    }
    return FrameCodec.failure().isEmpty();
  }

  private Path directory(String persistenceId) {
    return store.dataDirectory().journal().resolve(EscapedName.of(persistenceId));
  }

  /** When a file was last added to a log, in epoch milliseconds; 0 if that is unknown. */
  long modifiedMillis(String persistenceId) {
    try {
      return Files.getLastModifiedTime(directory(persistenceId)).toMillis();
    } catch (IOException unknown) {
      return 0; // harmless: the time only determines the order of compression
    }
  }

  /** Measures a log's files. Avoids opening the log, because that costs an fsync after a crash. */
  Size measure(String persistenceId) throws IOException {
    Path directory = directory(persistenceId);
    var sum = new Size(0, 0, 0);
    for (long first : LogFile.firstSequenceNrs(directory)) {
      sum = sum.plus(measure(directory.resolve(LogFile.name(first))));
    }
    return sum;
  }

  private Size measure(Path path) throws IOException {
    try (Storage.File file = storage.open(path)) {
      long bytes = file.bytes();
      Optional<CompressedFile> compressed = CompressedFile.open(file);
      if (compressed.isPresent()) {
        return new Size(bytes, compressed.get().bytes(), 0);
      }
      boolean isCandidate =
          bytes > BLOCK_BYTES
              && LogFile.incarnationOf(file).isPresent()
              && !FileStatus.exists(LogFile.sibling(path, SKIP_SUFFIX));
      return new Size(bytes, bytes, isCandidate ? bytes : 0);
    }
  }

  EventLog open(String persistenceId) throws IOException {
    CompletableFuture<EventLog> opening = store.afterWrites(persistenceId);
    NodeRuntime runtime = NodeRuntime.current();
    while (!isClosing.getAsBoolean()) { // poll, because the store's executor may have stopped
      var ended = opening.handle((log, failure) -> true);
      if (runtime.await(runtime.completeAfter(CLOSE_CHECK, ended, false))) {
        try {
          return opening.join();
        } catch (CompletionException e) {
          throw new IOException(FileErrors.describe(e.getCause()), e);
        }
      }
    }
    throw new IOException("the store is closed");
  }

  /**
   * Compresses the files of a log that are worth it. Does nothing if the log has been purged or is
   * a damaged replica, which will be replaced.
   *
   * @throws IOException if it should be retried later; no events are lost
   */
  void compress(String persistenceId) throws IOException {
    EventLog log = null;
    try {
      if (FileStatus.exists(directory(persistenceId))) {
        log = open(persistenceId);
        compress(log);
      }
    } catch (IOException e) {
      boolean isPurged = log != null && log.isClosed();
      if (!isPurged && !store.damaged().containsKey(persistenceId)) {
        throw e;
      }
    }
  }

  private void compress(EventLog log) throws IOException {
    for (LogFile file : log.sealAll()) {
      try {
        if (measure(file.path()).candidateBytes() > 0) {
          compress(log, file);
        }
      } catch (CompressedFileWriter.DamagedException e) {
        LOG.warn("{} is not compressed: {}", file.path(), e.getMessage());
      } catch (NoSuchFileException e) {
        if (!file.isDiscarded()) {
          throw e;
        }
      }
    }
  }

  private void compress(EventLog log, LogFile file) throws IOException {
    Path temporary = store.dataDirectory().trash().resolve(RandomName.of("compress-"));
    try (Storage.File original = storage.open(file.path())) {
      long bytes = original.bytes();
      long estimate = (long) (bytes * CompressedFileWriter.estimateRatio(original, bytes));
      long stored =
          isWorthIt(bytes, estimate) ? write(log, file, original, estimate, temporary) : bytes;
      if (!isWorthIt(bytes, stored)) {
        log.withDeletionLock(() -> markIncompressible(file));
        return;
      }
      raiseFormat();
      if (log.replace(file, temporary)) {
        files.incrementAndGet();
        originalBytes.addAndGet(bytes);
        compressedBytes.addAndGet(stored);
      }
    } finally {
      store.discard(temporary);
    }
  }

  static boolean isWorthIt(long bytes, long compressed) {
    return compressed <= RATIO_MAX * bytes
        && (compressed - 1) / BLOCK_BYTES < (bytes - 1) / BLOCK_BYTES;
  }

  /** Writes, fsyncs and verifies the compressed file, and returns its size. */
  private long write(
      EventLog log, LogFile file, Storage.File original, long estimate, Path temporary)
      throws IOException {
    // Require twice the estimated size to be free. Compression also runs on a nearly full disk,
    // and must leave half of the remaining space for writing channel cursors.
    if (DiskSpace.of(temporary.getParent()).freeBytes() < 2 * estimate) {
      throw new IOException("the disk has no space for a temporary file");
    }
    long bytes = original.bytes();
    try (Storage.File target = storage.create(temporary)) {
      CompressedFile.Summary summary =
          CompressedFileWriter.write(
              original, bytes, log.persistenceId(), file.firstSequenceNr(), target);
      checkIsOpen();
      target.force();
      CompressedFileWriter.verify(original, bytes, target);
      return summary.storedBytes();
    }
  }

  private void checkIsOpen() throws IOException {
    if (isClosing.getAsBoolean()) {
      throw new IOException("the store is closed");
    }
  }

  /**
   * Marks a file as incompressible. Needs no fsync: if the marker is lost, the file is retested.
   */
  private long markIncompressible(LogFile file) throws IOException {
    storage.create(LogFile.sibling(file.path(), SKIP_SUFFIX)).close();
    return incompressibleFiles.incrementAndGet();
  }

  synchronized void raiseFormat() throws IOException {
    if (!isFormatRaised) {
      store.dataDirectory().allow(DataFormat.V4, storage);
      isFormatRaised = true;
    }
  }
}
