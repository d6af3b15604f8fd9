package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.broker.Broker;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.redrive.Redrive.RedriveFilter;
import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.ChannelSettings;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.text.ByteSearch;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Finds dead letters and redrives them to their source channel. */
public final class Redrive {
  public static final int LIMIT_MAX = 10_000;

  private final Broker broker;

  public Redrive(Broker broker) {
    this.broker = broker;
  }

  /**
   * Whether a dead letter came from this channel; several channels may share a dead-letter topic.
   */
  public static boolean isOf(DeadLetter letter, TopicName topic, ChannelName channel) {
    return letter.topic().equals(topic.value()) && letter.channel().equals(channel.value());
  }

  /**
   * Republishes the matching messages, for that channel only and to the partition they came from,
   * and finishes the dead letters once the messages are stored. A failure does not roll back the
   * messages already redriven.
   *
   * @param limit maximum number of messages, 1 to {@value #LIMIT_MAX}
   * @param isDryRun whether to only count the messages
   */
  public CompletionStage<RedriveOutcome> run(
      TopicName topic, ChannelName channel, RedriveFilter filter, int limit, boolean isDryRun) {
    return deadLetterTopic(topic, channel)
        .thenCompose(
            dead ->
                askDead(dead, new DescribeHistory(), HistoryRange.class)
                    .thenCompose(
                        partitions ->
                            new Pass(
                                    topic,
                                    channel,
                                    dead,
                                    partitions.keySet(),
                                    filter,
                                    limit,
                                    isDryRun)
                                .proceed()));
  }

  /**
   * Queries a channel's dead-letter topic, which other channels may share, and returns the results
   * by partition. There are no results if the topic does not exist yet.
   */
  public <A extends PartitionResult> CompletionStage<SortedMap<Integer, A>> ask(
      TopicName topic, ChannelName channel, PartitionRequest request, Class<A> kind) {
    return deadLetterTopic(topic, channel).thenCompose(dead -> askDead(dead, request, kind));
  }

  private CompletionStage<TopicName> deadLetterTopic(TopicName topic, ChannelName channel) {
    return broker
        .ask(topic, new ShowConfig())
        .thenApply(
            answers -> {
              ConfigShown shown = answers.as(ConfigShown.class).values().iterator().next();
              if (!shown.channels().contains(channel)) {
                throw BrokerException.noChannel();
              }
              ChannelSettings settings = ChannelSettings.of(shown.config().of(channel).byName());
              return DeadLetterTopic.of(topic, channel, settings.deadLetterTopic());
            });
  }

  private <A extends PartitionResult> CompletionStage<SortedMap<Integer, A>> askDead(
      TopicName dead, PartitionRequest request, Class<A> kind) {
    return broker
        .ask(dead, request)
        .thenApply(answers -> answers.as(kind))
        .exceptionallyCompose(
            failure -> {
              Throwable cause = BrokerException.unwrap(failure);
              return cause instanceof BrokerException refusal
                      && refusal.reason() == Reason.TOPIC_NOT_FOUND
                  ? CompletableFuture.completedFuture(new TreeMap<>())
                  : CompletableFuture.failedFuture(cause);
            });
  }

  /**
   * The outcome of a redrive.
   *
   * @param deadLetterTopic the topic that was read
   * @param isDryRun whether the messages were only counted
   * @param redriven number of messages that were redriven, or would be in a dry run
   * @param left number of messages read but not selected
   * @param more whether the limit was reached, so that there may be more
   */
  public record RedriveOutcome(
      TopicName deadLetterTopic, boolean isDryRun, long redriven, long left, boolean more) {}

  /**
   * Selects dead letters.
   *
   * @param id the ID of the original message or the dead letter; empty = any
   * @param contains a string that the body must contain; empty = any
   */
  public record RedriveFilter(Optional<Long> id, Optional<String> contains) {

    boolean matches(DeadLetter letter, long letterId) {
      boolean isWanted = id.isEmpty() || id.get() == letter.id() || id.get() == letterId;
      return isWanted && (contains.isEmpty() || contains(letter.body(), contains.get()));
    }

