package io.herald.broker.stats;

import io.herald.broker.limit.PublishTraffic;
import io.herald.cluster.lease.LeaseMetrics;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.tls.CertificateExpiry;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** A node's statistics for /stats, which any thread can read without querying an actor. */
public final class BrokerStats {
  private final Instant startedAt;
  private final ConcurrentNavigableMap<TopicName, TopicStats> topics =
      new ConcurrentSkipListMap<>();
  private final Map<Long, ClientConnection> connections = new ConcurrentHashMap<>();
  private final ConnectionCounters connectionCounters =
      new ConnectionCounters(new Rejections(this::knows, NodeClock::monotonicNanos));
  private final Set<CompletableFuture<Void>> loading = ConcurrentHashMap.newKeySet();

  private final Discards discards = new Discards(NodeClock::monotonicNanos);
  private final DiskStats disk = new DiskStats();
  private final ArchiveStats archive = new ArchiveStats();
  private final MetricsSampler sampler = new MetricsSampler(topics);
  private final PublishTraffic traffic;
  private final MessageTimes times = new MessageTimes();

  private final Map<Object, UnreadableTopic> unreadableChannels = new ConcurrentHashMap<>();
  private final UndecodableMessages undecodable = new UndecodableMessages();
  private volatile Supplier<List<UnreadableTopic>> unreadableTopics = List::of;
  private final AtomicLong passivations = new AtomicLong();
  private final int memQueueSize;
  private volatile Supplier<List<CertificateExpiry>> certificates = List::of;
  private volatile Supplier<Reloads> reloads = () -> new Reloads(false, false, List.of());
  private volatile BooleanSupplier isLoading = () -> false;
  private volatile Supplier<Optional<LeaseMetrics>> leases = Optional::empty;
  private volatile Supplier<BusyTimes> busyTimes = () -> BusyTimes.NONE;
  private volatile Optional<MetricsHistory> metricsHistory = Optional.empty();

  /**
   * {@code memQueueSize} is how many waiting messages nsqd would keep in memory for each topic and
   * channel. Like nsqd, Herald reports the rest as {@code backend_depth}, which alerts rely on.
   */
  public BrokerStats(Instant startedAt, int memQueueSize) {
    this(startedAt, memQueueSize, new PublishTraffic());
  }

  /** Like the other constructor, for tests that control the clock of publish limits. */
  public BrokerStats(Instant startedAt, int memQueueSize, PublishTraffic traffic) {
    this.traffic = traffic;
    this.startedAt = startedAt;
    this.memQueueSize = memQueueSize;
  }

  public Instant startedAt() {
    return startedAt;
  }

  public NavigableMap<TopicName, TopicStats> topics() {
    return topics;
  }

  /** The topics whose counters are loaded and can be reported, sorted by name. */
  public List<TopicStats> loadedTopics() {
    return topics.values().stream().filter(topic -> !topic.isLoading()).toList();
  }

  /**
   * Whether the stats may still lack some topics, because the node has just started or been
   * elected.
   */
  public boolean isLoading() {
    return isLoading.getAsBoolean();
  }

  public void loadsWhile(BooleanSupplier condition) {
    isLoading = condition;
  }

  /** One entry for each certificate file that the node uses. */
  public List<CertificateExpiry> certificates() {
    return certificates.get();
  }

  public void certificates(Supplier<List<CertificateExpiry>> source) {
    certificates = source;
  }

  /**
   * Whether changes to the callers file and the certificate files have taken effect.
   *
   * @param callersFailed whether the callers file is invalid or unreadable
   * @param callersDiffer whether the reachable nodes admit different callers
   * @param certificateFailures why changed certificate, key or CA files cannot be loaded
   */
  public record Reloads(
      boolean callersFailed, boolean callersDiffer, List<String> certificateFailures) {}

  public Reloads reloads() {
    return reloads.get();
  }

  public void reloads(Supplier<Reloads> source) {
    reloads = source;
  }

  /** A warning for each certificate file that expires soon, has expired or cannot be reloaded. */
  public List<String> certificateWarnings() {
    Instant now = NodeClock.instant();
    return Stream.concat(
            certificates().stream().filter(each -> each.isNear(now)).map(each -> each.warning(now)),
            reloads().certificateFailures().stream()
                .map(
                    reason ->
                        "the previous certificate files are still in use, because the changed ones are invalid: "
                            + reason))
        .toList();
  }

  /** The topics that have queued, in-flight or deferred messages. */
  public List<TopicName> unfinished() {
    return topics.values().stream()
        .filter(TopicStats::hasUnfinished)
        .map(TopicStats::name)
        .toList();
  }

  /**
   * Records that a channel is loading its cursor. The channel's depth is reported as zero
   * meanwhile.
   *
   * @return an idempotent callback to run when the channel's counters are set, or loading has
   *     failed
   */
  public Runnable channelIsLoading(TopicName topic, ChannelName channel, int partition) {
    TopicStats stats = topic(topic);
    CompletableFuture<Void> loaded = new CompletableFuture<>();
    loading.add(loaded);
    return () -> {
      stats.channelLoaded(channel, partition);
      loading.remove(loaded);
      loaded.complete(null);
    };
  }

  /** Records that a channel cannot load its cursor, so its reported depth of zero is unreliable. */
  public void channelIsUnreadable(Object channel, UnreadableTopic topic) {
    unreadableChannels.put(channel, topic);
  }

