package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.message.Headers;

/**
 * A consumer that is subscribed to a channel.
 *
 * @param messageTimeoutMillis time after which an unfinished message is requeued
 * @param headers the format in which the consumer receives headers
 * @param isPolled whether the consumer is a polling client, which has no connection and settles
 *     messages with separate requests
 * @param isDeadLetterDenied whether the consumer lacks permission to publish to the channel's
 *     default dead-letter topic; if so, its messages are dead-lettered only if an admin has
 *     configured dead-lettering
 */
public record Subscriber(
    long id,
    ActorRef<ConnectionMessage> connection,
    ClientStats stats,
    long messageTimeoutMillis,
    Headers.Layout headers,
    HeaderFilter filter,
    boolean isPolled,
    boolean isDeadLetterDenied) {
  /**
   * Maximum message bytes queued for a connection; delivery stops at this limit. For a connection
   * on another node, this is the minimum size of the send window, which can grow.
   */
  public static final int UNWRITTEN_BYTES_MAX = 256 << 10;

  /** The smaller limit on queued bytes that applies while the node is low on memory. */
  public static final int UNWRITTEN_BYTES_SHORT = 32 << 10;

  /**
   * A connection notifies the channel each time it has written this many bytes, because the channel
   * may have stopped delivering at the limit on queued bytes.
   */
  public static final int WRITTEN_BYTES_PER_REPORT = UNWRITTEN_BYTES_SHORT / 2;

  /** Percentage of the messages to deliver; 0 = all. */
  public int sampleRate() {
    return stats.identity().sampleRate();
  }

  /** Whether the consumer is connected to this node. */
  public boolean isLocal() {
    return connection.path().address().hasLocalScope();
  }

  public Subscriber with(ClientStats otherStats) {
    return new Subscriber(
        id,
        connection,
        otherStats,
        messageTimeoutMillis,
        headers,
        filter,
        isPolled,
        isDeadLetterDenied);
  }

  /** A copy that receives its messages through another actor. */
  public Subscriber at(ActorRef<ConnectionMessage> relay) {
    return new Subscriber(
        id, relay, stats, messageTimeoutMillis, headers, filter, isPolled, isDeadLetterDenied);
  }
}
