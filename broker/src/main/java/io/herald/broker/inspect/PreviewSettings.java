package io.herald.broker.inspect;

import io.herald.broker.Broker;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.Seek;
import io.herald.broker.history.PartitionHistory;
import io.herald.broker.history.Retention;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.DescribeUndo;
import io.herald.broker.seek.Undo;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import io.herald.config.ChannelSettings.Unwanted;
import io.herald.config.TopicSettings;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Asks how many unfinished messages a change of settings would discard at once; returns {@link
 * SettingsEffect}. Only a setting that becomes stricter counts, so repeating a change is harmless.
 *
 * @param topic the changes to the topic's settings; an empty string removes a setting
 * @param channels the changes to the settings of channels, which need not exist
 */
public record PreviewSettings(
    Map<String, String> topic, Map<ChannelName, Map<String, String>> channels)
    implements PartitionRequest, Retryable {
  private static final Set<String> DISCARDING =
      Set.of(
          "limit-bytes",
          "when-full",
          "overflow-limit-bytes",
          "overflow-when-full",
          "ttl",
          "skip",
          "unwanted",
          "expire-unused");

  /** A channel that expires sooner than this leaves no time to act on the warning in the log. */
  private static final Duration EXPIRY_NOTICE_MIN = Duration.ofMinutes(1);

  /**
   * The messages that one setting discards.
   *
   * @param isCertain false if {@code count} is only the number of messages at risk
   */
  public record Discard(String setting, long count, boolean isCertain) {}

  /**
   * The effect in one partition.
   *
   * @param discards for each channel that loses messages, the setting that discards the most
   * @param usedChannels the channels with a consumer, which keeps them from expiring anywhere
   * @param expiring the unfinished messages of the channels that expire unless they are in use
   */
  public record SettingsEffect(
      List<Discard> discards, Set<ChannelName> usedChannels, Map<ChannelName, Long> expiring)
      implements PartitionResult {}

  /** The offsets below which the topic's new settings discard messages; 0 = none. */
  private record Cut(String limit, long dropTo, OptionalLong expiredTo, long cutoffMillis) {}

  private record InChannel(ChannelName name, Discard worst, boolean isUsed, long expiring) {}

  /** What the change would discard, and whether that can be undone; empty if it is harmless. */
  public CompletionStage<Optional<String>> warning(Broker broker, TopicName name) {
    boolean mayDiscard =
        Stream.concat(Stream.of(topic), channels.values().stream())
            .flatMap(values -> values.keySet().stream())
            .anyMatch(DISCARDING::contains);
    CompletionStage<Optional<String>> harmless = CompletableFuture.completedStage(Optional.empty());
    return !mayDiscard
        ? harmless
        : broker
            .ask(name, this)
            .thenApply(results -> discards(results.as(SettingsEffect.class).values()))
            .thenCompose(all -> all.isEmpty() ? harmless : warning(broker, name, all));
  }

  private static List<Discard> discards(Collection<SettingsEffect> effects) {
    List<Discard> all = new ArrayList<>();
    for (SettingsEffect effect : effects) {
      all.addAll(effect.discards());
      effect.expiring().entrySet().stream()
          .filter(it -> effects.stream().noneMatch(any -> any.usedChannels.contains(it.getKey())))
          .forEach(unused -> all.add(new Discard("expire-unused", unused.getValue(), true)));
    }
    return all;
  }

  private CompletionStage<Optional<String>> warning(
      Broker broker, TopicName name, List<Discard> all) {
    long count = all.stream().mapToLong(Discard::count).sum();
    String uncertain = "the effect cannot be determined, and this may discard up to ";
    String effect =
        all.stream().allMatch(Discard::isCertain)
            ? DiscardPolicy.describe(count)
            : uncertain + DiscardPolicy.unfinished(count);
    String settings =
        all.stream().map(Discard::setting).distinct().sorted().collect(Collectors.joining(" and "));
    return undo(broker, name, settings)
        .thenApply(undo -> Optional.of(effect + " because of " + settings + "; " + undo));
  }

  /** Only the backlog of a skipping or expired channel is retained like an emptied one. */
  private CompletionStage<String> undo(Broker broker, TopicName name, String settings) {
    Optional<ChannelName> only =
        channels.keySet().stream().findAny().filter(any -> channels.size() == 1);
    var backlog = new DescribeUndo(only, ALL);
    return switch (settings) {
      case "skip" -> backlog.textOrUnknown(broker, name, Undo.Action.START_SKIPPING);
      case "expire-unused" -> backlog.textOrUnknown(broker, name, Undo.Action.DELETE_CHANNEL);
      default ->
          CompletableFuture.completedStage(
              settings.contains("limit-bytes")
                  ? "this cannot be undone"
                  : "this cannot be undone once retention has deleted them, which may be at once");
    };
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.<Long>visitAll(
        replyTo,
        (name, channel, seen) -> seen.complete(channel.ledger().ackFloor()),
        floors ->
            partition.when(
                cut(partition, floors.stream().reduce(heldFrom(partition), Math::min)),
                replyTo,
                cut -> count(partition, cut, replyTo)));
  }

  private static long heldFrom(PartitionAccess partition) {
    return partition.waiting().isEmpty() ? partition.tail() : partition.waiting().start(0);
  }

  private CompletionStage<Cut> cut(PartitionAccess partition, long unfinishedFrom) {
    TopicState state = partition.topic();
    TopicSettings after = TopicSettings.of(state.config().topic().with(topic).byName());
    Retention.Limit was = partition.retention().limit();
    Retention.Limit limit = Retention.Limit.of(after, partition.id().priority());
    boolean isLower = !was.dropsOldest() || limit.bytes() < was.bytes();
    long dropTo =
        isLower ? limit.dropTo(partition.extent().segments(), partition.extent().bytes()) : 0;
    long cutoffMillis = NodeClock.millis() - after.ttl().toMillis();
    long oldest = partition.restores().advance(unfinishedFrom, 0);
    CompletionStage<OptionalLong> expiredTo =
        isShorter(after.ttl(), state.settings().ttl()) && oldest < partition.tail()
            ? expiredTo(partition, oldest, TimeUnit.MILLISECONDS.toNanos(cutoffMillis))
            : CompletableFuture.completedFuture(OptionalLong.of(0));
    return expiredTo.thenApply(found -> new Cut(limit.setting(), dropTo, found, cutoffMillis));
  }

  /** Compares two time limits, of which 0 means forever. */
  private static boolean isShorter(Duration limit, Duration was) {
    return !limit.isZero() && (was.isZero() || limit.compareTo(was) < 0);
  }

  private static CompletionStage<OptionalLong> expiredTo(
      PartitionAccess partition, long oldest, long cutoffNanos) {
    if (!partition.id().topic().isEphemeral()) {
      PartitionHistory history = partition.history().withCompacted();
      return hasRestored(partition, oldest)
          .thenCompose(
              isUncertain ->
                  isUncertain
                      ? CompletableFuture.completedStage(OptionalLong.empty())
                      : history.firstFromIfAvailable(oldest, cutoffNanos));
    }
    // An ephemeral topic has no index, so only its oldest message is checked.
    return partition
        .read(oldest)
        .thenApply(
            read ->
                read.filter(batch -> nanos(batch, oldest) >= cutoffNanos).isPresent()
                    ? OptionalLong.of(0)
                    : OptionalLong.empty());
  }

  /**
   * Whether a channel's next messages are restored ones, whose TTL began before the log's times. An
   * unreadable batch may be one of them.
   */
  private static CompletionStage<Boolean> hasRestored(PartitionAccess partition, long oldest) {
    CompletionStage<Boolean> any = CompletableFuture.completedStage(false);
    for (OffsetRanges addressed : partition.audiences().from(oldest).byChannel().values()) {
      any =
          any.thenCombine(
              partition
                  .readFrom(addressed.start(0))
                  .handle(
                      (next, failure) ->
                          failure != null
                              || next.batch().stream()
                                  .anyMatch(it -> !it.metadata().headers().origins().isEmpty())),
              Boolean::logicalOr);
    }
    return any;
  }

  private static long nanos(MessageBatch batch, long offset) {
    return MessageFrame.timestampNanos(batch.bytes(), batch.position(offset));
  }

  private void count(PartitionAccess partition, Cut cut, ReplyTarget replyTo) {
    TopicState state = partition.topic();
    long tail = partition.tail();
    OffsetRanges waiting = partition.waiting();
    long expiredTo = cut.expiredTo().orElse(tail);
    Discard held =
        worst(
            new Discard(cut.limit(), waiting.within(0, cut.dropTo()).offsetCount(), true),
            new Discard(
                "ttl", waiting.within(0, expiredTo).offsetCount(), cut.expiredTo().isPresent()));
    partition.<InChannel>visitAll(
        replyTo,
        (name, channel, seen) -> seen.complete(in(name, channel, state, cut, tail)),
        all ->
            replyTo.answer(
                new SettingsEffect(
                    (all.isEmpty() ? Stream.of(held) : all.stream().map(InChannel::worst))
                        .filter(each -> each.count() > 0)
                        .toList(),
                    all.stream()
                        .filter(InChannel::isUsed)
                        .map(InChannel::name)
                        .collect(Collectors.toSet()),
                    all.stream()
                        .filter(each -> each.expiring() > 0)
                        .collect(Collectors.toMap(InChannel::name, InChannel::expiring)))));
  }

  private InChannel in(
      ChannelName name, ChannelAccess channel, TopicState state, Cut cut, long tail) {
    ChannelSettings was = state.settings(name);
    Map<String, String> changes = channels.getOrDefault(name, Map.of());
    ChannelSettings after = ChannelSettings.of(state.config().of(name).with(changes).byName());
    long unfinished = unfinishedBelow(channel, tail);
    long expiredTo = cut.expiredTo().orElse(tail);
    long expired =
        unfinishedBelow(channel, expiredTo) - dueAfter(channel, expiredTo, cut.cutoffMillis());
    long unread = unfinished - unfinishedBelow(channel, channel.ledger().readOffset());
    long skipped = unread + channel.ledger().order().waitingCount();
    boolean finishesUnwanted =
        after.unwanted() == Unwanted.FINISH
            && was.unwanted() != Unwanted.FINISH
            && channel.hasOnlyFilteredConsumers();
    Discard worst =
        worst(
            new Discard(cut.limit(), unfinishedBelow(channel, cut.dropTo()), true),
            new Discard("ttl", expired, cut.expiredTo().isPresent()),
            new Discard("skip", after.skip() && !was.skip() ? skipped : 0, true),
            new Discard("unwanted", finishesUnwanted ? channel.depth() : 0, false));
    long expiring = expiresAtOnce(was, after) ? unfinished - worst.count() : 0;
    return new InChannel(name, worst, !channel.clients().isEmpty(), expiring);
  }

  private static Discard worst(Discard... all) {
    return Stream.of(all).max(Comparator.comparingLong(Discard::count)).orElseThrow();
  }

  private static long unfinishedBelow(ChannelAccess channel, long offset) {
    return offset == 0 ? 0 : SeekResult.from(channel, Seek.skipTo(offset)).skipped();
  }

  /**
   * Counts the delayed publishes below an offset that are known to be due after a time. Their TTL
   * starts when they are due.
   */
  private static long dueAfter(ChannelAccess channel, long offset, long millis) {
    if (offset == 0) {
      return 0;
    }
    ChannelLedger ledger = channel.ledger();
    LedgerView view = ledger.view();
    List<DeferredSpan> spans =
        Stream.concat(ledger.parked().spans().stream(), channel.unreadDeferred().stream())
            .filter(span -> span.dueMillis() > millis)
            .toList();
    return DeferredSpan.count(DeferredSpan.within(spans, 0, offset))
        + LongStream.of(view.deferred(ledger.deferredCount()))
            .filter(each -> each < offset && view.at(each).attempts() == 0)
            .count();
  }

  private static boolean expiresAtOnce(ChannelSettings was, ChannelSettings after) {
    Instant now = NodeClock.instant();
    Instant since = was.unusedSince().equals(Instant.EPOCH) ? now : was.unusedSince();
    return isShorter(after.expireUnused(), was.expireUnused())
        && since.plus(after.expireUnused()).isBefore(now.plus(EXPIRY_NOTICE_MIN));
  }
}
