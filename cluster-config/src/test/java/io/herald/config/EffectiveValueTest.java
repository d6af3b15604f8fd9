package io.herald.config;

import static io.herald.config.RuntimeSettings.CHANNEL;
import static io.herald.config.RuntimeSettings.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EffectiveValueTest {
  private static final StoreSettings NODE =
      Settings.ofFlags("--retention-age=2h", "--retention-bytes=1GiB").store();

  private static String ofTopic(String name, Map<String, String> values) {
    return text(EffectiveValue.ofTopic(TOPIC.find(name).orElseThrow(), values, NODE));
  }

  private static String ofChannel(String name, Map<String, String> values) {
    Setting<?> setting = CHANNEL.find(name).orElseThrow();
    Map<String, String> topic = Map.of("trace-one-in", "7");
    return text(
        EffectiveValue.ofChannel(
            setting, new TopicName("t"), new ChannelName("c"), values, topic, true));
  }

  private static String text(EffectiveValue value) {
    return value.text() + " " + value.source();
  }

  @Test
  void aTopicFallsBackToTheNodeOrTheDefault() {
    assertThat(ofTopic("retention-age", Map.of())).isEqualTo("2h NODE");
    assertThat(ofTopic("retention-bytes", Map.of())).isEqualTo("1GiB NODE");
    assertThat(ofTopic("retention-bytes", Map.of("retention-bytes", "0"))).isEqualTo("0 TOPIC");
    assertThat(ofTopic("trace-one-in", Map.of())).isEqualTo("0 DEFAULT");
  }

  @Test
  void aTopicWithoutALimitRejectsAtTheNodeLimit() {
    Map<String, String> none = Map.of("limit-bytes", "0", "when-full", "drop-oldest");
    assertThat(ofTopic("limit-bytes", none)).isEqualTo("1GiB NODE");
    assertThat(ofTopic("when-full", none)).isEqualTo("reject DEFAULT");
    assertThat(ofTopic("when-full", Map.of("limit-bytes", "1MiB", "when-full", "drop-oldest")))
        .isEqualTo("drop-oldest TOPIC");
  }

  @Test
  void aChannelFallsBackToItsTopicOrTheDefault() {
    assertThat(ofChannel("trace-one-in", Map.of())).isEqualTo("7 TOPIC");
    assertThat(ofChannel("trace-one-in", Map.of("trace-one-in", "0"))).isEqualTo("0 CHANNEL");
    assertThat(ofChannel("order-by", Map.of())).isEqualTo("partition TOPIC");
    assertThat(ofChannel("dead-letter-topic", Map.of())).isEqualTo("t.c.dead DEFAULT");
    assertThat(ofChannel("max-attempts", Map.of())).startsWith("10 with a failure reason");
  }
}
