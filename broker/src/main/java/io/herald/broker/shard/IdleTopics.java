package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.TopicProtocol.CheckIdle;
import io.herald.broker.partition.TopicContext;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Stops (passivates) unused topics before their idle timeout: right after background loading, and
 * before a leadership transfer. Also finds the stopped topics that have work again. Thread-safe.
 */
final class IdleTopics implements TopicLoader.Activity {
  /** Topics are passivated early only if the node has more partitions than this. */
  static final int FEW = 64;

  private static final int AT_ONCE = 32;
  private static final Duration CHECK_TIMEOUT = Duration.ofSeconds(1);

  /** Delays background loading after an election, so that topics with clients load first. */
  private static final Duration HEAD_START = Duration.ofSeconds(3);

  /** The idle timeout is divided by this when topics are passivated early. */
  private static final int EARLY_DIVISOR = 15;

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final ActorRef<ShardHost.Command> host;
  private final boolean isShared;
  private final Duration timeout;
  private final Duration earlyTimeout;

  IdleTopics(
      ActorSystem<?> system,
      TopicContext shared,
      ActorRef<ShardHost.Command> host,
      boolean isShared) {
    this.system = system;
    this.shared = shared;
    this.host = host;
    this.isShared = isShared;
    this.timeout = IdleTimeout.of(system);
    this.earlyTimeout = timeout.dividedBy(EARLY_DIVISOR);
    shared.reserve().idleSpace(this::mayFreeSpaceSoon);
  }

  @Override
  public Duration found(List<TopicName> topics, List<String> logs) {
    if (isShared) { // with the embedded store, the node makes these calls at startup
      shared.heap().loading(logs);
      shared.listener().topicsFound(topics);
    }
    return isShared && topics.size() > FEW ? HEAD_START : Duration.ZERO;
  }

  @Override
  public void loaded() {
    shared.heap().loading(List.of());
  }

  @Override
  public List<TopicOrPartition> due() {
    int archiveId = shared.archive().isConfigured() ? shared.archive().id() : 0;
    return shared.activity().due(shared.store(), archiveId, needsSpace());
  }

  private boolean mayFreeSpaceSoon() {
    return needsSpace().filter(shared.activity()::canFreeSpace).isPresent();
  }

  private Optional<Predicate<TopicOrPartition>> needsSpace() {
    return shared.reserve().wasLowRecently()
        ? Optional.of(shared.reserve()::wasLowRecently)
        : Optional.empty();
  }

  @Override
  public boolean shouldYield() {
    boolean isUrgent = mayFreeSpaceSoon(); // publishers may be waiting for disk space
    return !isUrgent && areMany() && shared.activity().isAnyUsed(earlyTimeout);
  }

  private boolean areMany() {
    return shared.activity().count() > FEW;
  }

  /**
   * Stops a topic that was started in the background, if it is idle. However, a node with few
   * partitions keeps the topics that it loaded after an election, because their consumers are
   * likely to return.
   */
  @Override
  public CompletionStage<?> started(TopicName topic, boolean isDue) {
    return isDue || areMany()
        ? check(topic, timeout)
        : CompletableFuture.completedFuture(Done.getInstance());
  }

  /** Stops the unused topics of the partitions that are about to move. Never fails. */
  CompletionStage<Done> prepareTransfer(Predicate<TopicOrPartition> isMoving) {
    var prepared =
        NodeRuntime.current()
            .completeAfter(
                Timeouts.TRANSFER_PREPARATION, new CompletableFuture<>(), Done.getInstance());
    var unused =
        passivate(isMoving, () -> !prepared.isDone() && shared.activity().runningCount() > FEW)
            .thenRun(() -> prepared.complete(Done.getInstance()));
    return prepared;
  }

  private CompletableFuture<?> passivate(
      Predicate<TopicOrPartition> isSelected, BooleanSupplier isNeeded) {
    Queue<TopicName> topics =
        new ConcurrentLinkedQueue<>(shared.activity().unused(earlyTimeout, isSelected));
    return CompletableFuture.allOf(
        Stream.generate(() -> passivateNext(topics, isNeeded))
            .limit(AT_ONCE)
            .toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<Done> passivateNext(Queue<TopicName> topics, BooleanSupplier isNeeded) {
    TopicName next = isNeeded.getAsBoolean() ? topics.poll() : null;
    return next == null
        ? CompletableFuture.completedFuture(Done.getInstance())
        : check(next, earlyTimeout)
            .thenComposeAsync(done -> passivateNext(topics, isNeeded), system.executionContext());
  }

  private CompletableFuture<Done> check(TopicName topic, Duration unused) {
    var key = TopicOrPartition.of(topic);
    CompletionStage<Done> reply =
        AskPattern.ask(
            host,
            replyTo -> new ShardHost.Envelope(key, new CheckIdle(unused.toMillis(), replyTo), 0),
            CHECK_TIMEOUT,
            system.scheduler());
    return reply
        .handleAsync((done, timedOut) -> Done.getInstance(), Runnable::run)
        .toCompletableFuture();
  }
}
