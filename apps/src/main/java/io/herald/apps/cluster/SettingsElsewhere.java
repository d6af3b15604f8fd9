package io.herald.apps.cluster;

import static java.util.stream.Collectors.toSet;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.Broker;
import io.herald.broker.request.Change.ConfigChange;
import io.herald.broker.request.Change.PauseChannel;
import io.herald.broker.request.Change.PauseTopic;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.StoredHistory;
import io.herald.broker.stats.TopicStats;
import io.herald.broker.wire.NodeMessage;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives a topic that is new to this node the settings and pauses that it has on other nodes, each
 * of which has topics of its own. Otherwise, a channel that somebody has paused would deliver here,
 * and messages that consumers fail on would come back for ever.
 */
public record SettingsElsewhere(
    ActorSystem<?> system, Broker broker, Supplier<List<Address>> others) {
  private static final Logger LOG = LoggerFactory.getLogger(SettingsElsewhere.class);
  private static final String NAME = "herald-settings";
  private static final Duration ANSWER_WITHIN = Duration.ofSeconds(3);

  record Ask(TopicName topic, ActorRef<Found> replyTo) implements NodeMessage {}

  /** The settings and pauses in which a topic differs from a new one. */
  record Found(boolean isPaused, Set<ChannelName> pausedChannels, TopicConfig config)
      implements NodeMessage {
    static final Found NOTHING = new Found(false, Set.of(), TopicConfig.NONE);

    /** The changes that give a new topic the same settings and pauses. */
    Set<TopicRequest> changes() {
      Set<TopicRequest> changes = new LinkedHashSet<>();
      if (isPaused) {
        changes.add(new PauseTopic(true));
      }
      pausedChannels.forEach(channel -> changes.add(new PauseChannel(channel, true)));
      if (!config.topic().isEmpty()) {
        changes.add(new ConfigChange(Optional.empty(), config.topic().byName()));
      }
      config
          .channels()
          .forEach(
              (channel, values) ->
                  changes.add(new ConfigChange(Optional.of(channel), values.byName())));
      return changes;
    }
  }

  /** Starts to answer other nodes; {@code others} are those that can be reached now. */
  public static SettingsElsewhere start(
      ActorSystem<?> system, Broker broker, Supplier<List<Address>> others) {
    system.systemActorOf(
        NodeActors.lasting(answering(broker)),
        NAME,
        Props.empty().withDispatcherFromConfig(StoredHistory.DISPATCHER));
    return new SettingsElsewhere(system, broker, others);
  }

  private static Behavior<Ask> answering(Broker broker) {
    return Behaviors.receiveMessage(
        ask -> {
          broker
              .ask(ask.topic(), new ShowConfig())
              .thenApply(answers -> answers.as(ConfigShown.class).values().iterator().next())
              .thenApply(shown -> found(broker.stats().topics().get(ask.topic()), shown.config()))
              .exceptionally(noSuchTopic -> Found.NOTHING)
              .thenAccept(ask.replyTo()::tell);
          return Behaviors.same();
        });
  }

  private static Found found(TopicStats topic, TopicConfig config) {
    return new Found(
        topic.paused(),
        topic.channels().entrySet().stream()
            .filter(each -> each.getValue().paused() && !each.getKey().isEphemeral())
            .map(Map.Entry::getKey)
            .collect(toSet()),
        config);
  }

  /**
   * Asks the other nodes and changes the topic as soon as it is open. If nodes do not answer, the
   * console shows where they differ.
   */
  public void copy(TopicName topic) {
    CompletionStage<Set<TopicRequest>> all =
        CompletableFuture.completedFuture(new LinkedHashSet<>());
    for (Address node : others.get()) {
      all =
          all.thenCombine(
              ask(node, topic),
              (changes, found) -> {
                changes.addAll(found.changes());
                return changes;
              });
    }
    all.thenAccept(
        changes -> {
          changes.forEach(change -> broker.ask(topic, change));
          if (!changes.isEmpty()) {
            LOG.info(
                "Topic {} takes over the settings and pauses that it has on other nodes", topic);
          }
        });
  }

  private CompletionStage<Found> ask(Address node, TopicName topic) {
    ActorRef<Ask> remote = NodeActors.on(system, node.toString(), NAME);
    return AskPattern.<Ask, Found>ask(
            remote, replyTo -> new Ask(topic, replyTo), ANSWER_WITHIN, system.scheduler())
        .exceptionally(silent -> Found.NOTHING);
  }
}