    /** Compares bytes, so that binary bodies can be searched as well. */
    private static boolean contains(byte[] body, String text) {
      return text.length() <= body.length && new ByteSearch(text).isIn(body, 0, body.length);
    }
  }

  /**
   * One pass through the partitions of a dead-letter topic. Each round reads some dead letters,
   * publishes those that match, and finishes them. Not thread-safe.
   */
  private final class Pass {
    private static final int ROUND_MAX = 256;

    /**
     * Messages of one round that are redriven to the same partition, and their dead letters'
     * offsets.
     */
    private static final class PartitionBatch {
      private final int partition;
      private final List<byte[]> bodies = new ArrayList<>();
      private final Headers.Builder headers = new Headers.Builder();
      private final List<Long> offsets = new ArrayList<>();

      PartitionBatch(int partition) {
        this.partition = partition;
      }

      void add(byte[] body, String headersJson, long offset) {
        headers.add(Headers.ofFirst(headersJson), bodies.size());
        bodies.add(body);
        offsets.add(offset);
      }
    }

    private final TopicName topic;
    private final ChannelName channel;
    private final TopicName deadLetterTopic;
    private final RedriveFilter filter;
    private final int limit;
    private final boolean isDryRun;
    private final Deque<Integer> partitions;
    private long from;
    private long redriven;
    private long left;

    Pass(
        TopicName topic,
        ChannelName channel,
        TopicName deadLetterTopic,
        Collection<Integer> partitions,
        RedriveFilter filter,
        int limit,
        boolean isDryRun) {
      this.topic = topic;
      this.channel = channel;
      this.deadLetterTopic = deadLetterTopic;
      this.partitions = new ArrayDeque<>(partitions);
      this.filter = filter;
      this.limit = limit;
      this.isDryRun = isDryRun;
    }

    CompletionStage<RedriveOutcome> proceed() {
      if (partitions.isEmpty() || redriven >= limit) {
        return CompletableFuture.completedFuture(
            new RedriveOutcome(deadLetterTopic, isDryRun, redriven, left, !partitions.isEmpty()));
      }
      int partition = partitions.peek();
      return broker
          .ask(deadLetterTopic, new ReadDeadLetters(partition, REDRIVE, from, ROUND_MAX))
          .thenCompose(answers -> onRead(answers.as(DeadLettersRead.class).get(partition)));
    }

    private CompletionStage<RedriveOutcome> onRead(DeadLettersRead read) {
      SortedMap<Integer, PartitionBatch> batches = new TreeMap<>();
      for (StoredMessage message : read.messages()) {
        if (redriven == limit) {
          break;
        }
        Optional<DeadLetter> letter =
            message.deadLetter().filter(each -> Redrive.isOf(each, topic, channel));
        if (letter.isPresent() && filter.matches(letter.get(), message.id())) {
          int cameFrom = MessageId.partition(letter.get().id());
          batches
              .computeIfAbsent(cameFrom, PartitionBatch::new)
              .add(letter.get().failed(), message.headers(), MessageId.offset(message.id()));
          redriven++;
        } else {
          left++;
        }
      }
      return redrive(batches.values()).thenCompose(done -> onRedriven(read));
    }

    private CompletionStage<?> redrive(Collection<PartitionBatch> batches) {
      CompletionStage<?> sofar = CompletableFuture.completedFuture(null);
      if (!isDryRun) {
        for (PartitionBatch batch : batches) {
          sofar = sofar.thenCompose(done -> redrive(batch));
        }
      }
      return sofar;
    }

    private CompletionStage<?> redrive(PartitionBatch batch) {
      int partition = partitions.peek();
      return broker
          .publishTo(
              topic,
              batch.partition,
              batch.bodies,
              PublishMetadata.UNKNOWN.to(channel).with(batch.headers.build()))
          .thenCompose(
              stored ->
                  BrokerException.afterStoring( // a second redrive would store them again
                      broker.ask(
                          deadLetterTopic,
                          new FinishDeadLetters(partition, REDRIVE, batch.offsets))));
    }

    private CompletionStage<RedriveOutcome> onRedriven(DeadLettersRead read) {
      if (read.next() >= read.end()) {
        partitions.remove();
        from = 0;
      } else {
        from = read.next();
      }
      return proceed();
    }
  }
}
