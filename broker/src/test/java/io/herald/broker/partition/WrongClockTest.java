package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.ListKeys;
import io.herald.broker.inspect.ListKeys.KeysListed;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests all time-dependent behavior of a partition under an incorrect system clock. */
@Isolated("replaces the clock of the process")
class WrongClockTest {
  private static final Duration AGE = Duration.ofHours(5); // for retention, TTL and expire-unused
  private static final Duration YEAR = Duration.ofDays(365);
  private static final ChannelName UNUSED = new ChannelName("unused");
  private static final String OLD = "{\"k\":1,\"age\":\"old\"}";
  private static final String FRESH = "{\"k\":1,\"age\":\"fresh\"}";
  private static final long LONG = Duration.ofDays(1).toMillis();

  private SimulatedClock clock;
  private Path clockFile;
  private PartitionWorld world;
  private Instant unusedSince;

  @BeforeEach
  void start(@TempDir Path directory) {
    clock = new SimulatedClock();
    clockFile = directory.resolve("clock");
    world =
        PartitionWorld.embedded(
            directory.resolve("data"),
            "orders",
            new Limits(1, 1 << 20, AGE, 0), // a segment for each message
            "--dedup-window=1h",
            "--dedup-keys-max=3");
    unusedSince = NodeClock.instant();
    startPartition();
  }

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private void startPartition() {
    world.start(false, "c", "unused");
    configure("5h");
  }

  private void configure(String expireUnused) {
    SettingValues unused =
        SettingValues.of(
            Map.of("expire-unused", expireUnused, "unused-since", unusedSince.toString()));
    world.configure(new TopicConfig(SettingValues.of(Map.of("ttl", "5h")), Map.of(UNUSED, unused)));
  }

  private void restart(Duration error) {
    world.drain();
    world.stop();
    NodeClock.save(clockFile);
    clock.error(error);
    clock.restart(clockFile);
    startPartition();
  }

  /** Advances time and lets the partition react. */
  private void pass(Duration time) {
    clock.pass(time);
    world.housekeep();
  }

  private long stored() {
    return world.shared.stats().partition(world.id.topic(), 0).value(Count.STORED);
  }

  private boolean isRepeat(String key) {
    PublishMetadata once = PublishMetadata.UNKNOWN.once(DedupKey.of(key).asAutomatic());
    return world.expectAppended(world.append(0, List.of(key), once)).isDuplicate();
  }

  @ParameterizedTest(name = "{0} days off for {1} s, from a restart on: {2}")
  @CsvSource({
    "365, 10, false",
    "365, 10, true",
    "-365, 10, false",
    "-365, 10, true",
    "7, 10, true",
    "365, 120, false",
    "365, 120, true"
  })
  void nothingIsDeletedAndNothingStopsPermanently(int days, int seconds, boolean isRestarted) {
    pass(Duration.ofHours(2));
    assertThat(isRepeat("before")).isFalse();
    if (isRestarted) {
      restart(Duration.ofDays(days));
    } else {
      clock.error(Duration.ofDays(days));
    }
    pass(Duration.ofSeconds(seconds));
    assertThat(isRepeat("before")).isTrue();
    assertThat(isRepeat("during")).isFalse();
    pass(Duration.ZERO);
    clock.error(Duration.ZERO);
    pass(Duration.ofMinutes(2));
    pass(Duration.ofHours(2));
    world.publish("after");
    assertThat(world.reportedUnused()).isEmpty();
    assertThat(world.subscribe("c", LONG).ready(9).consume(3))
        .containsExactly("before", "during", "after");
    assertThat(stored()).isEqualTo(3);

    pass(AGE.plusHours(1));
    assertThat(isRepeat("during")).as("the key has expired").isFalse();
    configure("6h"); // wakes the channel without consumers, whose timer does not see time pass
    Await.until("ttl and retention have deleted the old messages", this::stored, left -> left == 1);
  }

  @ParameterizedTest
  @CsvSource({"0, true", "59, true", "-59, true", "61, false", "-61, false"})
  void aRestoredNodeExpiresAtOnceOnlyIfItsClockAgreesWithThePoint(int minutes, boolean expires) {
    NodeClock.saveIfConfirmedBy(NodeClock.millis() - minutes * 60_000L, clockFile);

    clock.restart(clockFile);

    assertThat(NodeClock.mayExpire(LONG)).isEqualTo(expires);
  }

  @Test
  void withTheRightClockAKeyLastsForTheWindowOrUntilItIsOneTooMany() {
    assertThat(List.of("a", "b", "c", "d")).noneMatch(this::isRepeat);
    pass(Duration.ofMinutes(50));
    assertThat(List.of("b", "c", "d")).allMatch(this::isRepeat);
    assertThat(isRepeat("a")).isFalse();

    pass(Duration.ofMinutes(11));
    assertThat(isRepeat("d")).isFalse();
  }

  @Test
  void aChannelExpiresAfterARestartWithTheRightClock() {
    pass(AGE.minusHours(2));
    restart(Duration.ZERO);
    pass(Duration.ofHours(2));
    assertThat(world.reportedUnused()).contains(UNUSED);
  }

