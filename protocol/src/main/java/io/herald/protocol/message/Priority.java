package io.herald.protocol.message;

import java.util.Locale;

/** The priority of a partition's messages, which also selects its size limit. */
public enum Priority {
  NORMAL,
  /** Delivered with a consumer's spare capacity and a small guaranteed share: the overflow. */
  LOW;

  /** The priority of a partition. It follows from the index, so that a message ID shows it. */
  public static Priority of(int partition) {
    return partition == MessageId.OVERFLOW_PARTITION ? LOW : NORMAL;
  }

  /** The name in the HTTP API and in the {@code priority} header. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
