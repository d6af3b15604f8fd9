package io.herald.broker.redrive;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SelectForReplay;
import io.herald.broker.inspect.SelectForReplay.Omitted;
import io.herald.broker.inspect.SelectForReplay.Selection;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.seek.ChannelSeek;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Republishes a range of a topic's retained messages for one channel, one partition after another.
 * Each instance runs once, and handles one page of the range. A failure does not roll back the
 * copies already stored, but their deduplication keys make a retry safe.
 *
 * <p>Unlike redriven messages, the copies have a publisher. They free no space, so they must
 * respect the topic's size limit and the disk reserve.
 */
public final class Replay {

  private static final PublishMetadata PUBLISHER = PublishMetadata.of(SelectForReplay.PUBLISHER);

  /** How much of a partition one round searches. */
  private static final long ROUND_BYTES = 16 << 20;

  /**
   * What to replay.
   *
   * @param partition as for a seek
   * @param toNanos the last time in the range, in epoch nanoseconds
   * @param limit the maximum number of messages in one page
   * @param once requests with the same text store no message twice
   */
  public record Request(
      TopicName topic,
      ChannelName channel,
      int partition,
      SeekTarget from,
      long toNanos,
      MessageFilter filter,
      int limit,
      String once,
      boolean isDryRun) {}

  /**
   * Where a replay continues. It fixes the times of the range, which may be relative in a request.
   *
   * @param offset 0 = the start of the range in this partition
   */
  public record Progress(int partition, long offset, long fromNanos, long toNanos) {
    private Progress at(int index, long next) {
      return new Progress(index, next, fromNanos, toNanos);
    }
  }

  /**
   * The result of one page.
   *
   * @param replayed the number of copies that were stored, or would be in a dry run
   * @param duplicates the number of copies that an earlier request with the same key has stored
   * @param next empty at the end of the range
   */
  public record Page(
      long replayed,
      long duplicates,
      Omitted omitted,
      Optional<Progress> next,
      List<String> warnings) {}

  private final Broker broker;
  private final Executor executor;
  private final Cancellation cancellation;
  private final Request request;
  private final Set<String> warnings = new LinkedHashSet<>();
  private final long deadlineMillis = NodeClock.monotonicMillis() + Timeouts.FAILOVER.toMillis();
  private int[] partitions;
  private int selected;
  private int duplicates;
  private Omitted omitted = Omitted.NONE;
  private boolean mayHaveStored;

  /** Creates a replay; {@code executor} runs the work that must stay off the event loops. */
  public Replay(Broker broker, Executor executor, Cancellation cancellation, Request request) {
    this.broker = broker;
    this.executor = executor;
    this.cancellation = cancellation;
    this.request = request;
  }

  /** Replays the first page, or the one after an earlier page of the same request. */
  public CompletionStage<Page> run(Optional<Progress> progress) {
    return config()
        .thenCompose(
            config -> {
              partitions =
                  new FindPosition(request.from, request.partition).partitionsIn(config.spec());
              addWarnings(config);
              return progress.isPresent() ? completedFuture(progress.get()) : start();
            })
        .thenCompose(this::round)
        .exceptionallyCompose(
            failure -> {
              CompletionStage<Page> failed = CompletableFuture.failedStage(failure);
              return mayHaveStored ? BrokerException.afterStoring(failed) : failed;
            });
  }

  private CompletionStage<ConfigShown> config() {
    return broker
        .ask(request.topic, new ShowConfig())
        .thenApplyAsync(
            answers -> ConfigShown.in(answers).requireChannel(request.channel), executor);
  }

  private void addWarnings(ConfigShown config) {
    if (config.settings(request.channel).skip()) {
      warnings.add("the channel has skip=true, so it delivers none of the messages");
    }
    if (config.spec().hasMovedKeys() && config.isOrdered(request.channel)) {
      warnings.add(
          "the topic's keys were remapped; to keep their order, replay the times before and after"
              + " that separately");
    }
  }

  private CompletionStage<Progress> start() {
    return new ChannelSeek(broker)
        .rangeStart(request.topic, request.from, request.partition, request.toNanos)
        .thenCombine(
            broker.ask(request.topic, new DescribeHistory()),
            (from, history) ->
                new Progress(
                    partitions[0], 0, from.nanos(), Math.min(request.toNanos, now(history))));
  }

  /** The time that excludes later messages, even if a leader's clock is ahead of this node's. */
  private static long now(PartitionResults history) {
    return history.as(HistoryRange.class).values().stream()
        .flatMap(range -> range.lastPublishedAt().stream())
        .mapToLong(time -> SeekTarget.time(time).nanos())
        .reduce(NodeClock.nanos(), Math::max);
  }

