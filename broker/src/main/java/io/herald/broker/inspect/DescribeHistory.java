package io.herald.broker.inspect;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.protocol.message.MessageId;
import java.time.Instant;
import java.util.Optional;

/** Queries the offsets and times of the retained messages; returns {@link HistoryRange}. */
public record DescribeHistory() implements PartitionRequest, Retryable {

  /**
   * The range of a partition's retained messages.
   *
   * @param firstOffset offset of the oldest message; the end offset if there is none
   * @param endOffset offset after the newest message
   * @param firstPublishedAt when the oldest message was published; empty if unknown
   * @param lastPublishedAt when the newest message was published; empty if unknown
   */
  public record HistoryRange(
      long firstOffset,
      long endOffset,
      @JsonInclude(NON_ABSENT) Optional<Instant> firstPublishedAt,
      @JsonInclude(NON_ABSENT) Optional<Instant> lastPublishedAt)
      implements PartitionResult {}

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    long first = partition.firstOffset();
    long tail = partition.tail();
    long[] ends = first < tail ? new long[] {first, tail - 1} : new long[0];
    new MessageReader(partition, ends, 0, Long.MAX_VALUE)
        .toleratingOutage()
        .read(
            replyTo,
            read ->
                replyTo.answer(
                    new HistoryRange(first, tail, time(read, first), time(read, tail - 1))));
  }

  /** The publish time of a message; empty if it cannot be read. */
  private static Optional<Instant> time(MessageReader.MessagesRead read, long offset) {
    return read.messages().stream()
        .filter(message -> MessageId.offset(message.id()) == offset)
        .map(StoredMessage::storedAt)
        .findFirst();
  }
}
