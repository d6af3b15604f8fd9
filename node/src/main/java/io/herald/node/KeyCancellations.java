package io.herald.node;

import static io.herald.broker.request.BrokerException.Reason.TOPIC_NOT_FOUND;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.Broker;
import io.herald.broker.api.OtherNodes;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.ClusterView.Member;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.concurrent.Failures;
import io.herald.config.Endpoint;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * Exchanges cancellations by key between independent nodes. It asks all members, because the lookup
 * registry may not know yet that one of them has the topic.
 */
record KeyCancellations(ActorSystem<?> system, ClusterView cluster) implements OtherNodes {
  private static final String NAME = "herald-cancellations";

  record Cancel(TopicName topic, List<String> keys, ActorRef<Canceled> replyTo)
      implements NodeMessage {}

  record Canceled(Optional<String> problem) implements NodeMessage {}

  /** Starts the actor that applies the cancellations of other nodes. */
  void serve(Broker broker) {
    Behavior<Cancel> applying =
        Behaviors.receiveMessage(
            cancel -> {
              var from = PublishMetadata.of(PUBLISHER);
              all(cancel.keys().stream()
                      .map(key -> broker.cancel(cancel.topic(), key, from, Cancellation.NONE)))
                  .handle((done, failure) -> reply(failure))
                  .thenAccept(cancel.replyTo()::tell);
              return Behaviors.same();
            });
    system.systemActorOf(NodeActors.supervised(applying), NAME, Props.empty());
  }

  /** A node without the topic has nothing to cancel. */
  private static Canceled reply(Throwable failure) {
    return new Canceled(
        Optional.ofNullable(failure)
            .map(Failures::unwrap)
            .filter(
                cause -> !(cause instanceof BrokerException it && it.reason() == TOPIC_NOT_FOUND))
            .map(cause -> "responded: " + cause.getMessage()));
  }

  private Stream<Member> others() {
    String self = cluster.self().endpoint();
    return cluster.members().stream().filter(member -> !member.endpoint().equals(self));
  }

  @Override
  public Optional<String> problem() {
    return others().flatMap(member -> problem(member).stream()).findFirst();
  }

  /** Independent nodes do not agree on a format, so another release may not know the message. */
  private Optional<String> problem(Member member) {
    if (!member.isReachable()) {
      return Optional.of(
          "node " + member.endpoint() + " is stopped or unreachable; start or remove it");
    }
    return member.version().equals(cluster.self().version())
        ? Optional.empty()
        : Optional.of("node " + member.endpoint() + " runs another release");
  }

  @Override
  public CompletionStage<Done> cancel(TopicName topic, List<String> keys) {
    return all(
        others()
            .map(
                member ->
                    problem(member)
                        .map(
                            why ->
                                CompletableFuture.<Done>failedStage(new IllegalStateException(why)))
                        .orElseGet(() -> ask(member.endpoint(), topic, keys))));
  }

  @Override
  public void leaveOnStop() {
    cluster.stayMember(false);
  }

  private CompletionStage<Done> ask(String node, TopicName topic, List<String> keys) {
    String address = NodeActors.address(system.address(), Endpoint.parse(node)).toString();
    return AskPattern.<Cancel, Canceled>ask(
            NodeActors.on(system, address, NAME),
            replyTo -> new Cancel(topic, keys, replyTo),
            Timeouts.APPEND_CHECK,
            system.scheduler())
        .handleAsync(
            (reply, timeout) -> {
              var problem = reply == null ? Optional.of("did not respond") : reply.problem();
              if (problem.isPresent()) {
                throw new IllegalStateException("node " + node + " " + problem.get());
              }
              return Done.getInstance();
            },
            Runnable::run);
  }

  private static CompletionStage<Done> all(Stream<CompletionStage<Done>> stages) {
    var each = stages.map(CompletionStage::toCompletableFuture).toArray(CompletableFuture[]::new);
    return CompletableFuture.allOf(each).thenApply(none -> Done.getInstance());
  }
}
