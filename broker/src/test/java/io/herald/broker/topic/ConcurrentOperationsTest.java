package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs every operation on a topic and its channels, in random bursts that do not wait for replies,
 * with real topics, partitions, channels and store. {@link TopicsModelTest} simulates these
 * instead. Every caller gets a reply, nothing crashes, and all partitions agree afterwards. {@code
 * -Dseed=N} repeats the operations, but not the thread scheduling.
 */
class ConcurrentOperationsTest {
  private static final int BURSTS = Volume.of(12, 60, 5_000);
  private static final String NO_ROOM = "cannot create more topics or channels";
  private static final TopicName TOPIC = new TopicName("orders");
  private static final List<ChannelName> CHANNELS =
      List.of(new ChannelName("a"), new ChannelName("b"), new ChannelName("c#ephemeral"));

  private enum Operation {
    CREATE,
    DELETE,
    EXPAND,
    DECLARE,
    PAUSE,
    EMPTY,
    CONFIGURE,
    PUBLISH,
    DESCRIBE,
    CREATE_CHANNEL,
    CREATE_CHANNEL_IN_HISTORY,
    DELETE_CHANNEL,
    PAUSE_CHANNEL,
    EMPTY_CHANNEL,
    CONFIGURE_CHANNEL,
    SEEK,
    SUBSCRIBE
  }

  private PartitionWorld world;
  private ActorRef<TopicsProtocol.Command> topics;
  private long consumers;

  @BeforeEach
  void start(@TempDir Path directory) {
    // Tiny segments, so that operations also hit segments that are being sealed.
    world =
        PartitionWorld.embedded(
            directory, "unused", new Limits(64, 1 << 20, Duration.ofDays(1), 0));
    topics = TopicFixtures.embedded(world);
  }

  @AfterEach
  void stop() {
    world.close();
  }

  @Test
  void aTopicIsDeletedWhileItIsExpanded() {
    create();
    var expanded = send(to -> expansion(8, to));
    var deleted = send(to -> new TopicsProtocol.DeleteTopic(TOPIC, Cancellation.NONE, to.narrow()));
    // A new partition may start after the deletion.
    assertThat(expanded.receiveMessage(TIMEOUT).toString())
        .containsAnyOf("keyPartitions=8", "no such topic");
    assertThat(deleted.receiveMessage(TIMEOUT)).isEqualTo(StatusReply.ack());
    assertThat(check()).hasSize(1);
  }

  @Test
  void aSmallerExpansionDoesNotUndoALargerOne() {
    create();
    var larger = send(to -> expansion(4, to));
    var smaller = send(to -> expansion(2, to));
    assertThat(larger.receiveMessage(TIMEOUT).toString()).contains("keyPartitions=4");
    assertThat(smaller.receiveMessage(TIMEOUT).toString())
        .containsAnyOf("cannot shrink", "keyPartitions=2");
    assertThat(check()).hasSize(4);
  }

  @Test
  void anExpansionKeepsTheKeysOfAnOrderedChannelInPlace() {
    create();
    var unused = ask(orderedBy("key"));
    var pinned = send(to -> expansion(2, to));
    assertThat(pinned.receiveMessage(TIMEOUT).toString()).contains("keyPartitions=1");
  }

  @Test
  void ofAnExpansionAndAnOrderThatNeedsOnePartitionTheLaterIsRejected() {
    create();
    var ordered = send(to -> new TopicsProtocol.Ask(TOPIC, orderedBy("json:id"), to.narrow()));
    var expanded = send(to -> expansion(2, to));
    assertThat(List.of(ordered.receiveMessage(TIMEOUT), expanded.receiveMessage(TIMEOUT)))
        .filteredOn(reply -> reply.toString().contains("one partition, not 2"))
        .hasSize(1);
  }

