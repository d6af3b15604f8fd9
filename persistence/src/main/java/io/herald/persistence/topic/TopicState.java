package io.herald.persistence.topic;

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
import java.util.Set;
import java.util.TreeSet;

/**
 * The durable state of a topic. Immutable.
 *
 * @param phase whether it exists
 * @param incarnation changes each time the topic is re-created
 * @param channels by name
 * @param paused whether its messages are withheld from the channels
 * @param spec the creation options, with the current number of partitions; {@link
 *     TopicSpec#UNSPECIFIED} before it was created
 * @param config the settings of the topic and its channels
 * @param revision number of events so far; orders two states of the same topic
 */
public record TopicState(
    Phase phase,
    long incarnation,
    Set<ChannelName> channels,
    boolean paused,
    TopicSpec spec,
    TopicConfig config,
    long revision) {

  public enum Phase {
    /** There is no such topic. */
    NONE,
    /** It exists. */
    LIVE,
    /** It has been deleted; its files may still exist. */
    DELETED
  }

  public static final TopicState NONE =
      new TopicState(Phase.NONE, 0, Set.of(), false, TopicSpec.UNSPECIFIED, TopicConfig.NONE, 0);

  private static final String PERSISTENCE_ID_PREFIX = "topic|";

  public static String persistenceId(TopicName name) {
    return PERSISTENCE_ID_PREFIX + name;
  }

  /** Whether a persistence ID belongs to a topic. */
  public static boolean isTopic(String persistenceId) {
    return persistenceId.startsWith(PERSISTENCE_ID_PREFIX);
  }

  /** The inverse of {@link #persistenceId}. */
  public static TopicName topicName(String persistenceId) {
    return new TopicName(persistenceId.substring(PERSISTENCE_ID_PREFIX.length()));
  }

  /** The number of partitions, without the overflow; 0 before the topic is created. */
  public int partitions() {
    return spec.partitions();
  }

  /** Whether the topic exists. */
  public boolean isLive() {
    return phase == Phase.LIVE;
  }

  public TopicState apply(TopicEvent event) {
    if (event instanceof TopicCreated created) {
      TopicSpec chosen = created.spec();
      return new TopicState(
          Phase.LIVE,
          created.incarnation(),
          Set.of(),
          false,
          chosen,
          TopicConfig.NONE,
          revision + 1);
    }
    if (event instanceof ChannelCreated created) {
      Set<ChannelName> more = new TreeSet<>(channels);
      more.add(created.channel());
      return withChannels(more, config);
    }
    if (event instanceof ChannelDeleted deleted) {
      Set<ChannelName> fewer = new TreeSet<>(channels);
      fewer.remove(deleted.channel());
      return withChannels(fewer, config.without(deleted.channel()));
    }
    if (event instanceof PartitionsAdded added) {
      return withSpec(spec.expanded(added.partitions(), added.keepsKeys()));
    }
    if (event == TopicEvent.OverflowAdded.INSTANCE) {
      return withSpec(spec.withOverflow());
    }
    if (event instanceof TopicPaused topicPaused) {
      return new TopicState(
          phase, incarnation, channels, topicPaused.paused(), spec, config, revision + 1);
    }
    if (event instanceof TopicConfigured configured) {
      return withConfig(config.withTopic(config.topic().with(configured.values().byName())));
    }
    if (event instanceof ChannelConfigured configured) {
      if (!channels.contains(configured.channel())) { // its deletion was being written concurrently
        return withConfig(config);
      }
      return withConfig(config.with(configured.channel(), configured.values().byName()));
    }
    if (event == TopicDeleted.INSTANCE) {
      return new TopicState(
          Phase.DELETED, incarnation, Set.of(), false, spec, TopicConfig.NONE, revision + 1);
    }
    throw new AssertionError("unhandled " + event);
  }

  private TopicState withSpec(TopicSpec larger) {
    return new TopicState(phase, incarnation, channels, paused, larger, config, revision + 1);
  }

  TopicState withConfig(TopicConfig changed) {
    return withChannels(channels, changed);
  }

  private TopicState withChannels(Set<ChannelName> changed, TopicConfig changedConfig) {
    Set<ChannelName> all = Collections.unmodifiableSet(changed);
    return new TopicState(phase, incarnation, all, paused, spec, changedConfig, revision + 1);
  }
}
