package io.herald.persistence.topic;

import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import io.herald.config.OrderBy;
import io.herald.config.TopicSettings;
import io.herald.persistence.topic.TopicEvent.ChannelConfigured;
import io.herald.persistence.topic.TopicEvent.ChannelCreated;
import io.herald.persistence.topic.TopicEvent.ChannelDeleted;
import io.herald.persistence.topic.TopicEvent.PartitionsAdded;
import io.herald.persistence.topic.TopicEvent.TopicConfigured;
import io.herald.persistence.topic.TopicEvent.TopicCreated;
import io.herald.persistence.topic.TopicEvent.TopicDeleted;
import io.herald.persistence.topic.TopicEvent.TopicPaused;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The whole configuration of a topic. The topic stores it, and its partitions converge on it.
 * Immutable.
 *
 * @param phase whether the topic exists
 * @param incarnation changes each time the topic is re-created
 * @param channels the durable channels; ephemeral ones exist only in the partitions
 * @param paused whether its messages are withheld from the channels
 * @param spec the creation options, with the current number of partitions; {@link
 *     TopicSpec#UNSPECIFIED} before it was created
 * @param config the settings of the topic and its channels, including whether each channel is
 *     paused
 * @param revision orders two states of the same topic. It increases with each event, and skips
 *     ahead in a recovery
 * @param origins the origin of each channel, unless it is {@link ChannelOrigin#NONE}
 * @param recoveredMillis the time of the last recovery, in epoch milliseconds; 0 if there was none.
 *     Like the revision, it is retained when the topic is deleted
 * @param schedulesIfAny by name; optional because nodes of earlier releases send states without it.
 *     Since format 9
 */
public record TopicState(
    Phase phase,
    long incarnation,
    Set<ChannelName> channels,
    boolean paused,
    TopicSpec spec,
    TopicConfig config,
    long revision,
    Map<ChannelName, ChannelOrigin> origins,
    long recoveredMillis,
    Optional<SortedMap<String, Schedule>> schedulesIfAny) {

  public enum Phase {
    NONE,
    LIVE,
    /** The topic has been deleted; its files may still exist. */
    DELETED
  }

  public static final TopicState NONE =
      new TopicState(
          Phase.NONE, 0, Set.of(), false, TopicSpec.UNSPECIFIED, TopicConfig.NONE, 0, Map.of(), 0);

  private static final String PERSISTENCE_ID_PREFIX = "topic|";

  /** An upper bound on the number of revisions that a topic can store in one millisecond. */
  private static final long REVISIONS_PER_MILLI = 1000;

  /** A state without schedules. */
  public TopicState(
      Phase phase,
      long incarnation,
      Set<ChannelName> channels,
      boolean paused,
      TopicSpec spec,
      TopicConfig config,
      long revision,
      Map<ChannelName, ChannelOrigin> origins,
      long recoveredMillis) {
    this(
        phase,
        incarnation,
        channels,
        paused,
        spec,
        config,
        revision,
        origins,
        recoveredMillis,
        Optional.empty());
  }

  public static String persistenceId(TopicName name) {
    return PERSISTENCE_ID_PREFIX + name;
  }

  public static boolean isTopic(String persistenceId) {
    return persistenceId.startsWith(PERSISTENCE_ID_PREFIX);
  }

  public static TopicName topicName(String persistenceId) {
    return new TopicName(persistenceId.substring(PERSISTENCE_ID_PREFIX.length()));
  }

  /** The number of partitions, without the overflow; 0 before the topic is created. */
  public int partitions() {
    return spec.partitions();
  }

  public boolean isLive() {
    return phase == Phase.LIVE;
  }

  /**
   * When the topic with this incarnation was created, in epoch milliseconds. It is 0 if the time is
   * in the future, so that a wrong clock does not exempt the topic from restores and recoveries.
   */
  public static long createdMillis(long incarnation, long nowMillis) {
    return NodeClock.isFuture(incarnation, nowMillis) ? 0 : incarnation;
  }

  /**
   * Whether a recovery at the given time (epoch milliseconds) may have lost changes to this state.
   */
  public boolean predates(long recoveryMillis, long nowMillis) {
    return Math.max(createdMillis(incarnation, nowMillis), recoveredMillis) < recoveryMillis;
  }

  /**
   * This state after a recovery from the loss of most replicas. {@code found} lists the partitions
   * that the recovery found. The new revision is derived from the clock, so that it exceeds any
   * lost revision. Otherwise, nodes that saw a lost revision would ignore this state.
   */
  public TopicState recoveredAt(long millis, TopicSpec found) {
    long next = Math.max(revision + 1, millis * REVISIONS_PER_MILLI);
    return new TopicState(
        phase,
        incarnation,
        channels,
        paused,
        found,
        config,
        next,
        origins,
        Math.max(recoveredMillis, millis),
        schedulesIfAny);
  }

  /** The schedules by name. */
  public SortedMap<String, Schedule> schedules() {
    return schedulesIfAny.orElse(Collections.emptySortedMap());
  }

  public ChannelOrigin origin(ChannelName channel) {
    return origins.getOrDefault(channel, ChannelOrigin.NONE);
  }

  /**
   * Whether a channel that existed at revision {@code since} has been deleted, even if it has been
   * re-created with the same name.
   */
  public boolean hasDeleted(ChannelName channel, long since) {
    return !channels.contains(channel) || origin(channel).revision() > since;
  }

  /** The paused ephemeral channels. An ephemeral channel has settings only while it is paused. */
  public List<ChannelName> pausedEphemeral() {
    return config.channels().keySet().stream().filter(ChannelName::isEphemeral).toList();
  }

  public TopicSettings settings() {
    return config.topic().isEmpty()
        ? TopicSettings.DEFAULTS
        : TopicSettings.of(config.topic().byName());
  }

  public ChannelSettings settings(ChannelName channel) {
    return ChannelSettings.of(config.of(channel).byName());
  }

  /** What a channel is ordered by: its own setting, or the default of an ordered topic. */
  public OrderBy orderBy(ChannelName channel) {
    return settings(channel).effectiveOrderBy(spec.isOrdered());
  }

  public TopicState apply(TopicEvent event) {
    if (event instanceof TopicCreated created) {
      return cleared(Phase.LIVE, created.incarnation(), created.spec());
    } else if (event instanceof TopicEvent.TopicRecovered recovered) {
      return recovered.state();
    } else if (event instanceof ChannelCreated created) {
      return withChannel(created);
    } else if (event instanceof TopicEvent.ChannelsConfirmed confirmed) {
      return withChannelsConfirmed(confirmed.revision());
    } else if (event instanceof ChannelDeleted deleted) {
      return withoutChannel(deleted.channel());
    } else if (event instanceof PartitionsAdded || event == TopicEvent.OverflowAdded.INSTANCE) {
      return next(paused, spec.apply(event), config);
    } else if (event instanceof TopicPaused topicPaused) {
      return next(topicPaused.paused(), spec, config);
    } else if (event instanceof TopicConfigured configured) {
      return withConfig(config.withTopic(config.topic().with(configured.values().byName())));
    } else if (event instanceof ChannelConfigured configured) {
      if (!channels.contains(configured.channel()) && !configured.channel().isEphemeral()) {
        return withConfig(config); // the channel was deleted concurrently
      }
      return withConfig(config.with(configured.channel(), configured.values().byName()));
    } else if (event instanceof TopicEvent.SchedulesSet set) {
      return withSchedules(all -> all.putAll(set.schedules()));
    } else if (event instanceof TopicEvent.ScheduleDeleted deleted) {
      return withSchedules(all -> all.remove(deleted.name()));
    } else if (event == TopicDeleted.INSTANCE) {
      return cleared(Phase.DELETED, incarnation, spec);
    }
    throw new AssertionError("unhandled " + event);
  }

  /** The next revision, without any channels or settings. */
  private TopicState cleared(Phase newPhase, long newIncarnation, TopicSpec newSpec) {
    return new TopicState(
        newPhase,
        newIncarnation,
        Set.of(),
        false,
        newSpec,
        TopicConfig.NONE,
        revision + 1,
        Map.of(),
        recoveredMillis);
  }

  private TopicState next(boolean isPaused, TopicSpec newSpec, TopicConfig newConfig) {
    return new TopicState(
        phase,
        incarnation,
        channels,
        isPaused,
        newSpec,
        newConfig,
        revision + 1,
        origins,
        recoveredMillis,
        schedulesIfAny);
  }

  private TopicState withSchedules(Consumer<SortedMap<String, Schedule>> change) {
    SortedMap<String, Schedule> all = new TreeMap<>(schedules());
    change.accept(all);
    return new TopicState(
        phase,
        incarnation,
        channels,
        paused,
        spec,
        config,
        revision + 1,
        origins,
        recoveredMillis,
        all.isEmpty() ? Optional.empty() : Optional.of(Collections.unmodifiableSortedMap(all)));
  }

  TopicState withConfig(TopicConfig changed) {
    return next(paused, spec, changed);
  }

  private TopicState withChannelsConfirmed(long confirmedRevision) {
    SortedMap<ChannelName, ChannelOrigin> all = new TreeMap<>(origins);
    all.replaceAll(
        (channel, origin) ->
            origin.isConfirmedBy(confirmedRevision)
                ? new ChannelOrigin(origin.revision(), origin.from(), false)
                : origin);
    return withChannels(new TreeSet<>(channels), all, config);
  }

  private TopicState withChannel(ChannelCreated created) {
    SortedSet<ChannelName> names = new TreeSet<>(channels);
    SortedMap<ChannelName, ChannelOrigin> more = new TreeMap<>(origins);
    if (names.add(created.channel()) && !created.origin().equals(ChannelOrigin.NONE)) {
      more.put(created.channel(), created.origin());
    }
    return withChannels(names, more, config);
  }

  private TopicState withoutChannel(ChannelName channel) {
    SortedSet<ChannelName> names = new TreeSet<>(channels);
    SortedMap<ChannelName, ChannelOrigin> fewer = new TreeMap<>(origins);
    names.remove(channel);
    fewer.remove(channel);
    return withChannels(names, fewer, config.without(channel));
  }

  /** Keeps the collections sorted, so that the next change can copy them in linear time. */
  private TopicState withChannels(
      SortedSet<ChannelName> names,
      SortedMap<ChannelName, ChannelOrigin> theirOrigins,
      TopicConfig theirConfig) {
    return new TopicState(
        phase,
        incarnation,
        Collections.unmodifiableSortedSet(names),
        paused,
        spec,
        theirConfig,
        revision + 1,
        Collections.unmodifiableSortedMap(theirOrigins),
        recoveredMillis,
        schedulesIfAny);
  }
}
