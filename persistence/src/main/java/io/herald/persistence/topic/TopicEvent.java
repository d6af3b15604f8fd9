package io.herald.persistence.topic;

import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Map;

/** A change to a topic, applied by {@link TopicState#apply}. */
public sealed interface TopicEvent {

  /**
   * The topic was created, possibly after an earlier topic of that name was deleted.
   *
   * @param spec with at least 1 partition
   */
  record TopicCreated(long incarnation, TopicSpec spec) implements TopicEvent {}

  /** A durable channel was created. Has no effect on a channel that exists. */
  record ChannelCreated(ChannelName channel, ChannelOrigin origin) implements TopicEvent {
    /** A channel that is created together with its topic. */
    public ChannelCreated(ChannelName channel) {
      this(channel, ChannelOrigin.NONE);
    }

    /** Creates the event for a new channel of an existing topic, starting at {@code from}. */
    public static ChannelCreated in(
        TopicState topic, ChannelName channel, List<PartitionOffset> from) {
      boolean isPending = topic.spec().indexes().length > 1;
      return new ChannelCreated(channel, new ChannelOrigin(topic.revision() + 1, from, isPending));
    }
  }

  /** All partitions have applied this topic revision, so every channel in it exists everywhere. */
  record ChannelsConfirmed(long revision) implements TopicEvent {}

  record ChannelDeleted(ChannelName channel) implements TopicEvent {}

  /**
   * The topic now has this many partitions. Keys are rehashed unless {@code keepsKeys} is set.
   *
   * @param millis when the event is stored, since the epoch; 0 before format 10
   */
  record PartitionsAdded(int partitions, boolean keepsKeys, long millis) implements TopicEvent {}

  /** The topic was given a partition for low-priority messages. */
  enum OverflowAdded implements TopicEvent {
    INSTANCE
  }

  record TopicPaused(boolean paused) implements TopicEvent {}

  /** The topic's settings were changed. An empty string resets a setting to its default. */
  record TopicConfigured(SettingValues values) implements TopicEvent {}

  /** A channel's settings were changed. An empty string resets a setting to its default. */
  record ChannelConfigured(ChannelName channel, SettingValues values) implements TopicEvent {}

  /** Schedules were created or replaced; the keys are their names. Since format 9. */
  record SchedulesSet(Map<String, Schedule> schedules) implements TopicEvent {}

  /** Since format 9. */
  record ScheduleDeleted(String name) implements TopicEvent {}

  /** A recovery from the loss of most replicas has replaced the topic's state with this one. */
  record TopicRecovered(TopicState state) implements TopicEvent {}

  /** The topic was deleted; its data has not been removed yet. */
  enum TopicDeleted implements TopicEvent {
    INSTANCE
  }
}
