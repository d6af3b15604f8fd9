package io.herald.broker.inspect;

import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * A query for messages across many partitions. Each partition limits the size of its response, but
 * clients choose the number of partitions, so {@link #collect} queries only a few at a time.
 */
public interface MessageQuery extends PartitionRequest {
  /** Once the responses reach this total size, no further partitions are queried for messages. */
  long TOTAL_BYTES = 4 << 20;

  /** One partition's response. */
  interface Messages extends PartitionResult {
    /** Whether the partition may have messages after those in this response. */
    boolean mayHaveMore();

    /** The approximate size of the messages in this response. */
    long shownBytes();
  }

  /** The maximum number of messages from one partition. */
  int limit();

  /** The number of bytes to return of each body. */
  int bodyBytesMax();

  /** How many partitions to query at a time. Full bodies can be much larger than previews. */
  default int partitionsAtOnce() {
    return bodyBytesMax() == Integer.MAX_VALUE ? 2 : 8;
  }

  /** Copies this query with a new message limit and partition index, which may be {@link #ALL}. */
  MessageQuery narrowed(int index, int messagesMax);

  /**
   * Asks all partitions whether they have messages, and then fetches from those that do, a few at a
   * time. After {@link #TOTAL_BYTES}, the remaining partitions report only where to continue.
   *
   * @param asking sends a request and returns the responses by partition
   */
  default <A extends Messages> CompletionStage<SortedMap<Integer, A>> collect(
      Function<MessageQuery, CompletionStage<SortedMap<Integer, A>>> asking) {
    if (partition() != ALL) {
      return asking.apply(this);
    }
    return asking
        .apply(narrowed(ALL, 0))
        .thenCompose(
            empty -> {
              List<Integer> wanted =
                  empty.keySet().stream().filter(index -> empty.get(index).mayHaveMore()).toList();
              return fill(new TreeMap<>(empty), wanted, asking);
            });
  }

  private <A extends Messages> CompletionStage<SortedMap<Integer, A>> fill(
      SortedMap<Integer, A> answers,
      List<Integer> wanted,
      Function<MessageQuery, CompletionStage<SortedMap<Integer, A>>> asking) {
    long bytes = answers.values().stream().mapToLong(Messages::shownBytes).sum();
    if (wanted.isEmpty() || bytes >= TOTAL_BYTES) {
      return CompletableFuture.completedFuture(answers);
    }
    int count = Math.min(wanted.size(), partitionsAtOnce());
    CompletionStage<SortedMap<Integer, A>> all = CompletableFuture.completedFuture(answers);
    for (int index : wanted.subList(0, count)) {
      all =
          all.thenCombine(
              asking.apply(narrowed(index, limit())),
              (known, more) -> {
                known.putAll(more);
                return known;
              });
    }
    return all.thenCompose(known -> fill(known, wanted.subList(count, wanted.size()), asking));
  }
}
