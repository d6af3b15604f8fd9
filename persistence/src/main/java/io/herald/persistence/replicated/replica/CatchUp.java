package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.file.IoCallable;
import io.herald.persistence.journal.CopyTarget;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.FileOffer;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Brings this node's logs up to date by fetching data from another replica. Logs are append-only,
 * so fetching resumes at the end of each local log. A log is replaced only if it is damaged or was
 * purged and rewritten.
 *
 * <p>Only committed data is fetched, so a catch-up can safely be interrupted at any time: the
 * replica converges through another catch-up or by replaying the Raft log from its previous
 * position.
 */
final class CatchUp {
  private static final int LOGS_PER_REQUEST = 256;

  private final EmbeddedStore store;
  private final DiskSpace disk;
  private final Source source;
  private volatile long bytes;
  private volatile long originalBytes;
  private String withoutFiles = ""; // the ID of a log to fetch as events, not as compressed files

  /** The other replica. */
  interface Source {
    /** See {@link StoreCopy#read(EmbeddedStore, List, boolean, int)}. */
    Page read(List<Position> positions, boolean takesFiles) throws IOException;

    /** See {@link StoreCopy#readFile}. */
    ByteBuffer readFile(FileOffer file, long offset) throws IOException;

    /** Fails unless the other replica can read the entire log. */
    void verify(String id) throws IOException;

    /** Called with the size of each response. Blocks to limit the rate. */
    default void throttle(long bytes) throws IOException {}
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

  /** Like {@link #bytes}, but counts compressed files with their original size. */
  long originalBytes() {
    return originalBytes;
  }

  /**
   * Brings logs up to date. No other changes may be applied to them meanwhile.
   *
   * @throws IOException if either replica fails; some failures throw unchecked exceptions instead
   */
  void fetch(List<String> unsorted) throws IOException {
    // Sort so that manifests are fetched before segments: the compressor needs a manifest to
    // know which segments are sealed.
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

  /** The position at which the local log ends; empty if the log is damaged. */
  private Optional<Position> position(String id) {
    try {
      return Optional.of(StoreCopy.position(store, id));
    } catch (IOException damaged) {
      return Optional.empty();
    }
  }

  private void fetchFrom(List<Position> wanted) throws IOException {
    while (!wanted.isEmpty()) {
      // Wait for the compressor. Events arrive uncompressed, and could otherwise fill a disk
      // that has enough space for the compressed data.
      store.compression().awaitBacklog(disk.freeBytes(), Timeouts.CATCH_UP_PAUSE);
      Page page = read(wanted);
      apply(page.changes());
      wanted.subList(0, page.progress().completed()).clear();
      Optional<Position> next = page.progress().next();
      if (next.isPresent()) {
        String id = next.get().persistenceId();
        wanted.set(0, fetchFile(page, () -> CopyTarget.of(store, id)).orElse(next.get()));
      }
      if (page.progress().hasDiverged()) {
        Position diverged = wanted.remove(0);
        replace(diverged.persistenceId(), diverged.highest());
      }
    }
  }

  private Page read(List<Position> positions) throws IOException {
    // If a log's compressed file was unusable, request its individual events instead. The other
    // replica then either sends them or reports that its log is damaged.
    Page page =
        positions.get(0).persistenceId().equals(withoutFiles)
            ? source.read(positions.subList(0, 1), false)
            : source.read(positions, CopyTarget.takesFiles());
    long size = page.changes().stream().mapToLong(ByteBuffer::remaining).sum();
    fetched(size, size);
    return page;
  }

  private void fetched(long size, long originalSize) throws IOException {
    bytes = bytes() + size;
    originalBytes = originalBytes() + originalSize;
    source.throttle(size);
  }

  /**
   * If the other replica offers a whole compressed file instead of individual events, fetches it.
   * Returns the log position after the file; empty if no file was added.
   */
  private Optional<Position> fetchFile(Page page, Supplier<CopyTarget> target) throws IOException {
    if (page.progress().file().isEmpty()) {
      return Optional.empty();
    }
    FileOffer file = page.progress().file().get();
    long before = originalBytes;
    if (target.get().add(file, offset -> unchecked(() -> readFile(file, offset)))) {
      return Optional.of(file.end());
    }
    originalBytes = before;
    withoutFiles = file.end().persistenceId();
    return Optional.empty();
  }

  private ByteBuffer readFile(FileOffer file, long offset) throws IOException {
    ByteBuffer part = source.readFile(file, offset);
    fetched(part.remaining(), part.remaining() * file.originalBytes() / file.bytes());
    return part;
  }

  /**
   * Applies the changes of different logs in parallel, and those of one log in order, so that a
   * snapshot is stored before the events that it covers are deleted.
   */
  private void apply(List<ByteBuffer> changes) {
    Map<String, CompletableFuture<?>> last = new HashMap<>();
    for (ByteBuffer change : changes) {
      String id = StoreChange.persistenceId(change);
      CompletableFuture<?> before = last.getOrDefault(id, CompletableFuture.completedFuture(null));
      var unused =
          last.put(id, before.thenCompose(done -> store.apply(change).thenApply(any -> null)));
    }
    NodeRuntime.current()
        .await(CompletableFuture.allOf(last.values().toArray(CompletableFuture<?>[]::new)));
  }

  /**
   * Replaces a log with the other replica's version. The log counts as damaged until the copy is
   * complete.
   *
   * @param highest the sequence number that the log is known to reach; 0 if unknown
   */
  void replace(String id, long highest) throws IOException {
    source.verify(id); // check before deleting: the damaged local log may be the best one left
    store.markIncomplete(id, highest);
    NodeRuntime.current().await(store.replaceLog(id, target -> fill(id, target)));
  }

  private void fill(String id, CopyTarget target) throws IOException {
    Optional<Position> position = Optional.of(Position.empty(id));
    while (position.isPresent()) {
      List<Position> wanted = List.of(position.get());
      Page page = unchecked(() -> read(wanted));
      if (page.progress().hasDiverged()) {
        throw new UncheckedIOException(new IOException(id + " was deleted in the meantime"));
      }
      for (ByteBuffer change : page.changes()) {
        target.apply(change);
      }
      position = fetchFile(page, () -> target).or(page.progress()::next);
    }
  }

  /** Calls the other replica, and wraps any IOException so it is not blamed on the local disk. */
  private static <T> T unchecked(IoCallable<T> call) {
    try {
      return call.run();
    } catch (IOException sourceFailed) {
      throw new UncheckedIOException(sourceFailed.getMessage(), sourceFailed);
    }
  }
}
