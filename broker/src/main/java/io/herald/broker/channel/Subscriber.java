package io.herald.broker.channel;

import akka.actor.typed.ActorRef;
import io.herald.broker.connection.ConnectionMessage;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.message.Headers;

/**
 * A connection that is subscribed to a channel.
 *
 * @param messageTimeoutMillis time after which an unfinished message is requeued
 * @param headers the form in which it receives headers
 * @param isPolled whether it has no connection, so that its messages are settled by requests
 * @param isDeadLetterDenied whether it lacks the permission to publish to the channel's default
 *     dead-letter topic, so that it causes dead letters only where an admin has configured them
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
  /** Bytes of messages that may wait to be written to a connection; then delivery stops. */
  public static final int UNWRITTEN_BYTES_MAX = 256 << 10;

  /** The same while the node is short of memory. */
  static final int UNWRITTEN_BYTES_SHORT = 32 << 10;

  /** After so many written bytes, a connection reports to the channel, which may have stopped. */
  public static final int WRITTEN_BYTES_PER_REPORT = UNWRITTEN_BYTES_SHORT / 2;

  /** Percentage of the messages to deliver; 0 = all. */
  int sampleRate() {
    return stats.identity().sampleRate();
  }

  /** Whether it is connected to this node. */
  boolean isLocal() {
    return connection.path().address().hasLocalScope();
  }

  Subscriber with(ClientStats otherStats) {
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
