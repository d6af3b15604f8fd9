package io.herald.broker.channel;

import io.herald.broker.history.ReadReply;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/**
 * Reads single messages again, from the partition's cache of recent batches or from the store.
 * Handles one round of offsets at a time. Runs in its {@link Channel}.
 */
final class MessageFetch {
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** Receives the result for each message of a round, through exactly one of three methods. */
  interface Taker {
    /** The message was read; its frame starts at {@code position}. */
    void take(long offset, MessageBatch batch, int position);

    /** The message is missing from the log. */
    void lost(long offset);

    /** The message cannot be read at the moment. */
    void unreadable(long offset);

    default void roundEnded() {} // the channel continues after each event anyway
  }

  private final ChannelContext context;
  private final Taker taker;

  private long[] offsets = new long[0];
  private int next;
  private boolean isBusy;
  private String missedIn; // the log in which the next message was missing; null = none

  MessageFetch(ChannelContext context, Taker taker) {
    this.context = context;
    this.taker = taker;
  }

  /** Whether a round is in progress, or the store failed recently. */
  boolean isBusy() {
    return isBusy;
  }

  /** Starts a round if there are messages to read. */
  void begin(long[] wanted) {
    if (wanted.length == 0) {
      return;
    }
    offsets = wanted;
    Arrays.sort(offsets); // adjacent messages are in the same batch
    next = 0;
    isBusy = true;
    ask();
  }

  private void ask() {
    if (next < offsets.length) {
      context.read(offsets[next], 0, this::onAnswer);
    } else {
      isBusy = false;
      taker.roundEnded();
    }
  }

  private void onAnswer(ReadReply reply) {
    if (reply instanceof ReadReply.Found found) {
      take(found.first());
      ask();
    } else if (reply instanceof ReadReply.Stored stored
        && !stored.persistenceId().equals(missedIn)) {
      context.when(
          context.history().readOne(stored, offsets[next]),
          (batch, failure) -> onFetched(stored, batch, failure));
    } else {
      lose();
    }
  }

  private void onFetched(ReadReply.Stored stored, Optional<MessageBatch> batch, Throwable failure) {
    if (failure != null) {
      context.log().error("{}: cannot read stored messages; retrying", context.spec(), failure);
      while (next < offsets.length) {
        taker.unreadable(offsets[next++]);
      }
      context.after(RETRY_AFTER, this::ask);
    } else if (batch.isPresent() && batch.get().contains(offsets[next])) {
      take(batch.get());
      ask();
    } else {
      missedIn = stored.persistenceId(); // another segment may have replaced this one meanwhile
      ask();
    }
  }

  private void lose() {
    missedIn = null;
    context.spec().logSkipped(context.log(), 1, offsets[next]);
    taker.lost(offsets[next++]);
    ask();
  }

  private void take(MessageBatch batch) {
    missedIn = null;
    long walked = batch.baseOffset();
    int position = batch.from();
    while (next < offsets.length && batch.contains(offsets[next])) {
      position = batch.skip(position, (int) (offsets[next] - walked));
      walked = offsets[next++];
      taker.take(walked, batch, position);
    }
  }
}
