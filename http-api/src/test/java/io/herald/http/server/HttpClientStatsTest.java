package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class HttpClientStatsTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final TopicName PAYMENTS = new TopicName("payments");
  private static final ChannelName BILLING = new ChannelName("billing");

  private final ClientStats stats =
      new ClientStats("10.0.0.1:1", ClientIdentity.unknown("10.0.0.1"), Instant.EPOCH);
  private final HttpClientStats connection = new HttpClientStats(stats);

  @Test
  void aCallerDoesNotInheritTheTopicsOfThePreviousOne() {
    connection.identified("shop", "").published(ORDERS, 1);
    connection.identified("shop", "").consumes(ORDERS, BILLING);
    assertThat(stats.hasForgottenTopics()).isFalse();

    connection.identified("bank", "").published(PAYMENTS, 1);
    assertThat(stats.published()).containsOnlyKeys(PAYMENTS);
    assertThat(stats.consumed()).isEmpty();
    assertThat(stats.hasForgottenTopics()).isTrue();
  }

  @Test
  void aConnectionThatPollsAnotherTopicHasMoreTopicsThanAreListed() {
    connection.consumes(ORDERS, BILLING);
    connection.consumes(PAYMENTS, BILLING);
    assertThat(stats.hasForgottenTopics()).isTrue();
  }
}
