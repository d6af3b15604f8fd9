package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.javadsl.Sink;
import io.herald.broker.api.TopicProtocol.Describe;
import io.herald.broker.api.TopicProtocol.Described;
import io.herald.broker.api.TopicProtocol.Description;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.shard.PartitionEntity.Inspected;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds the topics of a shard that was recovered after losing a majority of its replicas. Runs
 * on the shard's leader. Thread-safe.
 *
 * <p>The shard may have lost a topic's newest changes, or the whole topic, while the topic's
 * partitions in other shards have lost nothing. If those partitions adopted the stale topic state,
 * they would delete their channels and abandon their messages. Before such a topic opens, its state
 * is therefore merged once with what its partitions know.
 *
 * <p>The shard may also have lost the record of a topic's deletion. The {@link Tombstones} of
 * partitions in other shards reveal this. The deletion is then repeated, and this class purges the
 * deleted topic's partitions in this shard.
 */
final class RecoveredShard {
  private static final Logger LOG = LoggerFactory.getLogger(RecoveredShard.class);
  private static final Duration INSPECT_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration LIST_RETRY_DELAY = Duration.ofSeconds(2);
  private static final Backoff PURGE_AGAIN = new Backoff(LIST_RETRY_DELAY, Duration.ofMinutes(1));

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final ActorRef<ShardHost.Command> host;
  private final long recoveredMillis;
  private final LogLimit listLog = new LogLimit(Duration.ofMinutes(1));
  private final Supplier<Set<Integer>> unavailableShards;
  private volatile CompletableFuture<Inventory> inventory = new CompletableFuture<>();
  private volatile Runnable listing;
  private volatile boolean isStopped;

  /**
   * The shard's topics according to the store and the lookup registry, after this node became
   * leader.
   *
   * @param deleted the incarnations that have a tombstone
   * @param omitted the shards that were unavailable, so their partitions may be missing
   */
  private record Inventory(
      Map<TopicName, List<PartitionId>> partitions,
      Map<TopicName, Set<Long>> deleted,
      Map<TopicName, TopicSpec> announced,
      Set<Integer> omitted) {}

  RecoveredShard(
      ActorSystem<?> system,
      TopicContext shared,
      ActorRef<ShardHost.Command> host,
      Supplier<Set<Integer>> unavailableShards,
      long recoveredMillis) {
    this.system = system;
    this.shared = shared;
    this.host = host;
    this.unavailableShards = unavailableShards;
    this.recoveredMillis = recoveredMillis;
  }

  /**
   * Finds the partitions of the shard's topics, in all shards.
   *
   * @param missing receives the topics whose state the shard has lost
   */
  void start(
      CurrentPersistenceIdsQuery store,
      Predicate<TopicOrPartition> isInShard,
      Consumer<Set<TopicName>> missing) {
    listing = () -> list(store, topic -> isInShard.test(TopicOrPartition.of(topic)), missing);
    listing.run();
    purgeLeftovers(store, isInShard, 0);
  }

  private void list(
      CurrentPersistenceIdsQuery store,
      Predicate<TopicName> isInShard,
      Consumer<Set<TopicName>> missing) {
    CompletableFuture<Inventory> result = inventory;
    Set<Integer> before = unavailableShards.get();
    var unused =
        store
            .currentPersistenceIds()
            .filter(
                id ->
                    TopicState.isTopic(id)
                        || PartitionId.isManifest(id)
                        || PartitionId.isTombstone(id))
            .filter(id -> isInShard.test(new TopicName(TopicOrPartition.of(id).topic())))
            .runWith(Sink.seq(), system)
            .thenAccept(ids -> missing.accept(listed(ids, isInShard, before)))
            .whenComplete(
                (done, failure) -> {
                  if (!result.isDone()) {
                    String ending = listLog.suffix(NodeClock.monotonicNanos());
                    if (ending != null) {
                      LOG.warn(
                          "Cannot list the partitions of a recovered Raft group's topics; retrying: {}{}",
                          Failures.unwrap(failure).toString(),
                          ending);
                    }
                    system
                        .scheduler()
                        .scheduleOnce(LIST_RETRY_DELAY, listing, system.executionContext());
                  }
                });
  }

  /**
   * Builds the inventory. Returns the topics that are announced or have partitions, but no state.
   */
  private Set<TopicName> listed(
      List<String> ids, Predicate<TopicName> isInShard, Set<Integer> unavailableBefore) {
    Set<Integer> omitted = new HashSet<>(unavailableShards.get());
    omitted.addAll(unavailableBefore);
    long now = NodeClock.millis();
    Map<TopicName, List<PartitionId>> partitions =
        ids.stream()
            .filter(PartitionId::isManifest)
            .map(PartitionId::of)
            .filter(id -> TopicState.createdMillis(id.incarnation(), now) < recoveredMillis)
            .collect(Collectors.groupingBy(PartitionId::topic));
    Map<TopicName, TopicSpec> announced = new HashMap<>(shared.listener().announcedTopics());
    announced.keySet().removeIf(isInShard.negate());
    inventory.complete(new Inventory(partitions, Tombstones.incarnations(ids), announced, omitted));
    Set<TopicName> missing = new HashSet<>(partitions.keySet());
    missing.addAll(announced.keySet());
    ids.stream().filter(TopicState::isTopic).map(TopicState::topicName).forEach(missing::remove);
    return missing;
  }

