package io.herald.broker.limit;

import static java.util.stream.Collectors.groupingBy;

import io.herald.cluster.membership.PublishUsage;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.TopicSettings;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** The {@link TopicTraffic} of every topic that this node's clients use. Thread-safe. */
public final class PublishTraffic implements PublishUsage.Exchange {
  /** The maximum number of usage reports in one heartbeat, which limits them to about 100 KB. */
  static final int USAGES_MAX = 200;

  /** Usage is measured over at least this time: two intervals between heartbeats. */
  private static final long USAGE_MILLIS = 900;

  /** Usage below this fraction of a rate limit is not reported to other nodes. */
  private static final double WEIGHT_MIN = 0.01;

  /**
   * How long a topic's rate limit and counters are kept after this node has stopped using the
   * topic. They must expire, because the node would no longer learn that the topic was deleted.
   */
  static final long RELEASED_MILLIS = 3_600_000;

  private record Report(List<PublishUsage> usages, long receivedMillis) {}

  private record Weighted(PublishUsage usage, double weight) {}

  private final HeapBudget budget;
  private final LongSupplier millis;
  private final Map<TopicName, TopicTraffic> topics = new ConcurrentHashMap<>();
  private final Set<TopicTraffic> limited = ConcurrentHashMap.newKeySet();

  // The fields below are guarded by this object's lock.
  private final Map<String, Report> reports = new HashMap<>();
  private final Map<TopicName, Long> releasedMillis = new HashMap<>();
  private List<PublishUsage> ownUsage = List.of();
  private long ownUsageMillis;

  public PublishTraffic() {
    this(HeapBudget.PUBLISHERS, () -> Math.floorDiv(NodeClock.monotonicNanos(), 1_000_000L));
  }

  public PublishTraffic(HeapBudget budget, LongSupplier millis) {
    this.budget = budget;
    this.millis = millis;
    this.ownUsageMillis = millis.getAsLong();
  }

  /** The topic's traffic; null if the topic has not been opened on this node. */
  public TopicTraffic find(TopicName topic) {
    return topics.get(topic);
  }

  /** Registers a topic, or applies its changed settings. */
  public synchronized void opened(TopicName name, TopicSettings settings) {
    releasedMillis.remove(name);
    TopicTraffic topic =
        topics.computeIfAbsent(name, key -> new TopicTraffic(key, budget.of(key), millis));
    topic.configure(settings);
    var unused = topic.hasLimit() ? limited.add(topic) : limited.remove(topic);
  }

  /** Notes that this node has stopped using a topic. The last known limit still applies. */
  public synchronized void released(TopicName name) {
    if (topics.containsKey(name)) {
      releasedMillis.put(name, millis.getAsLong());
    }
  }

  /** Forgets a deleted topic. */
  public synchronized void closed(TopicName name) {
    releasedMillis.remove(name);
    TopicTraffic topic = topics.remove(name);
    if (topic != null) {
      limited.remove(topic);
      topic.close();
    }
  }

  /** The topics that have a limit or have exceeded one, by name. */
  public List<TopicTraffic> withCounts() {
    return topics.values().stream()
        .filter(TopicTraffic::hasCounts)
        .sorted(Comparator.comparing(TopicTraffic::name))
        .toList();
  }

  /**
   * Releases the memory of publishers that have stopped. Call it every few seconds.
   *
   * @param isHosted selects the topics on this node, which keep their limits while they are idle
   */
  public void sweep(Predicate<TopicName> isHosted) {
    topics.values().forEach(TopicTraffic::sweep);
    topics.values().stream()
        .filter(topic -> !topic.hasCounts() || !isHosted.test(topic.name()))
        .forEach(this::closeIfUnused);
  }

  private synchronized void closeIfUnused(TopicTraffic topic) {
    Long since = releasedMillis.get(topic.name());
    if (since != null
        && (topic.hasCounts()
            ? millis.getAsLong() - since >= RELEASED_MILLIS
            : topic.busiest().isEmpty())) {
      closed(topic.name());
    }
  }

  @Override
  public synchronized List<PublishUsage> own() {
    long now = millis.getAsLong();
    if (now - ownUsageMillis >= USAGE_MILLIS) {
      ownUsageMillis = now;
      List<Weighted> all = new ArrayList<>();
      for (TopicTraffic topic : limited) {
        topic.takeUsage((usage, weight) -> all.add(new Weighted(usage, weight)));
      }
      ownUsage =
          all.stream()
              .filter(each -> each.weight() >= WEIGHT_MIN)
              .sorted(Comparator.comparingDouble(Weighted::weight).reversed())
              .limit(USAGES_MAX)
              .map(Weighted::usage)
              .toList();
    }
    return ownUsage;
  }

  @Override
  public synchronized void received(String node, List<PublishUsage> usages) {
    if (usages.isEmpty() && reports.isEmpty()) {
      return;
    }
    long now = millis.getAsLong();
    reports.put(node, new Report(usages, now));
    reports
        .values()
        .removeIf(
            report ->
                report.usages().isEmpty()
                    || now - report.receivedMillis() > PublishLimiter.USAGE_VALID_MILLIS);
    Map<String, List<PublishUsage>> byTopic =
        reports.values().stream()
            .flatMap(report -> report.usages().stream())
            .collect(groupingBy(PublishUsage::topic));
    for (TopicTraffic topic : limited) {
      topic.usedElsewhere(byTopic.getOrDefault(topic.name().value(), List.of()));
    }
  }
}
