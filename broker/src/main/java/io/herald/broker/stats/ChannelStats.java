package io.herald.broker.stats;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.cluster.runtime.NodeClock;
import io.herald.config.BrokerSettings;
import io.herald.config.OrderBy;
import io.herald.protocol.message.Priority;
import io.herald.protocol.name.ChannelName;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/** One channel's entry in /stats. Each of its partitions writes separate counters. */
public final class ChannelStats extends PartitionedCounts {
  private static final List<Double> DELAY_QUANTILES = List.of(0.5, 0.95, 0.99);

  /** How long an HTTP consumer counts as active after its last poll. */
  private static final Duration POLLED_FOR = Duration.ofSeconds(30);

  private final ChannelName name;
  private final int memQueueSize;
  private final Map<Long, Client> clients = new ConcurrentHashMap<>();
  private volatile boolean paused;
  private volatile OrderBy orderBy = OrderBy.NONE;
  private volatile boolean isConfirmed;
  private volatile OptionalLong polledNanos = OptionalLong.empty();
  private volatile Optional<LatencyWindow> latency = Optional.empty();

  final MetricsSampler.Last lastPublished = new MetricsSampler.Last();
  final MetricsSampler.Last lastFinished = new MetricsSampler.Last();
  final TrendRecorder trends = new TrendRecorder();

  /** The time from when a message is published or due until its FIN. */
  public final LatencyWindow finishDelays =
      new LatencyWindow(DELAY_QUANTILES, Duration.ofMinutes(10), 2);

  /** A consumer and the partitions that it consumes from. */
  private record Client(ClientStats stats, boolean isPolled, Set<Integer> partitions) {

    /** What the requests of one HTTP consumer have in common. */
    String pollerName() {
      ClientIdentity identity = stats.identity();
      String since = Long.toString(stats.connectedAt().toEpochMilli());
      return String.join(
          " ", identity.clientId(), stats.remoteAddress(), since, identity.userAgent());
    }

    Client with(int partition) {
      Set<Integer> more = new TreeSet<>(partitions);
      more.add(partition);
      return new Client(stats, isPolled, more);
    }

    /** Returns a copy without the partition, or null if it was the client's last one. */
    Client without(int partition) {
      Set<Integer> fewer = new TreeSet<>(partitions);
      fewer.remove(partition);
      stats.left(partition);
      return fewer.isEmpty() ? null : new Client(stats, isPolled, fewer);
    }
  }

  ChannelStats(ChannelName name, int memQueueSize) {
    this.name = name;
    this.memQueueSize = memQueueSize;
  }

  public ChannelName name() {
    return name;
  }

  public boolean paused() {
    return paused;
  }

  public void paused(boolean nowPaused) {
    paused = nowPaused;
  }

  /** The channel's effective ordering, from its own setting or from its ordered topic. */
  public OrderBy orderBy() {
    return orderBy;
  }

  public void orderBy(OrderBy effective) {
    orderBy = effective;
  }

  /** Whether the partitions on all nodes are known to have the channel. */
  public boolean isConfirmed() {
    return isConfirmed;
  }

  public void confirmed(boolean isEverywhere) {
    isConfirmed = isEverywhere;
  }

  /** The part of {@link Count#DEPTH} that nsqd would have in its disk queue. */
  public long backendDepth() {
    return name.isEphemeral() ? 0 : Math.max(0, value(Count.DEPTH) - memQueueSize);
  }

  /** Unfinished messages: waiting, in flight or deferred. */
  public long unfinished() {
    return value(Count.DEPTH) + value(Count.IN_FLIGHT) + value(Count.DEFERRED);
  }

  /** Notes that an HTTP consumer asks for messages. */
  public void polled() {
    polledNanos = OptionalLong.of(NodeClock.monotonicNanos());
  }

  /** Diagnostics that help to explain the backlog; empty if the channel is empty and idle. */
  public Optional<Backlog> backlog() {
    Optional<Backlog.Trend> trend = trends.trend();
    if (unfinished() == 0 && trend.filter(known -> known.outRate() > 0).isEmpty()) {
      return Optional.empty();
    }
    long now = NodeClock.monotonicNanos();
    return Optional.of(
        new Backlog(
            clients.values().stream().mapToLong(each -> each.stats().value(Count.READY)).sum(),
            polledNanos.stream().anyMatch(then -> now - then < POLLED_FOR.toNanos()),
            Obstacle.of(value(Count.OBSTACLES)),
            trend));
  }

  /** The part of {@link Count#DEPTH} that has low priority. */
  public long overflowDepth() {
    return partitions(Priority.LOW).mapToLong(index -> value(index, Count.DEPTH)).sum();
  }

  public long unfinished(int partition) {
    return value(partition, Count.DEPTH)
        + value(partition, Count.IN_FLIGHT)
        + value(partition, Count.DEFERRED);
  }

  /** Where to record latencies; empty if no percentiles are configured. */
  public synchronized Optional<LatencyWindow> measureLatency(BrokerSettings settings) {
    List<Double> quantiles = settings.e2eProcessingLatencyPercentile();
    if (latency.isEmpty() && !quantiles.isEmpty()) {
      Duration length = settings.e2eProcessingLatencyWindowTime();
      latency = Optional.of(new LatencyWindow(quantiles, length, LatencyWindow.EXACT));
    }
    return latency;
  }

  public LatencyWindow.Summary latency() {
    return LatencyWindow.sum(latency.map(List::of).orElse(List.of()), NodeClock.monotonicNanos());
  }

  Optional<LatencyWindow> latencyWindow() {
    return latency;
  }

  @Override
  synchronized void removePartition(int index) {
    super.removePartition(index);
    clients.keySet().forEach(connectionId -> remove(connectionId, index));
  }

  public int clientCount() {
    Set<String> polling = new HashSet<>();
    int connected = 0;
    for (Client client : clients.values()) {
      if (client.isPolled()) {
        polling.add(client.pollerName());
      } else {
        connected++;
      }
    }
    return connected + polling.size();
  }

  /** The consumers, in no particular order. */
  public Collection<ClientStats> clients() {
    return clientsById().values();
  }

  /**
   * The consumers by an ID of 48 bits that is the same on all nodes. Each request of an HTTP
   * consumer subscribes separately, with the address and the time of its first request.
   */
  public Map<Long, ClientStats> clientsById() {
    Map<Long, ClientStats> byId = new LinkedHashMap<>();
    clients.forEach(
        (connectionId, client) -> {
          byte[] name =
              client.isPolled()
                  ? client.pollerName().getBytes(UTF_8)
                  : ByteBuffer.allocate(Long.BYTES).putLong(connectionId).array();
          long id = UUID.nameUUIDFromBytes(name).getMostSignificantBits() >>> Short.SIZE;
          byId.merge(id, client.stats(), ClientStats::plus);
        });
    return byId;
  }

  /**
   * Adds a consumer that has subscribed to a partition, and returns the stats object to update. A
   * connection that consumes several partitions gets the same object for all of them.
   *
   * @param isPolled whether it is one request of an HTTP consumer
   */
  public ClientStats add(long connectionId, int partition, ClientStats client, boolean isPolled) {
    return clients
        .compute(
            connectionId,
            (id, known) ->
                (known == null ? new Client(client, isPolled, Set.of()) : known).with(partition))
        .stats();
  }

  public void remove(long connectionId, int partition) {
    clients.computeIfPresent(connectionId, (id, known) -> known.without(partition));
  }
}
