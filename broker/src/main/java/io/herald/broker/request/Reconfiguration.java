package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionRequest.AwaitChannel;
import io.herald.broker.request.PartitionRequest.ShowExpansion;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.lookup.announce.Listing.Value;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A change to a topic's {@link TopicState}. It consists only of events: the topic stores them and
 * sends its new state to the partitions, whose replies confirm that they have converged on it.
 */
public interface Reconfiguration extends Change, Retryable {
  @Override
  default PartitionRequest inPartitions() {
    return new OpenChannels(Set.of());
  }

  /**
   * Pauses or unpauses a topic. Once unpaused, the topic is not paused again to match other nodes.
   */
  record PauseTopic(boolean paused) implements Reconfiguration {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      List<TopicEvent> events = new ArrayList<>(List.of(new TopicEvent.TopicPaused(paused)));
      if (!paused) {
        AdoptChannels.progress(topic, List.of(Value.TOPIC_PAUSED), false).ifPresent(events::add);
      }
      return events;
    }
  }

  /**
   * Changes settings of a topic or of one of its channels. Ephemeral channels cannot have settings.
   *
   * @param channel empty = the topic itself
   * @param values valid values by name; an empty string removes the setting
   */
  record ConfigChange(Optional<ChannelName> channel, Map<String, String> values)
      implements Reconfiguration {
    public ConfigChange {
      values = Collections.unmodifiableMap(new TreeMap<>(values));
    }

    @Override
    public List<TopicEvent> events(TopicState topic) {
      SettingValues given = SettingValues.of(values);
      if (channel.isEmpty()) {
        return OverflowRules.completed(topic, List.of(new TopicEvent.TopicConfigured(given)));
      }
      ChannelName name = channel.get();
      if (name.isEphemeral()) {
        throw new BrokerException(Reason.INVALID, "ephemeral channels have no settings");
      }
      if (!topic.channels().contains(name)) {
        throw BrokerException.noChannel();
      }
      OrderingRules.requireOnePartition(Map.of(name, given), topic.partitions());
      DeliveryRules.check(name, ChannelSettings.of(topic.config().of(name).with(values).byName()));
      return OverflowRules.completed(topic, List.of(new TopicEvent.ChannelConfigured(name, given)));
    }
  }

  /**
   * Adds missing channels and settings to an existing topic in one step, so that all new channels
   * start at the same message. Other channels and settings are unchanged.
   *
   * @param partitions the minimum number of partitions; the caller adds any that are missing
   * @param settings the topic's settings; an empty string removes a setting
   * @param channels the channels and their settings; ephemeral channels cannot have settings
   */
  record DeclareTopic(
      int partitions, SettingValues settings, Map<ChannelName, SettingValues> channels)
      implements Reconfiguration {
    /** The declared settings, as one change for each channel. */
    public Stream<ConfigChange> channelChanges() {
      return channels.entrySet().stream()
          .map(each -> new ConfigChange(Optional.of(each.getKey()), each.getValue().byName()));
    }

    public static DeclareTopic of(
        int partitions,
        Map<String, String> settings,
        Map<ChannelName, Map<String, String>> channels) {
      Map<ChannelName, SettingValues> wanted = new TreeMap<>();
      channels.forEach((channel, values) -> wanted.put(channel, SettingValues.of(values)));
      return new DeclareTopic(partitions, SettingValues.of(settings), wanted);
    }

    @Override
    public List<TopicEvent> events(TopicState topic) {
      Map<ChannelName, SettingValues> resulting = new TreeMap<>(topic.config().channels());
      channels.forEach(
          (channel, values) ->
              resulting.put(channel, topic.config().of(channel).with(values.byName())));
      OrderingRules.requireOnePartition(resulting, Math.max(partitions, topic.partitions()));
      List<TopicEvent> events = new ArrayList<>();
      TopicConfig config = topic.config();
      if (!config.topic().with(settings.byName()).equals(config.topic())) {
        events.add(new TopicEvent.TopicConfigured(settings));
      }
      channels.forEach(
          (channel, values) -> {
            if (channel.isEphemeral() && !values.isEmpty()) {
              throw new BrokerException(Reason.INVALID, "ephemeral channels have no settings");
            }
            if (!channel.isEphemeral() && !topic.channels().contains(channel)) {
              events.add(TopicEvent.ChannelCreated.in(topic, channel, List.of()));
            }
            if (!config.of(channel).with(values.byName()).equals(config.of(channel))) {
              DeliveryRules.check(channel, ChannelSettings.of(resulting.get(channel).byName()));
              events.add(new TopicEvent.ChannelConfigured(channel, values));
            }
          });
      return OverflowRules.completed(topic, events);
    }

    @Override
    public PartitionRequest inPartitions() {
      return new OpenChannels(channels.keySet());
    }
  }

  /**
   * Creates a channel unless it exists. The topic does not store ephemeral channels, so they exist
   * only in the partitions.
   *
   * @param from the start offset in each partition; empty = start at the next message. If offsets
   *     are given, the channel must not exist yet, and a partition that was added after they were
   *     chosen starts at its oldest message
   */
  record CreateChannel(ChannelName channel, List<PartitionOffset> from) implements Reconfiguration {

    @Override
    public List<TopicEvent> events(TopicState topic) {
      boolean exists = topic.channels().contains(channel);
      if (exists && !from.isEmpty()) {
        throw BrokerException.channelExists();
      }
      return exists || channel.isEphemeral()
          ? List.of()
          : List.of(TopicEvent.ChannelCreated.in(topic, channel, from));
    }

    @Override
    public boolean isConditional() {
      return false;
    }

    @Override
    public boolean isRetryable() {
      return from.isEmpty();
    }

    /** A dead letter needs this channel in its topic. */
    @Override
    public boolean isSettlement() {
      return channel.equals(DeadLetterTopic.REDRIVE);
    }

    /**
     * Without start offsets, only partition 0 must be available, so that consumers can subscribe to
     * an existing channel even while some of the topic's partitions are down.
     */
    @Override
    public int[] requiredPartitions(TopicSpec topic) {
      return from.isEmpty() ? new int[] {0} : topic.indexes();
    }

    @Override
    public PartitionRequest inPartitions() {
      return new OpenChannels(Set.of(channel), from, PartitionRequest.ALL);
    }
  }

  /**
   * Copies the channels, settings and paused states that a topic has on other servers. Each value
   * is applied only once, and only if the setting is unset, so a retry cannot undo an operator's
   * change.
   *
   * @param channels durable channels, which may exist already; values for other channels are
   *     ignored
   * @param keepsHold if false, delivery stops waiting; see {@link TopicSettings#holdsDelivery}
   */
  record AdoptChannels(
      TopicName name, Set<ChannelName> channels, List<Value> values, boolean keepsHold)
      implements Reconfiguration {
    private static final Logger LOG = LoggerFactory.getLogger(AdoptChannels.class);

    @Override
    public List<TopicEvent> events(TopicState topic) {
      List<TopicEvent> events = new ArrayList<>();
      channels.stream()
          .filter(channel -> !topic.channels().contains(channel))
          .forEach(channel -> events.add(TopicEvent.ChannelCreated.in(topic, channel, List.of())));
      TopicState state = after(topic, events);
      Set<String> seen = discovered(topic);
      for (Value value : capsFirst()) {
        if (value.channel().map(channels::contains).orElse(true) && seen.add(value.key())) {
          List<TopicEvent> more = adopt(state, value);
          events.addAll(more);
          state = after(state, more);
        }
      }
      progress(topic, values, keepsHold).ifPresent(events::add);
      return events;
    }

    @Override
    public boolean isConditional() {
      return false;
    }

    /** A retry-delay above the default cap is valid only after its max-retry-delay. */
    private List<Value> capsFirst() {
      return values.stream()
          .sorted(Comparator.comparing(value -> !value.name().equals("max-retry-delay")))
          .toList();
    }

    private List<TopicEvent> adopt(TopicState topic, Value value) {
      if (value.equals(Value.TOPIC_PAUSED)) {
        return List.of(new TopicEvent.TopicPaused(true));
      }
      SettingValues own = value.channel().map(topic.config()::of).orElse(topic.config().topic());
      try {
        return own.byName().containsKey(value.name())
            ? List.of()
            : new ConfigChange(value.channel(), Map.of(value.name(), value.value())).events(topic);
      } catch (BrokerException rejection) {
        LOG.warn(
            "topic {} cannot inherit a setting from other nodes: {}", name, rejection.getMessage());
        return List.of();
      }
    }

    private static Optional<TopicEvent> progress(
        TopicState topic, List<Value> values, boolean keepsHold) {
      Set<String> seen = discovered(topic);
      boolean hasMore = seen.addAll(values.stream().map(Value::key).toList());
      boolean isHeld = topic.settings().holdsDelivery();
      var change =
          TopicSettings.discoveryProgress(isHeld && keepsHold, String.join(" ", seen).strip());
      return topic.settings().discovering() && (hasMore || (isHeld && !keepsHold))
          ? Optional.of(new TopicEvent.TopicConfigured(SettingValues.of(change)))
          : Optional.empty();
    }

    private static Set<String> discovered(TopicState topic) {
      return new TreeSet<>(List.of(topic.settings().discovered().split(" ", -1)));
    }

    public static TopicState after(TopicState topic, List<TopicEvent> events) {
      TopicState state = topic;
      for (TopicEvent event : events) {
        state = state.apply(event);
      }
      return state;
    }

    @Override
    public PartitionRequest inPartitions() {
      return new OpenChannels(channels);
    }
  }

  /**
   * Deletes a channel with all its state and disconnects its consumers. A paused ephemeral channel
   * stays paused until it has closed.
   */
  record DeleteChannel(ChannelName channel) implements Reconfiguration {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      if (isMissingIn(topic)) {
        throw BrokerException.noChannel();
      }
      return channel.isEphemeral() ? FENCE : List.of(new TopicEvent.ChannelDeleted(channel));
    }

    public boolean isMissingIn(TopicState topic) {
      return !channel.isEphemeral() && !topic.channels().contains(channel);
    }

    /** Not retryable, because a late duplicate could delete a new channel with the same name. */
    @Override
    public boolean isRetryable() {
      return false;
    }

    @Override
    public PartitionRequest inPartitions() {
      return new CloseChannel(channel);
    }
  }

  /**
   * Pauses or unpauses a channel. The topic stores the pause with the channel's settings, so a new
   * or restarted partition knows about it before delivering anything. The pause of an ephemeral
   * channel ends when no partition has the channel.
   */
  record PauseChannel(ChannelName channel, boolean paused) implements Reconfiguration {
    /** The event that stores the paused state of a channel. */
    public static TopicEvent event(ChannelName channel, boolean paused) {
      Map<String, String> values = new TreeMap<>(ChannelSettings.pausing(paused));
      if (channel.isEphemeral() && !paused) {
        values.replaceAll((name, value) -> ""); // the setting must not outlive the channel
      }
      return new TopicEvent.ChannelConfigured(channel, SettingValues.of(values));
    }

    @Override
    public List<TopicEvent> events(TopicState topic) {
      return channel.isEphemeral() || topic.channels().contains(channel)
          ? List.of(event(channel, paused))
          : List.of();
    }

    @Override
    public PartitionRequest inPartitions() {
      return new AwaitChannel(channel);
    }
  }

  /**
   * Adds partitions, up to a total of {@code partitions}. The reply is {@link Expanded}.
   *
   * @param remapsKeys whether keys are spread over all partitions even if that can reorder them
   * @param hasDeferred whether keys must stay in their partitions, so that they can still cancel
   *     their deferred messages. Since data format 9
   */
  record ExpandTopic(int partitions, boolean remapsKeys, boolean hasDeferred)
      implements Reconfiguration {

    @Override
    public List<TopicEvent> events(TopicState topic) {
      if (partitions < topic.partitions()) {
        throw new BrokerException(
            Reason.INVALID, "a topic cannot shrink: it has " + topic.partitions() + " partitions");
      }
      if (partitions == (remapsKeys ? topic.spec().keyPartitions() : topic.partitions())) {
        return List.of();
      }
      OrderingRules.requireOnePartition(topic.config().channels(), partitions);
      boolean keepsKeys = !remapsKeys && (hasDeferred || OrderingRules.ordersByKey(topic));
      return List.of(new TopicEvent.PartitionsAdded(partitions, keepsKeys, 0));
    }

    @Override
    public boolean isConditional() {
      return false;
    }

    @Override
    public PartitionRequest inPartitions() {
      return new ShowExpansion();
    }
  }
}
