package io.herald.broker.inspect;

import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageId;
import java.util.List;

/**
 * Queries the state of a message in all channels; returns a {@link MessageTrace}, or fails with
 * MESSAGE_NOT_FOUND.
 *
 * @param bodyBytesMax number of bytes to return of its body
 */
public record TraceMessage(long id, int bodyBytesMax) implements PartitionRequest, Retryable {

  /** A message and its state in each channel, sorted by channel name. */
  public record MessageTrace(StoredMessage message, List<ChannelTrace> channels)
      implements PartitionResult {}

  @Override
  public int partition() {
    return MessageId.partition(id);
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    long[] offset = {MessageId.offset(id)};
    var reader = new MessageReader(partition, offset, bodyBytesMax, Long.MAX_VALUE);
    reader.read(
        replyTo,
        read -> {
          if (read.messages().isEmpty()) {
            replyTo.reject(StoredMessage.notFound(id, partition));
          } else {
            traceInChannels(partition, read.messages().get(0), reader.bornMillis(id), replyTo);
          }
        });
  }

  private void traceInChannels(
      PartitionAccess partition, StoredMessage message, long bornMillis, ReplyTarget replyTo) {
    long offset = MessageId.offset(id);
    partition.<ChannelTrace>visitAll(
        replyTo,
        (name, channel, seen) ->
            channel.timeline(
                offset,
                happened ->
                    seen.complete(
                        message.isFor(name)
                            ? new ChannelView(name, channel)
                                .trace(offset, message.dueMillis())
                                .completedBy(message, NodeClock.millis())
                                .checkedAgainst(channel.ledger().reminders().markers(), message)
                                .withheldIfOld(bornMillis, channel.ledger().order().withholdsTo())
                                .with(happened)
                            : ChannelTrace.notFor(name))),
        traces -> replyTo.answer(new MessageTrace(message, traces)));
  }
}
