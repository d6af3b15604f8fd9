package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.common.format.DataFormat;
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
import java.util.function.Supplier;

/**
 * The open topics of this node. Connections use it to find partitions without sending a message to
 * an actor. A topic is removed from the directory before it is deleted.
 */
public final class TopicDirectory {
  private final Map<TopicName, Entry> topics = new ConcurrentHashMap<>();
  private final Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> running =
      new ConcurrentHashMap<>();
  private final Freeze freeze = new Freeze();
  private volatile ActorRef<TopicsProtocol.Command> opener;
  private volatile Function<TopicOrPartition, Optional<String>> unavailable =
      key -> Optional.empty();
  private volatile Supplier<DataFormat> format = () -> DataFormat.OLDEST_WRITTEN;
  private volatile boolean isDraining;
  private volatile String rejection; // null while clients may publish

  /**
   * A topic that accepts publishes.
   *
   * @param ordersByKey whether the topic or one of its channels is ordered by partition keys
   * @param partitions the available partitions; at least one besides the overflow partition
   * @param nearest the available partitions on this node or, if there are none, on all nodes; never
   *     the overflow partition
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

    private static List<PartitionRef> nearest(List<PartitionRef> partitions) {
      List<PartitionRef> normal = partitions.stream().filter(each -> !each.isOverflow()).toList();
      List<PartitionRef> local = normal.stream().filter(PartitionRef::isLocal).toList();
      return local.isEmpty() ? normal : local;
    }

    /** Whether the topic's policy is OVERFLOW and all messages of a publish have low priority. */
    public boolean isLowPriority(Headers headers, int count) {
      return settings.whenLimited() == WhenLimited.OVERFLOW && headers.areLowPriority(count);
    }

    /**
     * Selects a partition for a publish; null if that partition is unavailable.
     *
     * @param index the result of {@link PartitionChoice}
     * @param publisher a number that identifies the publisher. If any partition will do, it spreads
     *     the publishers over the {@link #nearest} partitions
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

  /** A partition of a topic. Unless {@code isLocal}, {@code actor} is its proxy on this node. */
  public record PartitionRef(
      int index, ActorRef<PartitionProtocol.Command> actor, boolean isLocal) {
    public boolean isOverflow() {
      return index == MessageId.OVERFLOW_PARTITION;
    }
  }

  private record Entry(OpenTopic topic, Runnable onUse) {}

  /** The topic, or null if it is not open. The call keeps the topic from being closed as idle. */
  public OpenTopic find(TopicName name) {
    Entry entry = topics.get(name);
    if (entry == null) {
      return null;
    }
    entry.onUse().run();
    return entry.topic();
  }

  /** Like {@link #find}, but also starts opening an existing topic, so that later calls find it. */
  public OpenTopic findOrOpen(TopicName name) {
    OpenTopic topic = find(name);
    if (topic == null && opener != null) {
      opener.tell(new TopicsProtocol.Prefetch(name));
    }
    return topic;
  }

  /** A topic's overflow partition, or null if it is unavailable. Never creates the topic. */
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

  public void unavailableReasons(Function<TopicOrPartition, Optional<String>> source) {
    unavailable = source;
  }

  /**
   * The reason why the topic or one of these partitions is unavailable, so that callers need not
   * wait for it. See {@link Leadership#unavailableReason}.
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

  public void usesFormat(Supplier<DataFormat> inUse) {
    format = inUse;
  }

  /** Whether this node may send what a data format has added. */
  public boolean has(DataFormat needed) {
    return format.get().isAtLeast(needed);
  }

  public Freeze freeze() {
    return freeze;
  }

  public void rejectPublishes(String reason) {
    rejection = reason;
  }

  /** The partitions that run on this node, even if none of this node's clients uses them. */
  public Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> localPartitions() {
    return new HashMap<>(running);
  }

  /** Adds a recovered partition to {@link #localPartitions}, or removes a stopped one. */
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

  /** Adds a topic. Each {@link #find} runs {@code onUse}, which must be cheap and thread-safe. */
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

    /** The partition for all HTTP publishes to an ordered topic, which count as one publisher. */
    private static final int PARTITION_OF_REQUESTS = 0;

    private PartitionChoice() {}

    /**
     * The partition index, or {@link #ANY}, for a publish over a connection. A partition number in
     * the command applies unless a key selects the partition.
     *
     * @param clientId the name from IDENTIFY, which clients may share; empty before IDENTIFY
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
     * The partition index, or {@link #ANY}, for a publish over HTTP or from the broker itself.
     *
     * @param wanted the index in the request; ignored if the topic has no such partition
     */
    public static int forRequest(TopicSpec topic, PublishOptions options, int wanted) {
      if (topic.has(wanted)) {
        return wanted;
      }
      return options.partitionKey().isEmpty() && topic.isOrdered()
          ? PARTITION_OF_REQUESTS
          : byKeys(topic, options);
    }

    /** The overflow partition for a low-priority publish with no dedup key; else {@code index}. */
    public static int withPriority(TopicSpec topic, int index, boolean hasDedupKey, boolean isLow) {
      return isLow && topic.hasOverflow() && !hasDedupKey ? MessageId.OVERFLOW_PARTITION : index;
    }

    /**
     * Selects where a publish is stored. If it has a deduplication key and the topic has an
     * overflow partition, its priority decides. Otherwise, the receiving partition stores it.
     */
    public static AppendTarget target(TopicSpec topic, boolean hasDedupKey, boolean isLow) {
      if (!hasDedupKey || !topic.hasOverflow()) {
        return AppendTarget.DIRECT;
      }
      return isLow ? AppendTarget.OVERFLOW : AppendTarget.NORMAL;
    }

    /** Whether the publish's partition is chosen by its deduplication key. */
    public static boolean isByDedupKey(TopicSpec topic, PublishOptions options) {
      return options.once().isPresent() && options.partitionKey().isEmpty() && !topic.isOrdered();
    }

    private static int byKeys(TopicSpec topic, PublishOptions options) {
      if (!options.partitionKey().isEmpty()) {
        return topic.partitionOf(options.partitionKey());
      }
      if (topic.partitions() == 1) {
        return 0; // not ANY, which could reorder a connection's keyed and unkeyed messages
      }
      return options.once().map(key -> key.partition(topic.partitions())).orElse(ANY);
    }
  }
}
