package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A topic whose log in the embedded store has a corrupt record. */
class DamagedTopicTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void aChannelSurvivesTheLossOfItsCreation(int laterChanges) throws IOException {
    var channel = new ChannelName("billing");
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      ActorRef<TopicsProtocol.Command> topics = open(world);
      apply(world, topics, new CreateChannel(channel, List.of()));
      for (int n = 0; n < laterChanges; n++) {
        apply(world, topics, new PauseTopic(false));
      }
    }
    corrupt(channel.value());
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      apply(world, open(world), new PauseTopic(false));
      assertThat(world.shared.stats().topic(world.id.topic()).channels()).containsKey(channel);
    }
  }

  private static ActorRef<TopicsProtocol.Command> open(PartitionWorld world) {
    ActorRef<TopicsProtocol.Command> topics = TopicFixtures.embedded(world);
    TestProbe<StatusReply<Done>> caller = world.kit.createTestProbe();
    topics.tell(new TopicsProtocol.CreateTopic(world.id.topic(), TopicSpec.of(2), caller.ref()));
    assertThat(caller.receiveMessage(TIMEOUT)).matches(StatusReply::isSuccess);
    return topics;
  }

  private static void apply(
      PartitionWorld world, ActorRef<TopicsProtocol.Command> topics, TopicRequest request) {
    TestProbe<StatusReply<PartitionResults>> caller = world.kit.createTestProbe();
    topics.tell(new TopicsProtocol.Ask(world.id.topic(), request, caller.ref()));
    assertThat(caller.receiveMessage(TIMEOUT)).matches(StatusReply::isSuccess);
  }

  private void corrupt(String text) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      Path log =
          files
              .filter(file -> file.toString().matches(".*/journal/topic.*\\.log"))
              .findAny()
              .orElseThrow();
      byte[] bytes = Files.readAllBytes(log);
      bytes[new String(bytes, ISO_8859_1).indexOf(text)] ^= 1;
      Files.write(log, bytes);
    }
  }
}
