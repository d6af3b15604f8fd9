package io.herald.apps;

import static java.util.stream.Collectors.toSet;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies a topic's settings and paused state from other independent nodes when the topic is first
 * created on this node. Otherwise, a paused channel would deliver here, and messages that consumers
 * fail on would be redelivered forever.
 */
public record TopicSettingsSync(
    ActorSystem<?> system, Broker broker, Supplier<List<Address>> others) {
  private static final Logger LOG = LoggerFactory.getLogger(TopicSettingsSync.class);
  private static final String NAME = "herald-settings";
  private static final String ORDER_BY = "order-by";
  private static final Duration ANSWER_WITHIN = Duration.ofSeconds(3);

  record Ask(TopicName topic, ActorRef<Found> replyTo) implements NodeMessage {}

  /** The settings and paused state that differ from those of a new topic. */
  record Found(boolean isPaused, Set<ChannelName> pausedChannels, TopicConfig config)
      implements NodeMessage {
    static final Found NOTHING = new Found(false, Set.of(), TopicConfig.NONE);

    /** The changes that give a new topic the same settings and paused state. */
    Set<TopicRequest> changes() {
      Set<TopicRequest> changes = new LinkedHashSet<>();
      if (isPaused) {
        changes.add(new PauseTopic(true));
      }
      pausedChannels.forEach(channel -> changes.add(new PauseChannel(channel, true)));
      SettingValues own = config.topic().with(TopicSettings.discovering(false)); // per node
      if (!own.isEmpty()) {
        changes.add(new ConfigChange(Optional.empty(), own.byName()));
      }
      config
          .channels()
          .forEach(
              (channel, values) -> {
                // The topic may reject order-by, which must not affect the other settings.
                Map<String, String> others = new TreeMap<>(values.byName());
                others.keySet().removeAll(ChannelSettings.pausing(false).keySet()); // see above
                String orderBy = others.remove(ORDER_BY);
                if (orderBy != null) {
                  changes.add(new ConfigChange(Optional.of(channel), Map.of(ORDER_BY, orderBy)));
                }
                if (!others.isEmpty()) {
                  changes.add(new ConfigChange(Optional.of(channel), others));
                }
              });
      return changes;
    }
  }

  /** Starts responding to other nodes; {@code others} supplies the reachable ones. */
  public static TopicSettingsSync start(
      ActorSystem<?> system, Broker broker, Supplier<List<Address>> others) {
    system.systemActorOf(
        NodeActors.supervised(answering(broker)),
        NAME,
        Props.empty().withDispatcherFromConfig(MetricsHistory.DISPATCHER));
    return new TopicSettingsSync(system, broker, others);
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
   * Queries the other nodes and updates the topic as soon as it is open. If nodes do not respond,
   * the console shows any differences.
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
          changes.forEach(change -> inherit(topic, change));
          if (!changes.isEmpty()) {
            LOG.info("Topic {} inherits its settings and paused state from other nodes", topic);
          }
        });
  }

  private void inherit(TopicName topic, TopicRequest change) {
    var unused =
        broker
            .ask(topic, change)
            .whenComplete(
                (applied, failure) -> {
                  if (BrokerException.unwrap(failure) instanceof BrokerException refusal
                      && refusal.reason() == BrokerException.Reason.INVALID) {
                    LOG.warn(
                        "Topic {} cannot inherit a setting from other nodes: {}",
                        topic,
                        refusal.getMessage());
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