  /** Undoes {@link #channelIsUnreadable}, because the channel has opened or stopped. */
  public void forgetUnreadable(Object channel) {
    unreadableChannels.remove(channel);
  }

  /** Whether this topic (if empty, any topic) has a channel that cannot load its cursor. */
  public boolean hasUnreadableChannel(Optional<TopicName> topic) {
    return unreadableChannels.values().stream()
        .anyMatch(each -> topic.isEmpty() || topic.get().value().equals(each.topicName()));
  }

  public UndecodableMessages undecodable() {
    return undecodable;
  }

  /** Sets the source of the topics that have failed to load. */
  public void unreadableTopics(Supplier<List<UnreadableTopic>> source) {
    unreadableTopics = source;
  }

  /** The first selected topics that cannot be read, or have such a channel, by name. */
  public List<UnreadableTopic> unreadable(Predicate<String> isSelected) {
    Map<String, UnreadableTopic> byName = new TreeMap<>();
    Stream.of(unreadableTopics.get(), unreadableChannels.values(), undecodable.among(topics()))
        .flatMap(Collection::stream)
        .filter(each -> isSelected.test(each.topicName()))
        .forEach(each -> byName.putIfAbsent(each.topicName(), each));
    return byName.values().stream().limit(UnreadableTopic.LISTED_MAX).toList();
  }

  /** Completes when the channels that are loading now have set their counters, or have failed. */
  public CompletableFuture<Void> channelsLoaded() {
    return CompletableFuture.allOf(loading.toArray(CompletableFuture<?>[]::new));
  }

  /** The stats of a topic, created on first use. */
  public TopicStats topic(TopicName topic) {
    return topics.computeIfAbsent(topic, created -> new TopicStats(created, memQueueSize));
  }

  /** The stats of a partition, created on first use. */
  public synchronized Counts partition(TopicName topic, int index) {
    return topic(topic).partition(index);
  }

  /** Like {@link #partition}, but hides a new topic from /stats until it has loaded. */
  public synchronized Counts startingPartition(TopicName topic, int index) {
    return topics
        .compute(
            topic,
            (name, known) ->
                (known == null ? new TopicStats(name, memQueueSize) : known).partitionStarts(index))
        .partition(index);
  }

  /**
   * Registers partitions that are about to start. Otherwise, the topic would be reported with only
   * the counts of the first partition to load.
   */
  public synchronized void expectPartitions(TopicName topic, int... indexes) {
    Set<Integer> known = new HashSet<>();
    Optional.ofNullable(topics.get(topic)).ifPresent(it -> it.partitions().forEach(known::add));
    for (int index : indexes) {
      if (!known.contains(index)) {
        var unused = startingPartition(topic, index);
      }
    }
  }

  /**
   * Removes a partition that has left the node, and also its topic if no other partition remains.
   *
   * @param ifLast receives each channel that has no partition left on this node
   */
  public synchronized void removePartition(
      TopicName topic, int index, Consumer<ChannelName> ifLast) {
    TopicStats known = topics.get(topic);
    if (known != null) {
      known.removePartition(index, ifLast);
      if (known.hasNoPartition()) {
        topics.remove(topic);
      }
    }
  }

  /** All TCP connections. Those that have published appear as producers in /stats. */
  public Collection<ClientStats> connections() {
    return connections.values().stream()
        .filter(each -> each.protocol() == ClientConnection.Protocol.TCP)
        .map(ClientConnection::stats)
        .toList();
  }

  /** All TCP connections, and the HTTP connections that have published or consumed, by ID. */
  public Map<Long, ClientConnection> clientConnections() {
    return Collections.unmodifiableMap(connections);
  }

  /** Counts of open and rejected connections across all ports. */
  public ConnectionCounters connectionCounters() {
    return connectionCounters;
  }

  public Rejections rejections() {
    return connectionCounters.rejections();
  }

  private boolean knows(TopicName topic) {
    return topics.containsKey(topic) || traffic.find(topic) != null;
  }

  /** The publishes that this node receives, including those for partitions on other nodes. */
  public PublishTraffic traffic() {
    return traffic;
  }

  public ArchiveStats archive() {
    return archive;
  }

  public Discards discards() {
    return discards;
  }

  public DiskStats disk() {
    return disk;
  }

  /** The leases of the node's shards; empty if it does not use leases. */
  public Optional<LeaseMetrics> leases() {
    return leases.get();
  }

  public void leases(Supplier<Optional<LeaseMetrics>> source) {
    leases = source;
  }

  public BusyTimes busyTimes() {
    return busyTimes.get();
  }

  public void busyTimes(Supplier<BusyTimes> source) {
    busyTimes = source;
  }

  /** Reads the counters for {@link #metricsHistory}. */
  public MetricsSampler sampler() {
    return sampler;
  }

  /** Several weeks of topic and channel metrics for all nodes; empty if the node has no disk. */
  public Optional<MetricsHistory> metricsHistory() {
    return metricsHistory;
  }

  public void metricsHistory(MetricsHistory stored) {
    metricsHistory = Optional.of(stored);
  }

  /** Counts a partition that has stopped because it was idle. */
  public void passivated() {
    passivations.incrementAndGet();
  }

  public long passivations() {
    return passivations.get();
  }

  public MessageTimes times() {
    return times;
  }

  public void add(ClientConnection connection) {
    connections.put(connection.id(), connection);
  }

  public void remove(long connectionId) {
    Optional.ofNullable(connections.remove(connectionId)).ifPresent(ClientConnection::removed);
  }
}
