package io.herald.broker.channel;

/**
 * Decides how many dead letters to write at once. Each round costs several requests and an fsync,
 * so a backlog gets large rounds. A round reads all of its messages even if only some fit, so large
 * messages get small ones.
 */
final class DeadLetterRounds {
  static final int BYTES_MAX = 1 << 20; // may be exceeded by one message
  static final int MESSAGES_FIRST = 64;
  static final int MESSAGES_MAX = 1024;

  private int size = MESSAGES_FIRST;

  int size() {
    return size;
  }

  /** Records a round that has stored at least one dead letter. */
  void succeeded(int count, long bytes) {
    int wanted = count < size ? size : Math.min(MESSAGES_MAX, 2 * size);
    size = (int) Math.max(1, Math.min(wanted, (long) BYTES_MAX * count / bytes));
  }

  /** A topic or disk that is nearly full may still have room for a small round. */
  void failed() {
    size = Math.min(size, MESSAGES_FIRST);
  }
}
