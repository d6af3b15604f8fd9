package io.herald.broker.api;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.request.ChannelTask;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Settlement;
import io.herald.cluster.node.NodeMessage;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** The messages to and from the actor that delivers one partition to one channel. */
public final class ChannelProtocol {
  private ChannelProtocol() {}

  public interface Command {}

  /** Subscribes a connection. The connection gets a reply even if the channel has stopped. */
  public record Subscribe(int partition, Subscriber consumer) implements Command {}

  /**
   * Removes a closed connection and requeues its in-flight messages.
   *
   * @param isInterrupted whether its messages cannot have caused that, because Herald closed the
   *     connection or the client has not received them
   * @param hasResponded whether an HTTP consumer has got its messages, and may still settle them
   */
  public record Unsubscribe(long consumer, boolean isInterrupted, boolean hasResponded)
      implements Command, NodeMessage {
    public Unsubscribe(long consumer, boolean isInterrupted) {
      this(consumer, isInterrupted, false);
    }
  }

  /**
   * Forwards a consumer's FIN, REQ, TOUCH and RDY commands.
   *
   * @param writtenBytes message bytes written to the consumer's socket since its previous Settle
   */
  public record Settle(long consumer, Settlement settlement, long writtenBytes)
      implements Command, NodeMessage {}

  /** Announces a newly stored batch; {@code tail} is the log end offset after it. */
  public record TailAdvanced(MessageBatch batch, long tail) implements Command {}

  /**
   * Allows the channel to read up to {@code offset}. The log ends at {@code tail}.
   *
   * @param deferrals known deferred messages, including those beyond {@code offset}
   * @param uncounted the offsets that may have more of them, from before the partition started
   */
  public record ReadableTo(
      long offset, long tail, List<DeferredSpan> deferrals, OffsetRanges uncounted)
      implements Command {
    public ReadableTo(long offset, long tail, List<DeferredSpan> deferrals) {
      this(offset, tail, deferrals, OffsetRanges.EMPTY);
    }
  }

  public record Ask(ChannelTask task, ReplyTarget replyTo) implements Command {}

  /** Drops all messages below {@code upTo}, because the topic has reached its size limit. */
  public record Drop(long upTo) implements Command {}

  /** Gives the channel all offsets that operators have declared lost, so that it skips them. */
  public record Lost(OffsetRanges offsets) implements Command {}

  /**
   * Gives the channel all offsets that are known to be for other channels, so that it skips them.
   */
  public record Foreign(OffsetRanges offsets) implements Command {}

  /** Markers for these partition keys have been stored, and are in the channel's CanceledKeys. */
  public record KeysCanceled(List<String> partitionKeys) implements Command {}

  /** Requests the set of messages that the channel still needs. */
  public record GetNeeded(ActorRef<NeededMessages> replyTo) implements Command {}

  /**
   * Asks when the channel must next run even if no client uses it. The reply is in epoch
   * milliseconds: 0 if the channel must keep running, and Long.MAX_VALUE for never.
   */
  public record GetNextWork(ActorRef<Long> replyTo) implements Command {}

  /** See {@link Freeze.Writer#check}. */
  public record CheckFreeze(Consumer<Optional<String>> reply) implements Command {}

  /**
   * Gives the channel its current topic and channel settings.
   *
   * @param partitions the number of the topic's partitions, including any overflow partition
   */
  public record Configured(TopicSettings topic, ChannelSettings channel, int partitions)
      implements Command {}

  /**
   * Stops the channel so that it can move to another node. The channel first stores its progress
   * and tells its consumers to resubscribe.
   */
  public record Move(ActorRef<Done> replyTo) implements Command {}

  /**
   * Checks whether any actor messages were lost between this channel and a consumer on another
   * node.
   *
   * @param settlements number of {@link Settle} commands that the consumer has sent
   */
  public record Check(long consumer, long settlements, ActorRef<Checked> replyTo)
      implements Command, NodeMessage {}

  /**
   * The reply to {@link Check}. It arrives after everything that the channel sent to the consumer
   * earlier.
   *
   * @param told number of actor messages that the channel has sent to the consumer; if fewer have
   *     arrived, some were lost
   * @param isComplete whether the channel knows the consumer and has received all its settlements
   */
  public record Checked(long told, boolean isComplete) implements NodeMessage {}

  /** Disconnects the consumers and stops, because the channel is being deleted. */
  public enum Close implements Command {
    INSTANCE
  }

  /** Closes the channel if it has no consumer. */
  public enum CloseIfUnused implements Command {
    INSTANCE
  }
}
