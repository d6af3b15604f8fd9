package io.herald.broker.channel;

import static io.herald.broker.stats.Count.*;

import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.Subscriber;
import io.herald.broker.channel.Outboxes.Outbox;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.Limits;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.Settlement;
import io.herald.config.ChannelSettings;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;

/**
 * Applies the FIN, REQ, TOUCH and RDY commands of a channel's consumers to its ledger, and decides
 * when a failure dead-letters a message. Reads no clock: callers pass epoch milliseconds.
 */
final class Settlements {

  /** The requeue delay for a message that a consumer tries to dead-letter without permission. */
  private static final long DENIED_DELAY_MILLIS = 60_000;

  private static final int NO_LIMIT = Integer.MAX_VALUE;

  /** Observes settlements, for statistics and warnings. */
  interface Listener {
    void finished(long offset);

    /** A client may have abandoned this message; see {@link ClientLibraries}. */
    void gaveUp(long offset, Subscriber consumer, GiveUps.Fate fate);

    /** A REQ was rejected, because too many messages are deferred. */
    void rejectedDelay();

    /** A REQ has asked for more than max-req-timeout, and gets that maximum, as with nsqd. */
    void cutDelay(long requestedMillis);
  }

  private final int partition;
  private final ChannelLedger ledger;
  private final Outboxes outboxes;
  private final Listener listener;
  private final long delayMillisMax;
  private int failuresMax = NO_LIMIT;
  private boolean hasDeadLetterSettings;
  private boolean isEphemeral;

  Settlements(int partition, ChannelLedger ledger, Outboxes outboxes, Listener listener) {
    this.partition = partition;
    this.ledger = ledger;
    this.outboxes = outboxes;
    this.listener = listener;
    this.delayMillisMax = ledger.view().limits().maxReqTimeoutMillis();
  }

  void configure(TopicName topic, ChannelName name, ChannelSettings settings) {
    hasDeadLetterSettings =
        settings.maxAttempts().orElse(0) > 0 || !settings.deadLetterTopic().isEmpty();
    isEphemeral = topic.isEphemeral() || name.isEphemeral();
    failuresMax =
        name.isEphemeral() || settings.maxAttempts().isPresent()
            ? NO_LIMIT
            : ChannelSettings.FAILURES_MAX;
  }

  /** Whether to deny dead-lettering. A channel with dead-letter settings requires no permission. */
  boolean isDenied(boolean lacksPermission) {
    return lacksPermission && !hasDeadLetterSettings;
  }

  /**
   * Applies a reported failure to one message; returns false if the consumer in the request does
   * not have the message in flight. Dead-lettering is idempotent, so that a request can be retried.
   */
  boolean fail(FailMessages request, long offset, long now) {
    ledger.respondingAt(now);
    boolean isOnTcp = request.consumer() == FailMessages.TCP_CONSUMER;
    MessageState seen = ledger.view().at(offset);
    if (request.isDead()
        && (seen.place() == Place.DEAD_LETTERING
            || seen.place() == Place.BLOCKED
            || seen.place() == Place.DEAD_LETTERED)) {
      if (isOnTcp) {
        ledger.deadLetters().expectAnswer(offset);
      }
      return true;
    }
    Outbox outbox = outboxes.get(isOnTcp ? seen.consumer() : request.consumer());
    if (outbox == null
        || outbox.consumer.isPolled() == isOnTcp
        || !ledger.isInFlight(outbox.id, offset)) {
      return false;
    }
    boolean isDenied = isDenied(request.isDeadLetterDenied());
    if (request.isPostponed()) {
      ledger.postpone(offset); // its delay comes with the consumer's REQ
      return true;
    } else if (isOnTcp && !request.isDead()) {
      // Record the failure but leave the message in flight until the consumer sends its REQ.
      // If it were requeued now, that REQ could requeue a later delivery of the message.
      ledger.reportFailure(offset, isDenied ? NO_LIMIT : failuresMax, request.reason());
      return true;
    }
    if (!requeue(outbox.id, offset, request.delayMillis(), request.reason(), isDenied, now)) {
      return false;
    }
    if (isOnTcp) {
      ledger.deadLetters().expectAnswer(outbox.id, offset);
    }
    outbox.stats.add(REQUEUED, 1);
    outboxes.publish(outbox);
    outboxes.settledOverHttp(outbox);
    return true;
  }

  /** Applies a consumer's commands in order, and returns the errors to send to the consumer. */
  List<Failure> apply(Outbox outbox, Settlement settlement, long now) {
    List<Failure> failures = new ArrayList<>();
    ledger.respondingAt(now);
    for (int n = 0; n < settlement.size(); n++) {
      settle(outbox, settlement, n, now, failures);
    }
    outboxes.publish(outbox);
    return failures;
  }

