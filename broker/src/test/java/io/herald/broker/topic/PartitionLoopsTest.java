package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.request.Applied;
import io.herald.broker.request.PartitionRequest;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.config.Endpoint;
import io.herald.config.SocketApi;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real topics on three event loops. */
class PartitionLoopsTest {
  private static final int LOOPS = 3;

  private final EventLoops loops = new EventLoops(LOOPS, SocketApi.NIO);
  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    world =
        PartitionWorld.embedded(
            directory, "unused", PartitionWorld.Limits.WIDE, loops.dispatchersConfig());
  }

  @AfterEach
  void stop() {
    world.close();
    assertThat(loops.shutDown()).succeedsWithin(TIMEOUT);
  }

  @Test
  void thePartitionsOfAnEmbeddedTopicUseAllLoops() {
    List<Thread> threads = threadsOfNewTopic(TopicFixtures.embedded(world), LOOPS);
    assertThat(threads).hasSize(LOOPS).doesNotHaveDuplicates();
  }

  @Test
  void thePartitionsOfOneLeaderUseAllLoops() {
    List<Thread> threads = threadsOfNewTopic(TopicFixtures.ledBy(new OneShardPerLoop(), world), 7);
    assertThat(List.of(threads.get(0), threads.get(3), threads.get(6))).doesNotHaveDuplicates();
  }

  @Test
  void theTopicsOfOneShardUseAllLoops() {
    assertThat(
            IntStream.range(0, 100)
                .mapToObj(number -> new TopicName("topic" + number))
                .filter(topic -> TopicOrPartition.of(topic).shardHash() % LOOPS == 0)
                .map(world.shared::propsOf)
                .distinct())
        .hasSize(LOOPS);
  }

  /** By partition. */
  private List<Thread> threadsOfNewTopic(ActorRef<TopicsProtocol.Command> topics, int partitions) {
    var name = new TopicName("orders");
    topics.tell(new TopicsProtocol.CreateTopic(name, TopicSpec.of(partitions), world.admin.ref()));
    world.expectDone();
    Map<Integer, Thread> threads = new ConcurrentSkipListMap<>();
    PartitionRequest request =
        (partition, replyTo) -> {
          threads.put(partition.id().index(), Thread.currentThread());
          replyTo.answer(Applied.INSTANCE);
        };
    Await.until(
        "all partitions run",
        () -> {
          topics.tell(new TopicsProtocol.Ask(name, request, world.kit.system().ignoreRef()));
          return threads.size() == partitions;
        });
    return List.copyOf(threads.values());
  }

  /** Reports a different leader for each shard, but runs them all here. */
  private static final class OneShardPerLoop implements Leadership {
    @Override
    public int shards() {
      return LOOPS;
    }

    @Override
    public int shardOf(TopicOrPartition key) {
      return Math.floorMod(key.shardHash(), LOOPS);
    }

    @Override
    public Optional<Leader> leader(int shard) {
      return Optional.of(new Leader(new Endpoint("node" + shard, 1), 0));
    }

    @Override
    public void listen(Listener listener) {
      IntStream.range(0, LOOPS).forEach(shard -> listener.elected(shard, SoleLeader.INSTANCE));
    }

    @Override
    public CompletionStage<Done> transfer(int shard, Endpoint to) {
      return leave();
    }

    @Override
    public CompletionStage<Done> leave() {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
  }
}
