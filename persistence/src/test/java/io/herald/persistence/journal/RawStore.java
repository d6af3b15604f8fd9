package io.herald.persistence.journal;

import akka.Done;
import io.herald.common.file.IoCallable;
import io.herald.config.Durability;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** A store without an actor system: bytes in, bytes out, on the calling thread. */
final class RawStore implements AutoCloseable {
  private static final byte[] NONE = new byte[0];

  private final DataDirectory data;
  private final EmbeddedStore store;
  private final Durability durability;

  RawStore(EmbeddedStoreSettings settings, Storage storage) {
    this(settings, storage, Runnable::run);
  }

  static RawStore withoutForce(EmbeddedStoreSettings settings) {
    return new RawStore(settings, FaultyStorage.withoutForce());
  }

  RawStore(EmbeddedStoreSettings settings, Storage storage, Executor executor) {
    this(settings, storage, executor, Optional.empty());
  }

  /** A replica that is changed through {@link #apply} and never contacts other nodes. */
  static RawStore copy(EmbeddedStoreSettings settings, Storage storage) {
    var never =
        new Replication() {
          @Override
          public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
            return new CompletableFuture<>();
          }

          @Override
          public List<String> allIds(IoCallable<List<String>> here) throws IOException {
            return here.run();
          }
        };
    return new RawStore(settings, storage, Runnable::run, Optional.of(never));
  }

  /** Writes an event as Raft does when it is committed. */
  CompletableFuture<?> apply(String persistenceId, long sequenceNr) {
    var events = List.of(List.of(record(sequenceNr, 0, new byte[100])));
    return store.apply(StoreChange.write(new LogRecord.Batch(persistenceId, events)));
  }

  private RawStore(
      EmbeddedStoreSettings settings,
      Storage storage,
      Executor executor,
      Optional<Replication> replication) {
    this.data = DataDirectory.open(settings.directory(), storage);
    this.durability = settings.durability();
    this.store = EmbeddedStore.open(data, settings, storage, replication, executor);
  }

  /** Small files and chunks, so that a little data hits every boundary. */
  static EmbeddedStoreSettings settings(Path directory, Durability durability) {
    return new EmbeddedStoreSettings(
        directory, durability, Duration.ofHours(1), 4, 1500, 8192, 1024, 4096, 256, 16, 1024, 4096);
  }

  EmbeddedStore store() {
    return store;
  }

  static LogRecord record(long sequenceNr, int remaining, byte[] payload) {
    return new LogRecord(
        sequenceNr,
        sequenceNr * 10,
        remaining,
        4711,
        new LogRecord.Names(
            "m".getBytes(java.nio.charset.StandardCharsets.US_ASCII), NONE, NONE, NONE),
        new ByteBuffer[] {ByteBuffer.wrap(payload)});
  }

  /** Writes payloads starting at a sequence number as one atomic write. */
  CompletableFuture<Done> write(String persistenceId, long from, byte[]... payloads) {
    var records = new ArrayList<LogRecord>();
    for (int i = 0; i < payloads.length; i++) {
      records.add(record(from + i, payloads.length - 1 - i, payloads[i]));
    }
    return write(persistenceId, records);
  }

  CompletableFuture<Done> write(String persistenceId, List<LogRecord> records) {
    return store.write(new LogRecord.Batch(persistenceId, List.of(records)), durability);
  }

  EventLog log(String persistenceId) {
    return store.afterWrites(persistenceId).join();
  }

  /** Opens all logs, including missing ones, and returns the damage found. */
  List<RepairReport> useAll() {
    store.findMissing().toCompletableFuture().join();
    store.persistenceIds().join().forEach(this::log);
    return store.repairReports();
  }

  void useAllAndClose() {
    useAll();
    close();
  }

  long highest(String persistenceId) {
    return log(persistenceId).view().highestSequenceNr();
  }

  /** All readable events, starting at a sequence number. */
  Map<Long, byte[]> read(String persistenceId, long from) {
    var found = new TreeMap<Long, byte[]>();
    var reader = new LogReader(log(persistenceId), from, Long.MAX_VALUE);
    try {
      boolean more = true;
      while (more) {
        more =
            reader.read(
                (header, body) -> {
                  var payload = new byte[header.payloadBytes()];
                  body.position(body.limit() - payload.length);
                  body.get(payload);
                  boolean isNew = found.put(header.sequenceNr(), payload) == null;
                  if (!isNew) {
                    throw new AssertionError(header.sequenceNr() + " was read twice");
                  }
                  return true;
                });
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return found;
  }

  void deleteTo(String persistenceId, long sequenceNr) {
    store.deleteTo(persistenceId, sequenceNr).join();
  }

  @Override
  public void close() {
    store.close();
    data.close();
  }
}
