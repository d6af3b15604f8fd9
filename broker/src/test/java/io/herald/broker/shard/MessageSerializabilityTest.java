package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.TopicRequest;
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
          ChannelProtocol.Command.class,
          ConnectionMessage.class,
          PartitionResult.class,
          PartitionEntity.Command.class,
          PartitionReply.class,
          TopicRequest.class,
          TopicProtocol.Command.class,
          TopicProtocol.Description.class,
          TopicProtocol.Notice.class,
          TopicGateway.Located.class,
          PartitionProtocol.Command.class,
          ShardHost.Envelope.class);

  /** Sent by an actor's parent, its children, or other actors that are always on the same node. */
  private static final Set<String> NODE_LOCAL =
      Set.of(
          "RemotePartition$End",
          "TopicProtocol$Demand",
          "TopicProtocol$Release",
          "ChannelProtocol$Ask",
          "ChannelProtocol$CheckFreeze",
          "ChannelProtocol$Close",
          "ChannelProtocol$CloseIfUnused",
          "ChannelProtocol$Drop",
          "ChannelProtocol$Foreign",
          "ChannelProtocol$KeysCanceled",
          "ChannelProtocol$Lost",
          "ChannelProtocol$Move",
          "ChannelProtocol$ReadableTo",
          "ChannelProtocol$Subscribe",
          "ChannelProtocol$TailAdvanced",
          "ChannelProtocol$GetNeeded",
          "ChannelProtocol$GetNextWork",
          "PartitionProtocol$KeepAlive",
          "TopicLifecycle$Suspended",
          "TopicLifecycle$Listed",
          "TopicLifecycle$Loaded",
          "TopicLifecycle$Purged",
          "TopicLifecycle$Stored",
          "TopicLifecycle$Timer",
          "ConnectionMessage$Administered",
          "ConnectionMessage$CommandFailed",
          "ConnectionMessage$AuthAnswered",
          "ConnectionMessage$CallersReloaded",
          "ConnectionMessage$Drain",
          "ConnectionMessage$Terminate",
          "ConnectionMessage$OpenFailed",
          "ConnectionMessage$TopicExpanded",
          "ConnectionMessage$TopicOpened",
          "ChannelProtocol$Configured",
          "ChannelCursor$Answered",
          "ChannelCursor$FlushTick",
          "LogSegment$SegmentRecovered",
          "LogSegment$SegmentUnreadable",
          "LogSegment$SegmentWriteFailed",
          "LogSegment$SegmentWritten",
          "PartitionLog$Resumed",
          "TopicPartition$Housekeeping",
          "Channel$Resumed",
          "PartitionEntity$Leave",
          "TopicProtocol$Leave",
          "TopicProtocol$PartitionReady",
          "TopicProtocol$PartitionUnreadable",
          "TopicProtocol$Subscribe",
          "PartitionProtocol$ChannelDeserted",
          "PartitionProtocol$ChannelInUse",
          "PartitionProtocol$KeepDiscarded",
          "PartitionChannels$ChannelStopped",
          "DiskKeeper$DiskLow",
          "DiskKeeper$DiskChecked",
          "PartitionProtocol$Append", // sent in Appends
          "PartitionProtocol$Delete",
          "PartitionProtocol$HandOff",
          "PartitionProtocol$Read");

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
