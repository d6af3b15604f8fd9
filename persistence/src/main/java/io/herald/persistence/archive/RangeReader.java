package io.herald.persistence.archive;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.journal.LogBundleReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Reads one archive object with ranged requests. Ranges fetched on demand are small enough to fit
 * in the memory that the caller has already reserved for reading. Read-ahead is charged to a
 * budget, and never exceeds the amount read so far, so reading a single event downloads little.
 *
 * <p>One thread reads at a time. Any thread may close the reader, which does not block.
 */
final class RangeReader implements LogBundleReader.Bytes, AutoCloseable {
  /** The bytes at the end of an object, fetched in one request: usually enough for its indexes. */
  private static final int TAIL_BYTES = 48 << 10;

  /**
   * Sequential reads skip frame headers, so a forward skip up to this size counts as sequential.
   */
  private static final int GAP_BYTES_MAX = 4 << 10;

  private static final int FIRST_BYTES = 64 << 10;
  private static final int NEEDED_BYTES_MAX = 256 << 10;

  /** Just under 1 MiB, so that two read-ahead buffers fit a 2 MiB GC region. */
  private static final int AHEAD_RANGE_BYTES = 1000 << 10;

  private static final int AHEAD_BYTES_MAX = 4 * AHEAD_RANGE_BYTES;

  private final Shared shared;
  private final String key;
  private final long size;
  private final Deque<Range> ranges = new ArrayDeque<>(); // contiguous; guarded by this
  private long start; // where the current sequential read began
  private boolean isClosed;

  /**
   * What all readers of an archive share.
   *
   * @param ahead the threads for read-ahead
   * @param budget the budget for reads from the store
   * @param aheadBudget the part of it that read-ahead may use, so that other reads can start
   */
  record Shared(
      ObjectStore store,
      Workers ahead,
      IndexCache indexes,
      HeapBudget budget,
      HeapBudget aheadBudget) {
    static Shared of(ObjectStore store, Duration timeout, HeapBudget budget) {
      return new Shared(
          store,
          new Workers("herald-archive-read-ahead", 8, timeout),
          new IndexCache(HeapBudget.CACHE),
          budget,
          new HeapBudget("archive read-ahead", budget.bytesMax() / 4));
    }

    private boolean tryTake(int bytes) {
      if (budget.hasWaiters() || !aheadBudget.tryTake(bytes)) {
        return false;
      }
      boolean isTaken = budget.tryTake(bytes);
      aheadBudget.add(isTaken ? 0 : -bytes);
      return isTaken;
    }

    private void release(int bytes) {
      aheadBudget.add(-bytes);
      budget.add(-bytes);
    }
  }

  private record Range(
      long position, int bytes, boolean isAhead, CompletableFuture<byte[]> content) {
    long end() {
      return position + bytes;
    }
  }

  RangeReader(Shared shared, String key, long size) {
    this.shared = shared;
    this.key = key;
    this.size = size;
  }

  @Override
  public long size() {
    return size;
  }

  @Override
  public void readIndex(ByteBuffer target, long position) throws IOException {
    long tailAt = Math.max(0, size - TAIL_BYTES);
    IndexCache.Range range =
        position >= tailAt
            ? new IndexCache.Range(key, size, tailAt, (int) (size - tailAt))
            : new IndexCache.Range(key, size, position, target.remaining());
    byte[] content = shared.indexes().get(range);
    if (content == null) {
      content = shared.store().get(key, size, range.position(), range.bytes());
      shared.indexes().put(range, content);
    }
    target.put(content, (int) (position - range.position()), target.remaining());
  }

  @Override
  public void read(ByteBuffer target, long position) throws IOException {
    for (long at = position; target.hasRemaining(); ) {
      Range range = rangeAt(at, target.remaining());
      if (!range.isAhead() && !range.content().isDone()) {
        range.content().complete(shared.store().get(key, size, range.position(), range.bytes()));
      }
      int count = (int) Math.min(target.remaining(), range.end() - at);
      target.put(Workers.await(range.content()), (int) (at - range.position()), count);
      at += count;
    }
  }

  /** Returns the range that contains a position, and advances the read-ahead window. */
  private synchronized Range rangeAt(long position, int wanted) throws IOException {
    if (isClosed) {
      throw new IOException("the read was canceled");
    }
    if (ranges.isEmpty()
        || position < ranges.getFirst().position()
        || position > endOfRanges() + GAP_BYTES_MAX) {
      drop(range -> true);
      start = position;
    }
    long consumed = position - start;
    long at = ranges.isEmpty() ? position : endOfRanges();
    if (position >= at) {
      long bytes = Math.min(NEEDED_BYTES_MAX, Math.max(FIRST_BYTES, Math.max(wanted, consumed)));
      int inObject = (int) Math.min(position - at + bytes, size - at);
      ranges.add(new Range(at, inObject, false, new CompletableFuture<>()));
    }
    drop(range -> range.end() < position - LogBundleReader.REREAD_BYTES);
    if (consumed >= NEEDED_BYTES_MAX) {
      readAhead(position + Math.min(consumed, AHEAD_BYTES_MAX), consumed);
    }
    return ranges.stream().filter(range -> position < range.end()).findFirst().orElseThrow();
  }

  private long endOfRanges() {
    return ranges.getLast().end();
  }

  private void readAhead(long until, long consumed) {
    while (endOfRanges() < Math.min(size, until)) {
      long at = endOfRanges();
      int bytes = (int) Math.min(Math.min(AHEAD_RANGE_BYTES, consumed), size - at);
      if (!shared.tryTake(bytes)) {
        return;
      }
      var content = shared.ahead().submit(() -> shared.store().get(key, size, at, bytes));
      ranges.add(new Range(at, bytes, true, content));
    }
  }

  /** Drops ranges from the start for as long as they match. */
  private void drop(Predicate<Range> isUnwanted) {
    while (!ranges.isEmpty() && isUnwanted.test(ranges.getFirst())) {
      Range range = ranges.removeFirst();
      if (range.isAhead()) {
        range.content().cancel(false);
        shared.release(range.bytes());
      }
    }
  }

  synchronized boolean isClosed() {
    return isClosed;
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    drop(range -> true);
  }
}