  private void settle(
      Outbox outbox, Settlement settlement, int n, long now, List<Failure> failures) {
    long consumer = outbox.id;
    long offset = settlement.offset(n);
    long argument = settlement.argument(n);
    byte kind = settlement.kind(n);
    switch (kind) {
      case Settlement.FINISH -> onFinish(outbox, offset, now, failures);
      case Settlement.REQUEUE ->
          onRequeue(outbox, offset, argument, settlement.why(n), now, failures);
      case Settlement.RETRY -> {
        long delay = ledger.defaultDelay(offset, argument);
        onRequeue(outbox, offset, delay, settlement.why(n), now, failures);
      }
      case Settlement.POSTPONE -> {
        if (ledger.isInFlight(consumer, offset)) {
          ledger.postpone(offset);
        }
        onRequeue(outbox, offset, argument, "", now, failures);
      }
      case Settlement.TOUCH -> {
        noteHandled(outbox, offset);
        if (!ledger.touch(consumer, offset, now)) {
          notInFlight(consumer, kind, offset, failures);
        }
      }
      case Settlement.ALONE -> ledger.isolation().confirm(consumer, argument);
      case Settlement.BUSY_ELSEWHERE -> ledger.busyElsewhere(consumer, argument != 0);
      default -> onReady(outbox, argument, kind == Settlement.READY_ANSWERED);
    }
  }

  private void onReady(Outbox outbox, long count, boolean isAnswered) {
    if (count == Settlement.ELSEWHERE) {
      ledger.readyElsewhere(outbox.id);
    } else {
      ledger.ready(outbox.id, (int) count);
    }
    outbox.stats.set(READY, Math.max(0, count));
    if (isAnswered) {
      outboxes.confirmLater(outbox);
    }
  }

  private void onFinish(Outbox outbox, long offset, long now, List<Failure> failures) {
    if (mayBeGivingUp(outbox, offset)) {
      listener.gaveUp(offset, outbox.consumer, giveUp(outbox, offset, now));
    } else if (ledger.finish(outbox.id, offset)) {
      listener.finished(offset);
    } else if (!outbox.consumer.isPolled() && ledger.finishLate(outbox.id, offset)) {
      ledger.respondedLate(outbox.id, false);
      listener.finished(offset);
      outboxes.publishAll();
    } else {
      notInFlight(outbox.id, Settlement.FINISH, offset, failures);
      return;
    }
    outbox.stats.add(FINISHED, 1);
  }

  private boolean mayBeGivingUp(Outbox outbox, long offset) {
    return needsAttemptCheck(outbox)
        && ClientLibraries.mayBeGivingUp(
            ledger.attempts(outbox.id, offset), outbox.consumer.stats().handledAttempt());
  }

  private void noteHandled(Outbox outbox, long offset) {
    if (needsAttemptCheck(outbox) && ledger.isAnswerUnambiguous(outbox.id, offset)) {
      outbox.consumer.stats().handled(ledger.attempts(outbox.id, offset));
    }
  }

  private boolean needsAttemptCheck(Outbox outbox) {
    return ledger.highestAttempt() > Limits.CLIENT_ATTEMPTS && outbox.mayHaveAttemptLimit;
  }

  private GiveUps.Fate giveUp(Outbox outbox, long offset, long now) {
    if (isEphemeral && !hasDeadLetterSettings) { // it promises no delivery
      ledger.finish(outbox.id, offset);
      ledger.gaveUp(offset, now);
      return GiveUps.Fate.FINISHED;
    } else if (isDenied(outbox.consumer.isDeadLetterDenied())) {
      ledger.retryAbandoned(offset, now + DENIED_DELAY_MILLIS);
      return GiveUps.Fate.RETRIED;
    }
    ledger.deadLetterAbandoned(offset);
    return ledger.deadLetters().isBlocked(offset)
        ? GiveUps.Fate.BLOCKED
        : GiveUps.Fate.DEAD_LETTERED;
  }

  private void onRequeue(
      Outbox outbox, long offset, long delay, String why, long now, List<Failure> failures) {
    long consumer = outbox.id;
    noteHandled(outbox, offset);
    boolean isDenied = isDenied(outbox.consumer.isDeadLetterDenied());
    if (requeue(consumer, offset, delay, why, isDenied, now)) {
      outbox.stats.add(REQUEUED, 1);
      if (delay > delayMillisMax) {
        listener.cutDelay(delay);
      }
      if (isDenied && delay == Settlement.NEVER) {
        failures.add(Failure.deadLetterDenied(MessageId.of(partition, offset)));
      }
    } else if (ledger.isInFlight(consumer, offset)) {
      listener.rejectedDelay();
      failures.add(Failure.tooManyDeferred(MessageId.of(partition, offset)));
    } else {
      notInFlight(consumer, Settlement.REQUEUE, offset, failures);
    }
  }

  private boolean requeue(
      long consumer, long offset, long delay, String why, boolean isDenied, long now) {
    if (isDenied) {
      long millis = delay == Settlement.NEVER ? DENIED_DELAY_MILLIS : delay;
      return ledger.requeue(consumer, offset, millis, NO_LIMIT, why, now);
    }
    int limit = why.isEmpty() ? NO_LIMIT : failuresMax;
    int attemptsMax = delay == Settlement.NEVER ? 1 : limit;
    return ledger.requeue(consumer, offset, Math.max(0, delay), attemptsMax, why, now);
  }

  /** Adds a "not in flight" error, unless the consumer dead-lettered the message over HTTP. */
  private void notInFlight(long consumer, byte kind, long offset, List<Failure> failures) {
    ledger.respondedLate(consumer, kind == Settlement.TOUCH);
    if (!ledger.deadLetters().takeAnswer(consumer, offset, kind != Settlement.TOUCH)) {
      failures.add(Failure.notInFlight(kind, offset < 0 ? -1 : MessageId.of(partition, offset)));
    }
  }
}
