package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.NotUsed;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.stream.javadsl.Source;
import io.herald.broker.request.Applied;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.ReplyCollector;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TopicLoaderTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final int TOPICS = 3 * TopicLoader.STARTING_MAX;

  /** A starting topic, and the actor to notify when it has started. */
  private record Beginning(TopicName topic, ActorRef<PartitionReply> replyTo) {
    void hasBegun() {
      replyTo.tell(new PartitionReply.Expected(List.of(0), false));
      replyTo.tell(new PartitionReply.Answered(0, Applied.INSTANCE));
    }

    void isGone() {
      BrokerException gone = new BrokerException(Reason.TOPIC_NOT_FOUND, "no such topic");
      replyTo.tell(new PartitionReply.Rejected(PartitionReply.TOPIC, gone));
    }
  }

  private volatile List<TopicOrPartition> due = List.of();
  private volatile List<String> reserved = List.of();
  private final ActorTestKit kit = ActorTestKit.create();
  private final CompletableFuture<Done> loaded = new CompletableFuture<>();

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private static Source<String, NotUsed> stored() {
    List<String> ids =
        IntStream.range(0, TOPICS)
            .boxed()
            .flatMap(
                n ->
                    List.of("topic|t" + n, "manifest|t" + n + "|1|0", "cursor|t" + n + "|1|0|c|0")
                        .stream())
            .toList();
    return Source.from(ids);
  }

  private ActorRef<TopicLoader.Command> loader(
      ToIntFunction<TopicOrPartition> shardOf, TestProbe<Beginning> probe) {
    return kit.spawn(
        TopicLoader.create(
            TopicLoaderTest::stored,
            shardOf,
            (loader, topic, replyTo) ->
                probe
                    .ref()
                    .tell(
                        new Beginning(
                            topic,
                            loader.spawnAnonymous(ReplyCollector.create(false, TIMEOUT, replyTo)))),
            new Idle(),
            loaded,
            isLoading -> {}));
  }

  @Test
  void aPartitionOfAnElectedShardStartsEvenIfItsTopicIsInAnotherShard() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    var partition = new TopicOrPartition("t7", 0);
    loader(key -> key.equals(partition) ? 1 : 0, probe).tell(new TopicLoader.Leads(1, true));
    assertThat(probe.receiveMessage(TIMEOUT).topic().value()).isEqualTo("t7");
    probe.expectNoMessage();
  }

  @Test
  void topicsOfAnUnavailableShardDoNotStarveThoseOfThisNode() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    String last = "t" + (TOPICS - 1);
    loader(key -> key.isTopic() && !key.topic().equals(last) ? 1 : 0, probe)
        .tell(new TopicLoader.Leads(0, true));
    assertThat(probe.receiveMessage(TIMEOUT).topic().value()).isEqualTo(last);
  }

  @Test
  void concurrentStartsAreLimitedAndAllTopicsEventuallyStart() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    loader(key -> 0, probe).tell(new TopicLoader.Leads(0, true));
    List<Beginning> slow = probe.receiveSeveralMessages(TopicLoader.STARTING_MAX, TIMEOUT);
    slow.get(0).isGone();
    Beginning successor = probe.receiveMessage(TIMEOUT);
    probe.expectNoMessage();
    assertThat(loaded).isNotDone();
    Set<TopicName> begun = new HashSet<>(Set.of(successor.topic()));
    slow.forEach(each -> begun.add(each.topic()));
    slow.forEach(Beginning::hasBegun);
    successor.hasBegun();
    while (begun.size() < TOPICS) {
      Beginning next = probe.receiveMessage(TIMEOUT);
      assertThat(begun.add(next.topic())).as("%s begins once", next.topic()).isTrue();
      next.hasBegun();
    }
    assertThat(loaded).succeedsWithin(TIMEOUT);
  }

  @Test
  void anElectionStartsOnlyItsOwnShardAndOtherTopicsStartWhenTheyAreDue() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    var loader = loader(key -> Integer.parseInt(key.topic().substring(1)), probe);
    for (int shard : List.of(1, 2)) {
      loader.tell(new TopicLoader.Leads(shard, true));
      Beginning next = probe.receiveMessage(TIMEOUT);
      assertThat(next.topic().value()).isEqualTo("t" + shard);
      next.hasBegun();
    }
    due = List.of(new TopicOrPartition("t3", 0), new TopicOrPartition("t1", 0));
    assertThat(probe.receiveMessage(TIMEOUT).topic().value()).isEqualTo("t1");
  }

  @Test
  void theTopicsOfAllLedShardsKeepTheirMemoryUntilTheyAreLoaded() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    var loader = loader(key -> Integer.parseInt(key.topic().substring(1)), probe);
    loader.tell(new TopicLoader.Leads(1, true));
    Beginning first = probe.receiveMessage(TIMEOUT);
    loader.tell(new TopicLoader.Leads(2, true));
    Beginning second = probe.receiveMessage(TIMEOUT);
    assertThat(reserved).hasSize(6).contains("cursor|t1|1|0|c|0", "manifest|t2|1|0");
    first.hasBegun();
    second.hasBegun();
    assertThat(loaded).succeedsWithin(TIMEOUT);
    assertThat(reserved).isEmpty();
  }

  @Test
  void aTopicThatFailsToStartIsRetriedAndDoesNotCountAsLoading() {
    TestProbe<Beginning> probe = kit.createTestProbe();
    loader(key -> key.topic().equals("t7") ? 1 : 0, probe).tell(new TopicLoader.Leads(1, true));
    probe
        .receiveMessage(TIMEOUT)
        .replyTo()
        .tell(
            new PartitionReply.Rejected(
                PartitionReply.TOPIC, BrokerException.notStored("not now")));
    assertThat(loaded).succeedsWithin(TIMEOUT);
    assertThat(probe.receiveMessage(TIMEOUT).topic().value()).isEqualTo("t7");
  }

  private final class Idle implements TopicLoader.Activity {
    @Override
    public Duration found(List<TopicName> topics, List<String> logs) {
      reserved = logs;
      return Duration.ofMillis(1);
    }

    @Override
    public void loaded() {
      reserved = List.of();
    }

    @Override
    public List<TopicOrPartition> due() {
      return due;
    }

    @Override
    public boolean shouldYield() {
      return false;
    }

    @Override
    public CompletionStage<?> started(TopicName topic, boolean isDue) {
      return CompletableFuture.completedFuture(topic);
    }
  }
}
