package io.herald.broker.inspect;

import io.herald.broker.history.PartitionHistory;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongFunction;
import java.util.function.Predicate;

/**
 * Searches the retained messages of partitions; returns {@link SearchFound}. A dedicated thread
 * reads and searches one batch at a time.
 *
 * @param partition the partition index, or {@link PartitionRequest#ALL}
 * @param from start of the search; clamped to the oldest retained message
 * @param toNanos end of the search, in epoch nanoseconds
 * @param filter condition on the messages
 * @param limit maximum number of hits per partition; with 0, nothing is searched
 * @param scanBytes number of bytes to search per partition. A search may exceed this by one
 *     message. A newest-first search may exceed it by the distance between two offset index entries
 * @param bodyBytesMax number of bytes to return of each body
 * @param isNewestFirst whether to search from the end of the range toward its start
 */
public record SearchMessages(
    int partition,
    SeekTarget from,
    long toNanos,
    MessageFilter filter,
    int limit,
    long scanBytes,
    int bodyBytesMax,
    boolean isNewestFirst)
    implements MessageQuery {

  /** The range of one partition that was searched, and its hits in search order. */
  public record SearchFound(SearchedRange range, List<StoredMessage> hits)
      implements MessageQuery.Messages {
    @Override
    public boolean mayHaveMore() {
      return !range.isComplete();
    }

    @Override
    public long shownBytes() {
      return hits.stream().mapToLong(StoredMessage::heapBytes).sum();
    }
  }

  /**
   * The range of a partition that was searched. The times are empty if it has no messages.
   *
   * @param fromOffset first offset searched
   * @param nextOffset offset after the range, at which an oldest-first search continues
   * @param fromTime publish time of the first message searched
   * @param toTime publish time of the last message searched
   * @param messages number of messages searched
   * @param bytes size of these messages
   * @param isComplete whether the search has reached its end
   */
  public record SearchedRange(
      long fromOffset,
      long nextOffset,
      Optional<Instant> fromTime,
      Optional<Instant> toTime,
      long messages,
      long bytes,
      boolean isComplete) {}

  public static final int LIMIT_MAX = 1000;

  /** The search of a partition stops once its matching messages total this many bytes. */
  static final long HIT_BYTES_MAX = 256 * 1024;

  @Override
  public SearchMessages narrowed(int index, int messagesMax) {
    return new SearchMessages(
        index, from, toNanos, filter, messagesMax, scanBytes, bodyBytesMax, isNewestFirst);
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    access.when(run(access, replyTo.cancellation()), replyTo, replyTo::answer);
  }

  /** Starts the search in the partition's actor. It completes on another thread. */
  CompletionStage<SearchFound> run(PartitionAccess access, Cancellation cancellation) {
    long tail = access.tail();
    PartitionHistory history = access.history().withCompacted();
    return isNewestFirst
        ? start(access, history, from)
            .thenCompose(start -> new BackwardSearch(this, history, cancellation, start).run(tail))
        : scan(access, history, from, cancellation, start -> new HistorySearch(this, start))
            .thenApply(search -> search.found(tail));
  }

  /**
   * Passes batches to a visitor until it returns false. The visitor is built from the start offset.
   */
  static <V extends Predicate<MessageBatch>> CompletionStage<V> scan(
      PartitionAccess access,
      PartitionHistory history,
      SeekTarget from,
      Cancellation cancellation,
      LongFunction<V> visitor) {
    return start(access, history, from)
        .thenCompose(
            start -> {
              V made = visitor.apply(start);
              return history
                  .scan(start, batch -> !cancellation.isCanceled() && made.test(batch))
                  .thenApply(done -> made);
            });
  }

  private static CompletionStage<Long> start(
      PartitionAccess access, PartitionHistory history, SeekTarget from) {
    if (access.id().topic().isEphemeral()) {
      return CompletableFuture.failedStage(
          new BrokerException(Reason.INVALID, "topic: ephemeral topics have no retained messages"));
    }
    long tail = access.tail();
    long first = Math.min(history.firstOffset(), tail);
    return FindPosition.offset(from, history, access.id().index(), first, tail)
        .thenApply(found -> Math.max(first, Math.min(found, tail)));
  }

  /** Searches batches, oldest first, until it has found or read enough. Not thread-safe. */
  static final class HistorySearch implements Predicate<MessageBatch> {

    private final SearchMessages search;
    private final MessageFilter.Matcher filter;
    private final List<StoredMessage> hits = new ArrayList<>();
    private final long from;
    private long next;
    private long firstNanos;
    private long lastNanos;
    private long messages;
    private long bytes;
    private long hitBytes;
    private boolean isPastEnd;

    HistorySearch(SearchMessages search, long from) {
      this.search = search;
      this.filter = search.filter().matcher();
      this.from = from;
      this.next = from;
    }

    /** Searches a batch; returns false when the search is over. */
    @Override
    public boolean test(MessageBatch batch) {
      byte[] frames = batch.bytes();
      int at = batch.from();
      for (long offset = batch.baseOffset(); offset < batch.endOffset(); offset++) {
        int end = MessageFrame.next(frames, at);
        if (offset >= next && !examine(batch, offset, at, end)) {
          return false;
        }
        at = end;
      }
      return true;
    }

    private boolean examine(MessageBatch batch, long offset, int at, int end) {
      long nanos = MessageFrame.timestampNanos(batch.bytes(), at);
      if (nanos > search.toNanos()) {
        isPastEnd = true;
        return false;
      }
      if (isEnough()) {
        return false;
      }
      next = offset + 1;
      firstNanos = messages == 0 ? nanos : firstNanos;
      lastNanos = nanos;
      messages++;
      bytes += end - at;
      Optional<StoredMessage> hit = filter.select(batch, at, offset, search.bodyBytesMax());
      if (hit.isPresent()) {
        hits.add(hit.get());
        hitBytes += hit.get().shownBytes();
      }
      return true;
    }

    private boolean isEnough() {
      return hits.size() >= search.limit()
          || hitBytes >= HIT_BYTES_MAX
          || bytes >= search.scanBytes();
    }

    /** Builds the result; {@code tail} is the offset after the last stored message. */
    SearchFound found(long tail) {
      boolean isComplete = isPastEnd || !isEnough() || next >= tail;
      long to = isComplete && !isPastEnd ? Math.max(next, tail) : next;
      return new SearchFound(
          new SearchedRange(
              from, to, time(firstNanos), time(lastNanos), messages, bytes, isComplete),
          hits);
    }

    private Optional<Instant> time(long nanos) {
      return messages == 0 ? Optional.empty() : Optional.of(Instant.ofEpochSecond(0, nanos));
    }
  }
}
