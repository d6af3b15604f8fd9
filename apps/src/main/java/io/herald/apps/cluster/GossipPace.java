package io.herald.apps.cluster;

import akka.actor.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.ClusterDomainEvent;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.InternalClusterAction;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Subscribe;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import java.time.Duration;

/**
 * Makes Akka Cluster gossip and decide quickly while its members change. A node joins, leaves or is
 * removed in several steps, each of which waits for one of Akka's timers. These are slow, so that
 * an idle node sleeps; this actor sends their ticks in between. The ticks are internal to Akka.
 */
final class GossipPace {
  private static final long FIRST_MILLIS = 10;
  private static final long LONGEST_MILLIS = 200;

  private record Tick(long afterMillis) implements ClusterDomainEvent {}

  private GossipPace() {}

  static void start(ActorSystem<?> system) {
    Behavior<ClusterDomainEvent> pace =
        Behaviors.setup(
            context -> {
              akka.cluster.typed.Cluster.get(system)
                  .subscriptions()
                  .tell(Subscribe.create(context.getSelf(), ClusterDomainEvent.class));
              return Behaviors.withTimers(timers -> listen(Cluster.get(system), timers));
            });
    system.systemActorOf(
        NodeActors.supervised(pace),
        "herald-gossip-pace",
        Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
  }

  /** Immediately reports the nodes that this node's failure detectors consider unreachable. */
  static void reportUnreachable(ActorSystem<?> system) {
    tell(Cluster.get(system), InternalClusterAction.ReapUnreachableTick$.MODULE$);
  }

  private static Behavior<ClusterDomainEvent> listen(
      Cluster cluster, TimerScheduler<ClusterDomainEvent> timers) {
    return Behaviors.receiveMessage(
        event -> {
          long next = FIRST_MILLIS;
          if (event instanceof Tick tick) {
            if (isSettled(cluster.state())) {
              return Behaviors.same();
            }
            tell(cluster, InternalClusterAction.LeaderActionsTick$.MODULE$);
            tell(cluster, InternalClusterAction.GossipTick$.MODULE$);
            next = Math.min(LONGEST_MILLIS, tick.afterMillis() + FIRST_MILLIS / 2);
          }
          if (cluster.selfMember().status() == MemberStatus.down()) {
            next = LONGEST_MILLIS; // it has only a few ticks to tell the others of its side
          }
          timers.startSingleTimer(Tick.class, new Tick(next), Duration.ofMillis(next));
          return Behaviors.same();
        });
  }

  private static boolean isSettled(CurrentClusterState state) {
    for (Member member : state.getMembers()) {
      if (member.status() != MemberStatus.up() || !state.getSeenBy().contains(member.address())) {
        return false;
      }
    }
    return true;
  }

  private static void tell(Cluster cluster, Object tick) {
    cluster.clusterCore().tell(tick, ActorRef.noSender());
  }
}
