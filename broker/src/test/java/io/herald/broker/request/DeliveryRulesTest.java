package io.herald.broker.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.Reconfiguration.ExpandTopic;
import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DeliveryRulesTest {
  private static final ChannelName WORK = new ChannelName("work");
  private static final ConfigChange OVERFLOW =
      new ConfigChange(Optional.empty(), Map.of("when-limited", "overflow"));

  private TopicState topic = TopicState.NONE.apply(new TopicEvent.TopicCreated(1, TopicSpec.of(1)));

  private void apply(TopicRequest request) {
    topic = AdoptChannels.after(topic, request.events(topic));
  }

  private static DeclareTopic declaring(String name, String value) {
    return DeclareTopic.of(1, Map.of(), Map.of(WORK, Map.of(name, value)));
  }

  private static ConfigChange setting(String name, String value) {
    return new ConfigChange(Optional.of(WORK), Map.of(name, value));
  }

  private void assertRejected(TopicRequest request, String text) {
    assertThatThrownBy(() -> apply(request))
        .isInstanceOf(BrokerException.class)
        .hasMessageContaining(text);
  }

  @Test
  void aChangeIsCheckedAgainstTheSettingsThatItKeeps() {
    assertRejected(declaring("retry-delay", "2h"), "channel work: retry-delay");
    apply(declaring("max-retry-delay", "3h"));
    apply(setting("retry-delay", "2h"));
    assertRejected(setting("max-retry-delay", ""), "change both together");
  }

  @Test
  void maxInFlightKeepsATopicAtOnePartition() {
    apply(declaring("max-in-flight", "2"));
    assertRejected(new ExpandTopic(2, false, false), "needs a topic with one partition, not 2");
    assertRejected(OVERFLOW, "the overflow is a second partition");
    apply(setting("max-in-flight", "0"));
    apply(new ExpandTopic(2, false, false));
    assertRejected(setting("max-in-flight", "2"), "needs a topic with one partition, not 2");
  }

  @Test
  void aLimitOnIndependentNodesGetsAWarning() {
    ChannelSettings limited = ChannelSettings.of(Map.of("rate-limit", "5"));
    assertThat(OrderingRules.warnings(TopicSpec.of(1), limited, true)).hasSize(1);
    assertThat(OrderingRules.warnings(TopicSpec.of(1), limited, false)).isEmpty();
  }
}
