package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.AskPattern;
import akka.pattern.StatusReply;
import akka.stream.Materializer;
import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.partition.FaultyArchive;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.redrive.DeadLetterFilter;
import io.herald.broker.redrive.DeadLetterScan;
import io.herald.broker.redrive.FinishDeadLetters;
import io.herald.broker.redrive.Redrive;
import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.ArchiveStats;
import io.herald.config.Settings;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Intervenes between the steps of a redrive, with real topics and a real store. */
class InterruptedRedriveTest {
  private static final TopicName TOPIC = new TopicName("t");
  private static final TopicName DEAD = new TopicName("t.c.dead");
  private static final ChannelName CHANNEL = new ChannelName("c");
  private static final ChannelName REDRIVE = new ChannelName("redrive");

  @TempDir private Path bucket;
  private final Cancellation cancellation = new Cancellation();
  private PartitionWorld world;
  private ActorRef<TopicsProtocol.Command> topics;

  @BeforeEach
  void start(@TempDir Path directory) {
    world =
        PartitionWorld.embedded(directory, "unused", new Limits(4_000, 1, Duration.ofDays(1), 0));
    var system = world.kit.system();
    var archive =
        Optional.of(FaultyArchive.open(system, Settings.ofFlags("--archive=" + bucket).archive()));
    world.archiveIn(
        new NodeArchive(
            archive.orElseThrow(),
            () -> 1,
            Materializer.matFromSystem(system),
            new ArchiveStats()));
    topics = TopicFixtures.embedded(world);
    create(TOPIC, CHANNEL);
    create(DEAD, REDRIVE);
  }

  @AfterEach
  void stop() {
    world.close();
  }

  @Test
  void aRetryWithAnotherFilterStoresOnlyTheRest() {
    addDeadLetters(12);
    var interrupted =
        redrive("m1", 100, () -> CompletableFuture.failedFuture(new IllegalStateException()));
    assertThat(interrupted).failsWithin(TIMEOUT);
    assertThat(depth(TOPIC, CHANNEL)).as("m1, m10 and m11").isEqualTo(3);

    assertThat(redrive("m", 4, this::proceed).join().redriven()).isEqualTo(4);
    assertThat(redrive("m", 100, this::proceed).join().redriven()).isEqualTo(5);
    assertThat(depth(TOPIC, CHANNEL)).isEqualTo(12);
    assertThat(depth(DEAD, REDRIVE)).isZero();
  }

  @Test
  void aCanceledRedriveCompletesItsRoundAndStops() {
    addDeadLetters(300);
    assertThat(redrive("m", 1000, () -> proceed().thenRun(cancellation::cancel)))
        .failsWithin(TIMEOUT);
    assertThat(depth(TOPIC, CHANNEL)).isEqualTo(250);
    assertThat(depth(DEAD, REDRIVE)).isEqualTo(50);
    assertThat(redrive("matches nothing", 1000, this::proceed)).failsWithin(TIMEOUT);
  }

  @Test
  void theRemainingDeadLettersAreKeptIfTheirChannelIsDeleted() {
    addDeadLetters(300);
    var delete = new Reconfiguration.DeleteChannel(CHANNEL);
    assertThat(redrive("m", 1000, () -> ask(TOPIC, delete))).failsWithin(TIMEOUT);
    assertThat(depth(DEAD, REDRIVE)).as("all but the first round").isEqualTo(50);
  }

  @Test
  void unreadableDeadLettersDelayTheOthersOnlyInAnOrderedChannel() throws Exception {
    ask(
            DEAD,
            new Reconfiguration.ConfigChange(Optional.empty(), Map.of("local-retention-age", "0")))
        .join();
    addDeadLetters(300);
    addDeadLetters(2);
    addDeadLetters(1); // takes the place of the first ones in the cache
    Await.until(
        "the first segment is evicted",
        TIMEOUT,
        () -> world.storedLogs().stream().filter(id -> id.startsWith("segment|" + DEAD)).count(),
        count -> count == 1);
    try (Stream<Path> files = Files.walk(bucket)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (file.toString().contains("topic=" + DEAD)) {
          Files.delete(file);
        }
      }
    }

    orderBy("key");
    assertThat(redrive("m", 1000, this::proceed))
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("redriven 0 of");
    assertThat(depth(TOPIC, CHANNEL)).isZero();

