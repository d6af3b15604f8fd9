package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings.WhenLimited;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides when a topic gets its overflow partition, which stores publishes that exceed the rate
 * limit. Later messages can overtake these, so such a topic cannot be ordered. The partition
 * remains after {@code when-limited=overflow} is turned off, because it may contain messages.
 */
final class OverflowRules {
  private OverflowRules() {}

  /**
   * Appends the event that creates the overflow partition, if these changes of settings require it.
   *
   * @throws BrokerException INVALID if the topic would be ordered and have an overflow
   */
  static List<TopicEvent> completed(TopicState topic, List<TopicEvent> events) {
    TopicState after = topic;
    for (TopicEvent event : events) {
      if (event instanceof TopicEvent.TopicConfigured) {
        after = after.apply(event);
      }
    }
    boolean exists = topic.spec().hasOverflow();
    if (!exists && after.settings().whenLimited() != WhenLimited.OVERFLOW) {
      return events;
    }
    after = topic;
    for (TopicEvent event : events) {
      after = after.apply(event);
    }
    requireUnordered(after);
    requireUnlimited(after);
    List<TopicEvent> all = new ArrayList<>(events);
    if (!exists) {
      all.add(TopicEvent.OverflowAdded.INSTANCE);
    }
    return all;
  }

  private static void requireUnordered(TopicState topic) {
    if (topic.spec().isOrdered()) {
      throw conflict("an ordered topic cannot use when-limited=overflow");
    }
    topic
        .config()
        .channels()
        .forEach(
            (channel, values) -> {
              if (ChannelSettings.orderByIn(values.byName()).isSet()) {
                throw conflict(
                    topic.spec().hasOverflow()
                        ? "channel %s cannot have order-by on a topic that has used when-limited=overflow"
                            .formatted(channel)
                        : "a topic cannot use when-limited=overflow while its channel %s has order-by"
                            .formatted(channel));
              }
            });
  }

  private static void requireUnlimited(TopicState topic) {
    topic
        .config()
        .channels()
        .forEach(
            (channel, values) -> {
              if (OrderingRules.limitsInFlight(values)) {
                throw new BrokerException(
                    Reason.INVALID,
                    ("max-in-flight on channel %s needs a topic that has never used"
                            + " when-limited=overflow, because the overflow is a second partition")
                        .formatted(channel));
              }
            });
  }

  private static BrokerException conflict(String what) {
    return new BrokerException(
        Reason.INVALID, what + ", because later messages overtake those in the overflow");
  }
}
