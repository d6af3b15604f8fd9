package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.EXPIRED;
import static io.herald.broker.stats.Count.IN_FLIGHT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.Count;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A channel with {@code order-by}, whose messages are not in the partition's cache. */
class OrderByKeyTest {
  private static final long NO_TIMEOUT = 600_000;
  private static final ChannelSettings BY_FIELD = ChannelSettings.of(Map.of("order-by", "json:k"));

  private PartitionWorld world;
  private TestConsumer consumer;

  @BeforeEach
  void start(@TempDir Path directory) {
    world = PartitionWorld.embedded(directory, "t", new Limits(1 << 26, 1, Duration.ofDays(1), 0));
    world.start(false, "c");
    consumer = world.subscribe("c", NO_TIMEOUT);
  }

  @AfterEach
  void stop() {
    world.close();
  }

  private void configure(TopicSettings topic, ChannelSettings channel) {
    consumer.channel().tell(new ChannelProtocol.Configured(topic, channel, 1));
  }

  private static String body(int key, int number) {
    return "{\"k\":%d,\"n\":%d}".formatted(key, number);
  }

  private void await(Count count, long expected) {
    Await.until(count.name(), () -> world.stats("c").value(count), n -> n == expected);
  }

  @Test
  void messagesThatWereInFlightBeforeTheSettingAreRedeliveredInOrder() {
    int count = 20;
    consumer.ready(count);
    IntStream.range(0, count).forEach(n -> world.publish(body(1, n)));
    await(IN_FLIGHT, count);
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    consumer.leave();

    consumer = world.subscribe("c", NO_TIMEOUT).ready(count);
    assertThat(consumer.consume(count))
        .isEqualTo(IntStream.range(0, count).mapToObj(n -> body(1, n)).toList());
  }

  @Test
  void anAttemptLimitThatIsSetTogetherWithBlockingSkipsNoMessage() {
    world.publish(body(1, 0));
    consumer.ready(1).next();
    consumer.leave(); // counts as a failure
    var blocking = Map.of("order-by", "json:k", "order-on-failure", "block", "max-attempts", "1");
    configure(TopicSettings.DEFAULTS, ChannelSettings.of(blocking));
    await(Count.BLOCKED_KEYS, 1);
  }

  @Test
  void aHotKeyIsNotReadFromTheStoreOneMessageAtATime() {
    int count = 200;
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    IntStream.range(0, count).forEach(n -> world.publish(body(1, n)));
    world.publish(body(2, 0));
    consumer.ready(count).next();
    consumer.finish(consumer.next());
    consumer.leave(); // the channel drops its cached batches
    world.storeReads.set(0);

    assertThat(world.subscribe("c", NO_TIMEOUT).ready(count).consume(count))
        .isEqualTo(IntStream.range(0, count).mapToObj(n -> body(1, n)).toList());
    assertThat(world.storeReads).hasValueBetween(1, count / 4);
  }

  @Test
  void messagesThatWaitForTheirKeyCountAsDepthButAttractNoReadyCount() {
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    world.publish(body(1, 0), body(1, 1), body(1, 2));
    consumer.ready(5).next();
    await(DEPTH, 2);
    Await.until("all are read, and none asks for ready count", this::moreWaits, more -> !more);
  }

  private boolean moreWaits() {
    consumer.settle(Settlement.READY_ANSWERED, 0, 5, 0);
    return consumer
        .connection
        .expectMessageClass(ReadySet.class, PartitionWorld.TIMEOUT)
        .moreWaits();
  }

  @Test
  void messagesExpireWhileTheyWaitForTheirKey() {
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    world.publish(IntStream.range(0, 100).mapToObj(n -> body(1, n)).toArray(String[]::new));
    consumer.ready(5).next();
    await(DEPTH, 99);
    configure(TopicSettings.of(Map.of("ttl", "1s")), BY_FIELD);
    await(EXPIRED, 99);
    await(DEPTH, 0);
  }

  @Test
  void aMessageExpiresDuringItsRequeueDelayAndReleasesItsKey() {
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    world.publish(body(1, 0));
    consumer.ready(5).requeue(consumer.next(), 3_600_000);
    await(Count.DEFERRED, 1);
    configure(TopicSettings.of(Map.of("ttl", "1s")), BY_FIELD);
    await(EXPIRED, 1);
    configure(TopicSettings.DEFAULTS, BY_FIELD);
    world.publish(body(1, 1));
    assertThat(consumer.consume(1)).containsExactly(body(1, 1));
  }
}
