package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.stream.Materializer;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.inspect.UnblockKeys;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.Change;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Settlement;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Discards;
import io.herald.config.Settings;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** While some segments of a partition cannot be read, a channel continues with the others. */
@Tag("long")
class PartialOutageTest {
  private static final long LONG = 600_000;
  private static final int FILLERS = 4;
  private static final ChannelName C = new ChannelName("c");
  private static final Limits SMALL = new Limits(4_000, 1, Duration.ofDays(1), 0);

  enum Fault {
    DOWN,
    HANGS
  }

  @TempDir private Path data;
  @TempDir private Path bucket;
  private PartitionWorld world;
  private FaultyArchive archive;

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(data, "orders", SMALL);
    var settings = Settings.ofFlags("--archive=" + bucket).archive();
    archive = new FaultyArchive(FaultyArchive.open(world.kit.system(), settings));
    Materializer streams = Materializer.matFromSystem(world.kit.system());
    world.archiveIn(new NodeArchive(archive, () -> 1, streams, new ArchiveStats()));
    world.start(false, "c");
  }

  @AfterEach
  void close() {
    recover();
    world.close();
  }

  private void configure(Map<String, String> channel) {
    SettingValues topic = SettingValues.of(Map.of("local-retention-age", "0"));
    world.configure(new TopicConfig(topic, Map.of(C, SettingValues.of(channel))));
  }

  /** Publishes messages without a key until all earlier ones are only in the archive. */
  private void evict() throws Exception {
    for (int n = 0; n < FILLERS; n++) {
      world.publish("x".repeat(n < FILLERS - 1 ? 4_000 : 1)); // the last one opens a segment
    }
    world.awaitSealedEvicted();
  }

  private void begin(Fault fault) {
    if (fault == Fault.DOWN) {
      archive.isDown = true;
    } else {
      archive.readsStart = new CompletableFuture<>();
    }
  }

  private void recover() {
    archive.isDown = false;
    archive.readsStart.complete(Done.getInstance());
  }

  private static String keyed(String key, int number) {
    return "{\"k\":\"%s\",\"n\":%d}".formatted(key, number);
  }

  @ParameterizedTest
  @EnumSource
  void localRetriesUseTheOnlyReadyCount(Fault fault) throws Exception {
    configure(Map.of());
    TestConsumer consumer = world.subscribe("c", LONG).ready(2);
    world.publish("old");
    Received old = consumer.next();
    evict();
    consumer.consume(FILLERS);
    begin(fault);
    consumer.ready(1).requeue(old, 0);
    world.publish("new");
    consumer.requeue(consumer.next(), 0);
    assertThat(consumer.consume(1)).containsExactly("new");
    recover();
    assertThat(consumer.next())
        .extracting(Received::body, Received::attempts)
        .containsExactly("old", 2);
  }

  @ParameterizedTest
  @EnumSource
  void otherKeysContinue(Fault fault) throws Exception {
    configure(Map.of("order-by", "json:k"));
    TestConsumer consumer = world.subscribe("c", LONG).ready(9);
    world.publish(keyed("a", 1));
    Received old = consumer.next();
    evict();
    consumer.consume(FILLERS);
    begin(fault);
    consumer.requeue(old, 0);
    world.publish(keyed("a", 2), keyed("b", 1), keyed("b", 2));
    assertThat(consumer.consume(2)).containsExactly(keyed("b", 1), keyed("b", 2));
    recover();
    assertThat(consumer.consume(2)).containsExactly(keyed("a", 1), keyed("a", 2));
  }

  @Test
  void messagesThatAreDiscardedAndDeletedWhileTheyAreReadAreNotLost() throws Exception {
    configure(Map.of());
    evict();
    TestConsumer consumer = world.subscribe("c", LONG).ready(FILLERS);
    List<Received> old = Stream.generate(consumer::next).limit(FILLERS).toList();
    consumer.ready(0);
    old.forEach(each -> consumer.requeue(each, 0));
    begin(Fault.HANGS);
    consumer.ready(FILLERS);
    Await.until("they are requeued", () -> world.stats("c").value(Count.REQUEUED) == FILLERS);

    world.apply(new Change.EmptyChannel(C));
    world.configure(new TopicConfig(SettingValues.of(Map.of("retention-age", "0s")), Map.of()));
    Await.until(
        "their segments are deleted",
        () -> {
          world.housekeep();
          return world.extent().segments().get(0).baseOffset() > old.get(1).offset();
        });
    recover();
    world.publish("new");
    consumer.requeue(consumer.next(), 0); // its retry is read after those of the old ones

    assertThat(consumer.consume(1)).containsExactly("new");
    assertThat(world.shared.stats().discards().total(Discards.Reason.LOST)).isZero();
  }

  @ParameterizedTest
  @EnumSource
  void skippingABlockedMessageDoesNotWaitForTheArchive(Fault fault) throws Exception {
    configure(Map.of("order-by", "json:k", "order-on-failure", "block"));
    TestConsumer consumer = world.subscribe("c", LONG).ready(1);
    world.publish(keyed("a", 0));
    consumer.settle(Settlement.REQUEUE, consumer.next().offset(), Settlement.NEVER, 0);
    evict();
    consumer.consume(FILLERS);
    begin(fault);

    assertThat(world.ask(new UnblockKeys(C, MessageId.NONE, false)).toString())
        .contains("unknown", "cannot be read now");
    recover();
  }

  @ParameterizedTest
  @EnumSource
  void repeatedRequestsToDeadLetterDoNotWaitForTheArchive(Fault fault) throws Exception {
    configure(Map.of());
    TestConsumer consumer = world.subscribe("c", LONG).ready(2);
    world.publish("poison");
    List<Long> ids = List.of(MessageId.of(0, consumer.next().offset()));
    evict();
    consumer.consume(FILLERS);
    begin(fault);

    var dead =
        new FailMessages(C, ids, FailMessages.TCP_CONSUMER, 0, Settlement.NEVER, "", false, false);
    assertThat(world.ask(dead).toString()).contains("unknown", "cannot be read now");
    assertThat(world.ask(dead).toString()).contains("unknown", "cannot be read now");
    recover();
  }

  @Test
  void messagesWithoutAKeyContinueWhileKeysCannotBeRelearned() throws Exception {
    configure(Map.of("order-by", "json:k"));
    TestConsumer before = world.subscribe("c", LONG).ready(9);
    world.publish(keyed("a", 1));
    before.next();
    evict();
    before.consume(FILLERS);
    world.drain();
    world.stop();
    begin(Fault.DOWN);
    world.start(false, "c");
    configure(Map.of("order-by", "json:k"));
    world.publish(keyed("a", 2), keyed("b", 1), "no key");
    TestConsumer after = world.subscribe("c", LONG).ready(1);
    assertThat(after.consume(1)).containsExactly("no key");
    recover();
    List<Received> rest = new ArrayList<>();
    for (int n = 0; n < 3; n++) {
      rest.add(after.next());
      after.finish(rest.get(n));
    }
    assertThat(rest).extracting(Received::body).containsSubsequence(keyed("a", 1), keyed("a", 2));
    assertThat(rest)
        .filteredOn(each -> each.attempts() > 1)
        .extracting(Received::body)
        .containsExactly(keyed("a", 1));
  }

  @ParameterizedTest
  @EnumSource
  void anUnreadableBacklogDoesNotAskForReadyCount(Fault fault) throws Exception {
    configure(Map.of());
    evict();
    begin(fault);
    TestConsumer consumer = world.subscribe("c", LONG);
    Await.until(
        "nothing is deliverable",
        () -> {
          consumer.settle(Settlement.READY_ANSWERED, -1, 1, 0);
          return !consumer.connection.expectMessageClass(ReadySet.class, TIMEOUT).moreWaits();
        });
    consumer.ready(0);
    recover();
    consumer.connection.expectMessageClass(MoreWaits.class, TIMEOUT);
  }

  @Test
  void peekListsTheLocalMessages() throws Exception {
    configure(Map.of());
    evict();
    world.publish("local");
    begin(Fault.DOWN);
    var reply = world.ask(PeekChannel.all(C, PeekState.READY, 10, 100, Map.of()));
    var peek = (PeekChannel.ChannelPeek) ((PartitionReply.Answered) reply).answer();
    assertThat(peek.unreadable()).isNotEmpty().hasSize(FILLERS + 1 - peek.entries().size());
    assertThat(peek.entries()).isNotEmpty();
    assertThat(peek.lost()).isEmpty();
  }

  @Test
  void aRecentTimeIsFoundWithoutTheArchive() throws Exception {
    configure(Map.of());
    evict();
    world.publish("local");
    begin(Fault.DOWN);
    var future = new FindPosition(SeekTarget.time(SeekTarget.LAST), 0);
    assertThat(world.ask(future)).isInstanceOf(PartitionReply.Answered.class);
  }

  private PartitionReply searchBackFrom(long nanos) {
    return world.ask(
        new SearchMessages(
            0, SeekTarget.BEGINNING, nanos, MessageFilter.containing("hit"), 9, 1 << 20, 9, true));
  }

  @Test
  void aNewestFirstSearchReturnsTheLocalHitsAndLaterContinuesInTheArchive() throws Exception {
    configure(Map.of());
    world.publish("old hit");
    evict();
    world.publish("new hit");
    begin(Fault.DOWN);
    var local = (SearchFound) ((PartitionReply.Answered) searchBackFrom(Long.MAX_VALUE)).answer();
    assertThat(local.hits())
        .extracting(hit -> hit.match().orElseThrow().joined())
        .containsExactly("new hit");
    assertThat(local.range().isComplete()).isFalse();
    long next = SeekTarget.time(local.range().fromTime().orElseThrow()).nanos() - 1;
    assertThat(searchBackFrom(next)).isNotInstanceOf(PartitionReply.Answered.class);
    recover();
    PartitionReply reply =
        Await.until(
            "the archive is read",
            () -> searchBackFrom(next),
            PartitionReply.Answered.class::isInstance);
    var archived = (SearchFound) ((PartitionReply.Answered) reply).answer();
    assertThat(archived.hits())
        .extracting(hit -> hit.match().orElseThrow().joined())
        .containsExactly("old hit");
  }
}
