package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.limit.Demand;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * Messages in the form of frames, ready to be appended.
 *
 * @param isForOverflow whether the publish limit has diverted them to the overflow partition
 */
public record FramedMessages(
    byte[] frames,
    int count,
    int bodyBytes,
    Deferrals deferrals,
    PublishMetadata metadata,
    boolean isForOverflow) {
  public FramedMessages(
      byte[] frames, int count, int bodyBytes, Deferrals deferrals, PublishMetadata metadata) {
    this(frames, count, bodyBytes, deferrals, metadata, false);
  }

  /** Converts message bodies to frames; {@code deferMillis} is their delay, or 0. */
  public static FramedMessages of(List<byte[]> bodies, long deferMillis, PublishMetadata metadata) {
    int bodyBytes = 0;
    for (byte[] body : bodies) {
      bodyBytes = Math.addExact(bodyBytes, body.length);
    }
    byte[] frames = new byte[Math.addExact(bodyBytes, MessageFrame.HEADER_BYTES * bodies.size())];
    int at = 0;
    for (byte[] body : bodies) {
      at = MessageFrame.layOut(frames, at, body, 0, body.length);
    }
    return new FramedMessages(
        frames, bodies.size(), bodyBytes, deferrals(bodies.size(), deferMillis), metadata);
  }

  private static Deferrals deferrals(int count, long deferMillis) {
    if (deferMillis == 0) {
      return Deferrals.NONE;
    }
    long[] indexes = new long[count];
    long[] delays = new long[count];
    Arrays.setAll(indexes, index -> index);
    Arrays.fill(delays, deferMillis);
    return new Deferrals(indexes, delays);
  }

  /** These messages with other delays, in milliseconds and by zero-based index. */
  public FramedMessages with(Deferrals delays) {
    return new FramedMessages(frames, count, bodyBytes, delays, metadata, isForOverflow);
  }

  public FramedMessages forOverflow() {
    return new FramedMessages(frames, count, bodyBytes, deferrals, metadata, true);
  }

  /**
   * Whether these messages belong in the topic's partition for low-priority messages. Priority
   * headers are ignored for dead letters and redriven messages, which have no publisher. Deferred
   * messages with a key stay in the key's partition, where a marker can cancel them.
   */
  public boolean isLowPriority(OpenTopic topic) {
    if (!metadata.marks().isEmpty()
        || (deferrals.size() > 0 && !metadata.headers().keys().isEmpty())) {
      return false;
    }
    return isForOverflow
        || (!metadata.publisher().isEmpty() && topic.isLowPriority(metadata.headers(), count));
  }

  /** What these messages would consume of their topic's publish limit. */
  public Demand demand() {
    return new Demand(metadata.publisherName(), count, bodyBytes, metadata.headers(), this::sizes);
  }

  private void sizes(IntConsumer ofBodies) {
    for (int at = 0; at < frames.length; at = MessageFrame.next(frames, at)) {
      ofBodies.accept(MessageFrame.next(frames, at) - at - MessageFrame.HEADER_BYTES);
    }
  }

  /** Creates an append for these messages; its reply carries the token. */
  public Append append(OpenTopic topic, long token, ActorRef<AppendReply> replyTo) {
    boolean hasKey = metadata.key().isPresent();
    AppendTarget target =
        PartitionChoice.target(topic.spec(), hasKey, hasKey && isLowPriority(topic));
    return new Append(
        token, frames, count, bodyBytes, deferrals, metadata, target, Forwarder.NONE, replyTo);
  }
}
