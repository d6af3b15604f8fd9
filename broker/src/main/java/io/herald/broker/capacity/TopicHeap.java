package io.herald.broker.capacity;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.config.ByteSize;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The policy for {@link HeapBudget#TOPICS}. Each topic and channel uses some heap, even if it is
 * unused, and clients can create any number of them. Without a limit, they could fill the heap and
 * crash the node, and crash it again whenever it starts and opens them all.
 *
 * <p>A passivated topic is charged as if it were running, so restarting it never needs more budget.
 * A {@code Topic} reserves heap before it grows. With a shared store, it reserves the heap on its
 * own node. Its partitions can run on any node, but this evens out because they are spread evenly.
 * Thread-safe.
 */
public final class TopicHeap {
  /**
   * Measured heap size of a running topic with one partition that has stored messages, and no
   * channels. Further partitions need less, but count the same.
   */
  static final long PARTITION_BYTES = 28 << 10;

  /** Measured heap size of a channel that has delivered messages, per partition. */
  static final long CHANNEL_BYTES = 18 << 10;

  /**
   * The interval between recounts of the topics' heap usage grows by its base value for each 5,000
   * topics, because a recount takes longer with more topics.
   */
  private static final int TOPICS_PER_RECOUNT = 5_000;

  private static final Logger LOG = LoggerFactory.getLogger(TopicHeap.class);

  /**
   * Minimum time between recounts of the topics' heap usage. A recount takes a millisecond or two,
   * and clients that keep retrying a rejected request would otherwise trigger one each time.
   */
  private static final long RECOUNT_NANOS = 100_000_000;

  /** Before heap is reserved, the usage is recounted if the last count is older than this. */
  private static final long COUNT_AGE_NANOS_MAX = Duration.ofSeconds(1).toNanos();

  /**
   * How long heap stays reserved for a new topic or channel. By then, the topic or channel either
   * is counted through this node's statistics or runs on other nodes.
   */
  private static final long GRANT_NANOS = Duration.ofSeconds(10).toNanos();

  private final BrokerStats stats;
  private final HeapBudget budget;
  private final int weight;
  private final Map<TopicName, Long> counted = new HashMap<>(); // bytes charged to the budget

  /** The grants by topic and then by channel; the empty key stands for the topic's partitions. */
  private final Map<TopicName, Map<Optional<ChannelName>, Grant>> grants = new HashMap<>();

  private final LogLimit fullLines = new LogLimit(Duration.ofMinutes(1));
  private Map<TopicName, Long> loading = new HashMap<>(); // bytes for topics still loading
  private OptionalLong countedAt = OptionalLong.empty();

  /**
   * Heap reserved for a topic or channel that may not have started yet.
   *
   * @param partitions the number of partitions in which it will run
   */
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
    this.weight = isShared ? 2 : 1;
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
        ("this node cannot create more topics or channels: they would exceed their"
                + " memory budget of %s; delete some, or restart the node with a larger"
                + " HERALD_HEAP")
            .formatted(ByteSize.format(budget.bytesMax() >> 20 << 20));
    String ending = fullLines.suffix(now);
    if (ending != null) {
      String lent =
          budget.limitBytes() < budget.bytesMax()
              ? ". Connections have borrowed the rest, so closing some also helps: "
                  + HeapBudget.CONNECTIONS.describe()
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

  /**
   * Reserves heap, or returns false if there is not enough. {@code now} is from {@code
   * NodeClock.monotonicNanos()}.
   */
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

  /** Brings the budget up to date, because topics and channels also stop and move between nodes. */
  public synchronized void count(long now) {
    grants
        .values()
        .forEach(ofTopic -> ofTopic.values().removeIf(grant -> now - grant.at() > GRANT_NANOS));
    grants.values().removeIf(Map::isEmpty);
    countAll();
    countedAt = OptionalLong.of(now);
  }

  private void countAll() {
    Set<TopicName> topics = new HashSet<>(counted.keySet());
    topics.addAll(stats.topics().keySet());
    topics.addAll(loading.keySet());
    topics.forEach(this::count);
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

  /**
   * Releases the heap charged for a topic that was deleted or could not be created. Call it after
   * removing the topic from the statistics.
   */
  public synchronized void release(TopicName topic) {
    grants.remove(topic);
    loading.remove(topic);
    count(topic);
  }

  /**
   * Releases the heap charged for a channel that was deleted or could not be created. Call it after
   * removing the channel from the statistics.
   */
  public synchronized void release(TopicName topic, ChannelName channel) {
    if (grants.containsKey(topic)) {
      grants.get(topic).remove(Optional.of(channel));
    }
    loading.remove(topic); // the estimate from startup still includes the channel
    count(topic);
  }

  /**
   * The heap needed for a topic's partitions and channels on this node, including those about to
   * start.
   */
  private long bytes(TopicName name, Map<Optional<ChannelName>, Grant> granted) {
    TopicStats topic = stats.topics().get(name);
    long bytes = partitions(topic, Optional.empty()) * PARTITION_BYTES;
    if (topic != null) {
      for (ChannelStats channel : topic.channels().values()) {
        bytes += channel.parts().size() * CHANNEL_BYTES;
      }
    }
    bytes = Math.max(bytes, loading.getOrDefault(name, 0L));
    for (var grant : granted.entrySet()) {
      long pending = Math.max(0, grant.getValue().partitions() - partitions(topic, grant.getKey()));
      bytes += pending * (grant.getKey().isEmpty() ? PARTITION_BYTES : CHANNEL_BYTES);
    }
    return weight * bytes;
  }

  private static int partitions(TopicStats topic, Optional<ChannelName> channel) {
    if (topic == null || channel.isEmpty()) {
      return topic == null ? 0 : topic.parts().size();
    }
    ChannelStats running = topic.channels().get(channel.get());
    return running == null ? 0 : running.parts().size();
  }

  /**
   * Checks that the heap is large enough for the stored topics, before they are opened. Otherwise,
   * the node would run for a while and then crash.
   *
   * @throws IllegalStateException if the heap is too small; the message explains the fix
   */
  public static void check(Collection<String> persistenceIds, long heapBytes) {
    long topics = persistenceIds.stream().filter(TopicState::isTopic).count();
    long channels = persistenceIds.stream().filter(PartitionId::isCursor).count();
    long bytes = persistenceIds.stream().mapToLong(TopicHeap::storedBytes).sum();
    if (bytes > heapBytes / 3 * 2) {
      throw new IllegalStateException(
          ("%d topics with %d channels need about %d MiB of memory, and this node has %d MiB; start"
                  + " it with HERALD_HEAP=%dm")
              .formatted(topics, channels, bytes >> 20, heapBytes >> 20, (4 * bytes) >> 20));
    }
  }
}
