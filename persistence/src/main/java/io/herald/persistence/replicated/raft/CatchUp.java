package io.herald.persistence.replicated.raft;

import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/**
 * Fetches the data that this node's logs are missing from another replica. Logs are append-only, so
 * each resumes from its own end. A log is replaced only if it is damaged or was purged and
 * rewritten.
 *
 * <p>Only committed data is fetched, so a catch-up can safely be interrupted at any time: the
 * replica converges through another catch-up or by replaying the Raft log from its previous
 * position.
 */
final class CatchUp {
  /** The number of log positions per request. */
  private static final int LOGS_PER_REQUEST = 256;

  /** Shorter than the time after which the other replica considers a catch-up abandoned. */
  private static final Duration PAUSE_MAX = Duration.ofSeconds(5);

  private final EmbeddedStore store;
  private final DiskSpace disk;
  private final Source source;
  private volatile long bytes;

  /** The other replica. */
  interface Source {
    /** See {@link StoreCopy#read(EmbeddedStore, List)}. */
    Page read(List<Position> positions) throws IOException;

    /** Fails unless the other replica can read the entire log. */
    void verify(String id) throws IOException;
  }

  CatchUp(EmbeddedStore store, Source source) {
    this.store = store;
    this.disk = DiskSpace.of(store);
    this.source = source;
  }

  /** The number of bytes fetched so far. Thread-safe. */
  long bytes() {
    return bytes;
  }

  /**
   * Brings logs up to date. No other changes may be applied to them meanwhile.
   *
   * @throws IOException if the other replica fails; local disk errors are thrown as unchecked
   *     exceptions
   */
  void fetch(List<String> unsorted) throws IOException {
    // Manifests sort before segments, and tell the compressor which segments are sealed.
    List<String> ids = unsorted.stream().sorted().toList();
    for (int first = 0; first < ids.size(); first += LOGS_PER_REQUEST) {
      List<Position> wanted = new ArrayList<>();
      for (String id : ids.subList(first, Math.min(ids.size(), first + LOGS_PER_REQUEST))) {
        Optional<Position> own = position(id);
        if (own.isPresent()) {
          wanted.add(own.get());
        } else {
          replace(id, 0);
        }
      }
      fetchFrom(wanted);
    }
  }

  /** Empty if the log is damaged. */
  private Optional<Position> position(String id) {
    try {
      return Optional.of(StoreCopy.position(store, id));
    } catch (IOException damaged) {
      return Optional.empty();
    }
  }

  private void fetchFrom(List<Position> wanted) throws IOException {
    while (!wanted.isEmpty()) {
      // Events arrive uncompressed, so outrunning the compressor could fill a large enough disk.
      store.compression().awaitBacklog(disk.freeBytes(), PAUSE_MAX);
      Page page = read(wanted);
      apply(page.changes());
      wanted.subList(0, page.progress().completed()).clear();
      page.progress().next().ifPresent(next -> wanted.set(0, next));
      if (page.progress().hasDiverged()) {
        Position diverged = wanted.remove(0);
        replace(diverged.persistenceId(), diverged.highest());
      }
    }
  }

  private Page read(List<Position> positions) throws IOException {
    Page page = source.read(positions);
    bytes = bytes() + page.changes().stream().mapToLong(ByteBuffer::remaining).sum();
    return page;
  }

  /** Logs are written in parallel. A snapshot is stored before the events it covers are deleted. */
  private void apply(List<ByteBuffer> changes) {
    Map<String, CompletableFuture<?>> last = new HashMap<>();
    for (ByteBuffer change : changes) {
      String id = StoreChange.persistenceId(change);
      CompletableFuture<?> before = last.getOrDefault(id, CompletableFuture.completedFuture(null));
      var unused =
          last.put(id, before.thenCompose(done -> store.apply(change).thenApply(any -> null)));
    }
    CompletableFuture.allOf(last.values().toArray(CompletableFuture<?>[]::new)).join();
  }

  /**
   * Replaces a log with the other replica's version. The log counts as damaged until the copy is
   * complete.
   *
   * @param highest the sequence number that the log is known to reach; 0 if unknown
   */
  void replace(String id, long highest) throws IOException {
    source.verify(id); // check before deleting: the damaged local log may be the best one left
    store.lacks(id, highest);
    store.replaceLog(id, new WholeLog(id)::next).join();
  }

  /** Streams an entire log as a sequence of changes. */
  private final class WholeLog {
    private final Queue<ByteBuffer> ready = new ArrayDeque<>();
    private Optional<Position> position; // empty at the end

    WholeLog(String id) {
      position = Optional.of(Position.empty(id));
    }

    /**
     * Returns null at the end. Throws unchecked exceptions, because an IOException would be
     * attributed to the local disk.
     */
    ByteBuffer next() {
      try {
        while (ready.isEmpty() && position.isPresent()) {
          Page page = read(List.of(position.get()));
          if (page.progress().hasDiverged()) {
            throw new IOException(position.get().persistenceId() + " was deleted in the meantime");
          }
          ready.addAll(page.changes());
          position = page.progress().next();
        }
        return ready.poll();
      } catch (IOException sourceFailed) {
        throw new UncheckedIOException(sourceFailed);
      }
    }
  }
}
