package io.herald.apps.cluster;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.UnreachableMember;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Subscribe;
import akka.remote.DefaultFailureDetectorRegistry;
import io.herald.config.Endpoint;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.replicated.Replicas;
import java.io.IOException;
import java.net.ConnectException;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Removes a dead node from the cluster once the store has a quorum without it. Akka's split brain
 * resolver, which decides all other cases, would wait up to two seconds more, in which no node
 * takes over the node's topics. A node that is only slow has these two seconds: it still answers
 * Raft.
 *
 * <p>If a node's operating system refuses connections, its process has died, and no node waits for
 * {@code --cluster-failure-after}.
 */
public final class EarlyRemoval {
  /** While all is well. The store's own connections report most deaths at once. */
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  /** While a node is unreachable. */
  private static final Duration SOON = Duration.ofMillis(50);

  private static final int CONNECT_MILLIS = 300;

  /**
   * For a node whose machine accepts connections. If all nodes have stood still together, some
   * answer a moment later than others.
   */
  private static final long GRACE_NANOS = Duration.ofMillis(400).toNanos();

  private enum Message {
    CHECK,
    TRIED
  }

  private final ActorContext<Object> context;
  private final TimerScheduler<Object> timers;
  private final Cluster cluster;
  private final Replicas replicas;
  private final Map<Member, Long> lostSince = new HashMap<>();
  private boolean isRemoving;

  private EarlyRemoval(
      ActorContext<Object> context, TimerScheduler<Object> timers, Replicas replicas) {
    this.context = context;
    this.timers = timers;
    this.cluster = Cluster.get(context.getSystem());
    this.replicas = replicas;
    ActorRef<Object> self = context.getSelf();
    replicas.onPeerExit(self::tell);
    akka.cluster.typed.Cluster.get(context.getSystem())
        .subscriptions()
        .tell(Subscribe.create(self.narrow(), UnreachableMember.class));
    timers.startSingleTimer(Message.CHECK, INTERVAL);
  }

  /** Watches the other nodes of the replicated store. */
  public static void start(ActorSystem<?> system, Replicas replicas) {
    Behavior<Object> watch =
        Behaviors.setup(
            context ->
                Behaviors.withTimers(
                    timers -> {
                      var removal = new EarlyRemoval(context, timers, replicas);
                      return Behaviors.receiveMessage(removal::receive);
                    }));
    system.systemActorOf(
        NodeActors.supervised(watch), "herald-early-removal", DispatcherSelector.blocking());
  }

  /**
   * Also takes an {@link UnreachableMember}, and the address of a node that seems to have ended.
   */
  private Behavior<Object> receive(Object message) {
    if (message == Message.TRIED) {
      isRemoving = false;
      return Behaviors.same();
    }
    boolean isCalm = message == Message.CHECK && cluster.state().getUnreachable().isEmpty();
    timers.startSingleTimer(Message.CHECK, isCalm ? INTERVAL : SOON); // first: a check may fail
    lostSince.keySet().retainAll(cluster.state().getUnreachable());
    for (Member member : cluster.state().getMembers()) {
      Endpoint node = Endpoint.parse(NodeActors.endpoint(member.address()));
      if (cluster.state().getUnreachable().contains(member)) {
        removeIfLost(member, node);
      } else {
        check(member, node, node.equals(message) && member.status() == MemberStatus.up());
      }
    }
    return Behaviors.same();
  }

  private void check(Member member, Endpoint node, boolean seemsEnded) {
    detector(member.address())
        .filter(detector -> (seemsEnded || detector.isSilent()) && hasDied(connect(node)))
        .ifPresent(
            detector -> {
              detector.died();
              GossipPace.reportUnreachable(context.getSystem());
            });
  }

  /** One node at most finds that the store has a quorum without the other one. */
  private void removeIfLost(Member member, Endpoint node) {
    if (isRemoving || member.status() == MemberStatus.down() || !replicas.hasQuorumWithout(node)) {
      lostSince.remove(member);
      return;
    }
    long now = System.nanoTime();
    boolean isOverdue = now - lostSince.computeIfAbsent(member, first -> now) > GRACE_NANOS;
    Optional<IOException> failure = connect(node);
    if (hasDied(failure)) {
      ClusterLease.endSession(context.getSystem(), member);
    }
    if (failure.isPresent() || isOverdue) {
      ActorSystem<?> system = context.getSystem();
      context.pipeToSelf(
          ClusterLease.remove(system, member, () -> replicas.hasQuorumWithout(node))
              .thenAccept(
                  isRemoved -> {
                    if (isRemoved) { // its lease would run for up to two seconds more
                      ClusterLease.endSession(system, member);
                    }
                  }),
          (done, unclear) -> Message.TRIED);
      isRemoving = true;
    }
  }

  /** Empty if this node does not watch the other one, or is it. */
  private Optional<AdaptiveFailureDetector> detector(Address node) {
    var all = (DefaultFailureDetectorRegistry<Address>) cluster.failureDetector();
    var detector = all.failureDetector(node);
    return detector.isEmpty()
        ? Optional.empty()
        : Optional.of((AdaptiveFailureDetector) detector.get());
  }

  private static boolean hasDied(Optional<IOException> failure) {
    return failure.filter(ConnectException.class::isInstance).isPresent();
  }

  private static Optional<IOException> connect(Endpoint node) {
    try (var socket = new Socket()) {
      socket.connect(node.socketAddress(), CONNECT_MILLIS);
      return Optional.empty();
    } catch (IOException failure) {
      return Optional.of(failure);
    }
  }
}
