package io.herald.client;

import io.herald.protocol.message.Timestamps;
import java.util.ArrayDeque;

/**
 * The messages of one topic that a {@link Producer} has queued for a broker, and the rules that
 * divide them into batches. Guarded by the producer's lock.
 */
final class TopicQueue {
  /**
   * The limit on unconfirmed batches per topic. Beyond it, messages wait until they fill a batch.
   */
  private static final int UNANSWERED_MAX = 2;

  /**
   * The number of threads waiting for one batch's OK at which later senders also wait for it. They
   * then resume together and their next messages fit into one batch, which reduces the work of both
   * client and broker by a third.
   */
  private static final int TOGETHER = 8;

  final String topic;
  final ArrayDeque<Pending> waiting = new ArrayDeque<>();
  int unanswered;
  boolean isReady;
  private int bytes;
  private int newestSize; // messages in the most recent batch
  private int released; // the first waiting messages, which must not be delayed
  private String lastKey = ""; // the partition key of the message that was added last

  /**
   * The last waiting message whose partition key differs from its predecessor's, or null. The
   * batches before it cannot grow, so nothing is gained by delaying them.
   */
  private Pending keyChange;

  TopicQueue(String topic) {
    this.topic = topic;
  }

  void add(Pending message) {
    if (!message.publication.partitionKey().equals(lastKey)) {
      lastKey = message.publication.partitionKey();
      keyChange = message;
    }
    waiting.add(message);
    bytes += message.bytes();
  }

  /** Lets the messages that are waiting now be sent, however many batches are unconfirmed. */
  void release() {
    released = waiting.size();
  }

  boolean maySend(int batchBytesMax) {
    Pending first = waiting.peek();
    if (first == null) {
      return false;
    }
    int most = first.isAwaited && newestSize >= TOGETHER ? 1 : UNANSWERED_MAX;
    return unanswered < most
        || bytes >= batchBytesMax
        || released > 0
        || first.isAlone()
        || keyChange != null;
  }

  /** Removes the first messages, at least one, and counts their batch as unanswered. */
  Batch nextBatch(int batchBytesMax) {
    Pending first = waiting.element();
    Batch batch = new Batch(this);
    Pending message = first;
    int timestampRuns = 0;
    long nextNanos = 0;
    do {
      batch.messages.add(waiting.remove());
      batch.bytes += message.bytes();
      long nanos = message.publication.timestampNanos();
      timestampRuns += nanos > 0 && nanos != nextNanos ? 1 : 0;
      nextNanos = nanos + 1;
      message = waiting.peek();
    } while (message != null
        && first.goesWith(message)
        && timestampRuns < Timestamps.RUNS_PER_COMMAND
        && batch.bytes + message.bytes() <= batchBytesMax);
    bytes -= batch.bytes;
    keyChange = keyChange == first ? null : keyChange;
    newestSize = batch.messages.size();
    released = Math.max(0, released - newestSize);
    unanswered++;
    return batch;
  }

  /** Accounts for {@code goneBytes} of messages that were removed because they had expired. */
  void expired(int goneBytes, long now) {
    if (keyChange != null && keyChange.isExpired(now)) {
      keyChange = null;
    }
    bytes -= goneBytes;
    released = Math.min(released, waiting.size());
  }
}
