package io.herald.broker.channel;

import akka.Done;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.PendingDeadLetters;
import io.herald.broker.read.ChannelReader;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Publishes messages that have exhausted their attempts to the dead-letter topic, and then marks
 * them as finished. Works in rounds, each limited in message count and bytes. A failed round is
 * retried with backoff, and no messages are lost; if the rejections persist, the messages return to
 * the channel (see {@link DeadLetterBackoff}). After a crash between publishing and finishing, the
 * dead letter is published twice. Runs in its {@link Channel}.
 */
final class DeadLetterPublisher implements MessageFetch.Receiver, ChannelParts.Part {
  private static final int WAITERS_MAX = 1_000;
  private static final int WAITING_IDS_MAX = 10_000; // may be exceeded by one request
  private static final Duration CIRCULAR_DELAY =
      Duration.ofHours(1); // redelivery delay if dead-letter topics form a cycle

  private static final String UNREADABLE =
      "a message cannot be read now (see herald status); it becomes a dead letter once it can";

  private final ChannelContext context;
  private final ChannelSpec spec;
  private final ChannelLedger ledger;
  private final PendingDeadLetters deadLetters;
  private final MessageFetch fetch;
  private final MessageCopies copies;
  private final List<Waiter> waiters = new ArrayList<>();
  private final DeadLetterBackoff backoff = new DeadLetterBackoff();
  private final DeadLetterRounds rounds = new DeadLetterRounds();
  private TopicName deadLetterTopic;
  private OrderingKeys keys;
  private boolean isPublishing;
  private boolean isStopped;
  private boolean hasLoggedCycle;
  private boolean hasLoggedReturn; // reset by each successful publish of dead letters

  private final List<byte[]> letters = new ArrayList<>();
  private Headers.Builder headers = new Headers.Builder(); // copied from the messages
  private final List<Long> offsets = new ArrayList<>(); // offsets of the dead letters
  private int bytes;
  private long reservedBytes; // reserved from ClientMemory, as for other publishes
  private boolean isLowOnMemory;

  /** A request that is answered once the messages at these offsets have been dead-lettered. */
  private record Waiter(
      List<Long> offsets, int idCount, Runnable then, Consumer<BrokerException> rejected) {}

  DeadLetterPublisher(
      ChannelContext context, ChannelLedger ledger, ChannelReader reader, MessageCopies copies) {
    this.copies = copies;
    this.context = context;
    this.spec = context.spec();
    this.ledger = ledger;
    this.deadLetters = ledger.deadLetters();
    this.fetch = new MessageFetch(context, reader, this);
    configure(ChannelSettings.DEFAULTS);
  }

  void configure(ChannelSettings settings) {
    keys = OrderingKeys.of(settings.orderBy());
    deadLetterTopic =
        DeadLetterTopic.of(spec.partition().topic(), spec.name(), settings.deadLetterTopic());
  }

  void stop() {
    isStopped = true;
  }

  boolean isPublishing() {
    return isPublishing || fetch.isBusy();
  }

  /** Whether {@link #await} may be called. */
  boolean mayAwait() {
    return !isStopped
        && waiters.size() < WAITERS_MAX
        && waiters.stream().mapToInt(Waiter::idCount).sum() < WAITING_IDS_MAX;
  }

  /**
   * Runs {@code then} once these messages have been published or otherwise removed from the
   * dead-letter queue.
   *
   * @param idCount the number of IDs in the request, all of which stay in memory until then
   * @param rejected runs instead if any of the messages returns to the channel, or cannot be read
   */
  void await(List<Long> awaited, int idCount, Runnable then, Consumer<BrokerException> rejected) {
    if (deadLetters.isAnyUnreadable(awaited)) {
      rejected.accept(BrokerException.unknown(UNREADABLE));
    } else {
      waiters.add(new Waiter(awaited, idCount, then, rejected));
    }
  }

  void answerWaiters() {
    for (int n = waiters.size() - 1; n >= 0; n--) {
      if (waiters.get(n).offsets().stream().noneMatch(deadLetters::contains)) {
        waiters.remove(n).then().run();
      }
    }
  }

