package io.herald.broker.request;

import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Applies a topic's rules to a declaration without storing it, and throws what the topic would. */
public final class DryRun {
  private DryRun() {}

  public static void onExistingTopic(DeclareTopic declaration, ConfigShown topic) {
    run(declaration, topic.spec(), topic.config());
  }

  public static void onNewTopic(DeclareTopic declaration, int partitions, boolean isOrdered) {
    run(declaration, new TopicSpec(partitions, isOrdered), TopicConfig.NONE);
  }

  /** Only the rules that need nothing but the channel's own settings. */
  public static void onNewChannel(ChannelName channel, Map<String, String> values) {
    DeliveryRules.check(channel, ChannelSettings.of(SettingValues.NONE.with(values).byName()));
  }

  private static void run(DeclareTopic declaration, TopicSpec spec, TopicConfig config) {
    List<TopicEvent> events = new ArrayList<>(List.of(new TopicEvent.TopicCreated(0, spec)));
    events.add(new TopicEvent.TopicConfigured(config.topic()));
    config
        .channels()
        .forEach(
            (channel, values) -> {
              if (!channel.isEphemeral()) {
                events.add(new TopicEvent.ChannelCreated(channel));
                events.add(new TopicEvent.ChannelConfigured(channel, values));
              }
            });
    var unused = declaration.events(AdoptChannels.after(TopicState.NONE, events));
  }
}
