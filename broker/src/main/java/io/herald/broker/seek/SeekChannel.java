package io.herald.broker.seek;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.List;

/** Moves a channel to the destination in each partition; returns {@link SeekResult}. */
public record SeekChannel(
    ChannelName channel, int partition, List<Destination> destinations, DiscardPolicy policy)
    implements PartitionRequest {
  @Override
  public boolean isChange() {
    return policy != DiscardPolicy.DRY_RUN;
  }

  SeekChannel asDryRun() {
    return new SeekChannel(channel, partition, destinations, DiscardPolicy.DRY_RUN);
  }

  /** Rejects the seek if the topic has gained a partition since the offsets were looked up. */
  @Override
  public List<TopicEvent> events(TopicState topic) {
    if (partition == ALL && topic.spec().indexes().length != destinations.size()) {
      throw BrokerException.notStored("partitions were added during the seek; try again");
    }
    return isChange() ? TopicRequest.fence(topic, channel) : List.of();
  }

  @Override
  public int[] partitionsIn(TopicSpec topic) {
    return destinations.stream().mapToInt(Destination::partition).toArray();
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    Destination to = Destination.in(destinations, access.id().index());
    MoveChannel move = new MoveChannel(channel, to, policy);
    if (policy == DiscardPolicy.DRY_RUN) {
      access.ask(move, replyTo);
    } else {
      access.seek(move, replyTo);
    }
  }
}
