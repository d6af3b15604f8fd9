package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.config.TopicSettings;
import io.herald.config.TopicSettings.WhenLimited;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * The open topics of this node. Connections use it to find partitions without sending a message to
 * an actor. A topic is removed from the directory before it is deleted.
 */
public final class TopicDirectory {
  private final Map<TopicName, Entry> topics = new ConcurrentHashMap<>();
  private final Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> running =
      new ConcurrentHashMap<>();
  private volatile ActorRef<TopicsProtocol.Command> opener;
  private volatile Function<TopicOrPartition, Optional<String>> unavailable =
      key -> Optional.empty();
  private volatile boolean isDraining;
  private volatile String rejection; // null while clients may publish

  /**
   * A topic that accepts publishes.
   *
   * @param spec how publishes are routed to its partitions
   * @param ordersByKey whether the topic or one of its channels is ordered by partition keys
   * @param settings the topic's current settings
   * @param partitions the available partitions by index; at least one besides the overflow
   * @param nearest the available partitions on this node or, if there are none, all available
   *     partitions; never the overflow
   */
  public record OpenTopic(
      TopicName name,
      TopicSpec spec,
      boolean ordersByKey,
      TopicSettings settings,
      List<PartitionRef> partitions,
      List<PartitionRef> nearest) {
    public OpenTopic(
        TopicName name,
        TopicSpec spec,
        boolean ordersByKey,
        TopicSettings settings,
        List<PartitionRef> partitions) {
      this(name, spec, ordersByKey, settings, List.copyOf(partitions), nearest(partitions));
    }

    /** A topic with the default settings, in which no channel sets {@code order-by}. */
    public OpenTopic(TopicName name, TopicSpec spec, List<PartitionRef> partitions) {
      this(name, spec, spec.isOrdered(), TopicSettings.DEFAULTS, partitions);
    }

    private static List<PartitionRef> nearest(List<PartitionRef> partitions) {
      List<PartitionRef> normal = partitions.stream().filter(each -> !each.isOverflow()).toList();
      List<PartitionRef> local = normal.stream().filter(PartitionRef::isLocal).toList();
      return local.isEmpty() ? normal : local;
    }

    /**
     * Whether a publish belongs in the overflow partition: the topic is configured to overflow, and
     * all messages are marked as low priority.
     */
    public boolean isLowPriority(Headers headers, int count) {
      return settings.whenLimited() == WhenLimited.OVERFLOW && headers.areLowPriority(count);
    }

    /**
     * Selects a partition for a publish.
     *
     * @param index the result of {@link PartitionChoice}
     * @param publisher any number. If any partition is acceptable, publishers are distributed over
     *     the partitions on this node, or over all partitions if it has none. Each publisher keeps
     *     its partition until partitions move
     * @return null if the partition is not available now
     */
    public PartitionRef partition(int index, long publisher) {
      if (index == PartitionChoice.ANY) {
        return nearest.get((int) Math.floorMod(publisher, (long) nearest.size()));
      }
      for (PartitionRef partition : partitions) {
        if (partition.index() == index) {
          return partition;
        }
      }
      return null;
    }
  }

  /**
   * A partition of a topic, as seen from one node.
   *
   * @param index the zero-based partition index
   * @param actor the partition, or its proxy on this node
   * @param isLocal whether it is on this node
   */
  public record PartitionRef(
      int index, ActorRef<PartitionProtocol.Command> actor, boolean isLocal) {
    public boolean isOverflow() {
      return index == MessageId.OVERFLOW_PARTITION;
    }
  }

  private record Entry(OpenTopic topic, Runnable onUse) {}

  /**
   * The topic, or null if it is not open. Marks the topic as in use, so that this node does not
   * discard its cached routes to the topic's partitions.
   */
  public OpenTopic find(TopicName name) {
    Entry entry = topics.get(name);
    if (entry == null) {
      return null;
    }
    entry.onUse().run();
    return entry.topic();
  }

  /**
   * Like {@link #find}, but if the topic exists and is not open, starts opening it for later calls.
   */
  public OpenTopic findOrOpen(TopicName name) {
    OpenTopic topic = find(name);
    if (topic == null && opener != null) {
      opener.tell(new TopicsProtocol.Prefetch(name));
    }
    return topic;
  }

  /**
   * The overflow partition of a topic, or null if it is not available now. A topic that this node
   * does not use yet is opened, but never created.
   */
  public ActorRef<PartitionProtocol.Command> overflowOf(TopicName name) {
    OpenTopic topic = findOrOpen(name);
    if (topic == null) {

      return null;
    }
    PartitionRef overflow = topic.partition(MessageId.OVERFLOW_PARTITION, 0);
    return overflow == null ? null : overflow.actor();
  }

  public ActorRef<TopicsProtocol.Command> topics() {
    return opener;
  }

  public void openedBy(ActorRef<TopicsProtocol.Command> topicsOfTheNode) {
    opener = topicsOfTheNode;
  }

  /** Sets the source of {@link #unavailableReason}. */
  public void unavailableReasons(Function<TopicOrPartition, Optional<String>> source) {
    unavailable = source;
  }

  /**
   * The reason why the topic or one of these partitions is unavailable, so that callers need not
   * wait for it. The topic is always checked, because partitions cannot start without it. See
   * {@link Leadership#unavailableReason}.
   */
  public Optional<String> unavailableReason(TopicName topic, int... partitions) {
    Optional<String> reason = unavailable.apply(TopicOrPartition.of(topic));
    for (int n = 0; n < partitions.length && reason.isEmpty(); n++) {
      reason = unavailable.apply(TopicOrPartition.of(topic, partitions[n]));
    }
    return reason;
  }

