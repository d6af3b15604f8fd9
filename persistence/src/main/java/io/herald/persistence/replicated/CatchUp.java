package io.herald.persistence.replicated;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/**
 * Fetches from another replica what this node's logs lack. Logs only grow, so each one is continued
 * from its own end. Only a log that is damaged, or was purged and written again, is replaced.
 *
 * <p>Everything that is fetched has been committed. So a catch-up may be interrupted at any moment:
 * the replica converges by another catch-up, or by applying the Raft log from where it was before.
 */
final class CatchUp {
  /** The positions of so many logs are sent with one request. */
  private static final int LOGS_PER_REQUEST = 256;

  private final EmbeddedStore store;
  private final Source source;
  private volatile long bytes;

  /** The other replica. */
  interface Source {
    /** See {@link StoreCopy#read(EmbeddedStore, List)}. */
    Page read(List<Position> positions) throws IOException;

    /** Fails unless the other replica can read all of a log. */
    void verify(String id) throws IOException;
  }

  CatchUp(EmbeddedStore store, Source source) {
    this.store = store;
    this.source = source;
  }

  /** The number of bytes fetched so far; for any thread. */
  long bytes() {
    return bytes;
  }

  /**
   * Brings logs up to date. No other changes may be applied to them meanwhile.
   *
   * @throws IOException if the other replica fails; failures of this node's disk are unchecked
   */
  void fetch(List<String> ids) throws IOException {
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
   * Replaces a log with that of the other replica. It counts as damaged until that is complete.
   *
   * @param highest the sequence number that the log is known to reach; 0 if unknown
   */
  void replace(String id, long highest) throws IOException {
    source.verify(id); // before anything is deleted: what is left here may be the best replica
    store.lacks(id, highest);
    store.renew(id, new WholeLog(id)::next).join();
  }

  /** The changes that create a log. */
  private final class WholeLog {
    private final Queue<ByteBuffer> ready = new ArrayDeque<>();
    private Optional<Position> position; // empty at the end

    WholeLog(String id) {
      position = Optional.of(Position.empty(id));
    }

    /** Null at the end. Fails unchecked, because an IOException would blame this node's disk. */
    ByteBuffer next() {
      try {
        while (ready.isEmpty() && position.isPresent()) {
          Page page = read(List.of(position.get()));
          if (page.progress().hasDiverged()) {
            throw new IOException(position.get().persistenceId() + " was deleted meanwhile");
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
