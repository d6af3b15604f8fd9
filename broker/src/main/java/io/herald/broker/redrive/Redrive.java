package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.broker.Broker;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.persistence.cursor.CursorState.Seeks;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.DedupKey;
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
 * Redrives dead letters to their source channel. Each message is republished for that channel only,
 * to its original partition unless its key has been remapped to another. The dead letters are
 * finished once the messages are stored. A failure does not roll back the messages already
 * redriven. Each instance runs once.
 *
 * <p>Each message has a deduplication key that is derived from its dead letter, so the source
 * partition stores it once, even if redrives overlap or are retried on other nodes. A message that
 * fails again gets a new dead letter, and therefore a new key.
 */
public final class Redrive implements DeadLetterScan.Visitor {

  /**
   * The outcome of a redrive.
   *
   * @param redriven number of messages that were redriven, or would be in a dry run
   * @param left number of messages read but not selected
   * @param more whether the limit was reached, so that there may be more
   */
  public record RedriveOutcome(
      TopicName deadLetterTopic, boolean isDryRun, long redriven, long left, boolean more) {}

  /** A selected dead letter, and the message in the dead-letter topic that contains it. */
  private record Selected(DeadLetter letter, StoredMessage message) {}

  private final Broker broker;
  private final TopicName topic;
  private final ChannelName channel;
  private final int limit;
  private final boolean isDryRun;
  private final List<Selected> selected = new ArrayList<>(); // in this round
  private DeadLetterScan scan;
  private Cancellation cancellation;
  private long redriven;

  /** Redrives at most {@code limit} messages (1 to {@value #LIMIT_MAX}); a dry run only counts. */
  public Redrive(Broker broker, TopicName topic, ChannelName channel, int limit, boolean isDryRun) {
    this.broker = broker;
    this.topic = topic;
    this.channel = channel;
    this.limit = limit;
    this.isDryRun = isDryRun;
  }

  /**
   * Redrives the dead letters that a scan of the same channel selects. If some cannot be read from
   * the archive, the request fails after redriving the others. For an ordered channel, it fails
   * without redriving any further dead letters.
   */
  public CompletionStage<RedriveOutcome> run(DeadLetterScan letters, Cancellation ofCaller) {
    cancellation = ofCaller;
    scan = letters;
    return scan.run(this)
        .thenApply(
            scanned -> {
              if (scan.hasUnreadable() && wantsMore()) {
                throw unreadable(scanned.deadLetterTopic(), isDryRun ? 0 : redriven);
              }
              return new RedriveOutcome(
                  scanned.deadLetterTopic(), isDryRun, redriven, scanned.left(), scanned.more());
            });
  }

  private static BrokerException unreadable(TopicName deadLetterTopic, long others) {
    String message =
        "some dead letters in topic %s cannot be read from the archive (see herald status); this request has redriven %d of the others";
    return new BrokerException(Reason.NOT_AVAILABLE, message.formatted(deadLetterTopic, others));
  }

  @Override
  public boolean take(DeadLetter letter, StoredMessage message) {
    if (!isDryRun) {
      selected.add(new Selected(letter, message));
    }
    redriven++;
    return wantsMore();
  }

  @Override
  public boolean needsBodies() {
    return !isDryRun;
  }

  @Override
  public boolean wantsMore() {
    return redriven < limit;
  }

  @Override
  public CompletionStage<?> endRound(
      TopicName deadLetterTopic, int partition, DeadLettersRead round) {
    List<Selected> letters = List.copyOf(selected);
    selected.clear();
    if (cancellation.isCanceled()) { // stop only between rounds, when no work is half done
      throw isDryRun || redriven == letters.size()
          ? Cancellation.error()
          : BrokerException.unknown("the client has disconnected");
    } else if (letters.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    } else if (scan.hasLeftAny() && letters.size() > round.room()) {
      throw new BrokerException(
          Reason.INVALID,
          "too many dead letters were redriven ahead of earlier ones;"
              + " redrive or discard the earlier ones in topic %s first"
                  .formatted(deadLetterTopic));
    }
    // Reread the source topic, which may have been expanded or deleted since the last round.
    return broker
        .ask(topic, new ShowConfig())
        .thenCompose(
            answers -> {
              ConfigShown source = ConfigShown.in(answers);
              if (scan.hasUnreadable() && source.isOrdered(channel)) {
                throw unreadable(deadLetterTopic, redriven - letters.size());
              }
              TopicSpec spec = source.requireChannel(channel).spec();
              CompletionStage<?> sofar = CompletableFuture.completedFuture(null);
              for (var batch : copies(letters, deadLetterTopic, round.seeks(), spec).entrySet()) {
                sofar =
                    sofar
                        .thenCompose(done -> publish(batch.getKey(), batch.getValue()))
                        .thenCompose(done -> finish(deadLetterTopic, partition, batch.getValue()));
              }
              return sofar;
            });
  }

  /** The copies of the dead letters, by the partition to which they return. */
  private static SortedMap<Integer, List<Copy>> copies(
      List<Selected> letters, TopicName deadLetterTopic, Seeks seeks, TopicSpec spec) {
    SortedMap<Integer, List<Copy>> batches = new TreeMap<>();
    for (Selected each : letters) {
      DedupKey once = key(deadLetterTopic, seeks, each.message.id());
      int existing = Copy.partition(each.letter.id(), each.message.key(), spec);
      batches
          .computeIfAbsent(existing, any -> new ArrayList<>())
          .add(new Copy(each.message, each.letter.failed(), once));
    }
    return batches;
  }

  /**
   * The deduplication key of a dead letter's redriven copy. The key changes when a seek or a new
   * channel brings the dead letter back, so that it can be redriven again. No client can use the
   * same key, because it contains control characters.
   */
  static DedupKey key(TopicName deadLetterTopic, Seeks seeks, long letterId) {
    long generation = seeks.generation(MessageId.offset(letterId));
    return DedupKey.of(deadLetterTopic + "\n" + letterId + "\n" + generation).asAutomatic();
  }

  private CompletionStage<Void> publish(int partition, List<Copy> batch) {
    return Copy.store(
            batch,
            copies ->
                broker.publishTo(
                    topic,
                    partition,
                    Copy.bodies(copies),
                    Copy.metadata(PublishMetadata.UNKNOWN, channel, copies),
                    Cancellation.NONE))
        .thenAccept(duplicates -> redriven -= duplicates);
  }

  private CompletionStage<?> finish(TopicName deadLetterTopic, int partition, List<Copy> batch) {
    List<Long> offsets = batch.stream().map(each -> MessageId.offset(each.source().id())).toList();
    var finish = new FinishDeadLetters(partition, REDRIVE, offsets);
    return BrokerException.afterStoring(broker.ask(deadLetterTopic, finish, Cancellation.NONE));
  }
}
