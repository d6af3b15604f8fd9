package io.herald.broker.inspect;

import io.herald.broker.request.PartitionAnswer;
import io.herald.broker.request.PartitionRequest;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * A request for messages of many partitions. Each partition limits its answer, but a client chooses
 * how many partitions there are. So {@link #collect} asks a few at a time.
 */
public interface MessageQuery extends PartitionRequest {
  /** When the answers have this size together, no further partitions are asked for messages. */
  long TOTAL_BYTES = 4 << 20;

  /** One partition's answer. */
  interface Messages extends PartitionAnswer {
    /** Whether the partition may have messages behind those in this answer. */
    boolean mayHaveMore();

    /** The approximate size of the messages in this answer. */
    long shownBytes();
  }

  /** The maximum number of messages from one partition. */
  int limit();

  /** The number of bytes to return of each body. */
  int bodyBytesMax();

  /** The same request for another partition, or {@link #ALL}, and with another limit. */
  MessageQuery narrowed(int index, int messagesMax);

  /**
   * Asks all partitions where they are, without messages, and then those that have some. The first
   * answer stays for a partition whose messages do not fit; it says where to continue.
   *
   * @param asking sends a request, and returns the answers by partition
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
    // An answer with whole bodies can be much larger than one with previews.
    int count = Math.min(wanted.size(), bodyBytesMax() == Integer.MAX_VALUE ? 2 : 8);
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