  @Test
  void aDeclarationCreatesADeletedChannelAgain() {
    create();
    ChannelName channel = CHANNELS.get(0);
    ask(new Reconfiguration.CreateChannel(channel, List.of()));
    ask(new Reconfiguration.DeleteChannel(channel));
    ask(Reconfiguration.DeclareTopic.of(1, Map.of(), Map.of(channel, Map.of("rate-limit", "5"))));

    send(to -> expansion(2, to)).receiveMessage(TIMEOUT);
    assertThat(check()).containsExactly(List.of(channel), List.of(channel));
  }

  @Test
  void aSeekThatMissesAnAddedPartitionIsRejectedAsAWhole() {
    create();
    ask(new Reconfiguration.CreateChannel(CHANNELS.get(0), List.of()));
    var old =
        List.of(
            new MoveChannel.Destination(0, ends().get(0).offset(), MoveChannel.Direction.EITHER));
    send(to -> expansion(2, to)).receiveMessage(TIMEOUT);
    var seek = new SeekChannel(CHANNELS.get(0), -1, old, DiscardPolicy.REJECT);
    assertThat(
            send(to -> new TopicsProtocol.Ask(TOPIC, seek, to.narrow()))
                .receiveMessage(TIMEOUT)
                .toString())
        .contains("added during the seek");
  }

  @Test
  void thePauseOfAnEphemeralChannelEndsWithItsLastConsumer() {
    create();
    ChannelName channel = CHANNELS.get(2);
    ask(new Reconfiguration.ExpandTopic(2, false, false));
    var consumer =
        send(to -> new TopicsProtocol.Subscribe(TOPIC, channel, 1, subscriber(to), any -> true));
    consumer.receiveMessage(TIMEOUT);
    ask(new Reconfiguration.PauseChannel(channel, true));
    ask(new Reconfiguration.ExpandTopic(3, false, false));
    assertThat(pauses(channel)).as("the other partitions lack the channel").containsExactly(true);

    consumer.stop();

    Await.until(
        "nothing is left of it",
        () -> ask(new ShowConfig()).as(ShowConfig.ConfigShown.class).get(0).config(),
        TopicConfig.NONE::equals);
  }

  /** Whether a channel is paused, in each partition that has it. */
  private List<Boolean> pauses(ChannelName channel) {
    return ask(new DescribePartition())
        .as(DescribePartition.PartitionDescription.class)
        .values()
        .stream()
        .flatMap(partition -> partition.contents().channels().stream())
        .filter(each -> each.channel().equals(channel))
        .map(each -> each.isPaused())
        .toList();
  }

  private static TopicsProtocol.Command expansion(int partitions, ActorRef<Object> to) {
    return new TopicsProtocol.Ask(
        TOPIC, new Reconfiguration.ExpandTopic(partitions, false, false), to.narrow());
  }

  private static TopicRequest orderedBy(String key) {
    return Reconfiguration.DeclareTopic.of(
        1, Map.of(), Map.of(CHANNELS.get(0), Map.of("order-by", key)));
  }

  @Test
  void anExpansionNeedsMemoryForAllChannels() {
    create();
    Map<ChannelName, Map<String, String>> channels = new HashMap<>();
    for (int n = 0; n < 300; n++) { // 4.4 GiB in 1,024 partitions
      channels.put(new ChannelName("c" + n), Map.of());
    }
    var declaration = Reconfiguration.DeclareTopic.of(1, Map.of(), channels);
    var unused = ask(declaration);
    var expanded = send(to -> expansion(1024, to));
    assertThat(expanded.receiveMessage(TIMEOUT).toString()).contains(NO_ROOM);
  }

