package io.herald.broker.shard;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.MetricsSample;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.runtime.NodeClock;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/**
 * Broadcasts this node's metrics every 10 s and stores those of the other nodes, so that a node's
 * metrics history stays available while it is down. The messages are also used to detect {@link
 * ClockSkew}.
 */
public final class MetricsBroadcaster {
  private static final String NAME = "herald-history";

  /** The most topics and channels in one broadcast, which keeps it to about 20 KB. */
  private static final int NAMES_MAX = 1000;

  private MetricsBroadcaster() {}

  /**
   * A metrics sample from one node.
   *
   * @param node the name of the node's metrics history
   * @param address the node's address, for logging
   * @param sentMillis the sender's clock, in milliseconds since the epoch
   * @param leadMillis a lower bound on how far the receiver's clock is ahead of the sender's
   * @param steadyMillis how long the sender's clock has run without a jump
   */
  record NodeSample(
      String node,
      MetricsSample step,
      String address,
      long sentMillis,
      long leadMillis,
      long steadyMillis)
      implements NodeMessage {}

  /** Starts exchanging metrics with the reachable nodes {@code others}. Call it only once. */
  public static void start(
      ActorSystem<?> system, MetricsHistory history, Supplier<List<Address>> others) {
    ClockSkew skew = new ClockSkew(LoggerFactory.getLogger(ClockSkew.class)::warn);
    system.systemActorOf(
        NodeActors.supervised(
            Behaviors.<NodeSample>receiveMessage(
                sample -> {
                  skew.recordTimestamp(
                      sample.address(),
                      sample.sentMillis(),
                      sample.leadMillis(),
                      sample.steadyMillis());
                  history.add(sample.node(), sample.step());
                  return Behaviors.same();
                })),
        NAME,
        Props.empty().withDispatcherFromConfig(MetricsHistory.DISPATCHER));
    history.sendTo(
        step -> {
          MetricsSample busiest = step.busiest(NAMES_MAX);
          String self = system.address().hostPort();
          for (Address node : others.get()) {
            long lead = skew.leadMillis(node.hostPort());
            NodeActors.on(system, node.toString(), NAME)
                .tell(
                    new NodeSample(
                        history.self(),
                        busiest,
                        self,
                        NodeClock.millis(),
                        lead,
                        NodeClock.steadyMillis()));
          }
        });
  }
}
