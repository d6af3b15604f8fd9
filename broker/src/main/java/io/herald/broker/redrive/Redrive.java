package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.broker.Broker;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.request.BrokerException;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Redrives dead letters to their source channel. It republishes them for that channel only and to
 * the partition they came from, unless their key has moved to another, and finishes the dead
 * letters once the messages are stored. A failure does not roll back the messages already redriven.
 * Each instance runs once.
 */
public final class Redrive implements DeadLetterScan.Visitor {
  public static final int LIMIT_MAX = 10_000;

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
   * Messages of one round that are redriven to the same partition, and their dead letters' offsets.
   */
  private static final class PartitionBatch {
    private final int partition;
    private final List<byte[]> bodies = new ArrayList<>();
    private final Headers.Builder headers = new Headers.Builder();
    private final List<Long> offsets = new ArrayList<>();

    PartitionBatch(int partition) {
      this.partition = partition;
    }

    void add(DeadLetter letter, StoredMessage message) {
      headers.add(Headers.ofFirst(message.headers()).withKey(message.key(), 1), bodies.size());
      bodies.add(letter.failed());
      offsets.add(MessageId.offset(message.id()));
    }
  }

  private final Broker broker;
  private final TopicName topic;
  private final ChannelName channel;
  private final int limit;
  private final boolean isDryRun;
  private final SortedMap<Integer, PartitionBatch> batches = new TreeMap<>();
  private TopicSpec spec;
  private long redriven;

  /**
   * Prepares a redrive.
   *
   * @param limit maximum number of messages, 1 to {@value #LIMIT_MAX}
   * @param isDryRun whether to only count the messages
   */
  public Redrive(Broker broker, TopicName topic, ChannelName channel, int limit, boolean isDryRun) {
    this.broker = broker;
    this.topic = topic;
    this.channel = channel;
    this.limit = limit;
    this.isDryRun = isDryRun;
  }

  /** Redrives the dead letters that a scan of the same channel selects. */
  public CompletionStage<RedriveOutcome> run(DeadLetterScan scan) {
    return scan.run(this)
        .thenApply(
            scanned ->
                new RedriveOutcome(
                    scanned.deadLetterTopic(), isDryRun, redriven, scanned.left(), scanned.more()));
  }

  @Override
  public void begin(TopicSpec source) {
    spec = source;
  }

  @Override
  public boolean take(DeadLetter letter, StoredMessage message) {
    if (!isDryRun) {
      int partition =
          spec.hasMovedKeys() && !message.key().isEmpty()
              ? spec.partitionOf(message.key())
              : MessageId.partition(letter.id());
      batches.computeIfAbsent(partition, PartitionBatch::new).add(letter, message);
    }
    return ++redriven < limit;
  }

  @Override
  public CompletionStage<?> endRound(TopicName deadLetterTopic, int partition) {
    CompletionStage<?> sofar = CompletableFuture.completedFuture(null);
    for (PartitionBatch batch : batches.values()) {
      sofar = sofar.thenCompose(done -> redrive(batch, deadLetterTopic, partition));
    }
    batches.clear();
    return sofar;
  }

  private CompletionStage<?> redrive(
      PartitionBatch batch, TopicName deadLetterTopic, int partition) {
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
}
