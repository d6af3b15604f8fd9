package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEPTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionReply;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Messages that are for one channel only. */
class AudienceTest {
  private static final long NEVER_MILLIS = 600_000;
  private static final PublishMetadata FOR_C =
      PublishMetadata.of("10.0.0.7:1").to(new ChannelName("c"));

  /** Everything is read from the store. */
  private static final Limits NARROW = new Limits(1 << 26, 1, Duration.ofDays(1), 0);

  @TempDir Path directory;
  private PartitionWorld world;

  private void start(Limits limits) {
    world = PartitionWorld.embedded(directory, "orders", limits);
    world.start(false, "c", "other");
  }

  @AfterEach
  void close() {
    world.close();
  }

  private void publishForC(String... bodies) {
    world.expectAppended(world.append(0, List.of(bodies), FOR_C));
  }

  private long depth(String channel) {
    return world.stats(channel).partition(0).value(DEPTH);
  }

  @Test
  void onlyTheChannelTheyAreForGetsThem() {
    start(Limits.WIDE);
    TestConsumer c = world.subscribe("c", NEVER_MILLIS).ready(10);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    world.publish("one");
    publishForC("two", "three");
    world.publish("four");
    assertThat(List.of(c.next().body(), c.next().body(), c.next().body(), c.next().body()))
        .containsExactly("one", "two", "three", "four");
    assertThat(List.of(other.next().body(), other.next().body())).containsExactly("one", "four");
  }

  @Test
  void theyDoNotCountAsDepthOfOtherChannelsEvenWithoutConsumersOrWithABacklog() {
    start(Limits.WIDE);
    publishForC("one", "two");
    Await.until("depth of c", () -> depth("c"), seen -> seen == 2);
    Await.until("nothing for the other", () -> depth("other"), seen -> seen == 0);
    world.publish("three");
    publishForC("four", "five");
    Await.until("depth of c", () -> depth("c"), seen -> seen == 5);
    Await.until("one for the other", () -> depth("other"), seen -> seen == 1);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    assertThat(other.next().body()).isEqualTo("three");
    Await.until("it is read", () -> depth("other"), seen -> seen == 0);
  }

  @Test
  void theyAreStillForOneChannelWhenReadFromTheStoreAfterARestart() {
    start(NARROW);
    world.publish("one");
    publishForC("two", "three");
    world.publish("four");
    world.drain();
    world.close();
    start(NARROW);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    assertThat(List.of(other.next().body(), other.next().body())).containsExactly("one", "four");
    TestConsumer c = world.subscribe("c", NEVER_MILLIS).ready(10);
    assertThat(List.of(c.next().body(), c.next().body())).containsExactly("one", "two");
  }

  @Test
  void otherChannelsCountThemAsSkippedEvenAfterARestart() {
    start(Limits.WIDE);
    world.publish("one");
    publishForC("two", "three");
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    other.finish(other.next());
    Await.until(
        "the cursor is stored",
        () -> channelCounts("other").cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    assertCounts("other", 1, 2, 0);
    assertCounts("c", 0, 0, 3);
    world.drain();
    world.close();
    start(Limits.WIDE);
    Await.until(
        "the cursor is recovered",
        () -> channelCounts("other").cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    assertCounts("other", 1, 2, 0);
    assertCounts("c", 0, 0, 3);
  }

  @Test
  void droppingThemFromAFullTopicIsNotALossForOtherChannels() {
    start(new Limits(4_000, 1 << 26, Duration.ofDays(1), 0)); // small segments
    var settings = SettingValues.of(Map.of("limit-bytes", "20000", "when-full", "drop-oldest"));
    world.configure(new TopicConfig(settings, Map.of()));
    for (int n = 0; n < 300; n++) {
      world.publish(n + "x".repeat(100));
      publishForC(n + "y".repeat(100));
    }
    Await.until("messages are dropped", () -> channelCounts("other").dropped(), seen -> seen > 0);
    // queried one after the other, while segments may still be deleted
    Await.until(
        "half of what c loses is for the other",
        () -> isHalf(channelCounts("other"), channelCounts("c")));
    assertThat(channelCounts("c").skipped()).isZero();
  }

  private static boolean isHalf(ChannelMessageCounts other, ChannelMessageCounts c) {
    return other.cursor() == ChannelMessageCounts.Cursor.CURRENT
        && other.dropped() == other.skipped()
        && other.dropped() == c.dropped() / 2;
  }

  private void assertCounts(String channel, long finished, long skipped, long ready) {
    ChannelMessageCounts channelCounts = channelCounts(channel);
    assertThat(List.of(channelCounts.finished(), channelCounts.skipped(), channelCounts.ready()))
        .as("finished, skipped and ready in %s", channel)
        .containsExactly(finished, skipped, ready);
  }

  private ChannelMessageCounts channelCounts(String channel) {
    PartitionReply reply = world.ask(new CheckConsistency());
    PartitionMessageCounts all =
        (PartitionMessageCounts) ((PartitionReply.Answered) reply).answer();
    ChannelMessageCounts channelCounts =
        all.channels().stream()
            .filter(each -> each.channel().value().equals(channel))
            .findFirst()
            .orElseThrow();
    assertThat(channelCounts.differences()).isEmpty();
    return channelCounts;
  }
}
