package io.herald.apps.cluster;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ClusterEvent.ClusterDomainEvent;
import akka.cluster.ClusterEvent.MemberEvent;
import akka.cluster.ClusterEvent.MemberRemoved;
import akka.cluster.ClusterEvent.MemberUp;
import akka.cluster.ClusterEvent.ReachableMember;
import akka.cluster.ClusterEvent.UnreachableMember;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Subscribe;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs nodes that join and leave a cluster with a shared store, with the same messages as {@link
 * Peers}. Akka's membership messages are turned off. Also keeps {@link KnownMembers} up to date.
 */
final class MemberLog {
  private static final Logger LOG = LoggerFactory.getLogger(MemberLog.class);

  private MemberLog() {}

  static void start(ActorSystem<?> system, Path directory) {
    system.systemActorOf(
        NodeActors.supervised(create(directory)),
        "herald-member-log",
        Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
  }

  private static Behavior<ClusterDomainEvent> create(Path directory) {
    return Behaviors.setup(
        context -> {
          Cluster cluster = Cluster.get(context.getSystem());
          cluster
              .subscriptions()
              .tell(Subscribe.create(context.getSelf(), ClusterDomainEvent.class));
          return Behaviors.receiveMessage(
              event -> {
                if (!cluster
                    .isTerminated()) { // after termination, Akka reports all other members as
                  // removed
                  log(event, cluster.selfMember());
                }
                if (event instanceof MemberEvent) {
                  KnownMembers.write(directory, akka.cluster.Cluster.get(context.getSystem()));
                }
                return Behaviors.same();
              });
        });
  }

  private static void log(ClusterDomainEvent event, Member self) {
    if (event instanceof MemberUp up && self.isOlderThan(up.member())) {
      LOG.info("{} has joined", name(up.member()));
    } else if (event instanceof UnreachableMember silent) {
      LOG.warn(
          "{} is unreachable from this node; unless it recovers, one side is removed from the"
              + " cluster and the other takes over its topics",
          name(silent.member()));
    } else if (event instanceof ReachableMember heard) {
      LOG.info("{} is reachable again", name(heard.member()));
    } else if (event instanceof MemberRemoved gone && !gone.member().equals(self)) {
      if (gone.previousStatus().equals(MemberStatus.down())) {
        LOG.warn(
            "{} has been removed from the cluster, because it died or was unreachable; other nodes"
                + " will take over its topics and partitions",
            name(gone.member()));
      } else {
        LOG.info("{} has left the cluster", name(gone.member()));
      }
    }
  }

  private static String name(Member member) {
    return "Node " + NodeActors.endpoint(member.address());
  }
}
