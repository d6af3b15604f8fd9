package io.herald.multijvm.faults.history;

import java.util.List;
import java.util.stream.LongStream;

/**
 * One publish, with all of its retries: messages {@code firstId} to {@code firstId + count - 1}.
 */
public final class Send extends Call {
  final TopicHistory topic;

  /** The earliest delivery time; 0 for immediate delivery. */
  public final long dueAt;

  /** The key of its messages for every kind of ordering; empty if they have none. */
  public final String key;

  public final List<Message> messages;

  /** Identifies its connection, or its publisher if that waits for each OK; 0 if neither. */
  volatile long sequence;

  /** The only channel that may receive its messages; empty for all channels. */
  public volatile String audience = "";

  Send(TopicHistory topic, long firstId, int count, long dueAt, String key) {
    super(topic.history, topic.history.now());
    this.topic = topic;
    this.dueAt = dueAt;
    this.key = key;
    this.messages =
        LongStream.range(firstId, firstId + count)
            .mapToObj(number -> new Message(number, this))
            .toList();
  }

  /** Declares that it is sent behind the earlier publishes of a {@link History#newSequence}. */
  public void follow(long sequence) {
    this.sequence = sequence;
  }

  public long firstId() {
    return messages.get(0).number;
  }

  /** The first ID after its messages. */
  public long endId() {
    return firstId() + count();
  }

  public int count() {
    return messages.size();
  }

  public long delayMillis() {
    return Math.max(0, dueAt - begin);
  }

  @Override
  public String toString() {
    String ids = StampedMessage.text(firstId()) + (count() > 1 ? "+" + (count() - 1) : "");
    return outcome() + " " + ids + " to " + topic + " at " + begin;
  }
}
