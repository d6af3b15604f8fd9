package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.javadsl.Sink;
import io.herald.broker.api.Countdown;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.PartitionResults;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.Backoff;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts topics that no client has asked for: once after an election, to learn their statistics and
 * deadlines, and whenever a passivated topic has work.
 *
 * <p>There may be thousands of topics, so they start in small batches and are passivated again
 * immediately. While the node has clients, each batch is followed by a pause of equal length.
 */
final class TopicLoader extends AbstractOnMessageBehavior<TopicLoader.Command> {

  /** Starts a topic, and always replies. */
  interface Waker {
    void wake(
        ActorContext<?> loader, TopicName topic, ActorRef<StatusReply<PartitionResults>> replyTo);
  }

  /** The running and passivated topics of the node. */
  interface Activity {
    /**
     * Reports the topics in the shards that this node has just begun to lead. Returns how long to
     * wait before starting these topics.
     *
     * @param logs the persistence IDs of the topics, partitions and cursors that this node leads
     */
    Duration found(List<TopicName> topics, List<String> logs);

    /** Reports that all stored topics have started, or have failed to start. */
    void loaded();

    /** The passivated partitions that must start. */
    List<TopicOrPartition> due();

    /** Whether clients need the CPU. */
    boolean shouldYield();

    /** Passivates a just started topic if it is idle. Thread-safe; the result never fails. */
    CompletionStage<?> started(TopicName topic, boolean isDue);
  }

  interface Command {}

  /** This node has been elected for a shard, or has resigned. */
  record Leads(int shard, boolean isLeader) implements Command {}

  /** Lists topics whose stored state was lost in a disaster recovery. Starting them rebuilds it. */
  record Missing(Set<TopicName> topics) implements Command {}

  /** The result of listing persistence IDs after this node became the leader of the shards. */
  private record Listed(Set<Integer> shards, List<String> logs, Throwable failure)
      implements Command {}

  private record Woken(Start start, boolean isDone) implements Command {}

  private enum Timer implements Command {
    LIST,
    TICK,
    BATCH_LATE,
    RESTED,
    HEAD_START,
    RETRY
  }

  /** A topic to start. It is skipped if this node now leads none of the {@code shards}. */
  private record Start(TopicName topic, Set<Integer> shards, boolean isDue) {}

  static final int BATCH = 16;

  /** Limits the topics that are starting at once, including slow ones from earlier batches. */
  static final int STARTING_MAX = 3 * BATCH;