  @Test
  void frequentRestartsDoNotProlongTheSuspensionOfExpiry() {
    restart(YEAR);
    for (int restarts = 0; restarts < 3; restarts++) {
      pass(Duration.ofMinutes(19));
      restart(YEAR);
    }
    assertThat(NodeClock.mayExpire(AGE.toMillis())).isFalse();
    pass(Duration.ofMinutes(3));
    assertThat(NodeClock.mayExpire(AGE.toMillis())).isTrue();
  }

  @Test
  void aChannelThatIsUnusedSinceNextYearIsMarkedAgain() {
    unusedSince = unusedSince.plus(YEAR);
    configure("5h");
    pass(Duration.ZERO);
    assertThat(world.askedOfTopic())
        .contains(new ConfigChange(Optional.of(UNUSED), Map.of("unused-since", "")));
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "-8, 5"})
  void afterALongDowntimeOldMessagesAreWithheldUntilTheClockIsTrusted(int hours, int delivered) {
    world.publish("requeued");
    world.subscribe("c", LONG).ready(1).next();
    world.expectAppended(world.append(NodeClock.millis() + 60_000, List.of("deferred")));
    world.publish("a", "b", "c");
    restart(Duration.ofHours(8));
    assertOnlyNewMessagesAreDelivered();
    restart(Duration.ofHours(8));
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();
    assertThat(expired()).isZero();

    clock.error(Duration.ofHours(8 + hours));
    pass(Duration.ofMinutes(2));
    pass(Duration.ofMinutes(61));
    if (delivered > 0) { // the correction has restarted the channel
      consumer.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
      assertThat(world.subscribe("c", LONG).ready(9).consume(delivered))
          .containsExactlyInAnyOrder("requeued", "deferred", "a", "b", "c");
    } else {
      world.publish("later"); // wakes the channel, whose timer does not see time pass
      assertThat(consumer.consume(1)).containsExactly("later");
      Await.until("the old messages have expired", this::expired, count -> count == 5);
      consumer.expectNothing();
    }
  }

  /** Orders the channel "c" by the field "k", and sets a TTL of five minutes. */
  private void orderWithShortTtl() {
    SettingValues ordered = SettingValues.of(Map.of("order-by", "json:k"));
    world.configure(
        new TopicConfig(
            SettingValues.of(Map.of("ttl", "5m")), Map.of(new ChannelName("c"), ordered)));
  }

  @Test
  void aFreshMessageDoesNotExpireBehindWithheldOnes() {
    world.publish(OLD, OLD);
    restart(Duration.ofHours(8));
    orderWithShortTtl();
    world.publish(FRESH);
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();

    pass(Duration.ofMinutes(6));

    assertThat(consumer.consume(1)).containsExactly(FRESH);
    Await.until("the old messages have expired", this::expired, count -> count == 2);
  }

  /** The fresh message has a time from before the jump, so it seems as old as the other. */
  @Test
  void aMessageFromTheMinuteOfAnIgnoredJumpDoesNotExpireBehindAWithheldOne() {
    orderWithShortTtl();
    pass(Duration.ofHours(2));
    world.publish(OLD);
    pass(Duration.ofSeconds(1));
    clock.error(Duration.ofHours(8));
    pass(Duration.ofSeconds(10));
    world.publish(FRESH);
    pass(Duration.ofMinutes(1));
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();

    pass(Duration.ofMinutes(6));

    assertThat(consumer.consume(1)).containsExactly(FRESH);
    Await.until("the old message has expired", this::expired, count -> count == 1);
  }

  @Test
  void withheldMessagesAreListedAndTracedAsSuch() {
    long id = world.expectAppended(world.append(0, List.of("a", "b"))).firstId();
    restart(Duration.ofHours(8));
    assertOnlyNewMessagesAreDelivered();

    assertThat(listed(PeekState.READY)).containsExactly("withheld", "withheld");
    assertThat(listed(PeekState.WAITING_FOR_KEY)).isEmpty();
    assertThat(world.stats("c").total(Count.WAITING_FOR_KEY)).isZero();
    assertThat(ask(new TraceMessage(id, 0), MessageTrace.class).channels())
        .as("in the channel that has read it, and in the one that has not")
        .map(ChannelTrace::word)
        .containsExactly("withheld", "withheld");
  }

  @Test
  void aFreshMessageIsListedAsWaitingForTheKeyOfAWithheldOne() {
    world.publish(OLD, OLD);
    restart(Duration.ofHours(8));
    orderWithShortTtl();
    world.publish(FRESH);
    assertOnlyNewMessagesAreDelivered();

    assertThat(listed(PeekState.READY)).containsExactly("withheld", "withheld", "waiting_for_key");
    assertThat(ask(new ListKeys(0, new ChannelName("c"), 9), KeysListed.class).keys())
        .map(key -> key.trace().word())
        .containsExactly("withheld");
  }

  private List<String> listed(PeekState state) {
    var all = PeekChannel.all(new ChannelName("c"), state, 9, 9, Map.of());
    return ask(all, ChannelPeek.class).entries().stream().map(each -> each.trace().word()).toList();
  }

  private <T> T ask(TopicRequest request, Class<T> result) {
    return result.cast(((PartitionReply.Answered) world.ask(request)).answer());
  }

  private long expired() {
    var channel = world.shared.stats().topic(world.id.topic()).channel(new ChannelName("c"));
    return channel.partition(0).value(Count.EXPIRED);
  }

  @Test
  void removingTheTtlDeliversWithheldMessages() {
    world.publish("a", "b");
    restart(Duration.ofHours(8));
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();

    world.configure(TopicConfig.NONE);

    assertThat(consumer.consume(2)).containsExactly("a", "b");
  }

  /** As after a suspended machine resumes: for a minute, the node does not know which is right. */
  @Test
  void anIgnoredJumpWithholdsOnlyTheMessagesFromBeforeIt() {
    pass(Duration.ofHours(2));
    world.publish("old");
    pass(Duration.ofSeconds(1));
    clock.error(Duration.ofHours(8));
    pass(Duration.ofSeconds(10));
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();

    clock.error(Duration.ZERO);
    pass(Duration.ofSeconds(10));
    world.publish("later");

    assertThat(consumer.consume(2)).containsExactlyInAnyOrder("old", "later");
  }

  @Test
  void aShortJumpDeliversNothingEarly() {
    TestConsumer consumer = world.subscribe("c", LONG).ready(9);
    world.expectAppended(world.append(NodeClock.millis() + 300_000, List.of("deferred")));
    world.publish("in flight");
    assertThat(consumer.next().body()).isEqualTo("in flight");
    clock.error(YEAR);
    pass(Duration.ofSeconds(10));
    world.publish("next");
    assertThat(consumer.next().body()).isEqualTo("next");
    consumer.expectNothing();
  }

  /** As after a long downtime, or in an old disk snapshot. */
  @Test
  void aStaleClockFileDeliversNothingEarlyAndBackdatesNothing() throws IOException {
    world.drain();
    world.stop();
    NodeClock.save(clockFile);
    clock.pass(Duration.ofDays(31));
    long now = NodeClock.millis();
    Path mark = Files.createFile(clockFile.resolveSibling("restored"));
    Files.setLastModifiedTime(mark, FileTime.fromMillis(now));

    clock.restart(clockFile);
    assertThat(NodeClock.millis()).isGreaterThanOrEqualTo(now);
    assertThat(RestoreMark.millis(mark.getParent())).isEqualTo(now);

    startPartition();
    pass(Duration.ofMinutes(2));
    world.expectAppended(world.append(NodeClock.millis() + LONG, List.of("deferred")));
    restart(Duration.ZERO); // the clock is still not trusted
    assertOnlyNewMessagesAreDelivered();
  }

  @Test
  void aFileWithOnlyTheTrustedTimeRevealsAClockThatWasSetBack() throws Exception {
    long saved = NodeClock.nanos();
    Files.write(clockFile, ByteBuffer.allocate(2 * Long.BYTES).putLong(saved).array());
    clock.error(Duration.ofDays(-30));
    clock.restart(clockFile);
    assertThat(NodeClock.nanos()).isGreaterThanOrEqualTo(saved);
  }

  private TestConsumer assertOnlyNewMessagesAreDelivered() {
    TestConsumer consumer = world.subscribe("c", LONG).ready(9);
    world.publish("next");
    assertThat(consumer.consume(1)).containsExactly("next");
    consumer.expectNothing();
    return consumer;
  }

  @Test
  void aClockThatIsAYearBehindDeliversNothingEarly() {
    world.expectAppended(world.append(NodeClock.millis() + LONG, List.of("deferred")));
    clock.error(YEAR.negated());
    pass(Duration.ofMinutes(2));
    assertOnlyNewMessagesAreDelivered();
  }

  @Test
  void aMessageDeferredByAClockAYearAheadIsDeliveredOnceTheClockIsTrusted() {
    restart(YEAR);
    world.expectAppended(world.append(NodeClock.millis() + LONG, List.of("deferred")));
    clock.error(Duration.ZERO);
    pass(Duration.ofMinutes(2));
    TestConsumer consumer = assertOnlyNewMessagesAreDelivered();
    pass(Duration.ofHours(1));
    world.publish("later"); // wakes the channel, whose timer does not see time pass
    assertThat(consumer.consume(2)).containsExactlyInAnyOrder("deferred", "later");
  }

  @Test
  void aMessageInFlightDoesNotWaitAYearForItsTimeout() {
    clock.error(YEAR);
    pass(Duration.ofMinutes(2));
    world.open("e#ephemeral");
    List<String> names = List.of("c", "e#ephemeral");
    List<TestConsumer> consumers = names.stream().map(n -> world.subscribe(n, LONG)).toList();
    world.publish("in flight");
    consumers.forEach(consumer -> consumer.ready(1).next());
    clock.error(Duration.ZERO);
    pass(Duration.ofMinutes(2));
    consumers.forEach(each -> each.connection.expectMessageClass(ChannelMoved.class, TIMEOUT));
    for (String name : names) {
      assertThat(world.subscribe(name, LONG).ready(1).consume(1)).containsExactly("in flight");
    }
  }
}