  @Test
  void aPartitionOpensAnEphemeralChannelOnlyIfThereIsMemory() {
    create();
    Await.until(
        "a subscription is rejected",
        () -> {
          var filler = new ChannelName("filler"); // fills the budget for a few seconds
          long granted = 0;
          for (long more = 1 << 20; more > 0; more /= 2) {
            String rejection =
                world.shared.heap().rejection(TOPIC, 0, Map.of(filler, granted + more));
            granted += rejection == null ? more : 0;
          }
          var channel = new ChannelName("c" + consumers + "#ephemeral");
          return send(to -> new TopicsProtocol.Resubscribe(TOPIC, channel, 0, subscriber(to)))
              .receiveMessage(TIMEOUT)
              .toString()
              .contains(NO_ROOM);
        });
  }

  @Test
  void aSubscriberNeedsMemoryForThePartitionsThatTheTopicOpensWith() {
    send(to -> new TopicsProtocol.CreateTopic(TOPIC, TopicSpec.of(4), to.narrow()));
    var subscribed =
        send(
            to ->
                new TopicsProtocol.Subscribe(
                    TOPIC,
                    CHANNELS.get(0),
                    ClientCommand.NO_PARTITION,
                    subscriber(to),
                    count -> count < 4));
    assertThat(subscribed.receiveMessage(TIMEOUT).toString()).contains("low on memory");
    assertThat(check()).containsOnly(List.of());
  }

  @Test
  void everyCallerGetsAReplyAndTheTopicStaysUsable() {
    long seed = Seeds.first();
    SplittableRandom random = new SplittableRandom(seed);
    for (int burst = 0; burst < BURSTS; burst++) {
      List<Operation> operations = new ArrayList<>();
      try {
        burst(random, operations);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("-Dseed=%d, burst %d: %s".formatted(seed, burst, operations), e);
      }
    }
  }

  private void burst(SplittableRandom random, List<Operation> operations) {
    List<PartitionOffset> ends = ends();
    List<TestProbe<Object>> callers = new ArrayList<>();
    for (int left = random.nextInt(2, 9); left > 0; left--) {
      Operation operation = Operation.values()[random.nextInt(Operation.values().length)];
      operations.add(operation);
      callers.add(send(to -> command(operation, random, ends, to)));
    }
    if (random.nextInt(4) == 0) {
      operations.add(Operation.DELETE);
      callers.add(send(to -> command(Operation.DELETE, random, ends, to)));
    }
    for (TestProbe<Object> caller : callers) {
      // A caller that the topic never replies to gets a timeout after 50 s.
      String answer = caller.receiveMessage(TIMEOUT).toString();
      assertThat(answer).doesNotContain("failed", "internal error", "did not respond", "in time");
    }
    check();
    callers.forEach(TestProbe::stop); // consumers leave while the next burst begins
  }

