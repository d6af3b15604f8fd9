package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.broker.Broker;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterParser;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.deadletter.ReasonShape;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * One pass over the dead letters of a channel, partition by partition and oldest first. Only one
 * batch (a "round") is in memory at a time. Dead letters that arrive during the scan are ignored,
 * because they may be messages that it has just redriven. Each instance runs once.
 */
public final class DeadLetterScan {
  /** The first round is small, because many requests need no more. Later ones double. */
  private static final int ROUND_MIN = 250;

  private static final int ROUND_MAX = 1000;

  private static final int QUERY_LETTERS_MAX = 100_000;

  private static final long QUERY_BYTES_MAX = 64 << 20;

  /** The maximum number of IDs that a scan reports as lost, and likewise as unreadable. */
  private static final int LOST_MAX = 1000;

  /** Receives the dead letters that match, one call at a time. */
  public interface Visitor {
    /** Takes a dead letter, which is the body of {@code message}; returns whether to continue. */
    boolean take(DeadLetter letter, StoredMessage message);

    /** Whether {@link #take} uses the original body; if not, it may get an empty one. */
    default boolean needsBodies() {
      return true;
    }

    /** Whether to read another batch even though {@link #take} returned false for the last one. */
    default boolean wantsMore() {
      return false;
    }

    /** Called after each batch. The scan reads the next batch when the returned stage completes. */
    default CompletionStage<?> endRound(
        TopicName deadLetterTopic, int partition, DeadLettersRead round) {
      return CompletableFuture.completedFuture(null);
    }
  }

  /**
   * The outcome of a scan.
   *
   * @param total number of unfinished messages in the dead-letter topic, from whichever channel
   * @param left number of messages read but not selected
   * @param lost IDs of dead letters that are missing from the log
   * @param unreadable IDs of some of the dead letters that cannot be read from the archive now
   * @param next the position at which another scan can continue, in the form of a message ID
   * @param more whether the scan stopped before the end
   */
  public record Scanned(
      TopicName deadLetterTopic,
      long total,
      long left,
      List<Long> lost,
      List<Long> unreadable,
      long next,
      boolean more) {}

  private final Broker broker;
  private final Executor executor;
  private final TopicName topic;
  private final ChannelName channel;
  private final DeadLetterFilter filter;

  private final SortedMap<Integer, Long> ends = new TreeMap<>(); // end offsets of unread partitions
  private final List<Long> lost = new ArrayList<>();
  private final List<Long> unreadable = new ArrayList<>();
  private final ReasonShape.Cache shapes = new ReasonShape.Cache();
  private Visitor visitor;
  private DeadLetterParser parser;
  private boolean isQuery;
  private TopicName deadLetterTopic;
  private long next;
  private long total;
  private long left;
  private int roundSize = ROUND_MIN;
  private long counted; // dead letters read, but at least ROUND_MIN for each round
  private long bytes;

  /** {@code executor} parses the dead letters, which takes too long for an event loop. */
  public DeadLetterScan(
      Broker broker,
      Executor executor,
      TopicName topic,
      ChannelName channel,
      DeadLetterFilter filter) {
    this.broker = broker;
    this.executor = executor;
    this.topic = topic;
    this.channel = channel;
    this.filter = filter;
  }

  /**
   * Visits unfinished dead letters, and stops after reading 100,000 of them or 64 MiB.
   *
   * @param from 0, or {@link Scanned#next} of an earlier scan
   */
  public CompletionStage<Scanned> query(long from, Visitor receiver) {
    isQuery = true;
    next = from;
    return run(receiver);
  }

  /** Visits all dead letters except those that a consumer has in flight or has deferred. */
  CompletionStage<Scanned> run(Visitor receiver) {
    visitor = receiver;
    parser = new DeadLetterParser(receiver.needsBodies() || filter.content().needsBodies());
    return broker
        .ask(topic, new ShowConfig())
        .thenCompose(answers -> locate(ConfigShown.in(answers).requireChannel(channel)))
        .thenCompose(this::begin);
  }

