package io.herald.broker.inspect;

import io.herald.broker.request.Asker;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAnswer;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Repeatable;
import io.herald.config.NodeClock;
import io.herald.protocol.message.MessageId;
import java.util.List;

/**
 * Asks for the state of a message in all channels; answered with a {@link MessageTrace}, or refused
 * with MESSAGE_NOT_FOUND.
 *
 * @param bodyBytesMax number of bytes to return of its body
 */
public record TraceMessage(long id, int bodyBytesMax) implements PartitionRequest, Repeatable {

  /**
   * A message and its state in each channel.
   *
   * @param channels its state in each channel, by name
   */
  public record MessageTrace(StoredMessage message, List<ChannelTrace> channels)
      implements PartitionAnswer {}

  @Override
  public int partition() {
    return MessageId.partition(id);
  }

  @Override
  public void handle(PartitionAccess partition, Asker asker) {
    long[] offset = {MessageId.offset(id)};
    new MessageReader(partition, offset, bodyBytesMax, Long.MAX_VALUE)
        .read(
            asker,
            read -> {
              if (read.messages().isEmpty()) {
                asker.refuse(StoredMessage.notFound(id, partition));
              } else {
                traceInChannels(partition, read.messages().get(0), asker);
              }
            });
  }

  private void traceInChannels(PartitionAccess partition, StoredMessage message, Asker asker) {
    long offset = MessageId.offset(id);
    partition.<ChannelTrace>visitAll(
        asker,
        (name, channel, seen) ->
            channel.timeline(
                offset,
                happened ->
                    seen.complete(
                        message.isFor(name)
                            ? new ChannelView(name, channel)
                                .trace(offset, message.dueMillis())
                                .publishedFor(message.dueMillis(), NodeClock.millis())
                                .with(happened)
                            : ChannelTrace.notFor(name))),
        traces -> asker.answer(new MessageTrace(message, traces)));
  }
}
