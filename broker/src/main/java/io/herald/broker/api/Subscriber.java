package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.message.Headers;

/**
 * A consumer that is subscribed to a channel.
 *
 * @param messageTimeoutMillis time after which an unfinished message is requeued
 * @param hasOwnTimeout whether the client chose that time; otherwise, a channel's setting wins
 * @param isPolled whether the consumer polls with separate requests instead of keeping a connection
 * @param isDeadLetterDenied whether the consumer may not publish to the default dead-letter topic;
 *     if so, its messages are dead-lettered only if an admin has configured dead-lettering
 */
public record Subscriber(
    long id,
    ActorRef<ConnectionMessage> connection,
    ClientStats stats,
    long messageTimeoutMillis,
    Headers.Layout headers,
    HeaderFilter filter,
    boolean isPolled,
    boolean isDeadLetterDenied,
    boolean hasOwnTimeout) {
  /**
   * Maximum message bytes queued for a connection; delivery stops at this limit. For a connection
   * on another node, this is the minimum size of the send window, which can grow.
   */
  public static final int UNWRITTEN_BYTES_MAX = 256 << 10;

  /** The smaller limit on queued bytes that applies while the node is low on memory. */
  public static final int UNWRITTEN_BYTES_SHORT = 32 << 10;

  /** After writing this many bytes, a connection asks the channel for more messages. */
  public static final int WRITTEN_BYTES_PER_REPORT = UNWRITTEN_BYTES_SHORT / 2;

  /** Percentage of the messages to deliver; 0 = all. */
  public int sampleRate() {
    return stats.identity().sampleRate();
  }

  public boolean isLocal() {
    return connection.path().address().hasLocalScope();
  }

  public Subscriber with(ClientStats otherStats) {
    return with(connection, otherStats);
  }

  /** A copy that receives its messages through another actor. */
  public Subscriber at(ActorRef<ConnectionMessage> relay) {
    return with(relay, stats);
  }

  private Subscriber with(ActorRef<ConnectionMessage> to, ClientStats counts) {
    return new Subscriber(
        id,
        to,
        counts,
        messageTimeoutMillis,
        headers,
        filter,
        isPolled,
        isDeadLetterDenied,
        hasOwnTimeout);
  }
}