  private TopicsProtocol.Command command(
      Operation operation,
      SplittableRandom random,
      List<PartitionOffset> ends,
      ActorRef<Object> to) {
    ChannelName channel = CHANNELS.get(random.nextInt(CHANNELS.size()));
    Map<String, String> ttl = Map.of("ttl", random.nextInt(1, 9) + "h");
    Map<String, String> rate = Map.of("rate-limit", random.nextInt(1, 9) + "000");
    Function<TopicRequest, TopicsProtocol.Command> ask =
        request -> new TopicsProtocol.Ask(TOPIC, request, to.narrow());
    return switch (operation) {
      case CREATE -> new TopicsProtocol.CreateTopic(TOPIC, TopicSpec.of(2), to.narrow());
      case DELETE -> new TopicsProtocol.DeleteTopic(TOPIC, Cancellation.NONE, to.narrow());
      case EXPAND -> expansion(random.nextInt(2, 5), to);
      case DECLARE ->
          ask.apply(Reconfiguration.DeclareTopic.of(1, ttl, Map.of(CHANNELS.get(0), rate)));
      case PAUSE -> ask.apply(new Reconfiguration.PauseTopic(random.nextBoolean()));
      case EMPTY -> ask.apply(new Change.EmptyTopic());
      case CONFIGURE -> ask.apply(new Reconfiguration.ConfigChange(Optional.empty(), ttl));
      case PUBLISH -> {
        var layout = FramedMessages.of(List.of(new byte[40]), 0, PublishMetadata.UNKNOWN);
        yield new TopicsProtocol.Publish(TOPIC, "", -1, layout, Cancellation.NONE, to.narrow());
      }
      case DESCRIBE -> ask.apply(new DescribePartition());
      case CREATE_CHANNEL -> ask.apply(new Reconfiguration.CreateChannel(channel, List.of()));
      case CREATE_CHANNEL_IN_HISTORY -> ask.apply(new Reconfiguration.CreateChannel(channel, ends));
      case DELETE_CHANNEL -> ask.apply(new Reconfiguration.DeleteChannel(channel));
      case PAUSE_CHANNEL ->
          ask.apply(new Reconfiguration.PauseChannel(channel, random.nextBoolean()));
      case EMPTY_CHANNEL -> ask.apply(new Change.EmptyChannel(channel));
      case CONFIGURE_CHANNEL ->
          ask.apply(new Reconfiguration.ConfigChange(Optional.of(channel), rate));
      case SEEK ->
          ask.apply(
              new SeekChannel(
                  channel,
                  -1,
                  ends.stream()
                      .map(end -> new Destination(end.partition(), end.offset(), Direction.FORWARD))
                      .toList(),
                  DiscardPolicy.CONFIRMED));
      case SUBSCRIBE ->
          new TopicsProtocol.Subscribe(
              TOPIC, channel, ClientCommand.NO_PARTITION, subscriber(to), any -> true);
    };
  }

  private Subscriber subscriber(ActorRef<Object> connection) {
    ClientStats stats = new ClientStats("test:1", ClientIdentity.unknown("test"), Instant.EPOCH);
    return new Subscriber(
        ++consumers,
        connection.narrow(),
        stats,
        1000,
        Headers.Layout.NONE,
        HeaderFilter.NONE,
        false,
        false,
        false);
  }

  private TestProbe<Object> send(Function<ActorRef<Object>, TopicsProtocol.Command> command) {
    TestProbe<Object> caller = world.kit.createTestProbe();
    topics.tell(command.apply(caller.ref()));
    return caller;
  }

  private void create() {
    TestProbe<StatusReply<Done>> caller = world.admin;
    topics.tell(new TopicsProtocol.CreateTopic(TOPIC, TopicSpec.of(1), caller.ref()));
    world.expectDone();
  }

  private PartitionResults ask(TopicRequest request) {
    TestProbe<StatusReply<PartitionResults>> caller = world.kit.createTestProbe();
    StatusReply<PartitionResults> reply =
        Await.until(
            "no ephemeral channel closes during the request",
            () -> {
              topics.tell(new TopicsProtocol.Ask(TOPIC, request, caller.ref()));
              return caller.receiveMessage(TIMEOUT);
            },
            StatusReply::isSuccess);
    caller.stop();
    return reply.getValue();
  }

  private List<PartitionOffset> ends() {
    create();
    return ask(new FindPosition(SeekTarget.END, -1))
        .as(FindPosition.Position.class)
        .entrySet()
        .stream()
        .map(each -> new PartitionOffset(each.getKey(), each.getValue().end()))
        .toList();
  }

  /** Checks that the topic is usable and that its partitions have the same durable channels. */
  private List<List<ChannelName>> check() {
    create();
    List<List<ChannelName>> channels =
        ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()))
            .as(PartitionMessageCounts.class)
            .values()
            .stream()
            .map(
                partition ->
                    partition.channels().stream()
                        .map(ChannelMessageCounts::channel)
                        .filter(name -> !name.isEphemeral())
                        .toList())
            .toList();
    assertThat(channels).containsOnly(channels.get(0));
    channels.get(0).forEach(name -> assertThat(Set.copyOf(pauses(name))).as("paused").hasSize(1));
    return channels;
  }
}
