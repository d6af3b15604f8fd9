package io.herald.broker.cluster;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.stats.HistoryStep;
import io.herald.broker.stats.StoredHistory;
import io.herald.broker.wire.NodeMessage;
import io.herald.config.NodeClock;
import io.herald.lookup.actor.NodeActors;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/**
 * Sends this node's statistics to the other nodes every 10 s, and stores theirs. So the history of
 * a node is available while it is down. The messages also reveal {@link ClockSkew}.
 */
public final class HistoryTeller {
  private static final String NAME = "herald-history";

  /** Enough for most nodes, and 20 KB. */
  private static final int NAMES_MAX = 1000;

  private HistoryTeller() {}

  /**
   * The statistics of a node.
   *
   * @param node the name of its history
   * @param address of the node, for the log
   * @param sentMillis the time of its clock, since 1970
   */
  record Told(String node, HistoryStep step, String address, long sentMillis)
      implements NodeMessage {}

  /**
   * Starts sending and receiving; call once per actor system.
   *
   * @param others the nodes that can be reached now
   */
  public static void start(
      ActorSystem<?> system, StoredHistory history, Supplier<List<Address>> others) {
    ClockSkew skew = new ClockSkew(LoggerFactory.getLogger(ClockSkew.class)::warn);
    system.systemActorOf(
        NodeActors.lasting(
            Behaviors.<Told>receiveMessage(
                sample -> {
                  skew.heard(sample.address(), sample.sentMillis());
                  history.add(sample.node(), sample.step());
                  return Behaviors.same();
                })),
        NAME,
        Props.empty().withDispatcherFromConfig(StoredHistory.DISPATCHER));
    history.sendTo(
        step -> {
          Told sample =
              new Told(
                  history.self(),
                  step.busiest(NAMES_MAX),
                  system.address().hostPort(),
                  NodeClock.millis());
          others.get().forEach(node -> NodeActors.on(system, node.toString(), NAME).tell(sample));
        });
  }
}