  private static final Duration BATCH_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration TICK = Duration.ofSeconds(1);
  private static final Backoff LIST_BACKOFF =
      new Backoff(Duration.ofSeconds(2), Duration.ofSeconds(8));
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(1));

  private final TimerScheduler<Command> timers;
  private final CurrentPersistenceIdsQuery store;
  private final ToIntFunction<TopicOrPartition> shardOf;
  private final Waker waker;
  private final Activity activity;
  private final CompletableFuture<Done> loaded;
  private final Consumer<Boolean> loading;
  private final Set<Integer> led = new HashSet<>();
  private final Set<Integer> unlisted = new HashSet<>();
  private final Map<TopicName, Start> unloaded = new LinkedHashMap<>();
  private final Map<TopicName, Start> due = new LinkedHashMap<>();
  private final Map<TopicName, Start> failed = new HashMap<>();
  private final List<Start> starting = new ArrayList<>();
  private final List<Start> batch = new ArrayList<>();
  private long batchNanos;
  private int listRetries;
  private int startRetries;
  private boolean isListing;
  private boolean hasLed;

  private TopicLoader(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      Waker waker,
      Activity activity,
      CompletableFuture<Done> loaded,
      Consumer<Boolean> loading) {
    super(context);
    context.setLoggerName(TopicLoader.class);
    this.timers = timers;
    this.store = store;
    this.shardOf = shardOf;
    this.waker = waker;
    this.activity = activity;
    this.loaded = loaded;
    this.loading = loading;
    timers.startTimerWithFixedDelay(Timer.TICK, TICK);
  }

  /**
   * Creates the actor.
   *
   * @param loaded completes once the topics found after the first election have started or failed
   * @param loading is told whether stored topics are still waiting for their first start
   */
  static Behavior<Command> create(
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      Waker waker,
      Activity activity,
      CompletableFuture<Done> loaded,
      Consumer<Boolean> loading) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new TopicLoader(
                        context, timers, store, shardOf, waker, activity, loaded, loading)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Leads leads) {
      onLeads(leads);
    } else if (command instanceof Listed listed) {
      onListed(listed);
    } else if (command instanceof Missing missing) {
      missing.topics().forEach(topic -> add(unloaded, start(TopicOrPartition.of(topic), false)));
    } else if (command instanceof Woken woken) {
      onWoken(woken.start(), woken.isDone());
    } else if (command == Timer.TICK) {
      onTick();
    } else if (command == Timer.BATCH_LATE) {
      endBatch();
    } else if (command == Timer.RETRY) {
      failed.values().forEach(start -> add(due, start));
      failed.clear();
    } else if (command != Timer.LIST && command != Timer.RESTED && command != Timer.HEAD_START) {
      throw new AssertionError("unhandled " + command);
    }
    proceed();
    return this;
  }

  private void proceed() {
    if (!unlisted.isEmpty() && !isListing && !timers.isTimerActive(Timer.LIST)) {
      listTopics();
    }
    if (batch.isEmpty() && !timers.isTimerActive(Timer.RESTED)) {
      startBatch();
    }
    boolean isLoading =
        isListing
            || !unlisted.isEmpty()
            || !unloaded.isEmpty()
            || starting.stream().anyMatch(each -> !each.isDue());
    loading.accept(isLoading);
    if (!isLoading && hasLed) {
      activity.loaded();
    }
    if (!isLoading && !led.isEmpty()) {
      loaded.complete(Done.getInstance());
    }
  }

  private void onLeads(Leads leads) {
    if (leads.isLeader()) {
      hasLed = true;
      led.add(leads.shard());
      unlisted.add(leads.shard());
      timers.cancel(Timer.LIST);
    } else {
      led.remove(leads.shard());
      unlisted.remove(leads.shard());
    }
  }

  private void listTopics() {
    Set<Integer> shards = Set.copyOf(unlisted);
    Set<Integer> all = Set.copyOf(led);
    getContext()
        .pipeToSelf(
            store
                .currentPersistenceIds()
                .filter(
                    id ->
                        TopicState.isTopic(id)
                            || PartitionId.isManifest(id)
                            || PartitionId.isCursor(id))
                .filter(id -> all.contains(shardOf.applyAsInt(TopicOrPartition.of(id))))
                .runWith(Sink.seq(), getContext().getSystem()),
            (logs, failure) -> new Listed(shards, logs, failure));
    unlisted.clear();
    isListing = true;
  }

  /**
   * Queues the listed topics for starting; each topic then starts its own partitions. Topics led by
   * other nodes are queued last, because a failover there would delay the rest of the queue.
   */
  private void onListed(Listed listed) {
    isListing = false;
    if (listed.failure() != null) {
      getContext()
          .getLog()
          .warn(
              "cannot list the topics in the store, so those without clients do not start; retrying: {}",
              listed.failure().toString());
      listed.shards().stream().filter(led::contains).forEach(unlisted::add);
      timers.startSingleTimer(Timer.LIST, LIST_BACKOFF.delay(listRetries++));
      return;
    }
    listRetries = 0;
    List<TopicOrPartition> stored =
        listed.logs().stream()
            .filter(id -> !PartitionId.isCursor(id))
            .map(TopicOrPartition::of)
            .filter(key -> listed.shards().contains(shardOf.applyAsInt(key)) && leads(key))
            .toList();
    Duration delay =
        activity.found(
            stored.stream()
                .filter(TopicOrPartition::isTopic)
                .map(key -> new TopicName(key.topic()))
                .toList(),
            listed.logs());
    if (!delay.isZero()) {
      timers.startSingleTimer(Timer.HEAD_START, delay);
    }
    stored.forEach(key -> add(unloaded, start(key, false)));
    for (TopicName topic : List.copyOf(unloaded.keySet())) {
      if (!leads(TopicOrPartition.of(topic))) {
        unloaded.put(topic, unloaded.remove(topic));
      }
    }
  }

  private boolean leads(TopicOrPartition key) {
    return led.contains(shardOf.applyAsInt(key));
  }

  private Start start(TopicOrPartition key, boolean isDue) {
    return new Start(new TopicName(key.topic()), Set.of(shardOf.applyAsInt(key)), isDue);
  }

  private static void add(Map<TopicName, Start> queue, Start start) {
    queue.merge(
        start.topic(),
        start,
        (old, added) ->
            new Start(
                old.topic(),
                Stream.concat(old.shards().stream(), added.shards().stream())
                    .collect(Collectors.toUnmodifiableSet()),
                old.isDue()));
  }

  private void onTick() {
    if (due.isEmpty()) {
      activity.due().stream()
          .map(key -> start(key, true))
          .filter(start -> !failed.containsKey(start.topic()))
          .forEach(start -> add(due, start));
      starting.forEach(start -> due.remove(start.topic()));
    }
  }

  /**
   * Starts the next batch of topics. Half of the batch is reserved for passivated topics with due
   * work, and half for topics that have not been loaded yet, so that neither kind starves.
   */
  private void startBatch() {
    batchNanos = NodeClock.monotonicNanos();
    fillBatch(due, BATCH / 2);
    if (!timers.isTimerActive(Timer.HEAD_START)) {
      fillBatch(unloaded, BATCH);
    }
    fillBatch(due, BATCH);
    if (!batch.isEmpty()) {
      timers.startSingleTimer(Timer.BATCH_LATE, BATCH_TIMEOUT);
    }
  }

  private void fillBatch(Map<TopicName, Start> queue, int size) {
    Iterator<Start> next = queue.values().iterator();
    while (batch.size() < size && starting.size() < STARTING_MAX && next.hasNext()) {
      Start start = next.next();
      next.remove();
      if (!Collections.disjoint(led, start.shards())) {
        wake(start);
      }
    }
  }

  private void wake(Start start) {
    batch.add(start);
    starting.add(start);
    ActorRef<Command> self = getContext().getSelf();
    Consumer<StatusReply<PartitionResults>> next =
        reply -> {
          if (reply.isSuccess()
              || BrokerException.hasReason(
                  reply.getError(), BrokerException.Reason.TOPIC_NOT_FOUND)) {
            var unused =
                activity
                    .started(start.topic(), start.isDue())
                    .thenRun(() -> self.tell(new Woken(start, true)));
          } else {
            self.tell(new Woken(start, false));
          }
        };
    waker.wake(getContext(), start.topic(), getContext().spawnAnonymous(Countdown.one(next)));
  }

  private void onWoken(Start start, boolean isDone) {
    starting.remove(start);
    if (!isDone) {
      add(failed, new Start(start.topic(), start.shards(), true));
      if (!timers.isTimerActive(Timer.RETRY)) {
        timers.startSingleTimer(Timer.RETRY, BACKOFF.delay(startRetries++));
      }
    } else if (failed.isEmpty() && starting.isEmpty()) {
      startRetries = 0;
    }
    if (batch.remove(start) && batch.isEmpty()) {
      endBatch();
    }
  }

  private void endBatch() {
    batch.clear();
    timers.cancel(Timer.BATCH_LATE);
    if (activity.shouldYield()) {
      timers.startSingleTimer(
          Timer.RESTED,
          Duration.ofNanos(
              Math.min(BATCH_TIMEOUT.toNanos(), NodeClock.monotonicNanos() - batchNanos)));
    }
  }
}
