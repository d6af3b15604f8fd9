package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.ChannelSettings.Unwanted;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RuntimeSettingsTest {
  @Test
  void equalValuesNormalizeToTheSameText() {
    assertThat(RuntimeSettings.TOPIC.checkGiven("retention-age", "3600s")).isEqualTo("1h");
    assertThat(RuntimeSettings.TOPIC.checkGiven("limit-bytes", "1048576")).isEqualTo("1MiB");
    assertThat(RuntimeSettings.TOPIC.checkGiven("when-full", "Drop-Oldest"))
        .isEqualTo("drop-oldest");
    assertThat(RuntimeSettings.CHANNEL.checkGiven("max-attempts", "05")).isEqualTo("5");
    assertThat(RuntimeSettings.CHANNEL.checkGiven("max-attempts", "")).isEmpty();
  }

  @Test
  void anErrorNamesTheSettingAndItsRange() {
    assertThatThrownBy(() -> RuntimeSettings.CHANNEL.checkGiven("max-attempts", "70000"))
        .isInstanceOf(SettingException.class)
        .hasMessage("max-attempts: must be a whole number from 0 to 65535");
    assertThatThrownBy(() -> RuntimeSettings.TOPIC.checkGiven("ttl", "soon"))
        .isInstanceOf(SettingException.class)
        .hasMessageStartingWith("ttl: must be a duration such as 250ms, 1h30m or 7d from 0s to");
    assertThatThrownBy(() -> RuntimeSettings.CHANNEL.checkGiven("dead-letter-topic", "a b"))
        .isInstanceOf(SettingException.class)
        .hasMessageStartingWith("dead-letter-topic: must be a topic name");
    assertThatThrownBy(() -> RuntimeSettings.CHANNEL.checkGiven("ttl", "1s"))
        .isInstanceOf(SettingException.class)
        .hasMessage(
            "ttl: unknown setting; valid settings are max-attempts, dead-letter-topic,"
                + " retry-delay, max-retry-delay, msg-timeout, max-msg-timeout, max-in-flight,"
                + " trace-one-in, unwanted, envelope, rate-limit, rate-limit-bytes, skip,"
                + " expire-unused, order-by, order-on-failure");
  }

  @Test
  void aPublishLimitAppliesToTheTopicAPublisherOrAHeader() {
    assertThat(TopicSettings.DEFAULTS.publishLimitBy()).isEqualTo(LimitBy.TOPIC);
    for (String valid : new String[] {"topic", "publisher", "header:Tenant"}) {
      assertThat(RuntimeSettings.TOPIC.checkGiven("publish-limit-by", valid)).isEqualTo(valid);
    }
    for (String invalid : new String[] {"key", "none", "json:a", "header:", "client"}) {
      assertThatThrownBy(() -> RuntimeSettings.TOPIC.checkGiven("publish-limit-by", invalid))
          .hasMessage("publish-limit-by: must be topic, publisher or header:NAME");
    }
  }

  @Test
  void aRateIsPerSecondMinuteOrHour() {
    Map.of("5", "5", "5/s", "5", "30/M", "30/m", "7/h", "7/h", "0/h", "0")
        .forEach(
            (given, stored) ->
                assertThat(RuntimeSettings.CHANNEL.checkGiven("rate-limit", given))
                    .isEqualTo(stored));
    assertThat(ChannelSettings.of(Map.of("rate-limit", "30/m")).messagesPerSecond()).isEqualTo(0.5);
    assertThat(ChannelSettings.of(Map.of("rate-limit", "900/h")).messagesPerSecond())
        .isEqualTo(0.25);
    for (String invalid : new String[] {"-1", "1.5", "5/", "/m", "5/d", "5/m/h", "3000000000"}) {
      assertThatThrownBy(() -> RuntimeSettings.CHANNEL.checkGiven("rate-limit", invalid))
          .hasMessageEndingWith("such as 50, 100/m or 1000/h");
    }
  }

  @Test
  void aTimeoutIsAtLeastASecond() {
    assertThat(RuntimeSettings.CHANNEL.checkGiven("msg-timeout", "1s")).isEqualTo("1s");
    assertThat(RuntimeSettings.CHANNEL.checkGiven("msg-timeout", "0")).isEqualTo("0s");
    for (String invalid : new String[] {"999ms", "-1s", "366d"}) {
      assertThatThrownBy(() -> RuntimeSettings.CHANNEL.checkGiven("max-msg-timeout", invalid))
          .hasMessageContaining("from 1s to 365d");
    }
  }

  @Test
  void aValueAboveItsCapIsAConflict() {
    assertThat(ChannelSettings.of(Map.of("retry-delay", "2h")).conflict().orElseThrow())
        .contains("retry-delay (2h", "max-retry-delay (1h");
    assertThat(ChannelSettings.of(Map.of("msg-timeout", "2h", "max-msg-timeout", "1h")).conflict())
        .isPresent();
    assertThat(ChannelSettings.of(Map.of("msg-timeout", "2h", "retry-delay", "1h")).conflict())
        .isEmpty();
  }

  @Test
  void unsetValuesUseTheDefault() {
    assertThat(TopicSettings.DEFAULTS.retentionAge()).isEmpty();
    assertThat(TopicSettings.DEFAULTS.whenFull()).isEqualTo(TopicSettings.WhenFull.REJECT);
    TopicSettings given = TopicSettings.of(Map.of("retention-age", "1h", "ttl", "90s"));
    assertThat(given.retentionAge()).contains(Duration.ofHours(1));
    assertThat(given.ttl()).isEqualTo(Duration.ofSeconds(90));
    assertThat(ChannelSettings.of(Map.of("max-attempts", "5")))
        .isEqualTo(
            new ChannelSettings(
                Optional.of(5),
                "",
                Duration.ZERO,
                Duration.ofHours(1),
                Duration.ZERO,
                Duration.ZERO,
                0,
                Optional.empty(),
                Unwanted.WAIT,
                ChannelSettings.Envelope.NONE,
                0,
                Duration.ofSeconds(1),
                0,
                false,
                Duration.ZERO,
                OrderBy.NONE,
                ChannelSettings.OnFailure.SKIP,
                Instant.EPOCH,
                false));
  }
}
