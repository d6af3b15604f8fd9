package io.herald.lookup.registry;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.Patterns;
import io.herald.cluster.node.NodeId;
import io.herald.cluster.node.NodeMessage;
import io.herald.lookup.registry.PartitionMap.Partitions;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * Asks Herald nodes about a topic's partitions, and replies to their queries. The registry does not
 * store this information, because only Youzan's clients need it.
 */
final class PartitionQueries {
  private static final String NAME = "herald-partitions";

  /** There is no reply if the node's broker is not serving, or cannot open the topic. */
  public record Query(String topic, ActorRef<Partitions> replyTo) implements NodeMessage {}

  private final ActorSystem<?> system;
  private final Duration timeout;
  private volatile Function<TopicName, CompletionStage<Partitions>> broker; // null = not serving

  PartitionQueries(ActorSystem<?> system, Props props, Duration timeout) {
    this.system = system;
    this.timeout = timeout;
    system.systemActorOf(
        Behaviors.<Query>receiveMessage(
            query -> {
              answer(query);
              return Behaviors.same();
            }),
        NAME,
        props);
  }

  void answerWith(Function<TopicName, CompletionStage<Partitions>> ownBroker) {
    broker = ownBroker;
  }

  void stopAnswering() {
    broker = null;
  }

  private void answer(Query query) {
    Function<TopicName, CompletionStage<Partitions>> current = broker;
    if (current != null && TopicName.isValid(query.topic())) {
      var unused = current.apply(new TopicName(query.topic())).thenAccept(query.replyTo()::tell);
    }
  }

  /** The replies that arrive in time. Never fails. */
  CompletionStage<Map<ProducerInfo, Partitions>> ask(
      String topic, Map<ProducerInfo, NodeId> nodes) {
    Map<ProducerInfo, Partitions> answers = new ConcurrentHashMap<>();
    return CompletableFuture.allOf(
            nodes.entrySet().stream()
                .map(
                    node ->
                        ask(topic, node.getValue())
                            .thenAcceptAsync(
                                answer -> answers.put(node.getKey(), (Partitions) answer),
                                Runnable::run) // otherwise it runs in the common pool
                            .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new))
        .handle((all, silent) -> answers);
  }

  private CompletionStage<Object> ask(String topic, NodeId node) {
    return Patterns.askWithReplyTo(
        system.classicSystem().actorSelection(node.address() + "/system/" + NAME),
        replyTo -> new Query(topic, Adapter.toTyped(replyTo)),
        timeout);
  }
}