  /** Why partitions on this node reject publishes from clients; null if they accept them. */
  public String rejection() {
    return rejection;
  }

  /** Makes partitions on this node reject publishes from clients with this reason. */
  public void rejectPublishes(String reason) {
    rejection = reason;
  }

  /**
   * The partitions that run on this node, including those that clients reach only through other
   * nodes.
   */
  public Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> localPartitions() {
    return new HashMap<>(running);
  }

  /** Records whether a partition has recovered and is still running. */
  public void runs(
      ActorRef<PartitionProtocol.Command> partition, TopicOrPartition key, boolean isRunning) {
    var unused = isRunning ? running.put(partition, key) : running.remove(partition);
  }

  /** Whether the node is stopping and accepts no more requests. */
  public boolean isDraining() {
    return isDraining;
  }

  /** The error for a request whose topic cannot be used. Nothing was stored. */
  public BrokerException notOpen(String reason) {
    return isDraining
        ? new BrokerException(BrokerException.Reason.EXITING, "the node is stopping")
        : BrokerException.notStored(reason);
  }

  public void drain() {
    isDraining = true;
  }

  public void add(OpenTopic topic) {
    add(topic, () -> {});
  }

  /**
   * Adds a topic. {@code onUse} runs in each {@link #find}, so it must be cheap and thread-safe.
   */
  public void add(OpenTopic topic, Runnable onUse) {
    topics.put(topic.name(), new Entry(topic, onUse));
  }

  public void remove(TopicName name) {
    topics.remove(name);
  }

  /**
   * Selects the partition for a publish, over TCP and HTTP.
   *
   * <pre>
   *   the publish has            ordered topic               any other topic
   *   a partition key            the key's partition         the key's partition
   *   only a deduplication key   the publisher's partition   the deduplication key's partition
   *   neither                    the publisher's partition   any, see {@link OpenTopic}
   * </pre>
   *
   * <p>A retried publish must reach the partition that stores its deduplication key, even over a
   * different connection. The choice therefore depends on the connection only if the publish has no
   * deduplication key.
   *
   * <p>A low-priority publish goes to the overflow partition. If it has a deduplication key, it
   * first passes through the partition in this table, because a retry with normal priority would
   * arrive there.
   *
   * <p>Keys, and the publishers of an ordered topic, are mapped only to the {@link
   * TopicSpec#keyPartitions}.
   */
  public static final class PartitionChoice {
    /** Used in place of an index to mean any partition. */
    public static final int ANY = -1;

    /**
     * The partition for HTTP publishes to an ordered topic. All HTTP requests count as one
     * publisher, so they share a partition.
     */
    private static final int PARTITION_OF_REQUESTS = 0;

    private PartitionChoice() {}

    /**
     * The partition for a publish over a connection. A partition number in the command applies
     * unless a key selects the partition.
     *
     * @param clientId the name from IDENTIFY, which clients may share; empty before IDENTIFY
     * @param connection the number of the connection
     * @return an index, or {@link #ANY}
     */
    public static int forConnection(
        TopicSpec topic, PublishOptions options, String clientId, long connection) {
      if (options.partition() != ClientCommand.NO_PARTITION
          && options.partitionKey().isEmpty()
          && !isByDedupKey(topic, options)) {
        return options.partition();
      }
      if (!options.partitionKey().isEmpty() || !topic.isOrdered()) {
        return byKeys(topic, options);
      }
      if (!clientId.isEmpty()) {
        return topic.partitionOf(clientId);
      }
      return options.once().isPresent()
          ? PARTITION_OF_REQUESTS
          : (int) Math.floorMod(connection, (long) topic.keyPartitions());
    }

    /**
     * The partition for a publish that arrives over HTTP or from the broker itself.
     *
     * @param wanted the index that the request specifies; ignored if the topic has no such
     *     partition
     * @return an index, or {@link #ANY}
     */
    public static int forRequest(TopicSpec topic, PublishOptions options, int wanted) {
      if (topic.has(wanted)) {
        return wanted;
      }
      return options.partitionKey().isEmpty() && topic.isOrdered()
          ? PARTITION_OF_REQUESTS
          : byKeys(topic, options);
    }

    /**
     * The partition that receives a publish, taking the priority of the publish into account.
     *
     * @param index the partition that would receive it at normal priority, or {@link #ANY}
     */
    public static int withPriority(TopicSpec topic, int index, boolean hasDedupKey, boolean isLow) {
      return isLow && topic.hasOverflow() && !hasDedupKey ? MessageId.OVERFLOW_PARTITION : index;
    }

    /**
     * Where a publish is stored: directly in the partition that receives it or, if it has a
     * deduplication key and the topic has an overflow partition, according to its priority.
     */
    public static AppendTarget target(TopicSpec topic, boolean hasDedupKey, boolean isLow) {
      if (!hasDedupKey || !topic.hasOverflow()) {
        return AppendTarget.DIRECT;
      }
      return isLow ? AppendTarget.OVERFLOW : AppendTarget.NORMAL;
    }

    /**
     * Whether only the deduplication key determines the partition, so that a different key could
     * reach a different partition.
     */
    public static boolean isByDedupKey(TopicSpec topic, PublishOptions options) {
      return options.once().isPresent() && options.partitionKey().isEmpty() && !topic.isOrdered();
    }

    private static int byKeys(TopicSpec topic, PublishOptions options) {
      if (!options.partitionKey().isEmpty()) {
        return topic.partitionOf(options.partitionKey());
      }
      if (topic.partitions() == 1) {
        return 0; // with ANY, a connection's keyed messages could overtake its unkeyed ones
      }
      return options.once().map(key -> key.partition(topic.partitions())).orElse(ANY);
    }
  }
}
