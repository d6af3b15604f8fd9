package io.herald.broker.inspect;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.broker.request.Asker;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAnswer;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Repeatable;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Asks which offsets and times the history covers; answered with {@link HistoryRange}. */
public record DescribeHistory() implements PartitionRequest, Repeatable {

  /**
   * The history of a partition.
   *
   * @param firstOffset of the oldest message; the end offset if there is none
   * @param endOffset after the newest message
   * @param firstPublishedAt when the oldest was published; empty if unknown
   * @param lastPublishedAt when the newest was published; empty if unknown
   */
  public record HistoryRange(
      long firstOffset,
      long endOffset,
      @JsonInclude(NON_ABSENT) Optional<Instant> firstPublishedAt,
      @JsonInclude(NON_ABSENT) Optional<Instant> lastPublishedAt)
      implements PartitionAnswer {}

  @Override
  public void handle(PartitionAccess partition, Asker asker) {
    long first = partition.firstOffset();
    long tail = partition.tail();
    long[] ends = first < tail ? new long[] {first, tail - 1} : new long[0];
    new MessageReader(partition, ends, 0, Long.MAX_VALUE)
        .read(
            asker,
            read -> asker.answer(new HistoryRange(first, tail, time(read, 0), time(read, 1))));
  }

  /** The time of a message; empty if it cannot be read. */
  private static Optional<Instant> time(MessageReader.MessagesRead read, int index) {
    List<StoredMessage> messages = read.messages();
    return messages.size() < 2 ? Optional.empty() : Optional.of(messages.get(index).publishedAt());
  }
}
