package io.herald.broker.stats;

import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;

/** One topic's entry in /stats. */
public final class TopicStats extends PartitionedCounts {
  private final TopicName name;
  private final int memQueueSize;
  private final ConcurrentNavigableMap<ChannelName, ChannelStats> channels =
      new ConcurrentSkipListMap<>();
  private Set<Loading> loading = new HashSet<>(); // null once the topic has loaded
  private volatile boolean paused;
  private volatile boolean ordered;
  private volatile int totalPartitions;

  final MetricsSampler.Last lastPublished = new MetricsSampler.Last();

  /** A partition or channel that is still loading; {@code channel} is empty for a partition. */
  private record Loading(int partition, String channel) {}

  TopicStats(TopicName name, int memQueueSize) {
    this.name = name;
    this.memQueueSize = memQueueSize;
  }

  public TopicName name() {
    return name;
  }

  /** The part of the topic's depth that nsqd would keep on disk, beyond its memory queue. */
  public long backendDepth() {
    return name.isEphemeral() ? 0 : Math.max(0, value(Count.DEPTH) - memQueueSize);
  }

  /** Whether messages are waiting, in flight or deferred. */
  boolean hasUnfinished() {
    return value(Count.DEPTH) > 0
        || channels().values().stream().anyMatch(channel -> channel.unfinished() > 0);
  }

  /**
   * The estimated stored size of a channel's unfinished messages, based on the average message size
   * in each partition. 0 for an ephemeral topic.
   */
  public long backlogBytes(ChannelStats channel) {
    double bytes = 0;
    for (Part part : channel.indexedParts()) {
      int index = part.index();
      double average =
          (double) value(index, Count.STORED_BYTES) / Math.max(1, value(index, Count.STORED));
      bytes += average * channel.unfinished(index);
    }
    return Math.round(bytes);
  }

  synchronized void removePartition(int index, Consumer<ChannelName> ifLast) {
    removePartition(index);
    partitionLoaded(index);
    List.copyOf(channels.keySet()).forEach(channel -> close(channel, index, ifLast));
  }

  /** Whether the topic is still loading its state on this node, so that its depths still read 0. */
  public synchronized boolean isLoading() {
    return loading != null && !loading.isEmpty();
  }

  /** Records that a partition has begun to load. Has no effect once the topic has loaded. */
  synchronized TopicStats partitionStarts(int index) {
    if (loading != null) {
      loading.add(new Loading(index, ""));
    }
    return this;
  }

  /** Notes that a partition has set its counters and {@linkplain #open opened} its channels. */
  public void partitionLoaded(int index) {
    loaded(new Loading(index, ""));
  }

  /** Records that a channel has initialized its counters in a partition, or is unable to. */
  public void channelLoaded(ChannelName channel, int partition) {
    loaded(new Loading(partition, channel.value()));
  }

  private synchronized void loaded(Loading part) {
    if (loading != null && loading.remove(part) && loading.isEmpty()) {
      loading = null;
    }
  }

  /** Whether all its partitions on this node are passivated. */
  public boolean isIdle() {
    List<Counts> all = parts();
    return !all.isEmpty() && all.stream().allMatch(Counts::isIdle);
  }

  public boolean paused() {
    return paused;
  }

  public void paused(boolean nowPaused) {
    paused = nowPaused;
  }

  public boolean ordered() {
    return ordered;
  }

  public void ordered(boolean isOrdered) {
    ordered = isOrdered;
  }

  /**
   * The number of partitions on all nodes, including the overflow partition; 0 unless the store is
   * shared.
   */
  public int totalPartitions() {
    return totalPartitions;
  }

  public void totalPartitions(int total) {
    totalPartitions = total;
  }

  public LatencyWindow.Summary latency() {
    List<LatencyWindow> windows = new ArrayList<>();
    channels.values().forEach(channel -> channel.latencyWindow().ifPresent(windows::add));
    return LatencyWindow.sum(windows, NodeClock.monotonicNanos());
  }

  public NavigableMap<ChannelName, ChannelStats> channels() {
    return channels;
  }

  /** The stats of a channel, created on first use. */
  public ChannelStats channel(ChannelName channel) {
    return channels.computeIfAbsent(channel, created -> new ChannelStats(created, memQueueSize));
  }

  /** Records that a channel now exists in this partition. */
  public synchronized void open(ChannelName channel, int partition) {
    channel(channel).partition(partition);
    if (isLoading()) {
      loading.add(new Loading(partition, channel.value()));
    }
  }

  /**
   * Removes a channel that was deleted in this partition.
   *
   * @param ifLast called if no other partition on this node has the channel. It runs under the
   *     lock, so no other partition can {@link #open} the channel meanwhile, and it must not block.
   */
  public synchronized void close(ChannelName channel, int partition, Consumer<ChannelName> ifLast) {
    ChannelStats known = channel(channel);
    known.removePartition(partition);
    channelLoaded(channel, partition);
    if (known.hasNoPartition() && channels.remove(channel, known)) {
      ifLast.accept(channel);
    }
  }
}
