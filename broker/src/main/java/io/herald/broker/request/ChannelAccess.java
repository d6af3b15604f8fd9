package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.connection.Subscription.Settlement;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.stats.ClientStats;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.timeline.TimelineEntry;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Gives a request access to a channel in one partition. It may only be used in the channel's actor.
 */
public interface ChannelAccess {
  /** The state of every message; read-only here. */
  ChannelLedger ledger();

  /** The number of messages that wait for a consumer. */
  long depth();

  /** The number of messages that are deferred and not due yet. */
  long deferred();

  long startOffset();

  /** The first offset that the channel may not read. */
  long readableTo();

  /** Counts the messages between offsets. */
  Restores restores();

  /** Unread messages that are known to be deferred. The log may contain more of them. */
  List<DeferredSpan> unreadDeferred();

  /** Unread messages, without those known to be deferred or for other channels. */
  OffsetRanges unreadReady();

  /** The clients that consume from the channel, by the id of their connection. */
  Map<Long, ClientStats> clients();

  /** Passes on the recorded events of a message, oldest first. Empty if it was not traced. */
  void timeline(long offset, Consumer<List<TimelineEntry>> then);

  /** Passes on the stored cursor, after all writes that are in progress. */
  void stored(Consumer<StoredCursor> then);

  /** Stops or resumes delivery; {@code done} runs when that is stored. */
  void pause(boolean paused, Consumer<StatusReply<Done>> done);

  /** Drops all readable messages below {@code upTo}; {@code done} runs when that is stored. */
  void empty(long upTo, Consumer<StatusReply<Done>> done);

  /**
   * Removes a deferred message from the channel.
   *
   * @param dueMillis original due time, in milliseconds since 1970; 0 = not deferred, or for
   *     another channel
   * @param done receives whether the message was cancelled, after that is stored
   */
  void cancel(
      long offset, long dueMillis, Consumer<Boolean> done, Consumer<BrokerException> refused);

  /**
   * Finishes messages that are not in flight.
   *
   * @param done runs when that is stored; messages in flight are not dropped
   */
  void drop(List<Long> offsets, Runnable done, Consumer<BrokerException> refused);

  /**
   * Settles a message.
   *
   * @param holder the client, which has no connection
   * @param kind and argument as in {@link Settlement}
   * @return false if that client does not hold it
   */
  boolean settle(long holder, byte kind, long offset, long argument);

  /**
   * Moves the channel to another offset.
   *
   * @param sought receives the effect, after it is stored
   */
  void seek(long offset, Consumer<Sought> sought, Consumer<BrokerException> refused);
}
