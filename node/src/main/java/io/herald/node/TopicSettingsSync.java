package io.herald.node;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.Broker;
import io.herald.broker.partition.ImportedRanges;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Listing.Value;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Copies a topic's settings and pauses from the other nodes when an independent node (embedded
 * store) creates that topic. Otherwise, the new topic would have default settings: a channel that
 * is paused elsewhere would deliver here, and failing messages would be redelivered forever.
 */
public final class TopicSettingsSync {
  private static final String NAME = "herald-settings";
  private static final Duration FIRST_TIMEOUT =
      Duration.ofSeconds(1); // short, because publishers wait for it
  private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(3);

  record Ask(TopicName topic, ActorRef<Found> replyTo) implements NodeMessage {}

  record Found(Listing listing) implements NodeMessage {}

  private final ActorSystem<?> system;
  private final Supplier<List<Address>> reachable;
  private final Set<TopicName> creating = ConcurrentHashMap.newKeySet();

  TopicSettingsSync(ActorSystem<?> system, Supplier<List<Address>> reachable) {
    this.system = system;
    this.reachable = reachable;
  }

  /** Starts the actor that answers other nodes' requests for a topic's settings. */
  void serve(Broker broker) {
    Behavior<Ask> answering =
        Behaviors.receiveMessage(
            ask -> {
              own(broker, ask.topic()).thenApply(Found::new).thenAccept(ask.replyTo()::tell);
              return Behaviors.same();
            });
    system.systemActorOf(
        NodeActors.supervised(answering),
        NAME,
        Props.empty().withDispatcherFromConfig(MetricsHistory.DISPATCHER));
  }

  /**
   * Runs {@code query}, which asks the other nodes for the topic's settings. Meanwhile, this node
   * answers their requests as if it did not have the topic, so that two nodes that create the same
   * topic never wait for each other.
   */
  CompletionStage<Listing> whileCreating(
      TopicName topic, Supplier<CompletionStage<Listing>> query) {
    creating.add(topic);
    return query.get().whenComplete((listing, failure) -> creating.remove(topic));
  }

  private CompletionStage<Listing> own(Broker broker, TopicName topic) {
    if (creating.contains(topic)) {
      return CompletableFuture.completedStage(Listing.NONE);
    }
    return broker
        .ask(topic, new ShowConfig())
        .thenApply(answers -> answers.as(ConfigShown.class).values().iterator().next())
        .thenApply(shown -> inheritable(broker.stats().topics().get(topic), shown.config()))
        .exceptionally(
            failure ->
                BrokerException.hasReason(failure, BrokerException.Reason.TOPIC_NOT_FOUND)
                    ? Listing.NONE
                    : Listing.incomplete(system.address() + ": " + failure.getMessage()));
  }

  /**
   * The settings that another node should copy when it creates this topic. Omits those that apply
   * only to this node. Also omits "not paused", so that a pause on any node wins.
   */
  private static Listing inheritable(TopicStats topic, TopicConfig config) {
    List<Value> values = new ArrayList<>(topic.paused() ? List.of(Value.TOPIC_PAUSED) : List.of());
    Map<String, String> own =
        new TreeMap<>(config.topic().with(TopicSettings.discovering(false)).byName());
    own.entrySet().removeIf(ImportedRanges::isRange);
    own.forEach((name, value) -> values.add(new Value(Optional.empty(), name, value)));
    for (ChannelName channel : config.channels().keySet()) {
      if (!channel.isEphemeral() && !topic.name().isEphemeral()) {
        Map<String, String> set = new TreeMap<>(config.of(channel).byName());
        set.keySet().removeAll(ChannelSettings.unusedSince(Instant.EPOCH).keySet());
        ChannelSettings.pausing(false).forEach(set::remove);
        set.forEach((name, value) -> values.add(new Value(Optional.of(channel), name, value)));
      }
    }
    return Listing.ofValues(values);
  }

  /**
   * Asks the nodes with these Akka addresses for the topic's settings, and merges their responses.
   * Never fails: if a node is unreachable or does not respond, the result is marked as incomplete.
   */
  CompletionStage<Listing> listing(TopicName topic, List<String> nodes) {
    CompletionStage<Listing> all = CompletableFuture.completedStage(Listing.NONE);
    for (String node : nodes) {
      all =
          all.thenCombine(
              isReachable(node)
                  ? ask(node, topic)
                  : CompletableFuture.completedStage(silence(node)),
              Listing::and);
    }
    return all;
  }

  private CompletionStage<Listing> ask(String node, TopicName topic) {
    ActorRef<Ask> remote = NodeActors.on(system, node, NAME);
    Duration timeout = creating.contains(topic) ? FIRST_TIMEOUT : RETRY_TIMEOUT;
    return AskPattern.<Ask, Found>ask(
            remote, replyTo -> new Ask(topic, replyTo), timeout, system.scheduler())
        .handle((found, failure) -> found == null ? silence(node) : found.listing());
  }

  private Listing silence(String node) {
    return isReachable(node)
        ? Listing.incomplete(
            node + ": no response; unpause the topic if delivery must not wait for it", true)
        : Listing.incomplete(node + ": unreachable");
  }

  private boolean isReachable(String node) {
    return reachable.get().stream().map(Address::toString).anyMatch(node::equals);
  }
}
