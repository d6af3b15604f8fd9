package io.herald.broker.inspect;

import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Retries or skips messages that block their keys. Returns {@link KeysUnblocked} once the change is
 * stored; fails if the specified message is not blocked.
 *
 * @param id the message, or {@link MessageId#NONE} for all blocked messages
 * @param isRetry whether to redeliver the messages; otherwise they are dead-lettered
 */
public record UnblockKeys(ChannelName channel, long id, boolean isRetry)
    implements ChannelRequest, Change {

  /** The number of keys that were unblocked in one partition. */
  public record KeysUnblocked(int count) implements PartitionResult {}

  @Override
  public List<TopicEvent> events(TopicState topic) {
    return TopicRequest.fence(topic, channel);
  }

  @Override
  public int partition() {
    return id == MessageId.NONE ? ALL : MessageId.partition(id);
  }

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    LedgerView view = access.ledger().view();
    long offset = MessageId.offset(id);
    if (id == MessageId.NONE) {
      long[] all = view.blocked(view.ordering().blockedKeys());
      unblock(access, Arrays.stream(all).boxed().toList(), replyTo);
    } else if (view.at(offset).place() == Place.BLOCKED) {
      unblock(access, List.of(offset), replyTo);
    } else {
      ChannelTrace.State state = new ChannelView(channel, access).trace(offset).state();
      replyTo.reject(
          Reason.MESSAGE_NOT_BLOCKED,
          "message %s is not blocked in channel %s; its state is %s"
              .formatted(MessageId.toString(id), channel, state.name().toLowerCase(Locale.ROOT)));
    }
  }

  private void unblock(ChannelAccess access, List<Long> offsets, ReplyTarget replyTo) {
    access.unblock(
        offsets, isRetry, () -> replyTo.answer(new KeysUnblocked(offsets.size())), replyTo::reject);
  }
}
