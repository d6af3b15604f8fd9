package io.herald.broker.seek;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.SeekResult;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Optional;

/**
 * Seeks a channel; returns {@link SeekResult}.
 *
 * @param partition the partition index, or {@link PartitionRequest#ALL}
 * @param destinations new position in each partition; partitions that are not listed reject the
 *     request
 */
public record SeekChannel(
    ChannelName channel, int partition, List<Destination> destinations, DiscardPolicy policy)
    implements PartitionRequest {
  @Override
  public boolean isChange() {
    return policy != DiscardPolicy.DRY_RUN;
  }

  /** Rejects the whole seek before any partition has moved, if it would miss a new one. */
  @Override
  public List<TopicEvent> events(TopicState topic) {
    if (partition == ALL && topic.spec().indexes().length != destinations.size()) {
      throw BrokerException.notStored("partitions were added during the seek; try again");
    }
    return List.of();
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    int index = access.id().index();
    Optional<Destination> to =
        destinations.stream().filter(each -> each.partition() == index).findFirst();
    if (to.isEmpty()) {
      replyTo.refuse(Reason.INVALID, "partition " + index + " was added in the meantime");
      return;
    }
    MoveChannel move = new MoveChannel(channel, to.get(), policy);
    if (policy == DiscardPolicy.DRY_RUN) {
      access.ask(move, replyTo);
    } else {
      access.seek(move, replyTo);
    }
  }
}
