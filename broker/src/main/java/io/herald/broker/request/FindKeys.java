package io.herald.broker.request;

import io.herald.protocol.message.DedupKey;
import java.util.List;

/** Asks for the messages that have these deduplication keys. Since data format 10. */
public record FindKeys(List<DedupKey> keys) implements PartitionRequest, Retryable {
  /** In place of an ID, if it is not yet decided whether a message with the key is stored. */
  public static final long PENDING = -2;

  /** For each key: the ID of its first message, {@link #PENDING} or {@code MessageId.NONE}. */
  public record KeysFound(List<Long> ids) implements PartitionResult {}

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.findKeys(keys, replyTo);
  }
}
