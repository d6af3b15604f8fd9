package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.RateBudget;
import io.herald.broker.delivery.RateLoan;
import io.herald.broker.delivery.Seek;
import io.herald.broker.stats.ClientStats;
import io.herald.persistence.cursor.CursorState.Seeks;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.timeline.TimelineEntry;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Gives a request access to a channel in one partition. Use it only in the channel's actor. */
public interface ChannelAccess {
  /** The state of every message; read-only here. */
  ChannelLedger ledger();

  /** The number of messages waiting for a consumer. */
  long depth();

  /** The number of messages that are deferred and not due yet. */
  long deferred();

  long startOffset();

  Seeks seeks();

  /** The first offset that the channel may not read. */
  long readableTo();

  /** The gaps in the offsets that were left when the topic was restored from a backup. */
  Restores restores();

  /** Unread messages that are known to be deferred. The log may contain more of them. */
  List<DeferredSpan> unreadDeferred();

  /**
   * Runs {@code then} once a channel that has just started knows its deferred messages, or soon.
   */
  void whenCounted(Runnable then);

  /** Unread messages, except those known to be canceled, deferred or meant for other channels. */
  OffsetRanges unreadReady();

  /** The messages, read or unread, that are known to be for other channels. */
  OffsetRanges foreign();

  /** The offsets of the latest messages that a client has probably discarded, ascending. */
  long[] gaveUp();

  /** The channel's consumers, by connection ID. */
  Map<Long, ClientStats> clients();

  /** Whether the channel has consumers, and each of them has a header filter. */
  boolean hasOnlyFilteredConsumers();

  /** Calls back with a message's delivery history, oldest first; empty if it was not traced. */
  void timeline(long offset, Consumer<List<TimelineEntry>> then);

  /** Calls back with the stored cursor once all pending writes have completed. */
  void stored(Consumer<StoredCursor> then);

  /**
   * Drops all messages, including those below {@code heldTo} that a paused topic has not released
   * yet. {@code done} runs once the change is persisted.
   */
  void empty(long heldTo, Consumer<StatusReply<Done>> done);

  /**
   * Drops only the messages in {@code [from, to)}, which a paused topic has not released yet.
   * {@code done} runs once the change is persisted.
   */
  void dropHeld(long from, long to, Consumer<StatusReply<Done>> done);

  /**
   * Removes a deferred message from the channel.
   *
   * @param dueMillis original due time, in milliseconds since the epoch; 0 if the message was not
   *     deferred or is addressed to another channel
   * @param done receives whether the message was canceled, once the change is persisted
   */
  void cancel(
      long offset, long dueMillis, Consumer<Boolean> done, Consumer<BrokerException> rejected);

  /**
   * Finishes dead letters that have been redriven, except those in flight. {@code done} runs once
   * the change is persisted.
   */
  void drop(List<Long> offsets, Runnable done, Consumer<BrokerException> rejected);

  /**
   * Retries or dead-letters failed messages that are blocking their keys in an ordered channel.
   * {@code done} runs once the change and the dead letters are persisted.
   */
  void unblock(
      List<Long> offsets, boolean isRetry, Runnable done, Consumer<BrokerException> rejected);

  /** Serves a partition's request for a part of the channel's rate limits. */
  RateBudget.Tokens lend(int borrower, RateLoan.Request request);

  /**
   * Finishes, requeues or touches a message for a client that polls over HTTP.
   *
   * @param kind a constant of {@link Settlement}
   * @return false if the message is not in flight to the client with the token {@code consumer}
   */
  boolean settle(long consumer, byte kind, long offset, long argument);

  /**
   * Reports that in-flight messages have failed.
   *
   * @param done receives the offsets of the affected messages. If the request dead-letters them, it
   *     runs only after the dead letters are stored
   */
  void fail(FailMessages request, Consumer<List<Long>> done, Consumer<BrokerException> rejected);

  /** Moves the channel to another offset; {@code sought} runs once that is persisted. */
  void seek(Seek seek, Consumer<SeekResult> sought, Consumer<BrokerException> rejected);
}
