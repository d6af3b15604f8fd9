package io.herald.broker.inspect;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.PartitionHistory;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.inspect.SearchMessages.SearchedRange;
import io.herald.broker.request.Cancellation;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/**
 * Searches a partition from its newest message to its oldest. Stores can only be read forward, so
 * it reads ranges that double in size, and keeps the last hits of each. Each instance runs once.
 *
 * <pre>
 *   start │. . . . . . .│──── 4 ────►│─ 3 ─►│2 ►│1 ►│ end
 *                     reached
 * </pre>
 */
final class BackwardSearch {
  private final SearchMessages search;
  private final MessageFilter.Matcher filter;
  private final PartitionHistory history;
  private final Cancellation cancellation;
  private final long start;
  private final List<StoredMessage> hits = new ArrayList<>();
  private long end;
  private long reached;
  private Optional<Instant> oldest = Optional.empty();
  private Optional<Instant> newest = Optional.empty();
  private long messages;
  private long bytes;
  private long hitBytes;

  BackwardSearch(
      SearchMessages search, PartitionHistory history, Cancellation cancellation, long start) {
    this.search = search;
    this.filter = search.filter().matcher();
    this.history = history;
    this.cancellation = cancellation;
    this.start = start;
  }

  /** Searches the offsets below {@code tail}, newest first. */
  CompletionStage<SearchFound> run(long tail) {
    CompletionStage<Long> last =
        search.toNanos() == Long.MAX_VALUE || search.limit() == 0
            ? CompletableFuture.completedFuture(tail)
            : history.firstFrom(search.toNanos() + 1);
    return last.thenCompose(
        offset -> {
          end = Math.max(start, Math.min(offset, tail));
          reached = end;
          return proceed(true);
        });
  }

  private CompletionStage<SearchFound> proceed(boolean isReadable) {
    boolean isEnough =
        hits.size() >= search.limit()
            || hitBytes >= SearchMessages.HIT_BYTES_MAX
            || bytes >= search.scanBytes();
    if (reached <= start || isEnough || !isReadable || cancellation.isCanceled()) {
      var range =
          new SearchedRange(reached, end, oldest, newest, messages, bytes, reached <= start);
      return CompletableFuture.completedFuture(new SearchFound(range, hits));
    }
    long size = Math.min(bytes, search.scanBytes() - bytes);
    Window window = new Window(Math.max(start, history.startBefore(reached, size)));
    CompletionStage<Boolean> read = history.scan(window.from, window).thenApply(done -> true);
    // If the archive fails after some messages have been searched, return the hits so far.
    // The request for the next page then reports the failure.
    return (messages == 0 ? read : NodeArchive.orElse(read, false))
        .thenCompose(
            isRead -> {
              if (isRead) {
                add(window);
              }
              return proceed(isRead);
            });
  }

  private void add(Window window) {
    reached = window.from;
    if (window.count > 0) {
      oldest = Optional.of(Instant.ofEpochSecond(0, window.firstNanos));
      newest = newest.or(() -> Optional.of(Instant.ofEpochSecond(0, window.lastNanos)));
    }
    if (window.hasDropped) {
      reached = MessageId.offset(window.kept.getLast().id());
      oldest = Optional.of(window.kept.getLast().storedAt());
    }
    hits.addAll(window.kept);
    hitBytes += window.keptBytes;
    messages += window.count;
    bytes += window.size;
  }

  /** Searches the messages from {@code from} up to the start of the range already searched. */
  private final class Window implements Predicate<MessageBatch> {
    private final long from;
    private final Deque<StoredMessage> kept = new ArrayDeque<>(); // newest first
    private long keptBytes;
    private boolean hasDropped;
    private long firstNanos;
    private long lastNanos;
    private long count;
    private long size;

    Window(long from) {
      this.from = from;
    }

    @Override
    public boolean test(MessageBatch batch) {
      int at = batch.from();
      long to = Math.min(batch.endOffset(), reached);
      for (long offset = batch.baseOffset(); offset < to; offset++) {
        int next = MessageFrame.next(batch.bytes(), at);
        long nanos = MessageFrame.timestampNanos(batch.bytes(), at);
        if (offset >= from && nanos <= search.toNanos()) {
          firstNanos = count == 0 ? nanos : firstNanos;
          lastNanos = nanos;
          count++;
          size += next - at;
          filter.select(batch, at, offset, search.bodyBytesMax()).ifPresent(this::keep);
        }
        at = next;
      }
      return to < reached && !cancellation.isCanceled();
    }

    private void keep(StoredMessage hit) {
      kept.addFirst(hit);
      keptBytes += hit.shownBytes();
      while (hits.size() + kept.size() > search.limit()
          || hitBytes + keptBytes - kept.getLast().shownBytes() >= SearchMessages.HIT_BYTES_MAX) {
        keptBytes -= kept.removeLast().shownBytes();
        hasDropped = true;
      }
    }
  }
}
