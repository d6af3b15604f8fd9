package io.herald.broker.seek;

import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAccess.MoveChannel;
import io.herald.broker.request.PartitionOffset;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.SeekResult;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.OptionalLong;

/**
 * Seeks a channel; returns {@link SeekResult}.
 *
 * @param partition the partition index, or {@link PartitionRequest#ALL}
 * @param offsets new position in each partition; partitions that are not listed do nothing
 * @param dryRun whether to only report what would happen
 */
public record SeekChannel(
    ChannelName channel, int partition, List<PartitionOffset> offsets, boolean dryRun)
    implements PartitionRequest {
  @Override
  public boolean isChange() {
    return !dryRun;
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    int index = access.id().index();
    OptionalLong offset = PartitionOffset.of(index, offsets);
    if (offset.isEmpty()) {
      replyTo.refuse(Reason.INVALID, "partition " + index + " was added in the meantime");
      return;
    }
    MoveChannel move = new MoveChannel(channel, offset.getAsLong(), dryRun);
    if (dryRun) {
      access.ask(move, replyTo);
    } else {
      access.seek(move, replyTo);
    }
  }
}
