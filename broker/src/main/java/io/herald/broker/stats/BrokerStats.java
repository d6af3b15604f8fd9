package io.herald.broker.stats;

import io.herald.persistence.lease.LeaseFigures;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/**
 * The statistics of a node for /stats. They are always current, and can be read without asking an
 * actor.
 */
public final class BrokerStats {
  private final Instant startedAt;
  private final ConcurrentNavigableMap<TopicName, TopicStats> topics =
      new ConcurrentSkipListMap<>();
  private final Map<Long, ClientStats> connections = new ConcurrentHashMap<>();
  private final ConnectionCounters connectionCounters = new ConnectionCounters();

  private final DiskStats disk = new DiskStats();
  private final HistorySampler sampler = new HistorySampler(topics);
  private final MessageTimes times = new MessageTimes();

  private final int memQueueSize;
  private volatile Supplier<Optional<Leases>> leases = Optional::empty;
  private volatile Optional<StoredHistory> storedHistory = Optional.empty();

  /** Creates counters with nsqd's default for {@code memQueueSize}. */
  public BrokerStats(Instant startedAt) {
    this(startedAt, 10_000);
  }

  /**
   * Creates counters.
   *
   * @param memQueueSize number of waiting messages that nsqd would keep in memory for each topic
   *     and channel. Herald shows the others as {@code backend_depth}, like nsqd, because alerts
   *     use it
   */
  public BrokerStats(Instant startedAt, int memQueueSize) {
    this.startedAt = startedAt;
    this.memQueueSize = memQueueSize;
  }

  public Instant startedAt() {
    return startedAt;
  }

  public NavigableMap<TopicName, TopicStats> topics() {
    return topics;
  }

  /** The topics with messages that a consumer has not finished, or that wait for a channel. */
  public List<TopicName> unfinished() {
    return topics.values().stream()
        .filter(TopicStats::hasUnfinished)
        .map(TopicStats::name)
        .toList();
  }

  /** The stats of a topic, created on first use. */
  public TopicStats topic(TopicName topic) {
    return topics.computeIfAbsent(topic, created -> new TopicStats(created, memQueueSize));
  }

  /** The stats of a partition, created on first use. */
  public synchronized Counts partition(TopicName topic, int index) {
    return topic(topic).partition(index);
  }

  /** Removes a partition that has left the node, and its topic if it was the last one. */
  public synchronized void removePartition(TopicName topic, int index) {
    TopicStats known = topics.get(topic);
    if (known != null) {
      known.removePartition(index);
      if (known.hasNoPartition()) {
        topics.remove(topic);
      }
    }
  }

  public void remove(TopicName topic) {
    topics.remove(topic);
  }

  /** All TCP connections. Those that have {@link ClientStats#published} are producers in /stats. */
  public Collection<ClientStats> connections() {
    return connections.values();
  }

  /** The numbers of open and refused connections on all ports. */
  public ConnectionCounters connectionCounters() {
    return connectionCounters;
  }

  public DiskStats disk() {
    return disk;
  }

  /** The leases by which the node owns its topics and partitions; empty if it needs none. */
  public Optional<Leases> leases() {
    return leases.get();
  }

  public void leases(Supplier<Optional<LeaseFigures>> source) {
    leases = () -> source.get().map(Leases::of);
  }

  /**
   * The node's leases. Counts begin at zero when the node starts.
   *
   * @param held topics and partitions that the node owns
   * @param failedRenewals attempts to renew its session that the store has not answered
   * @param lost topics and partitions that another node could take
   * @param secondsLeft until the session expires; 0 if it has, so that nothing can be stored
   */
  public record Leases(long held, long failedRenewals, long lost, double secondsLeft) {
    private static Leases of(LeaseFigures figures) {
      return new Leases(
          figures.held(), figures.failedRenewals(), figures.lost(), figures.secondsLeft());
    }
  }

  /** Reads the counters for {@link #storedHistory}. */
  public HistorySampler sampler() {
    return sampler;
  }

  /**
   * The statistics of the topics and channels of all nodes in the last weeks; empty without a disk.
   */
  public Optional<StoredHistory> storedHistory() {
    return storedHistory;
  }

  public void storedHistory(StoredHistory stored) {
    storedHistory = Optional.of(stored);
  }

  public MessageTimes times() {
    return times;
  }

  public void add(long connectionId, ClientStats client) {
    connections.put(connectionId, client);
  }

  public void remove(long connectionId) {
    connections.remove(connectionId);
  }
}
