package io.herald.broker.capacity;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.ByteSize;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the heap for topics and channels to {@link HeapBudget#TOPICS}. Otherwise, clients could
 * create enough of them to crash the node, and to crash it again at every start. Thread-safe.
 *
 * <p>A passivated topic is charged as if it were running, so restarting it never needs more budget.
 * A topic reserves heap on its own node before it grows. With a shared store, its partitions may
 * run on other nodes, but partitions are spread evenly, so the error is small.
 *
 * <p>A failover ignores the budget, so the survivors of a large failure can lead more topics than
 * their heap holds. {@link #startRejection} keeps the excess from starting.
 */
public final class TopicHeap {
  /** Measured heap size of a running topic with one partition; charged for every partition. */
  static final long PARTITION_BYTES = 28 << 10;

  /** Measured heap size of a channel that has delivered messages, per partition. */
  static final long CHANNEL_BYTES = 18 << 10;

  /** Running topics may take this multiple of the budget: about half of the heap. */
  private static final double RUNNING_BUDGETS = 1.75;

  /** The same for running and passivated topics, which take far less than they are charged. */
  private static final double LOADED_BUDGETS = 2 * RUNNING_BUDGETS;

  /** The interval between recounts of heap usage grows by its base value per this many topics. */
  private static final int TOPICS_PER_RECOUNT = 5_000;

  private static final Logger LOG = LoggerFactory.getLogger(TopicHeap.class);

  /** Minimum time between recounts of heap usage. Each takes 1 to 2 ms, and clients may retry. */
  private static final long RECOUNT_NANOS = 100_000_000;

  /** Before heap is reserved, the usage is recounted if the last count is older than this. */
  private static final long COUNT_AGE_NANOS_MAX = Duration.ofSeconds(1).toNanos();

  /** How long heap stays reserved for a new topic or channel that has not started on this node. */
  private static final long GRANT_NANOS = Duration.ofSeconds(10).toNanos();

  private final BrokerStats stats;
  private final HeapBudget budget;
  private final boolean isShared;
  private final Map<TopicName, Long> counted = new HashMap<>(); // bytes charged to the budget

  /** The reserved heap by topic, then by channel; the empty key is for the topic's partitions. */
  private final Map<TopicName, Map<Optional<ChannelName>, Grant>> grants = new HashMap<>();

  private final Map<TopicName, Long> started = new HashMap<>(); // bytes of each running topic
  private final Map<TopicName, Long> declared = new HashMap<>(); // bytes, also while passivated
  private long startedBytes;
  private long loadedBytes; // of the partitions in the statistics, and of starts since the count

  private final LogLimit excessLines = new LogLimit(Duration.ofMinutes(1));
  private final LogLimit fullLines = new LogLimit(Duration.ofMinutes(1));
  private Map<TopicName, Long> loading = new HashMap<>(); // bytes for topics still loading
  private OptionalLong countedAt = OptionalLong.empty();

  /** Heap reserved for a topic or channel that is about to start in this many partitions. */
  private record Grant(long partitions, long at) {}

  /**
   * Creates the limit for a node.
   *
   * @param isShared whether nodes share the store. If so, everything counts twice, because a node
   *     must have capacity for the partitions of a failed one, and for replication
   */
  public TopicHeap(BrokerStats stats, HeapBudget budget, boolean isShared) {
    this.stats = stats;
    this.budget = budget;
    this.isShared = isShared;
  }

  /**
   * Reserves heap for stored topics that may not appear in the statistics yet. Replaces the
   * reservation of the previous call.
   *
   * @param persistenceIds the logs of everything that this node leads; empty once the node has
   *     loaded its topics
   */
  public synchronized void loading(Collection<String> persistenceIds) {
    if (!loading.isEmpty() || !persistenceIds.isEmpty()) {
      loading = new HashMap<>();
      for (String id : persistenceIds) {
        if (storedBytes(id) > 0) {
          loading.merge(new TopicName(TopicOrPartition.of(id).topic()), storedBytes(id), Long::sum);
        }
      }
      countAll();
    }
  }

  private static long storedBytes(String persistenceId) {
    if (PartitionId.isManifest(persistenceId)) {
      return PARTITION_BYTES;
    }
    return PartitionId.isCursor(persistenceId) ? CHANNEL_BYTES : 0;
  }

  /**
   * Reserves heap for a new or growing topic. Repeating a pending request reserves nothing more.
   *
   * @param partitions number of new partitions
   * @param channels for each channel, the number of partitions to which it is being added
   * @return the error for the client, with advice for the operator; null if there was enough heap
   */
  public String rejection(TopicName topic, long partitions, Map<ChannelName, Long> channels) {
    long now = NodeClock.monotonicNanos();
    if ((partitions == 0 && channels.isEmpty()) || take(topic, partitions, channels, now)) {
      return null;
    }
    String rejection =
        ("this node cannot create more topics or channels:"
                + " they would exceed their memory budget of %s;"
                + " delete some, or restart the node with a larger HERALD_HEAP")
            .formatted(ByteSize.format(budget.bytesMax() >> 20 << 20));
    String ending = fullLines.suffix(now);
    if (ending != null) {
      String lent =
          budget.limitBytes() < budget.bytesMax()
              ? ". Connections or deduplication keys are using the rest of this budget: "
                  + HeapBudget.CONNECTIONS.describe()
                  + "; "
                  + HeapBudget.KEYS.describe()
              : "";
      LOG.warn(
          "rejected a client of topic {}: {}; {}{}{}",
          topic,
          rejection,
          budget.describe(),
          lent,
          ending);
    }
    return rejection;
  }

  /** Whether a topic's declarations, such as its schedules, may take this much more heap. */
  public synchronized boolean fits(TopicName topic, long moreBytes) {
    return budget.of(topic).fits(isShared ? 2 * moreBytes : moreBytes);
  }

  /** Records the heap of the declarations of a topic that has a partition on this node. */
  public synchronized void declarationsAre(TopicName topic, long bytes) {
    declared.put(topic, bytes);
    count(topic);
  }

  /**
   * Admits a stored topic that is about to run on this node, until {@link #stopped}. The embedded
   * store admits all, because {@link #check} has.
   *
   * @return the error for clients if the topic must not start now
   */
  public synchronized Optional<String> startRejection(TopicName topic, TopicState state) {
    long bytes = bytes(state);
    long added = stats.topics().containsKey(topic) ? 0 : bytes;
    if (!isShared || bytes == 0 || fitsOnceCounted(bytes, added)) {
      loadedBytes += added;
      resized(topic, state);
      return Optional.empty();
    }
    String rejection =
        "its node leads more topics than fit in its memory;"
            + " start the missing nodes, add nodes, or raise HERALD_HEAP";
    String ending = excessLines.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      LOG.warn("topic {} is unavailable, but loses nothing: {}{}", topic, rejection, ending);
    }
    return Optional.of(rejection);
  }

  private boolean fitsOnceCounted(long running, long loaded) {
    if (startedBytes + running > RUNNING_BUDGETS * budget.bytesMax()) {
      return false;
    }
    double loadedMax = LOADED_BUDGETS * budget.bytesMax();
    if (loaded > 0 && loadedBytes + loaded > loadedMax) {
      countIfOlder(COUNT_AGE_NANOS_MAX, NodeClock.monotonicNanos());
      return loadedBytes + loaded <= loadedMax;
    }
    return true;
  }

  /** Records the size of a running topic. */
  public synchronized void resized(TopicName topic, TopicState state) {
    stopped(topic);
    started.put(topic, bytes(state));
    startedBytes += bytes(state);
  }

  /** Records that a topic no longer runs on this node. */
  public synchronized void stopped(TopicName topic) {
    startedBytes -= Objects.requireNonNullElse(started.remove(topic), 0L);
  }

  /** The heap of a topic in all its partitions. A deletion needs none, because it makes room. */
  private static long bytes(TopicState topic) {
    return topic.isLive()
        ? topic.spec().indexes().length
            * (PARTITION_BYTES + topic.channels().size() * CHANNEL_BYTES)
        : 0;
  }

  /** Reserves heap, or returns false if there is not enough. {@code now} is in monotonic nanos. */
  synchronized boolean take(
      TopicName topic, long partitions, Map<ChannelName, Long> channels, long now) {
    Map<Optional<ChannelName>, Long> added = new HashMap<>();
    channels.forEach((channel, count) -> added.put(Optional.of(channel), count));
    if (partitions > 0) {
      added.put(Optional.empty(), partitions);
    }
    countIfOlder(COUNT_AGE_NANOS_MAX, now);
    if (tryGrant(topic, added, now)) {
      return true;
    }
    countIfOlder(RECOUNT_NANOS, now);
    return tryGrant(topic, added, now);
  }

  private boolean tryGrant(TopicName topic, Map<Optional<ChannelName>, Long> added, long now) {
    count(topic);
    TopicStats running = stats.topics().get(topic);
    Map<Optional<ChannelName>, Grant> next = new HashMap<>(grants.getOrDefault(topic, Map.of()));
    added.forEach(
        (channel, count) ->
            next.merge(
                channel,
                new Grant(partitions(running, channel) + count, now),
                (old, fresh) -> old.partitions() > fresh.partitions() ? old : fresh));
    long bytes = bytes(topic, next);
    long more = bytes - counted.getOrDefault(topic, 0L);
    if (more > 0 && !budget.of(topic).fits(more)) {
      return false;
    }
    grants.put(topic, next);
    charge(topic, bytes);
    return true;
  }

  private void countIfOlder(long nanos, long now) {
    if (countedAt.isEmpty()
        || now - countedAt.getAsLong() >= nanos * (1 + counted.size() / TOPICS_PER_RECOUNT)) {
      count(now);
    }
  }

  /** Recounts the heap usage, which changes as topics and channels stop or move between nodes. */
  public synchronized void count(long now) {
    grants
        .values()
        .forEach(ofTopic -> ofTopic.values().removeIf(grant -> now - grant.at() > GRANT_NANOS));
    grants.values().removeIf(Map::isEmpty);
    countAll();
    countedAt = OptionalLong.of(now);
  }

  private void countAll() {
    declared.keySet().retainAll(stats.topics().keySet()); // the others have moved to other nodes
    Set<TopicName> topics = new HashSet<>(counted.keySet());
    topics.addAll(stats.topics().keySet());
    topics.addAll(loading.keySet());
    topics.forEach(this::count);
    loadedBytes = stats.topics().values().stream().mapToLong(TopicHeap::bytes).sum();
  }

  private void count(TopicName topic) {
    charge(topic, bytes(topic, grants.getOrDefault(topic, Map.of())));
  }

  private void charge(TopicName topic, long bytes) {
    Long before = bytes == 0 ? counted.remove(topic) : counted.put(topic, bytes);
    long more = bytes - (before == null ? 0 : before);
    if (more != 0) {
      budget.of(topic).add(more);
    }
  }

  /** Releases a topic's heap. Call it after removing the topic from the statistics. */
  public synchronized void release(TopicName topic) {
    grants.remove(topic);
    declared.remove(topic);
    loading.remove(topic);
    count(topic);
  }

  /** Releases a channel's heap. Call it after removing the channel from the statistics. */
  public synchronized void release(TopicName topic, ChannelName channel) {
    if (grants.containsKey(topic)) {
      grants.get(topic).remove(Optional.of(channel));
    }
    loading.remove(topic); // the topic's startup estimate still counts this channel
    count(topic);
  }

  /** The heap that a topic's running and starting partitions and channels need on this node. */
  private long bytes(TopicName name, Map<Optional<ChannelName>, Grant> granted) {
    TopicStats topic = stats.topics().get(name);
    long bytes = Math.max(topic == null ? 0 : bytes(topic), loading.getOrDefault(name, 0L));
    bytes += declared.getOrDefault(name, 0L);
    for (var grant : granted.entrySet()) {
      long pending = Math.max(0, grant.getValue().partitions() - partitions(topic, grant.getKey()));
      bytes += pending * (grant.getKey().isEmpty() ? PARTITION_BYTES : CHANNEL_BYTES);
    }
    return isShared ? 2 * bytes : bytes;
  }

  private static long bytes(TopicStats topic) {
    long bytes = topic.parts().size() * PARTITION_BYTES;
    for (ChannelStats channel : topic.channels().values()) {
      bytes += channel.parts().size() * CHANNEL_BYTES;
    }
    return bytes;
  }

  private static int partitions(TopicStats topic, Optional<ChannelName> channel) {
    if (topic == null || channel.isEmpty()) {
      return topic == null ? 0 : topic.parts().size();
    }
    ChannelStats running = topic.channels().get(channel.get());
    return running == null ? 0 : running.parts().size();
  }

  /**
   * Checks that the stored topics fit in the heap, so that the node does not crash after a while.
   *
   * @throws IllegalStateException if the heap is too small; the message explains the fix
   */
  public static void check(Collection<String> persistenceIds, long heapBytes) {
    long topics = persistenceIds.stream().filter(TopicState::isTopic).count();
    long channels = persistenceIds.stream().filter(PartitionId::isCursor).count();
    long bytes = persistenceIds.stream().mapToLong(TopicHeap::storedBytes).sum();
    if (bytes > heapBytes / 3 * 2) {
      throw new IllegalStateException(
          ("%d topics with %d channels need about %d MiB of memory, and this node has %d MiB;"
                  + " start it with HERALD_HEAP=%dm")
              .formatted(topics, channels, bytes >> 20, heapBytes >> 20, (4 * bytes) >> 20));
    }
  }
}