    orderBy("");
    assertThat(redrive("m", 1, this::proceed).join().redriven()).isEqualTo(1);
    assertThat(redrive("m", 1000, this::proceed))
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("redriven 2 of");
    assertThat(depth(TOPIC, CHANNEL)).isEqualTo(3);
    assertThat(depth(DEAD, REDRIVE)).isEqualTo(300);
  }

  @Test
  void aRecreatedChannelRedrivesItsDeadLettersAgain() {
    addDeadLetters(3);
    assertThat(redrive("m", 100, this::proceed).join().redriven()).isEqualTo(3);
    var found = ask(DEAD, new FindPosition(SeekTarget.BEGINNING, 0)).join();
    var first = new PartitionOffset(0, found.as(FindPosition.Position.class).get(0).offset());
    for (int n = 0; n < 2; n++) {
      ask(DEAD, new Reconfiguration.DeleteChannel(REDRIVE)).join();
      ask(DEAD, new Reconfiguration.CreateChannel(REDRIVE, List.of(first))).join();
      assertThat(redrive("m", 100, this::proceed).join().redriven()).isEqualTo(3);
    }
  }

  private void orderBy(String value) {
    ask(TOPIC, new Reconfiguration.ConfigChange(Optional.of(CHANNEL), Map.of("order-by", value)))
        .join();
  }

  private CompletableFuture<?> proceed() {
    return CompletableFuture.completedFuture(null);
  }

  /** Runs {@code beforeFinishing} whenever messages are stored, but their dead letters remain. */
  private CompletableFuture<RedriveOutcome> redrive(
      String contains, int limit, Supplier<CompletableFuture<?>> beforeFinishing) {
    Broker broker =
        (Broker)
            Proxy.newProxyInstance(
                Broker.class.getClassLoader(),
                new Class<?>[] {Broker.class},
                (proxy, method, given) -> {
                  TopicName topic = (TopicName) given[0];
                  if (given[1] instanceof TopicRequest request) {
                    return (request instanceof FinishDeadLetters
                            ? beforeFinishing.get()
                            : proceed())
                        .thenCompose(done -> ask(topic, request));
                  }
                  List<byte[]> bodies =
                      ((List<?>) given[2]).stream().map(byte[].class::cast).toList();
                  return publish(topic, bodies, (PublishMetadata) given[3]);
                });
    var filter =
        new DeadLetterFilter(Set.of(), Set.of(), MessageFilter.containing(contains).matcher());
    return new Redrive(broker, TOPIC, CHANNEL, limit, false)
        .run(new DeadLetterScan(broker, Runnable::run, TOPIC, CHANNEL, filter), cancellation)
        .toCompletableFuture();
  }

  private void addDeadLetters(int count) {
    List<byte[]> letters =
        IntStream.range(0, count)
            .mapToObj(
                n ->
                    DeadLetter.of(
                            "t",
                            "c",
                            n,
                            1,
                            1,
                            "bad",
                            Instant.EPOCH,
                            ("m" + n).getBytes(UTF_8),
                            false)
                        .toJson())
            .toList();
    publish(DEAD, letters, PublishMetadata.UNKNOWN).join();
  }

  private void create(TopicName topic, ChannelName channel) {
    this.<Done>send(to -> new TopicsProtocol.CreateTopic(topic, TopicSpec.of(1), to)).join();
    ask(topic, new Reconfiguration.CreateChannel(channel, List.of())).join();
  }

  private long depth(TopicName topic, ChannelName channel) {
    return ask(topic, PeekChannel.all(channel, PeekState.READY, 0, 0, Map.of()))
        .join()
        .as(ChannelPeek.class)
        .get(0)
        .total();
  }

  private CompletableFuture<Published> publish(
      TopicName topic, List<byte[]> bodies, PublishMetadata metadata) {
    return send(
        to ->
            new TopicsProtocol.Publish(
                topic, "", 0, FramedMessages.of(bodies, 0, metadata), Cancellation.NONE, to));
  }

  private CompletableFuture<PartitionResults> ask(TopicName topic, TopicRequest request) {
    return send(to -> new TopicsProtocol.Ask(topic, request, to));
  }

  private <T> CompletableFuture<T> send(
      Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    return AskPattern.askWithStatus(topics, command::apply, TIMEOUT, world.kit.scheduler())
        .toCompletableFuture();
  }
}
