package io.herald.broker.partition;

import static java.util.stream.Collectors.groupingBy;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.TopicStats;
import io.herald.config.ByteSize;
import io.herald.config.HeapBudget;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.retry.LogLimit;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The policy for {@link HeapBudget#TOPICS}. Each topic and channel uses some heap, even if it is
 * unused, and clients can create any number of them. Without a limit, they could fill the heap and
 * crash the node, and crash it again whenever it starts and opens them all.
 *
 * <p>Existing topics and channels are never rejected. A {@code Topic} reserves heap before it
 * grows. With a shared store, it reserves on its own node even though its partitions can run on any
 * node, because they are spread evenly. Thread-safe.
 */
public final class TopicHeap {
  /**
   * Measured heap size of one partition without channels or messages; see docs/reference/limits.md.
   */
  static final long PARTITION_BYTES = 16 << 10;

  /** Heap size of one channel, per partition. */
  static final long CHANNEL_BYTES = 15 << 10;

  private static final Logger LOG = LoggerFactory.getLogger(TopicHeap.class);

  /**
   * Minimum time between recounts. Each takes a millisecond or two, and rejected clients keep
   * retrying.
   */
  private static final long RECOUNT_NANOS = 100_000_000;

  /**
   * Lifetime of a grant. By then, the topic or channel either appears in the counters or runs on
   * other nodes.
   */
  private static final long GRANT_NANOS = Duration.ofSeconds(10).toNanos();

  private final BrokerStats stats;
  private final HeapBudget budget;
  private final int weight;
  private final Deque<Grant> grants = new ArrayDeque<>();
  private final LogLimit fullLines = new LogLimit(Duration.ofMinutes(1));
  private volatile int unopenedTopics;

  /** Heap that may be granted before the next full recount. */
  private long allowance;

  private long counted; // charged to the budget
  private long countedAt;
  private long refusedBytes = Long.MAX_VALUE; // as of the latest count

  /**
   * Heap reserved for a topic or channel that may not have started yet.
   *
   * @param before the counters' value for the topic at the time of the grant
   */
  private record Grant(TopicName topic, long before, long bytes, long at) {}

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

  /** Sets the number of topics that exist and are not in the counters yet. */
  public void unopened(int topics) {
    unopenedTopics = topics;
  }

  /**
   * Reserves heap for a new or growing topic.
   *
   * @param partitions number of new partitions
   * @param channels number of new channels, counted once per partition
   * @return the error for the client, with advice for the operator; null if there was enough heap
   */
  public String refusal(TopicName topic, long partitions, long channels) {
    long bytes = partitions * PARTITION_BYTES + channels * CHANNEL_BYTES;
    long now = System.nanoTime();
    if (bytes == 0 || take(topic, bytes, now)) {
      return null;
    }
    String refusal =
        ("this node cannot create more topics or channels: they would exceed their"
                + " memory budget of %s; delete some, or restart the node with a larger"
                + " HERALD_HEAP")
            .formatted(ByteSize.format(budget.bytesMax() >> 20 << 20));
    String ending = fullLines.suffix(now);
    if (ending != null) {
      LOG.warn("rejected a client of topic {}: {}{}", topic, refusal, ending);
    }
    return refusal;
  }

  /** Reserves heap at this {@code System.nanoTime()}; false if there is not enough. */
  synchronized boolean take(TopicName topic, long bytes, long now) {
    long wanted = weight * bytes;
    if (allowance < wanted) {
      if (wanted >= refusedBytes && now - countedAt < RECOUNT_NANOS) {
        return false;
      }
      count(now);
      long left = budget.bytesMax() - counted - HeapBudget.CONNECTIONS.borrowedBytes() - wanted;
      if (left < 0) {
        refusedBytes = wanted;
        return false;
      }
      allowance = wanted + left / 8; // connections may use the rest in the meantime
    }
    allowance -= wanted;
    counted += wanted;
    budget.add(wanted);
    grants.add(new Grant(topic, taken(stats.topics().get(topic)), bytes, now));
    return true;
  }

  /** Brings the budget up to date, because topics and channels also stop and move between nodes. */
  public synchronized void count(long now) {
    grants.removeIf(grant -> now - grant.at > GRANT_NANOS);
    long bytes = unopenedTopics * (PARTITION_BYTES + CHANNEL_BYTES);
    for (TopicStats topic : stats.topics().values()) {
      bytes += taken(topic);
    }
    for (List<Grant> ofTopic : grants.stream().collect(groupingBy(Grant::topic)).values()) {
      Grant first = ofTopic.get(0);
      long granted = ofTopic.stream().mapToLong(Grant::bytes).sum();
      long started = Math.max(0, taken(stats.topics().get(first.topic)) - first.before);
      bytes += Math.max(0, granted - started);
    }
    budget.add(weight * bytes - counted);
    counted = weight * bytes;
    countedAt = now;
    allowance = 0;
    refusedBytes = Long.MAX_VALUE;
  }

  /** Discards the grants for a deleted topic. */
  public synchronized void deleted(TopicName topic) {
    grants.removeIf(grant -> grant.topic.equals(topic));
  }

  private static long taken(TopicStats topic) {
    if (topic == null) {
      return 0;
    }
    long bytes = topic.parts().size() * PARTITION_BYTES;
    for (ChannelStats channel : topic.channels().values()) {
      bytes += channel.parts().size() * CHANNEL_BYTES;
    }
    return bytes;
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
    long bytes =
        persistenceIds.stream().filter(PartitionId::isManifest).count() * PARTITION_BYTES
            + channels * CHANNEL_BYTES;
    if (bytes > heapBytes / 10 * 9) {
      throw new IllegalStateException(
          ("%d topics with %d channels need about %d MiB of memory, and this node has %d MiB; start"
                  + " it with HERALD_HEAP=%dm")
              .formatted(topics, channels, bytes >> 20, heapBytes >> 20, (2 * bytes) >> 20));
    }
  }
}
