package io.herald.broker.request;

import io.herald.broker.request.Change.SettleMessages.Settled;
import io.herald.common.format.DataFormat;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Set;

/**
 * Reports over HTTP why in-flight messages have failed. The reply is {@link Settled}.
 *
 * <pre>
 *                    with a delay                         with {@link Settlement#NEVER}
 *   polling client   requeues the message                 dead-letters the message
 *   TCP consumer     attaches the reason to the delivery  dead-letters it; its FIN is ignored
 * </pre>
 *
 * <p>The reply waits until the dead letters are stored. A FIN that follows the reply therefore
 * cannot lose a message, even if it finishes a redelivery after a failover. Dead-lettering also
 * succeeds for a message that is already dead-lettered.
 *
 * @param ids at least one message ID, all from one partition
 * @param consumer the token that a polling client received with the messages, or {@link
 *     #TCP_CONSUMER}
 * @param timestampNanos the expected timestamp of the first message, which distinguishes it from
 *     messages with the same ID on other independent nodes; 0 = any
 * @param delayMillis the redelivery delay, or {@link Settlement#NEVER}
 * @param reason empty only with {@link Settlement#NEVER} or {@code isPostponed}
 * @param isDeadLetterDenied whether the caller may not publish to the default dead-letter topic
 * @param isPostponed whether the TCP consumer's next REQ is no failure, instead of the above
 */
public record FailMessages(
    ChannelName channel,
    List<Long> ids,
    long consumer,
    long timestampNanos,
    long delayMillis,
    String reason,
    boolean isDeadLetterDenied,
    boolean isPostponed)
    implements Change.OfMessages {
  /** A {@code consumer} value that means whichever TCP consumer has the message in flight. */
  public static final long TCP_CONSUMER = -1;

  public boolean isDead() {
    return delayMillis == Settlement.NEVER;
  }

  @Override
  public DataFormat format() {
    return isPostponed ? DataFormat.V10 : DataFormat.OLDEST_WRITTEN;
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    if (timestampNanos == 0) {
      partition.ask(this, replyTo);
      return;
    }
    long offset = MessageId.offset(ids.get(0));
    partition.when(
        partition.read(offset),
        replyTo,
        batch -> {
          if (batch.filter(found -> hasTimestamp(found, offset)).isPresent()) {
            partition.ask(this, replyTo);
          } else {
            replyTo.answer(new Settled(ids));
          }
        });
  }

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    access.fail(this, offsets -> replyTo.answer(settled(Set.copyOf(offsets))), replyTo::reject);
  }

  /**
   * Accepts either of the message's timestamps: the one that its publisher supplied, which
   * consumers see, or the broker's, which a peek shows.
   */
  private boolean hasTimestamp(MessageBatch batch, long offset) {
    int position = batch.position(offset);
    return batch.deliveredNanos(offset, position) == timestampNanos
        || MessageFrame.timestampNanos(batch.bytes(), position) == timestampNanos;
  }

  private Settled settled(Set<Long> offsets) {
    return new Settled(ids.stream().filter(id -> !offsets.contains(MessageId.offset(id))).toList());
  }
}
