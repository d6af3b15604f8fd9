package io.herald.broker.channel;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.api.ChannelProtocol.ReadableTo;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.RateBudget;
import io.herald.broker.delivery.RateLoan;
import io.herald.broker.delivery.Seek;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.StoredCursor;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.Discards;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.protocol.message.MessageId;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Serves the administrative requests of a {@link Channel}, in its actor. */
record ChannelRequests(
    ChannelContext context,
    ChannelLedger ledger,
    ChannelCursor cursor,
    Delivery delivery,
    DeadLetterPublisher deadLetters,
    TimelineRecorder timeline,
    Runnable afterSeek)
    implements ChannelAccess {
  private static final String SEEKING = "the channel is being moved to another offset; try again";
  private static final String CANNOT_AWAIT =
      "the channel is stopping or has too many pending dead letters; try again";

  /**
   * Runs {@code store} once the partition retains the messages from an offset on, which an
   * administrator is discarding. No progress is stored until then, or retention could delete them.
   */
  void keepDiscarded(long from, Runnable store) {
    if (from >= delivery.batches.readableTo() || context.spec().partition().topic().isEphemeral()) {
      store.run();
    } else {
      cursor.suspend();
      context.keepDiscarded(from, () -> cursor.resume(ledger, store));
    }
  }

  @Override
  public Restores restores() {
    return context.spec().restores();
  }

  @Override
  public long startOffset() {
    return context.spec().startOffset();
  }

  @Override
  public CursorState.Seeks seeks() {
    return cursor.seeks();
  }

  @Override
  public void stored(Consumer<StoredCursor> then) {
    cursor.stored(ledger, then);
  }

  @Override
  public void timeline(long offset, Consumer<List<TimelineEntry>> then) {
    timeline.timeline(offset, then);
  }

  @Override
  public long depth() {
    return delivery.depth();
  }

  @Override
  public long deferred() {
    return delivery.deferred();
  }

  @Override
  public long readableTo() {
    return delivery.batches.readableTo();
  }

  @Override
  public List<DeferredSpan> unreadDeferred() {
    return delivery.batches.unreadDeferrals();
  }

  @Override
  public void whenCounted(Runnable then) {
    delivery.deferredScan.whenCounted(then);
  }

  @Override
  public OffsetRanges unreadReady() {
    return delivery.batches.unreadReady();
  }

  @Override
  public OffsetRanges foreign() {
    return delivery.batches.foreign;
  }

  @Override
  public long[] gaveUp() {
    return delivery.giveUps.latest();
  }

  @Override
  public Map<Long, ClientStats> clients() {
    return delivery.outboxes.consumers().stream()
        .collect(Collectors.toMap(Subscriber::id, Subscriber::stats));
  }

  @Override
  public boolean hasOnlyFilteredConsumers() {
    List<Subscriber> all = delivery.outboxes.consumers();
    return !all.isEmpty() && all.stream().allMatch(ConsumerFilters::isFiltering);
  }

  @Override
  public void empty(long heldTo, Consumer<StatusReply<Done>> done) {
    if (!isLeader() || cursor.isSeeking()) {
      done.accept(StatusReply.error(notNow()));
      return;
    }
    if (heldTo > readableTo()) {
      delivery.makeReadable(new ReadableTo(heldTo, heldTo, List.of()));
    }
    long from = ledger.ackFloor();
    long to = readableTo();
    delivery.discard(Discards.Reason.REMOVED, () -> ledger.empty(to));
    delivery.batches.release();
    delivery.outboxes.publishAll(); // so /stats immediately shows no messages in flight
    delivery.publishStats();
    keepDiscarded(from, () -> cursor.empty(ledger, to, done));
  }

  @Override
  public void dropHeld(long from, long to, Consumer<StatusReply<Done>> done) {
    if (!isLeader() || cursor.isSeeking()) {
      done.accept(StatusReply.error(notNow()));
      return;
    }
    if (to > readableTo()) {
      delivery.makeReadable(new ReadableTo(to, to, List.of()));
    }
    delivery.discard(Discards.Reason.REMOVED, () -> delivery.batches.empty(from, to));
    delivery.publishStats();
    keepDiscarded(
        from,
        () ->
            afterStoring(
                () -> done.accept(StatusReply.ack()),
                failure -> done.accept(StatusReply.error(failure))));
  }

  @Override
  public void cancel(
      long offset, long dueMillis, Consumer<Boolean> done, Consumer<BrokerException> rejected) {
    if (!isLeader() || cursor.isSeeking()) {
      rejected.accept(notNow());
    } else if (offset < readableTo() && ledger.cancel(offset, dueMillis, NodeClock.millis())) {
      delivery.batches.cancelled(List.of(offset));
      context.discarded(Discards.Reason.CANCELED, 1);
      afterStoring(() -> done.accept(true), rejected);
    } else {
      done.accept(false);
    }
  }

  @Override
  public void drop(List<Long> offsets, Runnable done, Consumer<BrokerException> rejected) {
    if (!isLeader() || cursor.isSeeking()) {
      rejected.accept(notNow());
      return;
    }
    long now = NodeClock.millis();
    for (long offset : offsets) {
      if (offset < readableTo()) {
        delivery.batches.skipUndeliverable();
        delivery.batches.skipGap();
        ledger.drop(offset, Outcome.REDRIVEN, now);
      }
    }
    delivery.batches.cancelled(offsets);
    afterStoring(done, rejected);
  }

  @Override
  public void unblock(
      List<Long> offsets, boolean isRetry, Runnable done, Consumer<BrokerException> rejected) {
    if (!isLeader() || cursor.isSeeking()) {
      rejected.accept(notNow());
    } else if (!deadLetters.mayAwait()) {
      rejected.accept(new BrokerException(Reason.NOT_AVAILABLE, CANNOT_AWAIT));
    } else {
      List<Long> unblocked =
          offsets.stream().filter(offset -> ledger.unblock(offset, isRetry)).toList();
      deadLetters.await(unblocked, unblocked.size(), () -> afterStoring(done, rejected), rejected);
    }
  }

  private void afterStoring(Runnable done, Consumer<BrokerException> rejected) {
    Runnable unknown = () -> rejected.accept(notNow().afterStoring());
    cursor.drain(
        ledger,
        () ->
            cursor.sync(
                () -> (isLeader() ? done : unknown).run(),
                () -> rejected.accept(BrokerException.unknown("the cursor could not be stored"))));
  }

  private boolean isLeader() {
    return context.leaderEpoch().isValid();
  }

  private BrokerException notNow() {
    return new BrokerException(
        Reason.NOT_AVAILABLE, isLeader() ? SEEKING : ChannelCursor.NOT_LEADER);
  }

  @Override
  public RateBudget.Tokens lend(int borrower, RateLoan.Request request) {
    return delivery.rate.lend(borrower, request);
  }

  @Override
  public boolean settle(long consumer, byte kind, long offset, long argument) {
    return delivery.settlePolled(consumer, kind, offset, argument);
  }

  @Override
  public void fail(
      FailMessages request, Consumer<List<Long>> done, Consumer<BrokerException> rejected) {
    if (request.isDead() && delivery.settlements.isDenied(request.isDeadLetterDenied())) {
      String message = "no permission to publish to the channel's dead-letter topic";
      rejected.accept(new BrokerException(Reason.FORBIDDEN, message));
      return;
    } else if (request.isDead() && !deadLetters.mayAwait()) {
      rejected.accept(new BrokerException(Reason.NOT_AVAILABLE, CANNOT_AWAIT));
      return;
    }
    List<Long> failed =
        request.ids().stream()
            .map(MessageId::offset)
            .filter(offset -> delivery.fail(request, offset))
            .toList();
    if (request.isDead()) {
      deadLetters.await(
          failed,
          request.ids().size(),
          () -> done.accept(failed.stream().filter(ledger.deadLetters()::isSettled).toList()),
          rejected);
    } else {
      done.accept(failed);
    }
  }

  @Override
  public void seek(Seek seek, Consumer<SeekResult> sought, Consumer<BrokerException> rejected) {
    if (!isLeader() || cursor.isSeeking()) {
      rejected.accept(notNow());
    } else if (seek.offset() > readableTo()) {
      String message = "offset %d is beyond the end of the partition, which is offset %d";
      rejected.accept(
          new BrokerException(Reason.INVALID, message.formatted(seek.offset(), readableTo())));
    } else {
      boolean skips = !seek.isRewind() && seek.offset() > ledger.ackFloor();
      keepDiscarded(
          skips ? ledger.ackFloor() : Long.MAX_VALUE, () -> store(seek, sought, rejected));
    }
  }

  private void store(Seek seek, Consumer<SeekResult> sought, Consumer<BrokerException> rejected) {
    cursor.seek(
        ledger,
        seek,
        stored -> {
          if (stored.isError()) {
            rejected.accept(BrokerException.unknown(stored.getError().getMessage()));
          } else {
            SeekResult effect = move(seek);
            afterStoring(() -> sought.accept(effect), rejected); // reply after the next flush
          }
        });
  }

  private SeekResult move(Seek seek) {
    SeekResult effect = SeekResult.from(this, seek);
    long readTo = ledger.readOffset();
    ledger.seek(seek);
    context.discarded(Discards.Reason.REMOVED, effect.skipped());
    delivery.restart(readTo);
    afterSeek.run();
    return effect;
  }
}