  private CompletionStage<Page> round(Progress at) {
    if (cancellation.isCanceled()) { // stop only between rounds, when no work is half done
      return CompletableFuture.failedStage(Cancellation.error());
    }
    var select = new SelectForReplay(request.channel, search(at), request.limit - selected);
    return broker
        .ask(request.topic, select, cancellation)
        .thenApplyAsync(answers -> answers.as(Selection.class).get(at.partition), executor)
        .thenCompose(found -> store(found.messages()).thenApply(done -> after(at, found)))
        .thenComposeAsync(
            next ->
                next.isPresent() && hasRoom()
                    ? round(next.get())
                    : completedFuture(
                        new Page(
                            selected - duplicates,
                            duplicates,
                            omitted,
                            next,
                            List.copyOf(warnings))),
            executor);
  }

  private boolean hasRoom() {
    return selected < request.limit && NodeClock.monotonicMillis() < deadlineMillis;
  }

  private SearchMessages search(Progress at) {
    SeekTarget from = request.from;
    return new SearchMessages(
        at.partition,
        at.offset == 0
            ? new SeekTarget(from.kind(), from.value(), at.fromNanos, from.partition())
            : SeekTarget.offset(at.offset),
        at.toNanos,
        request.filter,
        SearchMessages.LIMIT_MAX,
        ROUND_BYTES,
        request.isDryRun ? 0 : Integer.MAX_VALUE,
        false);
  }

  /** Counts a round, and returns where the next one starts. */
  private Optional<Progress> after(Progress at, Selection found) {
    selected += found.messages().size();
    omitted = omitted.plus(found.omitted());
    if (at.offset != 0 && found.fromOffset() > at.offset) {
      warnings.add("some messages in the range were deleted before the replay reached them");
    }
    if (!found.isComplete()) {
      return Optional.of(at.at(at.partition, found.nextOffset()));
    }
    OptionalInt next = IntStream.of(partitions).filter(index -> index > at.partition).min();
    return next.isPresent() ? Optional.of(at.at(next.getAsInt(), 0)) : Optional.empty();
  }

  private CompletionStage<?> store(List<StoredMessage> messages) {
    if (request.isDryRun || messages.isEmpty()) {
      return completedFuture(null);
    }
    // Reread the topic, which may have been expanded or deleted since the last round.
    return config()
        .thenCompose(
            config -> {
              SortedMap<Integer, List<Copy>> batches = new TreeMap<>();
              for (StoredMessage each : messages) {
                int partition = Copy.partition(each.id(), each.key(), config.spec());
                batches.computeIfAbsent(partition, any -> new ArrayList<>()).add(copy(each));
              }
              CompletionStage<Void> sofar = completedFuture(null);
              for (var batch : batches.entrySet()) {
                sofar =
                    sofar
                        .thenCompose(
                            done -> Copy.store(batch.getValue(), it -> append(batch.getKey(), it)))
                        .thenAccept(known -> duplicates += known);
              }
              return sofar;
            });
  }

  /** No client can use the same key, because it contains control characters. */
  private Copy copy(StoredMessage message) {
    String name = "replay\n" + request.channel + "\n" + message.id() + "\n" + request.once;
    return new Copy(message, message.body(), DedupKey.of(name).asAutomatic());
  }

  private CompletionStage<Published> append(int partition, List<Copy> copies) {
    PublishMetadata metadata = Copy.metadata(PUBLISHER, request.channel, copies);
    FramedMessages messages =
        FramedMessages.of(Copy.bodies(copies), 0, metadata).with(remainingDelays(copies));
    return broker
        .publishAdmitted(request.topic, partition, messages)
        .thenApplyAsync(
            published -> {
              mayHaveStored |= !published.isDuplicate();
              return published;
            },
            executor);
  }

  /** A deferred publish that was emptied or skipped must not be delivered before it is due. */
  private static Deferrals remainingDelays(List<Copy> copies) {
    long now = NodeClock.millis();
    long[] delays = copies.stream().mapToLong(each -> each.source().dueMillis() - now).toArray();
    long[] deferred = LongStream.range(0, delays.length).filter(n -> delays[(int) n] > 0).toArray();
    return deferred.length == 0
        ? Deferrals.NONE
        : new Deferrals(deferred, LongStream.of(delays).filter(delay -> delay > 0).toArray());
  }
}