  /** Starts publishing the next dead letters, unless a publish is in progress or backing off. */
  void publishNext() {
    if (isStopped || isPublishing || fetch.isBusy()) {
      return;
    }
    offsets.clear();
    bytes = 0;
    isLowOnMemory = false;
    fetch.begin(deadLetters.take(rounds.size()));
  }

  @Override
  public MessageCopy copyOf(long offset) {
    return copies.find(offset);
  }

  @Override
  public void take(long offset, MessageBatch batch, int position) {
    if (!deadLetters.isInProgress(offset)) {
      return;
    }
    byte[] frames = batch.bytes();
    String json = keys.headersToKeep(batch, offset);
    String key = batch.metadata().headers().keyOf(offset);
    int size = MessageFrame.next(frames, position) - position + json.length() + key.length();
    if (bytes >= DeadLetterRounds.BYTES_MAX || !reserve((long) bytes + size)) {
      deadLetters.putBack(offset);
      return;
    }
    int bodyAt = position + MessageFrame.HEADER_BYTES;
    DeadLetter letter =
        DeadLetter.of(
                spec.partition().topic().value(),
                spec.name().value(),
                MessageFrame.id(frames, position),
                batch.deliveredNanos(offset, position),
                deadLetters.attempts(offset),
                deadLetters.why(offset),
                Instant.ofEpochMilli(NodeClock.millis()),
                Arrays.copyOfRange(frames, bodyAt, MessageFrame.next(frames, position)),
                batch.isDeadLetter(offset))
            .withKey(key);
    if (letter.rounds() > DeadLetter.ROUNDS_MAX) {
      deferCircular(offset, letter);
      return;
    }
    headers.add(Headers.ofFirst(json).withKey(key, 1), letters.size());
    byte[] encoded = letter.toJson();
    letters.add(encoded);
    bytes += encoded.length + json.length() + key.length();
    offsets.add(offset);
  }

  /** Reserves memory for the dead letters, which are a third larger than the original messages. */
  private boolean reserve(long roundBytes) {
    if (!isLowOnMemory && roundBytes > ClientMemory.SMALL_BYTES) {
      ClientMemory memory = memory();
      long wanted = Math.min(ClientMemory.ofPublish(roundBytes * 4 / 3, 1), memory.bytesMax() / 2);
      long more = Math.max(0, wanted - reservedBytes);
      isLowOnMemory = !memory.publishes().tryTake(more);
      reservedBytes += isLowOnMemory ? 0 : more;
    }
    return !isLowOnMemory;
  }

  private ClientMemory memory() {
    return ClientMemory.ofThisProcess().of(context.spec().partition().topic());
  }

  @Override
  public boolean mustStayInMemory() {
    return ledger.hasDeadLetters() || deadLetters.hasReasons();
  }

  /** Releases the memory that was reserved for the dead letters being published. */
  @Override
  public void release() {
    memory().publishes().release(reservedBytes);
    reservedBytes = 0;
  }

  /** Defers a dead letter in this channel because the dead-letter topics may form a cycle. */
  private void deferCircular(long offset, DeadLetter letter) {
    if (!hasLoggedCycle) {
      hasLoggedCycle = true;
      context
          .log()
          .warn(
              "{}: message {} has been dead-lettered {} times, first in {}/{}; keeping it"
                  + " and similar messages in this channel and redelivering them once an hour."
                  + " Check whether the dead-letter topics form a cycle",
              spec,
              MessageId.toString(letter.id()),
              DeadLetter.ROUNDS_MAX,
              letter.first().orElse(letter).topic(),
              letter.first().orElse(letter).channel());
    }
    ledger.deferAsNew(offset, NodeClock.millis() + CIRCULAR_DELAY.toMillis());
  }

  @Override
  public boolean lost(long offset) {
    return deadLetters.lose(offset);
  }

  /** The message stays pending, but an outage can last much longer than a caller waits. */
  @Override
  public void unreadable(long offset) {
    deadLetters.unreadable(offset);
    for (int n = waiters.size() - 1; n >= 0; n--) {
      if (waiters.get(n).offsets().contains(offset)) {
        waiters.remove(n).rejected().accept(BrokerException.unknown(UNREADABLE));
      }
    }
  }

