package io.herald.multijvm.faults.history;

import io.herald.protocol.message.MessageId;

/** A message that a client has tried to publish. */
public final class Message {
  /** The ID in its body, which is unique within a history and rises with each publisher's sends. */
  public final long number;

  public final Send publish;

  /** The broker's ID: known from the acknowledgment, or else from its first delivery. */
  public volatile long id = MessageId.NONE;

  /** The size of its body; needed only on topics with a size limit. */
  public volatile int bytes;

  /** Whether the archive has lost what may have been its only copy. */
  public volatile boolean mayBeDestroyed;

  /** Whether a recovery may have lost it, along with its FINs and its deduplication key. */
  volatile boolean isDoubtful;

  Message(long number, Send publish) {
    this.number = number;
    this.publish = publish;
  }

  /** Its partition; -1 if unknown. */
  public int partition() {
    return id == MessageId.NONE ? -1 : MessageId.partition(id);
  }

  public long offset() {
    return MessageId.offset(id);
  }

  /** Whether it must have been stored before another message, if they share a partition. */
  boolean precedes(Message other) {
    boolean isSameSequence =
        publish == other.publish
            || (publish.sequence != 0 && publish.sequence == other.publish.sequence);
    return publish.isOk()
        && (isSameSequence ? number < other.number : publish.end() < other.publish.begin);
  }

  @Override
  public String toString() {
    return StampedMessage.text(number) + (publish.key.isEmpty() ? "" : " of " + publish.key);
  }

  /** Identity hash codes are all equal in the simulation's JVM. */
  @Override
  public int hashCode() {
    return Long.hashCode(number);
  }

  @Override
  public boolean equals(Object other) {
    return this == other;
  }
}
