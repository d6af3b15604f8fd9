package io.herald.broker.topic;

import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.config.TopicSettings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;

/** Builds the events that create a topic, including everything it inherits from other servers. */
final class NewTopic {
  private NewTopic() {}

  /** The first event is TopicCreated. An inherited setting may add an overflow partition. */
  static List<TopicEvent> events(TopicName name, TopicSpec spec, Listing listing, long nowMillis) {
    List<TopicEvent> events = new ArrayList<>();
    events.add(
        new TopicEvent.TopicCreated(
            nowMillis, name.isEphemeral() ? new TopicSpec(1, spec.isOrdered()) : spec));
    listing.channels().stream().sorted().map(TopicEvent.ChannelCreated::new).forEach(events::add);
    if (!listing.isComplete()) {
      boolean holds =
          listing.holdsDelivery()
              && !name.isEphemeral(); // an ephemeral topic would drop withheld messages
      SettingValues discovering = SettingValues.of(TopicSettings.discovering(true));
      events.add(
          new TopicEvent.TopicConfigured(
              discovering.with(TopicSettings.discoveryProgress(holds, ""))));
    }
    var inherited = new AdoptChannels(name, listing.channels(), listing.values(), true);
    events.addAll(inherited.events(AdoptChannels.after(TopicState.NONE, events)));
    return events;
  }
}