  @Override
  public void roundEnded() {
    TopicName to = deadLetterTopic;
    isPublishing = !letters.isEmpty() || isLowOnMemory;
    if (!letters.isEmpty()) {
      context.when(publish(to, List.copyOf(letters)), (done, failure) -> published(to, failure));
      letters.clear();
      headers = new Headers.Builder();
    } else if (isLowOnMemory) {
      published(
          to,
          new BrokerException(
              Reason.NOT_AVAILABLE, "the memory limit for publishes has been reached"));
    } else {
      release();
    }
  }

  /**
   * Publishes dead letters in order. First creates the dead-letter topic if necessary, and its
   * channel {@link DeadLetterTopic#REDRIVE}, which retains them regardless of other consumers.
   */
  private CompletionStage<Published> publish(TopicName to, List<byte[]> bodies) {
    FramedMessages layout =
        FramedMessages.of(bodies, 0, PublishMetadata.UNKNOWN.with(headers.build()));
    var keep = new CreateChannel(DeadLetterTopic.REDRIVE, List.of());
    String key = spec.partition().toString();
    return context
        .<Done>askTopics(
            replyTo -> new TopicsProtocol.CreateTopic(to, TopicSpec.UNSPECIFIED, true, replyTo))
        .exceptionallyCompose(failure -> CompletableFuture.failedStage(beforeStoring(failure)))
        .thenCompose(
            done ->
                context.<PartitionResults>askTopics(
                    replyTo -> new TopicsProtocol.Ask(to, keep, replyTo)))
        .thenCompose(
            done ->
                context.askTopics(
                    replyTo ->
                        new TopicsProtocol.Publish(
                            to, key, PartitionChoice.ANY, layout, Cancellation.NONE, replyTo)));
  }

  /** Turns an unknown outcome of creating the topic into a rejection: no dead letter was sent. */
  private static Throwable beforeStoring(Throwable failure) {
    return Failures.unwrap(failure) instanceof BrokerException rejection
            && rejection.reason() == Reason.OUTCOME_UNKNOWN
        ? BrokerException.notStored(rejection.getMessage())
        : failure;
  }

  private void published(TopicName to, Throwable failure) {
    release();
    deadLetters.attempted(failure != null);
    if (failure == null) {
      if (!backoff.delay().isZero()) {
        context.log().info("{}: resumed publishing dead letters to topic {}", spec, to);
      }
      backoff.succeeded();
      rounds.succeeded(offsets.size(), bytes);
      hasLoggedReturn = false;
      isPublishing = false;
      offsets.forEach(deadLetters::published);
      return;
    }
    if (backoff.delay().isZero()) {
      context
          .log()
          .warn(
              "{}: cannot publish dead letters to topic {};"
                  + " keeping the messages in the channel and retrying: {}",
              spec,
              to,
              failure.getMessage());
    }
    for (int n = offsets.size() - 1; n >= 0; n--) {
      deadLetters.putBack(offsets.get(n)); // prepends, hence the reverse order
    }
    rounds.failed();
    if (backoff.failed(failure)) {
      returnToChannel(to, Failures.unwrap(failure).getMessage());
    }
    context.after(backoff.delay(), this::endBackoff);
  }

  private void endBackoff() {
    isPublishing = false;
    if (!ledger.hasDeadLetters()) {
      backoff.idle();
    }
  }

  /**
   * Returns the pending dead letters to the channel for redelivery. If such a message fails again,
   * it waits for the next attempt to publish dead letters. This prevents a tight redelivery loop.
   */
  private void returnToChannel(TopicName to, String why) {
    if (!hasLoggedReturn) {
      hasLoggedReturn = true;
      context
          .log()
          .warn(
              "{}: topic {} keeps rejecting dead letters;"
                  + " redelivering their messages until it accepts them: {}",
              spec,
              to,
              why);
    }
    String message = "topic %s rejects dead letters, so the messages stay in their channel: %s";
    for (int n = waiters.size() - 1; n >= 0; n--) {
      if (waiters.get(n).offsets().stream().anyMatch(deadLetters::contains)) {
        var rejection = new BrokerException(Reason.NOT_AVAILABLE, message.formatted(to, why));
        waiters.remove(n).rejected().accept(rejection);
      }
    }
    ledger.returnDeadLetters();
  }
}
