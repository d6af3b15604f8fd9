package io.herald.broker.topic;

import io.herald.lookup.announce.Listing;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.util.List;

final class NewTopic {
  static List<TopicEvent> events(TopicName name, TopicSpec spec, Listing listing, long nowMillis) {
    return List.of(
        new TopicEvent.TopicCreated(
            nowMillis, name.isEphemeral() ? new TopicSpec(1, spec.isOrdered()) : spec));
  }
}
