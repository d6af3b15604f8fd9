package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.topic.TopicDirectory.OpenTopic;
import io.herald.broker.topic.TopicDirectory.PartitionRef;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.util.List;

/** Opens topics whose partitions are simulated by a test. */
public final class TopicFixtures {
  private TopicFixtures() {}

  /** Adds the topic to {@code directory}. */
  public static void open(
      TopicDirectory directory, TopicName name, ActorRef<TopicPartition.Command> partition) {
    open(directory, name, TopicSpec.of(1), new PartitionRef(0, partition, true));
  }

  /** Like the other overload, with the given available partitions. */
  public static void open(
      TopicDirectory directory, TopicName name, TopicSpec spec, PartitionRef... usable) {
    directory.add(new OpenTopic(name, spec, List.of(usable)));
  }
}
