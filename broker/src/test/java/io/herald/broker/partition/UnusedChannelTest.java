package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.UnusedChannel.Step;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.stats.Count;
import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnusedChannelTest {
  private static final ChannelName NAME = new ChannelName("c");
  private static final long HOUR = Duration.ofHours(1).toMillis();
  private static final long DAY = 24 * HOUR;
  private static final long START = Instant.parse("2026-12-22T00:00:00Z").toEpochMilli();

  private final Map<String, String> stored = new HashMap<>(Map.of("expire-unused", "168h"));
  private UnusedChannel channel = new UnusedChannel(START);

  private ChannelSettings settings() {
    return ChannelSettings.of(stored);
  }

  /** Applies the next step, as the topic would. */
  private Step step(boolean hasConsumer, long now) {
    Step step = channel.next(settings(), hasConsumer, now, age -> true);
    if (step == Step.MARK) {
      stored.put("unused-since", Instant.ofEpochMilli(now).toString());
    } else if (step == Step.UNMARK) {
      stored.remove("unused-since");
    }
    return step;
  }

  @Test
  void aChannelIsDeletedAfterItsTimeoutWithoutAConsumer() {
    assertThat(step(true, START)).isEqualTo(Step.NONE);
    assertThat(step(false, START + DAY)).isEqualTo(Step.MARK);
    assertThat(step(false, START + 8 * DAY - 1)).isEqualTo(Step.NONE);
    assertThat(step(false, START + 8 * DAY)).isEqualTo(Step.DELETE);
  }

  @Test
  void aConsumerResetsTheTimeoutEvenBetweenChecks() {
    step(false, START);
    channel.used(START + 6 * DAY);
    assertThat(step(false, START + 7 * DAY)).isEqualTo(Step.UNMARK);
    assertThat(step(false, START + 7 * DAY)).isEqualTo(Step.MARK);
    assertThat(step(false, START + 13 * DAY)).isEqualTo(Step.NONE);
    assertThat(step(false, START + 14 * DAY)).isEqualTo(Step.DELETE);
  }

  @Test
  void theTimeoutContinuesAcrossRestartsButConsumersMayReturnFirst() {
    step(false, START);
    long restart = START + 20 * DAY;
    channel = new UnusedChannel(restart);
    assertThat(step(false, restart + HOUR - 1)).isEqualTo(Step.NONE);
    assertThat(step(false, restart + HOUR)).isEqualTo(Step.DELETE);
    assertThat(step(true, restart + HOUR)).isEqualTo(Step.UNMARK);
  }

  @Test
  void withoutTheSettingAChannelStaysAndIsUnmarked() {
    step(false, START);
    stored.remove("expire-unused");
    assertThat(step(false, START + 100 * DAY)).isEqualTo(Step.UNMARK);
    assertThat(step(false, START + 100 * DAY)).isEqualTo(Step.NONE);
  }

  @Test
  void thePartitionSendsTheChangesToItsTopic(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", 60_000);
      configure(world, "1ms", Instant.ofEpochMilli(START));
      assertThat(world.expectAskedOfTopic())
          .isEqualTo(new ConfigChange(Optional.of(NAME), Map.of("unused-since", "")));
      consumer.leave();
      Instant left = Instant.now().truncatedTo(ChronoUnit.MILLIS).plusMillis(1);
      configure(world, "1ms", left);
      Await.until("the channel has expired", () -> world.reportedUnused().contains(NAME));
      assertThat(world.stats("c").value(Count.EXPIRES))
          .isEqualTo(Duration.ofMillis(left.toEpochMilli() + 1).toNanos());
      world.housekeep();
      assertThat(world.askedOfTopic())
          .as("one partition cannot decide")
          .doesNotContain(new DeleteChannel(NAME));
      world.subscribe("c", 60_000);
      assertThat(world.reportedUnused()).isEmpty();
    }
  }

  private static void configure(PartitionWorld world, String limit, Instant unusedSince) {
    SettingValues values =
        SettingValues.of(Map.of("expire-unused", limit, "unused-since", unusedSince.toString()));
    world.configure(new TopicConfig(SettingValues.NONE, Map.of(NAME, values)));
  }

  @Test
  void aWarningIsGivenOneDayBefore() {
    assertThat(UnusedChannel.expiresSoonAt(settings(), START)).isZero();
    step(false, START);
    assertThat(UnusedChannel.expiresSoonAt(settings(), START + 6 * DAY - 1)).isZero();
    assertThat(UnusedChannel.expiresSoonAt(settings(), START + 6 * DAY)).isEqualTo(START + 7 * DAY);
  }
}
