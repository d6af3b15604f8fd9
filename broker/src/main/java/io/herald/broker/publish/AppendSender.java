package io.herald.broker.publish;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Sends the appends of one publisher, and resends those that a partition returns without storing
 * them.
 *
 * <pre>
 *   send ──► Append ──► partition ──► Appended or Failed ──► Outcome
 *              ▲            │
 *              └─ TopicGone ┘  the partition has moved, or its topic was deleted
 * </pre>
 *
 * <p>Appends to one {@link Destination} keep their order, even if the partition moves. Once the
 * partition's old actor has replied to all of them, the appends that it did not store are resent to
 * the new actor in order. Meanwhile, the publisher must delay new appends; see {@link #isResending}
 * and {@link #hasMoved}.
 *
 * <p>Runs in the publisher's actor, which forwards the replies and calls {@code tick}.
 */
public final class AppendSender {

  /** Estimated memory overhead of an append, excluding its messages, here and in the partition. */
  public static final int APPEND_BYTES = 512;

  /**
   * The target of a publish. Publishes to the same destination are stored in order.
   *
   * @param partition a partition index, or {@link PartitionChoice#ANY}
   */
  public record Destination(TopicName topic, int partition) {}

  /** Receives the result of an append. At most one method is called, once. */
  public interface Outcome {
    /** The messages were stored, either now or earlier under the same deduplication key. */
    void stored(long firstId, boolean isDuplicate);

    /** The append has failed; the error also states whether it may have been stored. */
    void failed(BrokerException error);

    /** Nothing was stored, and the messages may now belong in other partitions. */
    default void remapped() {
      failed(BrokerException.notStored("the topic's partitions have changed; publish again"));
    }
  }

  /** The partition that a destination's in-flight appends were sent to. */
  private static final class Route {
    final Destination destination;
    final int keyPartitions; // how many partitions the topic's keys were spread over
    ActorRef<PartitionProtocol.Command> partition; // null until first available
    int unanswered;
    int toResend; // appends waiting to be sent or resent
    RouteState state = RouteState.IN_USE;

    Route(Destination destination, TopicSpec topic, ActorRef<PartitionProtocol.Command> partition) {
      this.destination = destination;
      this.keyPartitions = topic.keyPartitions();
      this.partition = partition;
    }

    /** Whether the destination is wrong, because the topic was re-created or its keys remapped. */
    boolean isObsolete(OpenTopic topic) {
      return (destination.partition() != PartitionChoice.ANY
              && !topic.spec().has(destination.partition()))
          || (topic.ordersByKey() && keyPartitions != topic.spec().keyPartitions());
    }
  }

  private enum RouteState {
    IN_USE,
    /** The partition reported that it is gone, and the topic is being reopened. */
    REOPENING,
    /** The partition's new actor is not known yet, and is looked up again on every tick. */
    OUTDATED
  }

  private static final class Unanswered {
    final Route route;
    final Outcome outcome;
    final Append append;
    boolean needsResend;

    Unanswered(Route route, Outcome outcome, Append append) {
      this.route = route;
      this.outcome = outcome;
      this.append = append;
    }

    void awaitResend() {
      route.toResend += needsResend ? 0 : 1;
      needsResend = true;
    }
  }

  private final TopicDirectory directory;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final long publisher;
  private final ActorRef<ConnectionMessage.Message> self;

  /** In-flight appends by token, in send order. */
  private final Map<Long, Unanswered> unanswered = new LinkedHashMap<>();

  private final Map<Destination, Route> routes = new HashMap<>();
  private long lastToken;
  private long unansweredBytes;
  private int outdatedRoutes;
  private int waitingRoutes; // routes that are not IN_USE

  /**
   * The token of the first append that failed. Its error closes the connection, but only after the
   * earlier publishes have been answered. Until then, no later publish may be sent or resent,
   * because it would overtake the client's retry.
   */
  private long failedToken = Long.MAX_VALUE;

  /**
   * Creates a sender. If a publish may go to any partition, the {@code publisher} ID determines
   * which one. {@code self} is the actor that calls {@link #opened} and {@link #openFailed}.
   */
  public AppendSender(
      TopicDirectory directory,
      ActorRef<TopicsProtocol.Command> topics,
      long publisher,
      ActorRef<ConnectionMessage.Message> self) {
    this.directory = directory;
    this.topics = topics;
    this.publisher = publisher;
    this.self = self;
  }

  public long nextToken() {
    return ++lastToken;
  }

  public boolean isResending(Destination destination) {
    Route route = routes.get(destination);
    return route != null && route.toResend > 0;
  }

  /** Whether appends to this destination are still in flight to the partition's previous actor. */
  public boolean hasMoved(Destination destination, ActorRef<PartitionProtocol.Command> current) {
    Route route = routes.get(destination);
    return route != null && !current.equals(route.partition);
  }

  /**
   * Sends an append.
   *
   * @param topic the topic's properties when the destination was chosen
   * @param partition the destination's actor; ignored if earlier appends to this destination are
   *     still in flight. If it is null, the append waits until the directory lists an actor
   */
  public void send(
      Destination destination,
      TopicSpec topic,
      ActorRef<PartitionProtocol.Command> partition,
      Append append,
      Outcome outcome) {
    Route route =
        routes.computeIfAbsent(destination, any -> new Route(destination, topic, partition));
    Unanswered sent = new Unanswered(route, outcome, append);
    route.unanswered++;
    unanswered.put(append.token(), sent);
    unansweredBytes += append.sizeBytes() + APPEND_BYTES;
    if (route.partition == null) {
      sent.awaitResend();
      resendIfDue(route);
    } else {
      route.partition.tell(append);
    }
  }

  /** Estimated memory of the appends that have no outcome yet. */
  public long unansweredBytes() {
    return unansweredBytes;
  }

  /** Whether a publish has failed, so that no later one may be sent. */
  public boolean hasFailed() {
    return failedToken != Long.MAX_VALUE;
  }

  /** Records that the next publish was rejected before it became an append. */
  public void failNext() {
    failedToken = Math.min(failedToken, nextToken());
  }

  public void replied(AppendReply reply) {
    Unanswered answered = unanswered.get(reply.token());
    if (answered == null) {
      return;
    }
    Route route = answered.route;
    if (reply instanceof AppendReply.TopicGone) {
      // The partition is moving or the topic was deleted, so reopen the topic and resend.
      // As in nsqd, publishing re-creates a deleted topic.
      answered.awaitResend();
      if (route.state == RouteState.IN_USE) {
        reopen(route);
      }
    } else {
      settle(answered, reply);
    }
    resendIfDue(route);
  }

  /** Whether any append waits for its topic or partition to become available. */
  public boolean isWaiting() {
    return waitingRoutes > 0;
  }

  /** Fails the appends that are waiting to be sent or resent. */
  public void failWaiting(BrokerException error) {
    cancelResends(waiting -> true, outcome -> outcome.failed(error));
  }

  /** Handles a reply after the publisher has disconnected. Nothing is resent. */
  public void forget(AppendReply reply) {
    Unanswered answered = unanswered.get(reply.token());
    if (answered != null) {
      settle(answered, reply);
    }
  }

  private void settle(Unanswered answered, AppendReply reply) {
    remove(answered);
    if (reply instanceof AppendReply.Failed failed) {
      failedToken = Math.min(failedToken, reply.token());
      answered.outcome.failed(failed.error());
    } else if (reply instanceof AppendReply.Appended appended) {
      answered.outcome.stored(appended.firstId(), appended.isDuplicate());
    }
  }

  private void remove(Unanswered answered) {
    unanswered.remove(answered.append.token());
    unansweredBytes -= answered.append.sizeBytes() + APPEND_BYTES;
    Route route = answered.route;
    route.toResend -= answered.needsResend ? 1 : 0;
    if (--route.unanswered == 0) {
      enter(route, RouteState.IN_USE);
      routes.remove(route.destination);
    }
  }

  private void enter(Route route, RouteState next) {
    outdatedRoutes -= route.state == RouteState.OUTDATED ? 1 : 0;
    outdatedRoutes += next == RouteState.OUTDATED ? 1 : 0;
    waitingRoutes +=
        (route.state == RouteState.IN_USE ? 1 : 0) - (next == RouteState.IN_USE ? 1 : 0);
    route.state = next;
  }

  private void reopen(Route route) {
    enter(route, RouteState.REOPENING);
    open(route.destination.topic(), true);
  }

  /**
   * Resends a route's appends in order, once the partition's old actor has replied to all of them.
   */
  private void resendIfDue(Route route) {
    boolean isDue = route.toResend > 0 && route.toResend == route.unanswered;
    if (isDue && route.state != RouteState.REOPENING) {
      resend(route, false);
    }
  }

  /**
   * Sends the route's appends to the current actor of their partition.
   *
   * @param allowSameActor whether to send them even to the actor that has already returned them
   */
  private void resend(Route route, boolean allowSameActor) {
    OpenTopic topic = directory.find(route.destination.topic());
    if (topic == null) {
      reopen(route);
      return;
    }
    if (route.isObsolete(topic)) {
      cancelResends(waiting -> waiting.route == route, Outcome::remapped);
      return;
    }
    PartitionRef partition = topic.partition(route.destination.partition(), publisher);
    Optional<String> unavailable =
        partition == null
            ? directory.unavailableReason(topic.name(), route.destination.partition())
            : Optional.empty();
    if (unavailable.isPresent()) {
      cancelResends(
          waiting -> waiting.route == route,
          outcome -> outcome.failed(BrokerException.notStored(unavailable.get())));
      return;
    }
    if (partition == null || (partition.actor().equals(route.partition) && !allowSameActor)) {
      enter(route, RouteState.OUTDATED);
      return;
    }
    enter(route, RouteState.IN_USE);
    route.partition = partition.actor();
    cancelResends(
        waiting -> waiting.route == route && waiting.append.token() > failedToken,
        outcome -> outcome.failed(BrokerException.notStored("an earlier publish has failed")));
    route.toResend = 0;
    for (Unanswered waiting : unanswered.values()) {
      if (waiting.route == route) {
        waiting.needsResend = false;
        route.partition.tell(waiting.append);
      }
    }
  }

  /** Asks for a topic to be opened, and optionally to be created if it does not exist. */
  public void open(TopicName topic, boolean creates) {
    topics.tell(new TopicsProtocol.Open(topic, creates, self));
  }

  /** Resends the appends that were waiting for this topic. */
  public void opened(TopicName topic) {
    endReopening(topic);
    routesTo(topic).forEach(this::resendIfDue);
  }

  /** Fails the appends that are waiting for a topic that cannot be used. */
  public void openFailed(TopicName topic, BrokerException error) {
    endReopening(topic);
    cancelResends(
        waiting -> waiting.route.destination.topic().equals(topic),
        outcome -> outcome.failed(error));
  }

  private void cancelResends(Predicate<Unanswered> isCanceled, Consumer<Outcome> report) {
    for (Unanswered waiting : List.copyOf(unanswered.values())) {
      if (waiting.needsResend && isCanceled.test(waiting)) {
        remove(waiting);
        failedToken = Math.min(failedToken, waiting.append.token());
        report.accept(waiting.outcome);
      }
    }
  }

  private void endReopening(TopicName topic) {
    for (Route route : routesTo(topic)) {
      if (route.state == RouteState.REOPENING) {
        enter(route, RouteState.IN_USE);
      }
    }
  }

  private List<Route> routesTo(TopicName topic) {
    return routes.values().stream()
        .filter(route -> route.destination.topic().equals(topic))
        .toList();
  }

  /** Whether {@link #tick} must be called after a short delay. */
  public boolean needsTick() {
    return outdatedRoutes > 0;
  }

  public void tick() {
    for (Route route : List.copyOf(routes.values())) {
      if (route.state == RouteState.OUTDATED) {
        resend(route, true);
      }
    }
  }
}