  /**
   * Deletes the partitions of deleted topics. Retries until it succeeds with all shards available.
   */
  private void purgeLeftovers(
      CurrentPersistenceIdsQuery store, Predicate<TopicOrPartition> isInShard, int retries) {
    boolean wasComplete = unavailableShards.get().isEmpty();
    Runnable again = () -> purgeLeftovers(store, isInShard, retries + 1);
    var unused =
        store
            .currentPersistenceIds()
            .runWith(Sink.seq(), system)
            .thenCompose(ids -> purgeListed(ids, isInShard))
            .whenComplete(
                (done, failure) -> {
                  boolean isDone =
                      failure == null && wasComplete && unavailableShards.get().isEmpty();
                  if (!isDone && !isStopped) {
                    system
                        .scheduler()
                        .scheduleOnce(PURGE_AGAIN.delay(retries), again, system.executionContext());
                  }
                });
  }

  private CompletionStage<Void> purgeListed(
      List<String> ids, Predicate<TopicOrPartition> isInShard) {
    Map<TopicName, Set<Long>> deleted = Tombstones.incarnations(ids);
    return CompletableFuture.allOf(
        ids.stream()
            .filter(id -> PartitionId.isManifest(id) && isInShard.test(TopicOrPartition.of(id)))
            .map(PartitionId::of)
            .filter(id -> deleted.getOrDefault(id.topic(), Set.of()).contains(id.incarnation()))
            .map(id -> describe(id).thenCompose(topic -> purge(id, topic, ids)))
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture<?>[]::new));
  }

  private CompletionStage<Description> describe(PartitionId id) {
    var topic = TopicOrPartition.of(id.topic());
    return AskPattern.ask(
        host,
        replyTo -> new ShardHost.Envelope(topic, new Describe(id.index(), replyTo), 0),
        INSPECT_TIMEOUT,
        system.scheduler());
  }

  /**
   * Deletes the data of a deleted topic's partition. First writes a tombstone, so that its archived
   * objects are deleted later. The manifest is deleted last, so that an interrupted purge is
   * retried.
   */
  private CompletionStage<Done> purge(PartitionId id, Description topic, List<String> ids) {
    if (isStopped
        || (topic instanceof Described now && now.topic().incarnation() == id.incarnation())) {
      return CompletableFuture.failedStage(new CancellationException(id + " may be running"));
    }
    var purged = Tombstones.write(id, shared.eventWriter().orElseThrow(), shared.purge());
    for (String log : ids) {
      if (id.owns(log) && !PartitionId.isManifest(log) && !PartitionId.isTombstone(log)) {
        purged = purged.thenCompose(done -> shared.purge().purge(log));
      }
    }
    return purged.thenCompose(done -> shared.purge().purge(id.manifestPersistenceId()));
  }

  synchronized void stop() {
    isStopped = true;
    inventory.cancel(false);
    inventory = CompletableFuture.failedFuture(new CancellationException());
  }

  private synchronized void listAgain(CompletableFuture<Inventory> outdated) {
    if (inventory.equals(outdated)) {
      inventory = new CompletableFuture<>();
      listing.run();
    }
  }

  /** Returns the topic's stored state, merged with what its partitions know. */
  CompletionStage<TopicState> reconcile(TopicName topic, TopicState stored) {
    CompletableFuture<Inventory> latest = inventory;
    return latest.thenCompose(
        known -> {
          TopicSpec announced = known.announced().getOrDefault(topic, TopicSpec.UNSPECIFIED);
          Optional<String> reason =
              shared.directory().unavailableReason(topic, announced.indexes());
          if (reason.isPresent()) { // otherwise the rebuilt topic could lack a partition
            return CompletableFuture.failedStage(BrokerException.notStored(reason.get()));
          } else if (!unavailableShards.get().containsAll(known.omitted())) {
            listAgain(latest);
            return reconcile(topic, stored);
          }
          Map<PartitionId, Inspected> found = new ConcurrentHashMap<>();
          List<PartitionId> listed = known.partitions().getOrDefault(topic, List.of());
          Set<Long> deleted = known.deleted().getOrDefault(topic, Set.of());
          return CompletableFuture.allOf(
                  candidates(topic, stored, listed, announced).stream()
                      .map(
                          id ->
                              inspect(id)
                                  .thenAccept(reply -> found.put(id, reply))
                                  .toCompletableFuture())
                      .toArray(CompletableFuture<?>[]::new))
              .thenApply(all -> merge(stored, found, deleted, announced, recoveredMillis))
              .thenApply(merged -> logged(topic, stored, merged));
        });
  }

  /** All partitions that the topic may have. {@code listed} omits those in unavailable shards. */
  static Set<PartitionId> candidates(
      TopicName topic, TopicState stored, List<PartitionId> listed, TopicSpec announced) {
    Set<PartitionId> all = new HashSet<>(listed);
    long incarnation =
        listed.stream().mapToLong(PartitionId::incarnation).reduce(stored.incarnation(), Math::max);
    if (stored.isLive() || incarnation > stored.incarnation()) {
      for (TopicSpec spec : List.of(stored.spec(), announced)) {
        for (int index : spec.indexes()) {
          all.add(new PartitionId(topic, incarnation, index));
        }
      }
    }
    return all;
  }

  private CompletionStage<Inspected> inspect(PartitionId id) {
    Optional<String> unavailable = shared.directory().unavailableReason(id.topic(), id.index());
    if (unavailable.isPresent()) {
      return CompletableFuture.failedStage(BrokerException.notStored(unavailable.get()));
    }
    var key = TopicOrPartition.of(id.topic(), id.index());
    return AskPattern.ask(
        host,
        replyTo ->
            new ShardHost.Envelope(key, new PartitionEntity.Inspect(id.incarnation(), replyTo), 0),
        INSPECT_TIMEOUT,
        system.scheduler());
  }

  private static TopicState logged(TopicName topic, TopicState stored, TopicState merged) {
    if (!merged.isLive() && !merged.equals(stored)) {
      LOG.warn(
          "topic {}: its deletion was lost in the recovery of its Raft group; deleting it again",
          topic);
    } else if (hasLostChanges(stored, merged)) {
      LOG.warn(
          "topic {}: changes were lost in the recovery of its Raft group, so the topic was rebuilt"
              + " from its partitions. Check its settings and those of its channels",
          topic);
    }
    return merged;
  }

  static boolean hasLostChanges(TopicState stored, TopicState merged) {
    return stored.incarnation() != merged.incarnation()
        || !stored.spec().equals(merged.spec())
        || !stored.channels().equals(merged.channels());
  }

  /**
   * The newest known state of a topic, with every partition and channel that may contain messages.
   *
   * @param deleted the topic's incarnations that have a tombstone; an incarnation without a
   *     tombstone takes precedence over these
   * @param announced the partitions in the lookup registry, including partitions that were lost
   * @return {@code stored} unchanged if the topic does not exist or its deletion is already
   *     recorded
   */
  static TopicState merge(
      TopicState stored,
      Map<PartitionId, Inspected> replies,
      Set<Long> deleted,
      TopicSpec announced,
      long recoveredMillis) {
    Map<PartitionId, Inspected> found = new HashMap<>(replies);
    found.values().removeIf(reply -> !reply.exists());
    long incarnation =
        Stream.concat(
                Stream.of(stored.incarnation()),
                found.keySet().stream().map(PartitionId::incarnation))
            .max(
                Comparator.comparing((Long each) -> each != 0 && !deleted.contains(each))
                    .thenComparingLong(each -> each))
            .orElseThrow();
    if (!stored.isLive() && stored.incarnation() == incarnation) {
      return stored;
    }
    found.keySet().removeIf(id -> id.incarnation() != incarnation);
    TopicState newest =
        Stream.concat(Stream.of(stored), found.values().stream().map(Inspected::topic))
            .filter(each -> each.incarnation() == incarnation)
            .max(Comparator.comparingLong(TopicState::revision))
            .orElseGet(
                () ->
                    TopicState.NONE.apply(
                        new TopicEvent.TopicCreated(incarnation, announced.orDefault(1))));
    TopicState merged =
        newest.isLive() && !deleted.contains(incarnation)
            ? withChannels(newest, found)
            : newest.apply(TopicEvent.TopicDeleted.INSTANCE);
    return merged.recoveredAt(recoveredMillis, specOf(merged, found.keySet(), announced));
  }

  private static TopicState withChannels(TopicState newest, Map<PartitionId, Inspected> found) {
    Set<ChannelName> channels = new HashSet<>();
    found.values().stream()
        .filter(each -> each.revision() == 0 || each.revision() > newest.revision())
        .forEach(each -> channels.addAll(each.channels()));
    TopicState merged = newest;
    for (ChannelName channel : channels) {
      merged = merged.apply(new TopicEvent.ChannelCreated(channel));
    }
    return merged;
  }

  private static TopicSpec specOf(TopicState topic, Set<PartitionId> found, TopicSpec announced) {
    TopicSpec spec = topic.spec();
    if (announced.partitions() > spec.partitions()) {
      spec =
          spec.expanded(announced.partitions(), announced.keyPartitions() == spec.keyPartitions());
    }
    for (PartitionId id : found) {
      if (id.index() == MessageId.OVERFLOW_PARTITION) {
        spec = spec.apply(TopicEvent.OverflowAdded.INSTANCE);
      } else if (!spec.has(id.index())) {
        spec = spec.expanded(id.index() + 1, OrderingRules.ordersByKey(topic));
      }
    }
    return spec;
  }
}
