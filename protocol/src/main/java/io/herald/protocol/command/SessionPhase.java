package io.herald.protocol.command;

/**
 * The state of a connection, which determines the valid commands (NSQ protocol, commands).
 *
 * <pre>
 * CONNECTED ──SUB──► SUBSCRIBED ──CLS──► CLOSING
 * </pre>
 */
public enum SessionPhase {
  /** Has not sent SUB yet. Producers remain in this state. */
  CONNECTED(0),
  /** Has one subscription. */
  SUBSCRIBED(3),
  /** Has sent CLS: receives no more messages, but may still FIN, REQ and TOUCH. */
  CLOSING(4);

  private final int statsCode;

  SessionPhase(int statsCode) {
    this.statsCode = statsCode;
  }

  /** The {@code state} value that nsqd shows in /stats. */
  public int statsCode() {
    return statsCode;
  }
}
