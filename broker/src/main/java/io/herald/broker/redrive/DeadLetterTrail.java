package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;
import static java.util.concurrent.CompletableFuture.completedFuture;

import io.herald.broker.Broker;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.seek.SeekTarget;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Follows a message to its dead letter, and a dead letter to its redriven copy. There are no
 * forward links, so both steps are bounded searches: the dead letter contains the original
 * message's ID, and the copy has a deduplication key that is derived from the dead letter.
 *
 * @param executor parses the dead letters, which takes too long for an event loop
 */
public record DeadLetterTrail(Broker broker, Executor executor) {
  private static final long SCAN_BYTES = 64 << 20;

  /** Searches by time start this much earlier, to allow for clock skew between nodes. */
  private static final Duration MARGIN = Duration.ofSeconds(2);

  /**
   * A dead letter and what became of it.
   *
   * @param id its ID in the dead-letter topic {@code topic}
   * @param state its {@link ChannelTrace#word} in that topic's redrive channel; empty if unknown
   * @param copyId the ID of the redriven message, if it was found
   */
  public record Trail(
      TopicName topic, long id, DeadLetter letter, Optional<String> state, Optional<Long> copyId) {}

  /** Finds the dead letter of a message in the channel's current dead-letter topic. */
  public CompletionStage<Optional<Trail>> ofMessage(
      TopicName topic, ChannelName channel, StoredMessage message) {
    return ask(topic, new ShowConfig(), ConfigShown.class)
        .thenCompose(
            shown -> {
              String named = shown.get(0).settings(channel).deadLetterTopic();
              TopicName dead = DeadLetterTopic.of(topic, channel, named);
              MessageFilter filter =
                  MessageFilter.containing(DeadLetter.jsonPrefix(topic, channel, message.id()));
              Instant from = message.storedAt();
              // Search newest first, because a replayed message can fail again.
              return either(
                      search(dead, PartitionRequest.ALL, filter, from, true),
                      () -> search(dead, PartitionRequest.ALL, filter, from, false))
                  .thenCompose(hit -> hit.isEmpty() ? nothing() : ofLetter(dead, hit.get().id()))
                  .thenApply(
                      found ->
                          found.filter(
                              trail ->
                                  trail.letter().topic().equals(topic.value())
                                      && trail.letter().channel().equals(channel.value())));
            });
  }

  /** Reads a message of a dead-letter topic; empty if it is not a dead letter. */
  public CompletionStage<Optional<Trail>> ofLetter(TopicName dead, long id) {
    return ask(dead, new TraceMessage(id, Integer.MAX_VALUE), MessageTrace.class)
        .thenCompose(
            answers -> {
              MessageTrace trace = answers.get(MessageId.partition(id));
              Optional<DeadLetter> letter = trace.message().deadLetter();
              if (letter.isEmpty()) {
                return nothing();
              }
              Optional<ChannelTrace> kept =
                  trace.channels().stream()
                      .filter(each -> each.channel().equals(REDRIVE))
                      .findAny();
              CompletionStage<Optional<StoredMessage>> copy =
                  kept.filter(DeadLetterTrail::mayBeRedriven).isEmpty()
                      ? nothing()
                      : copy(dead, trace.message(), letter.get(), kept.get().sinceMillis());
              return copy.thenApply(
                  found ->
                      Optional.of(
                          new Trail(
                              dead,
                              id,
                              letter.get(),
                              kept.map(ChannelTrace::word),
                              found.map(StoredMessage::id))));
            });
  }

  private static boolean mayBeRedriven(ChannelTrace kept) {
    return kept.word().equals(Outcome.REDRIVEN.word()) || kept.word().equals(Outcome.ENDED.word());
  }

  /** Searches for the redriven copy, first from the redrive time and then from the failure time. */
  private CompletionStage<Optional<StoredMessage>> copy(
      TopicName dead, StoredMessage stored, DeadLetter letter, long redrivenMillis) {
    TopicName topic = new TopicName(letter.topic());
    int index = MessageId.partition(stored.id());
    return ask(dead, new ReadDeadLetters(index, REDRIVE, 0, 0, false), DeadLettersRead.class)
        .thenApply(
            read ->
                MessageFilter.storedWith(Redrive.key(dead, read.get(index).seeks(), stored.id())))
        .thenCompose(
            filter ->
                ask(topic, new ShowConfig(), ConfigShown.class)
                    .thenCompose(
                        shown -> {
                          int partition =
                              Copy.partition(letter.id(), stored.key(), shown.get(0).spec());
                          return either(
                              redrivenMillis == 0
                                  ? nothing()
                                  : search(
                                      topic,
                                      partition,
                                      filter,
                                      Instant.ofEpochMilli(redrivenMillis),
                                      false),
                              () -> search(topic, partition, filter, letter.at(), false));
                        }))
        // Ignore errors, so that the dead letter is still shown if its source topic is
        // deleted, forbidden or unavailable.
        .exceptionally(failure -> Optional.empty());
  }

  private CompletionStage<Optional<StoredMessage>> search(
      TopicName topic, int partition, MessageFilter filter, Instant from, boolean isNewestFirst) {
    SeekTarget start = SeekTarget.time(from.minus(MARGIN));
    return new SearchMessages(
            partition, start, Long.MAX_VALUE, filter, 1, SCAN_BYTES, 0, isNewestFirst)
        .collect(part -> ask(topic, part, SearchFound.class))
        .thenApply(
            found ->
                found.values().stream()
                    .flatMap(each -> each.hits().stream())
                    .max(Comparator.comparingLong(StoredMessage::timestampNanos)));
  }

  private <A extends PartitionResult> CompletionStage<SortedMap<Integer, A>> ask(
      TopicName topic, PartitionRequest request, Class<A> kind) {
    return broker.ask(topic, request).thenApplyAsync(answers -> answers.as(kind), executor);
  }

  private static <T> CompletionStage<Optional<T>> either(
      CompletionStage<Optional<T>> first, Supplier<CompletionStage<Optional<T>>> second) {
    return first.thenCompose(found -> found.isPresent() ? completedFuture(found) : second.get());
  }

  private static <T> CompletionStage<Optional<T>> nothing() {
    return completedFuture(Optional.empty());
  }
}
