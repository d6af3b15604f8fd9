package io.herald.broker.inspect;

import io.herald.broker.request.Applied;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelTask;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;

/**
 * Cancels a deferred message in one channel, so that the channel never delivers it. Returns {@link
 * Applied} once the cancellation is stored; fails if the message does not exist or is not deferred.
 *
 * @param channel the channel to cancel it in; other channels still deliver it
 */
public record CancelMessage(long id, ChannelName channel) implements PartitionRequest, Change {
  @Override
  public int partition() {
    return MessageId.partition(id);
  }

  /** Reads the message first, because only the log has the due time of an unread message. */
  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    long offset = MessageId.offset(id);
    partition.when(
        partition.read(offset),
        replyTo,
        batch -> {
          if (batch.isEmpty()) {
            replyTo.reject(StoredMessage.notFound(id, partition));
          } else {
            boolean isForIt = batch.get().metadata().isFor(channel);
            long due = isForIt ? batch.get().deferrals().dueMillisOf(offset) : 0;
            partition.ask(new Task(this, due), replyTo);
          }
        });
  }

  /** Runs in the channel's actor. {@code dueMillis} is the message's due time in the log, or 0. */
  private record Task(CancelMessage request, long dueMillis) implements ChannelTask {
    @Override
    public ChannelName channel() {
      return request.channel;
    }

    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      long offset = MessageId.offset(request.id);
      ChannelTrace before = new ChannelView(channel(), access).trace(offset, dueMillis);
      access.cancel(
          offset,
          dueMillis,
          isCancelled -> {
            if (isCancelled) {
              replyTo.answer(Applied.INSTANCE);
            } else {
              replyTo.reject(
                  Reason.MESSAGE_NOT_DEFERRED,
                  "message %s is %s in channel %s"
                      .formatted(MessageId.toString(request.id), before.word(), channel()));
            }
          },
          replyTo::reject);
    }
  }
}
