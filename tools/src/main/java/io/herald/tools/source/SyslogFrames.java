package io.herald.tools.source;

import java.util.function.Consumer;

/**
 * Splits a syslog stream into messages (RFC 6587 and 5425). These framings may be mixed:
 *
 * <pre>
 *   LENGTH SP MESSAGE     octet counting: begins with a digit
 *   MESSAGE LF            most others
 *   MESSAGE NUL           Python's SysLogHandler, and the C library
 * </pre>
 */
final class SyslogFrames {
  private static final int DIGITS_MAX = 9;

  private enum Phase {
    START,
    LENGTH,
    COUNTED,
    LINE
  }

  private final LineBuffer buffer;
  private final Consumer<byte[]> messages;
  private final byte[] digits = new byte[DIGITS_MAX];
  private Phase phase = Phase.START;
  private int digitCount;
  private int left;

  /** Messages that are too long are truncated or skipped by {@code buffer}. */
  SyslogFrames(LineBuffer buffer, Consumer<byte[]> messages) {
    this.buffer = buffer;
    this.messages = messages;
  }

  void add(byte[] bytes, int length) {
    int at = 0;
    while (at < length) {
      at =
          switch (phase) {
            case START -> start(bytes, at);
            case LENGTH -> length(bytes, at);
            case COUNTED -> counted(bytes, at, length);
            case LINE -> line(bytes, at, length);
          };
    }
  }

  /** Ends the input; a final line without a line feed also counts as a message. */
  void end() {
    if (phase == Phase.LENGTH) {
      buffer.add(digits, 0, digitCount);
    }
    take();
  }

  private int start(byte[] bytes, int at) {
    byte first = bytes[at];
    if (first == '\n' || first == '\r' || first == 0) {
      return at + 1; // some senders also append it to octet-counted messages
    }
    left = 0;
    digitCount = 0;
    phase = first >= '1' && first <= '9' ? Phase.LENGTH : Phase.LINE;
    return at;
  }

  private int length(byte[] bytes, int at) {
    byte next = bytes[at];
    if (next == ' ') {
      phase = Phase.COUNTED;
      return at + 1;
    }
    if (next < '0' || next > '9' || digitCount == DIGITS_MAX) {
      buffer.add(digits, 0, digitCount); // a line that begins with a number
      phase = Phase.LINE;
      return at;
    }
    digits[digitCount++] = next;
    left = left * 10 + next - '0';
    return at + 1;
  }

  private int counted(byte[] bytes, int at, int length) {
    int end = Math.min(length, at + left);
    buffer.add(bytes, at, end);
    left -= end - at;
    if (left == 0) {
      take();
    }
    return end;
  }

  private int line(byte[] bytes, int at, int length) {
    int end = at;
    while (end < length && bytes[end] != '\n' && bytes[end] != 0) {
      end++;
    }
    buffer.add(bytes, at, end);
    if (end == length) {
      return end;
    }
    take();
    return end + 1;
  }

  private void take() {
    byte[] message = buffer.take();
    if (message != null) {
      messages.accept(message);
    }
    phase = Phase.START;
  }
}
