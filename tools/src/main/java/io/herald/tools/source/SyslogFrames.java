package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Splits a syslog stream into messages (RFC 6587 and 5425). These framings may be mixed:
 *
 * <pre>
 *   LENGTH SP MESSAGE     octet counting, if MESSAGE begins with a priority such as &lt;14&gt;
 *   MESSAGE LF            most others
 *   MESSAGE NUL           Python's SysLogHandler, and the C library
 * </pre>
 */
final class SyslogFrames {
  /** Text such as "503 Service Unavailable" begins with a number too. */
  private static final Pattern COUNTED = Pattern.compile("([1-9]\\d{0,8}) (<\\d{1,3}>)");

  private enum Phase {
    START,
    HEAD,
    COUNTED,
    LINE
  }

  private final LineBuffer buffer;
  private final Consumer<byte[]> messages;
  private final StringBuilder head = new StringBuilder(); // until the framing is known
  private final Matcher counted = COUNTED.matcher(head);
  private Phase phase = Phase.START;
  private int left;

  /** {@code messages} receives null for a message that is too long for {@code buffer}. */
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
            case HEAD -> head(bytes, at);
            case COUNTED -> counted(bytes, at, length);
            case LINE -> line(bytes, at, length);
          };
    }
  }

  /** Whether the input is within a message of known length, which must not end here. */
  boolean isIncomplete() {
    return phase == Phase.COUNTED;
  }

  /** Ends the input; what has arrived of the last message is passed on. */
  void end() {
    addHead(0);
    take();
  }

  private int start(byte[] bytes, int at) {
    byte first = bytes[at];
    if (first == '\n' || first == '\r' || first == 0) {
      return at + 1; // some senders also append it to octet-counted messages
    }
    phase = first >= '1' && first <= '9' ? Phase.HEAD : Phase.LINE;
    return at;
  }

  private int head(byte[] bytes, int at) {
    head.append((char) bytes[at]);
    if (counted.reset().lookingAt()) {
      left = Integer.parseInt(counted.group(1)) - counted.group(2).length();
      phase = left < 0 ? Phase.LINE : Phase.COUNTED;
      addHead(left < 0 ? 0 : counted.start(2));
      return left == 0 ? counted(bytes, at + 1, at + 1) : at + 1;
    } else if (counted.hitEnd()) {
      return at + 1;
    }
    head.setLength(head.length() - 1); // this byte may end the line
    addHead(0);
    phase = Phase.LINE;
    return at;
  }

  private void addHead(int from) {
    buffer.add(head.toString().getBytes(US_ASCII), from, head.length());
    head.setLength(0);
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
    if (!buffer.isEmpty()) {
      messages.accept(buffer.take());
    }
    phase = Phase.START;
  }
}
