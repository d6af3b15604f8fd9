package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.channel.Channel;
import io.herald.broker.connection.ConnectionMessage;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.topic.Topic;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.ShardHost;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/**
 * Every message to a remotely reachable actor must either be serializable or be listed here as
 * node-local. Private messages are exempt.
 */
class MessageSerializabilityTest {
  private static final List<Class<?>> FAMILIES =
      List.of(
          Channel.Command.class,
          ConnectionMessage.class,
          PartitionResult.class,
          PartitionEntity.Command.class,
          PartitionReply.class,
          TopicRequest.class,
          Topic.Command.class,
          Topic.Description.class,
          Topic.Notice.class,
          TopicGateway.Located.class,
          TopicPartition.Command.class,
          ShardHost.Envelope.class);

  /** Sent by an actor's parent, its children, or other actors that are always on the same node. */
  private static final Set<String> NODE_LOCAL =
      Set.of(
          "RemotePartition$Gone",
          "Channel$Ask",
          "Channel$Close",
          "Channel$CloseIfUnused",
          "Channel$Drain",
          "Channel$Drop",
          "Channel$Lost",
          "Channel$Move",
          "Channel$ReadableTo",
          "Channel$Subscribe",
          "Channel$TailAdvanced",
          "Channel$GetNeeded",
          "ConnectionMessage$Administered",
          "ConnectionMessage$Refused",
          "ConnectionMessage$AuthAnswered",
          "ConnectionMessage$Drain",
          "ConnectionMessage$OpenFailed",
          "ConnectionMessage$TopicExpanded",
          "ConnectionMessage$TopicOpened",
          "Channel$Configured",
          "ChannelCursor$Answered",
          "ChannelCursor$FlushTick",
          "TopicPartition$SegmentRecovered",
          "TopicPartition$SegmentUnreadable",
          "TopicPartition$SegmentWriteFailed",
          "TopicPartition$SegmentWritten",
          "TopicPartition$Resumed",
          "TopicPartition$Housekeeping",
          "Channel$Resumed",
          "Topic$Drain",
          "PartitionEntity$Leave",
          "Topic$Leave",
          "Topic$PartitionReady",
          "Topic$PartitionUnreadable",
          "Topic$Subscribe",
          "TopicPartition$ChannelDeserted",
          "TopicPartition$ChannelInUse",
          "TopicPartition$ChannelStopped",
          "TopicPartition$DiskLow",
          "TopicPartition$DiskChecked",
          "TopicPartition$Append", // sent in Appends
          "TopicPartition$Drain",
          "TopicPartition$HandOff",
          "TopicPartition$PausedInCursor",
          "TopicPartition$Read");

  @Test
  void everyMessageIsSerializableOrListedAsLocal() {
    Set<String> staying =
        RandomMessages.types(FAMILIES).stream()
            .filter(type -> !NodeMessage.class.isAssignableFrom(type))
            .map(type -> type.getName().substring(type.getPackageName().length() + 1))
            .collect(Collectors.toCollection(TreeSet::new));
    assertThat(staying).containsExactlyInAnyOrderElementsOf(NODE_LOCAL);
  }
}