  /** Reads the offset range of each dead-letter partition; empty if that topic does not exist. */
  private CompletionStage<SortedMap<Integer, DeadLettersRead>> locate(ConfigShown shown) {
    deadLetterTopic = DeadLetterTopic.of(topic, channel, shown.settings(channel).deadLetterTopic());
    var ofTopic =
        BrokerException.recover(
            read(PartitionRequest.ALL, 0, 0), Reason.TOPIC_NOT_FOUND, new TreeMap<>());
    return BrokerException.recover(ofTopic, Reason.CHANNEL_NOT_FOUND, new TreeMap<>());
  }

  private CompletionStage<SortedMap<Integer, DeadLettersRead>> read(
      int partition, long from, int max) {
    return broker
        .ask(deadLetterTopic, new ReadDeadLetters(partition, REDRIVE, from, max, isQuery))
        .thenApplyAsync(answers -> answers.as(DeadLettersRead.class), executor);
  }

  private CompletionStage<Scanned> begin(SortedMap<Integer, DeadLettersRead> positions) {
    positions.forEach(
        (partition, position) -> {
          total += position.total();
          if (partition >= MessageId.partition(next) && position.next() < position.end()) {
            ends.put(partition, position.end());
          }
        });
    return proceed(true);
  }

  private CompletionStage<Scanned> proceed(boolean isWanted) {
    boolean isAtLimit = isQuery && (counted >= QUERY_LETTERS_MAX || bytes >= QUERY_BYTES_MAX);
    if (ends.isEmpty() || !isWanted || isAtLimit) {
      return CompletableFuture.completedFuture(
          new Scanned(deadLetterTopic, total, left, lost, unreadable, next, !ends.isEmpty()));
    }
    int partition = ends.firstKey();
    long from = partition == MessageId.partition(next) ? MessageId.offset(next) : 0;
    int max = isQuery ? (int) Math.min(roundSize, QUERY_LETTERS_MAX - counted) : roundSize;
    roundSize = Math.min(2 * roundSize, ROUND_MAX);
    return read(partition, from, max)
        .thenCompose(answers -> onRead(partition, answers.get(partition)));
  }

  /** Whether any message was not selected, or could not be read. */
  boolean hasLeftAny() {
    return left > 0 || hasUnreadable();
  }

  boolean hasUnreadable() {
    return !unreadable.isEmpty();
  }

  private CompletionStage<Scanned> onRead(int partition, DeadLettersRead read) {
    boolean isWanted = true;
    long end = Math.min(ends.get(partition), read.end());
    long readTo = read.next();
    counted += Math.max(ROUND_MIN, read.messages().size());
    for (StoredMessage message : read.messages()) {
      if (!isWanted || MessageId.offset(message.id()) >= end) {
        readTo = MessageId.offset(message.id());
        break;
      }
      isWanted = offer(message);
    }
    report(lost, partition, read.lost(), readTo);
    report(unreadable, partition, read.unreadable(), Math.min(readTo, end));
    next = MessageId.of(partition, readTo);
    if (readTo >= end) {
      ends.remove(partition);
    }
    boolean isStillWanted = isWanted;
    return visitor
        .endRound(deadLetterTopic, partition, read)
        .thenCompose(done -> proceed(isStillWanted || visitor.wantsMore()));
  }

  private static void report(List<Long> ids, int partition, List<Long> offsets, long below) {
    for (long offset : offsets) {
      if (offset < below && ids.size() < LOST_MAX) {
        ids.add(MessageId.of(partition, offset));
      }
    }
  }

  private boolean offer(StoredMessage message) {
    bytes += message.bodyBytes();
    Optional<DeadLetter> letter =
        message.isDeadLetter() ? parser.parse(message.body()) : Optional.empty();
    if (letter.isEmpty()
        || !isOwn(letter.get())
        || !filter.matches(letter.get(), message, shapes)) {
      left++;
      return true;
    }
    return visitor.take(letter.get(), message);
  }

  /** Several channels may share a dead-letter topic, so the source must be compared. */
  private boolean isOwn(DeadLetter letter) {
    return letter.topic().equals(topic.value()) && letter.channel().equals(channel.value());
  }
}
