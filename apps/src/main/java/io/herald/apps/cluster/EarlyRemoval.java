package io.herald.apps.cluster;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.Cluster;
import akka.cluster.Member;
import akka.remote.DefaultFailureDetectorRegistry;
import io.herald.config.Endpoint;
import io.herald.lookup.actor.NodeActors;
import java.io.IOException;
import java.net.ConnectException;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Removes a dead node from the cluster once the store has a quorum without it. Akka's split brain
 * resolver, which decides all other cases, would wait up to two seconds more, in which nobody takes
 * over the node's topics. A node that is only slow has these two seconds: its operating system
 * still accepts connections for it.
 *
 * <p>If a silent node's operating system refuses connections, its process has died, and nobody
 * waits for {@code --cluster-failure-after}.
 */
public final class EarlyRemoval {
  private static final Duration INTERVAL = Duration.ofMillis(200);
  private static final int CONNECT_MILLIS = 300;

  private enum Message {
    CHECK,
    TRIED
  }

  private final ActorContext<Message> context;
  private final TimerScheduler<Message> timers;
  private final Cluster cluster;
  private final Predicate<Endpoint> isLost;
  private boolean isRemoving;

  private EarlyRemoval(
      ActorContext<Message> context, TimerScheduler<Message> timers, Predicate<Endpoint> isLost) {
    this.context = context;
    this.timers = timers;
    this.cluster = Cluster.get(context.getSystem());
    this.isLost = isLost;
    timers.startSingleTimer(Message.CHECK, INTERVAL);
  }

  /**
   * {@code isLost} tells whether the store has a quorum without a node; true on one node at most.
   */
  public static void start(ActorSystem<?> system, Predicate<Endpoint> isLost) {
    Behavior<Message> watch =
        Behaviors.setup(
            context ->
                Behaviors.withTimers(
                    timers -> {
                      var removal = new EarlyRemoval(context, timers, isLost);
                      return Behaviors.receiveMessage(removal::receive);
                    }));
    system.systemActorOf(
        NodeActors.lasting(watch), "herald-early-removal", DispatcherSelector.blocking());
  }

  private Behavior<Message> receive(Message message) {
    if (message == Message.TRIED) {
      isRemoving = false;
    } else {
      timers.startSingleTimer(Message.CHECK, INTERVAL); // first, because a check may fail
      for (Member member : cluster.state().getMembers()) {
        check(member);
      }
    }
    return Behaviors.same();
  }

  private void check(Member member) {
    Endpoint node = Endpoint.parse(ClusterView.endpoint(member.address()));
    if (!cluster.state().getUnreachable().contains(member)) {
      detector(member.address())
          .filter(detector -> detector.isSilent() && hasDied(connect(node)))
          .ifPresent(PatientFailureDetector::died);
    } else if (isLost.test(node)) {
      Optional<IOException> failure = connect(node);
      if (hasDied(failure)) {
        ClusterLease.endSession(context.getSystem(), member);
      }
      if (failure.isPresent() && !isRemoving) {
        context.pipeToSelf(
            ClusterLease.remove(context.getSystem(), member),
            (isRemoved, unclear) -> Message.TRIED);
        isRemoving = true;
      }
    }
  }

  /** Empty if this node does not watch the other one, or is it. */
  private Optional<PatientFailureDetector> detector(Address node) {
    var all = (DefaultFailureDetectorRegistry<Address>) cluster.failureDetector();
    var detector = all.failureDetector(node);
    return detector.isEmpty()
        ? Optional.empty()
        : Optional.of((PatientFailureDetector) detector.get());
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
