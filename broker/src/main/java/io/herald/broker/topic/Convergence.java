package io.herald.broker.topic;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicProtocol.Converged;
import io.herald.broker.api.TopicProtocol.GatewayConverged;
import io.herald.broker.api.TopicProtocol.Notice;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;

/** Tracks which revision of a topic's state each partition and gateway has confirmed. */
final class Convergence {
  /**
   * How many gateways are tracked per node. A node uses one gateway at a time, but a late request
   * from a previous gateway must not evict the current one.
   */
  private static final int GATEWAYS_PER_NODE = 3;

  private final Map<Integer, Converged> reports = new HashMap<>();
  private final BitSet reminded = new BitSet(); // partitions that were already sent the state again
  private final Map<ActorRef<Notice>, Long> gateways = new LinkedHashMap<>(); // oldest first

  /** Records a partition's report. After a partition restarts, its revision may go backward. */
  void add(Converged report) {
    reports.put(report.partition(), report);
    reminded.clear(report.partition());
  }

  void forgetPartitions() {
    reports.clear();
  }

  /** Whether the partition has not yet confirmed this revision of the topic's state. */
  boolean lags(int partition, TopicState topic) {
    return revision(partition, topic) < topic.revision();
  }

  /** The revision of this topic that a partition has reported, or -1. */
  private long revision(int partition, TopicState topic) {
    Converged report = reports.get(partition);
    return report == null || report.incarnation() != topic.incarnation() ? -1 : report.revision();
  }

  /**
   * Whether to resend the topic's state to a partition that has an older revision. This is true
   * only once until the partition reports again, because the state can be large, and thousands of
   * requests may call this during a failover.
   */
  boolean tryRemind(int partition, TopicState topic) {
    if (reminded.get(partition) || !lags(partition, topic)) {
      return false;
    }
    reminded.set(partition);
    return true;
  }

  /** The revision that all partitions have reached, or -1. */
  long reportedByAll(TopicState topic) {
    return IntStream.of(topic.spec().indexes())
        .mapToLong(index -> revision(index, topic))
        .min()
        .orElse(-1);
  }

  /** The channels that all partitions report as absent; empty if any partition is out of date. */
  Set<ChannelName> absentFromAll(TopicState topic) {
    Set<ChannelName> absent = new TreeSet<>();
    if (reportedByAll(topic) >= topic.revision()) {
      absent.addAll(reports.get(0).absent());
      IntStream.of(topic.spec().indexes()).forEach(n -> absent.retainAll(reports.get(n).absent()));
    }
    return absent;
  }

  void attach(ActorRef<Notice> gateway) {
    gateways.remove(gateway);
    Address node = gateway.path().address();
    List<ActorRef<Notice>> ofNode =
        gateways.keySet().stream().filter(each -> each.path().address().equals(node)).toList();
    if (ofNode.size() == GATEWAYS_PER_NODE) {
      gateways.remove(ofNode.get(0));
    }
    gateways.put(gateway, 0L);
  }

  void add(GatewayConverged report) {
    gateways.computeIfPresent(report.gateway(), (any, known) -> Math.max(known, report.revision()));
  }

  /** The gateways that have not yet confirmed this revision. */
  List<ActorRef<Notice>> gatewaysBelow(long revision) {
    return gateways.keySet().stream().filter(each -> gateways.get(each) < revision).toList();
  }
}
