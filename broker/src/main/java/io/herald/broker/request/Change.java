package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** A request that modifies state. The reply is {@link Applied} unless documented otherwise. */
public interface Change extends TopicRequest {
  @Override
  default boolean isChange() {
    return true;
  }

  /** Pauses or unpauses a topic. */
  record PauseTopic(boolean paused) implements PartitionRequest, Change, Retryable {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return List.of(new TopicEvent.TopicPaused(paused));
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.pause(paused);
      replyTo.answer(Applied.INSTANCE);
    }
  }

  /** Drops the messages of a topic and of its channels. */
  record EmptyTopic() implements PartitionRequest, Change {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      List<CompletableFuture<StatusReply<Done>>> parts = new ArrayList<>();
      parts.add(partition.dropHeld());
      for (ChannelName name : partition.channels()) {
        parts.add(
            partition.visit(
                name,
                replyTo,
                (channel, emptied) -> channel.empty(Long.MAX_VALUE, emptied::complete)));
      }
      partition.when(
          CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new)),
          replyTo,
          all -> replyTo.settle(worst(parts.stream().map(CompletableFuture::join).toList())));
    }

    /**
     * The first failure, as a string. This makes {@link ReplyTarget#settle} report an unknown
     * outcome, because other channels may already have been emptied.
     */
    private static StatusReply<Done> worst(List<StatusReply<Done>> outcomes) {
      return outcomes.stream()
          .filter(StatusReply::isError)
          .findFirst()
          .map(failed -> StatusReply.<Done>error(failed.getError().getMessage()))
          .orElse(StatusReply.ack());
    }
  }

  /**
   * Changes settings of a topic or of one of its channels. Ephemeral channels cannot have any.
   *
   * @param channel empty = the topic itself
   * @param values valid values by name; an empty string removes the setting
   */
  record ConfigChange(Optional<ChannelName> channel, Map<String, String> values)
      implements Change, Retryable {
    /** Copies the values, so that the record is immutable. */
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
      return OverflowRules.completed(topic, List.of(new TopicEvent.ChannelConfigured(name, given)));
    }

    @Override
    public PartitionRequest inPartitions(TopicState topic) {
      return new ApplyConfig(Set.of(), topic.config());
    }
  }

  /**
   * Opens any channels that are missing from a partition, and applies all topic and channel
   * settings, because the partition may have missed an earlier change.
   */
  record ApplyConfig(Set<ChannelName> channels, TopicConfig config)
      implements PartitionRequest, Change {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.configure(config);
      partition.openAll(channels, replyTo::settle);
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
      implements Change, Retryable {
    /** Creates the request from key-value pairs. */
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
              events.add(new TopicEvent.ChannelCreated(channel));
            }
            if (!config.of(channel).with(values.byName()).equals(config.of(channel))) {
              events.add(new TopicEvent.ChannelConfigured(channel, values));
            }
          });
      return OverflowRules.completed(topic, events);
    }

    @Override
    public PartitionRequest inPartitions(TopicState topic) {
      return new ApplyConfig(channels.keySet(), topic.config());
    }
  }

  /**
   * Creates a channel unless it exists. The topic does not store ephemeral channels, so they exist
   * only in the partitions.
   *
   * @param from first offset in each partition, in which case the channel must not exist yet; empty
   *     = the next message. A partition that has been added since starts at its oldest message
   * @param partition {@link PartitionRequest#ALL}, or the only partition of an ephemeral channel
   */
  record CreateChannel(ChannelName channel, List<PartitionOffset> from, int partition)
      implements PartitionRequest, Change {
    public CreateChannel(ChannelName channel, List<PartitionOffset> from) {
      this(channel, from, ALL);
    }

    @Override
    public List<TopicEvent> events(TopicState topic) {
      boolean exists = topic.channels().contains(channel);
      if (exists && !from.isEmpty()) {
        throw BrokerException.channelExists();
      }
      return exists || channel.isEphemeral()
          ? List.of()
          : List.of(new TopicEvent.ChannelCreated(channel));
    }

    @Override
    public boolean isRetryable() {
      return from.isEmpty();
    }

    @Override
    public void handle(PartitionAccess access, ReplyTarget replyTo) {
      access.open(channel, from, replyTo::settle);
    }
  }

  /**
   * Creates and pauses channels as they are on other servers.
   *
   * @param channels durable channels, which may exist already
   * @param paused those of them to pause
   */
  record AdoptChannels(Set<ChannelName> channels, Set<ChannelName> paused, boolean pausesTopic)
      implements PartitionRequest, Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      List<TopicEvent> events = new ArrayList<>();
      if (pausesTopic && !topic.paused()) {
        events.add(new TopicEvent.TopicPaused(true));
      }
      channels.stream()
          .filter(channel -> !topic.channels().contains(channel))
          .forEach(channel -> events.add(new TopicEvent.ChannelCreated(channel)));
      paused.forEach(channel -> events.add(PauseChannel.event(channel, true)));
      return events;
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      if (pausesTopic) {
        partition.pause(true);
      }
      paused.forEach(channel -> partition.pause(channel, true));
      partition.openAll(channels, replyTo::settle);
    }
  }

  /** Deletes a channel with all its state and disconnects its consumers. */
  record DeleteChannel(ChannelName channel) implements PartitionRequest, Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return topic.channels().contains(channel)
          ? List.of(new TopicEvent.ChannelDeleted(channel))
          : List.of();
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.close(channel, replyTo::settle);
    }
  }

  /**
   * Pauses or unpauses a channel. The topic stores this with the channel's settings, so a partition
   * that is added or restarted knows it before it delivers. An ephemeral channel is paused only in
   * the memory of its partitions.
   */
  record PauseChannel(ChannelName channel, boolean paused)
      implements ChannelRequest, Change, Retryable {
    /** The event that stores the paused state of a durable channel. */
    public static TopicEvent event(ChannelName channel, boolean paused) {
      return new TopicEvent.ChannelConfigured(
          channel, SettingValues.of(ChannelSettings.pausing(paused)));
    }

    @Override
    public List<TopicEvent> events(TopicState topic) {
      return topic.channels().contains(channel) ? List.of(event(channel, paused)) : List.of();
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      if (partition.channels().contains(channel)) {
        partition.pause(channel, paused);
      }
      partition.ask(this, replyTo);
    }

    /** The channel receives this after its new settings. */
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      replyTo.answer(Applied.INSTANCE);
    }
  }

  /**
   * Moves a pause that an earlier release stored in a cursor to the topic, unless it is outdated.
   */
  record MigratePause(ChannelName channel) implements Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return ChannelSettings.of(topic.config().of(channel).byName()).paused().isPresent()
          ? List.of()
          : new PauseChannel(channel, true).events(topic);
    }

    @Override
    public PartitionRequest inPartitions(TopicState topic) {
      return new ApplyConfig(Set.of(), topic.config());
    }
  }

  /** Drops all of a channel's messages, regardless of state. */
  record EmptyChannel(ChannelName channel) implements ChannelRequest, Change {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      access.empty(Long.MAX_VALUE, replyTo::settle);
    }
  }

  /**
   * FIN, REQ or TOUCH from a connectionless client. The reply is {@link Settled}. The request may
   * come from a different node than the one that delivered the messages.
   *
   * @param kind the {@link Settlement} kind: FINISH, REQUEUE or TOUCH
   * @param ids at least one message ID, all from one partition
   * @param delayMillis the redelivery delay for requeued messages
   * @param holder the token that the client received with the messages
   */
  record SettleMessages(
      ChannelName channel, byte kind, List<Long> ids, long delayMillis, long holder)
      implements ChannelRequest, Change {

    /** The IDs of messages that are not, or are no longer, in flight to that client. */
    public record Settled(List<Long> notInFlight) implements PartitionResult {}

    @Override
    public int partition() {
      return MessageId.partition(ids.get(0));
    }

    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      replyTo.answer(
          new Settled(
              ids.stream()
                  .filter(id -> !access.settle(holder, kind, MessageId.offset(id), delayMillis))
                  .toList()));
    }
  }
}
