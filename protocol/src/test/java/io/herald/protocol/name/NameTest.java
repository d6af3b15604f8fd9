package io.herald.protocol.name;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NameTest {
  private static final String LONGEST = "x".repeat(64);

  @ParameterizedTest
  @ValueSource(strings = {"a", "Z9._-", "...", "a#ephemeral", "x#ephemeral"})
  void aValidNameWorksForTopicsAndChannels(String name) {
    assertThat(TopicName.isValid(name)).isTrue();
    assertThat(ChannelName.isValid(name)).isTrue();
    assertThat(new TopicName(name)).hasToString(name);
    assertThat(new ChannelName(name)).hasToString(name);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        " ",
        "a b",
        "a/b",
        "a#",
        "#ephemeral",
        "a#EPHEMERAL",
        "a#ephemeral#ephemeral",
        "a#ephemeralx",
        "\u00e4",
        "a\n",
        "a\u0000"
      })
  void anythingElseIsRejected(String name) {
    assertThat(TopicName.isValid(name)).isFalse();
    assertThat(ChannelName.isValid(name)).isFalse();
    assertThatThrownBy(() -> new TopicName(name)).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> new ChannelName(name)).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void aNameHasUpToSixtyFourCharactersIncludingTheSuffix() {
    assertThat(TopicName.isValid(LONGEST)).isTrue();
    assertThat(TopicName.isValid(LONGEST + "x")).isFalse();
    assertThat(TopicName.isValid("x".repeat(54) + "#ephemeral")).isTrue();
    assertThat(TopicName.isValid("x".repeat(55) + "#ephemeral")).isFalse();
  }

  @Test
  void onlyTheSuffixMakesANameEphemeral() {
    assertThat(new TopicName("a#ephemeral").isEphemeral()).isTrue();
    assertThat(new ChannelName("a#ephemeral").isEphemeral()).isTrue();
    assertThat(new TopicName("ephemeral").isEphemeral()).isFalse();
    assertThat(new ChannelName("ephemeral").isEphemeral()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "herald_OrderEventsForCustomerNotificationsServiceV2_eu",
        "herald_Orders_2026_12_31_EU_west_1_production_backfill",
        "herald_ORDER_EVENTS_FOR_CUSTOMER_NOTIFICATIONS_SERVICE_v2"
      })
  void aLongNameOfWordsIsNotTakenForAToken(String name) {
    assertThat(TopicName.isValid(name) && ChannelName.isValid(name)).isTrue();
  }

  @Test
  void aClientCannotUseATokenAsANameButStoredDataWithOneIsRead() {
    String token = "herald_q7ZxK0fT3bWm9LpA-uR2cVn8YdHs4JgE1oNi6BtXa_w";
    assertThat(TopicName.isValid(token) || ChannelName.isValid("x" + token)).isFalse();
    assertThat(new TopicName(token).value()).isEqualTo(new ChannelName(token).value());
  }
}
