package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import akka.stream.javadsl.Source;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.shard.Shards;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.config.TopicSettings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;

/** Opens topics for tests, with real or simulated partitions. */
public final class TopicFixtures {
  private TopicFixtures() {}

  /** Runs real topics, as a node with an empty embedded store does. */
  static ActorRef<TopicsProtocol.Command> embedded(PartitionWorld world) {
    return ledBy(SoleLeader.INSTANCE, world);
  }

  /** Runs real topics on an empty store. */
  static ActorRef<TopicsProtocol.Command> ledBy(Leadership leadership, PartitionWorld world) {
    world.kit.spawn(UndeliveredResponder.create());
    var shards = new Shards(world.kit.system(), world.shared, leadership, Optional::empty);
    shards.start(Source::empty, Source::empty).toCompletableFuture().join();
    ActorRef<TopicsProtocol.Command> topics =
        world.kit.spawn(Topics.create(world.shared, shards, 1, message -> {}));
    world.shared.directory().openedBy(topics);
    return topics;
  }

  /** Adds the topic to {@code directory}. */
  public static void open(
      TopicDirectory directory, TopicName name, ActorRef<PartitionProtocol.Command> partition) {
    open(directory, name, TopicSpec.of(1), new PartitionRef(0, partition, true));
  }

  /** Like the other overload, with the given available partitions. */
  public static void open(
      TopicDirectory directory, TopicName name, TopicSpec spec, PartitionRef... usable) {
    directory.add(openTopic(name, spec, List.of(usable)), () -> {});
  }

  /** A topic with the default settings. */
  public static OpenTopic openTopic(TopicName name, TopicSpec spec, List<PartitionRef> usable) {
    return new OpenTopic(name, spec, spec.isOrdered(), TopicSettings.DEFAULTS, usable);
  }
}
