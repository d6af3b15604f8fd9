package io.herald.protocol.command;

import io.herald.common.text.Printable;
import io.herald.protocol.command.ClientCommand.BodyPrefix;
import io.herald.protocol.command.ClientCommand.Publish.Kind;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** One command line, split at each single space; tokens are ranges of the input, not copies. */
final class CommandLine {

  /** The command names, in the order in which they are matched. */
  enum Word {
    FIN,
    PUB(Kind.PUB, BodyPrefix.NOTHING),
    MPUB(Kind.MPUB, BodyPrefix.NOTHING),
    DPUB(Kind.DPUB, BodyPrefix.NOTHING),
    RDY,
    REQ,
    TOUCH,
    NOP,
    PUB_EXT(Kind.PUB, BodyPrefix.HEADERS),
    MPUB_EXT(Kind.MPUB, BodyPrefix.HEADERS),
    DPUB_EXT(Kind.DPUB, BodyPrefix.HEADERS),
    PUB_TRACE(Kind.PUB, BodyPrefix.TRACE_ID),
    MPUB_TRACE(Kind.MPUB, BodyPrefix.TRACE_ID),
    IDENTIFY,
    AUTH,
    SUB,
    CLS,
    SUB_ORDERED,
    SUB_ADVANCED,
    INTERNAL_CREATE_TOPIC;

    private static final Word[] ALL = values();

    @SuppressWarnings("ImmutableEnumChecker") // never modified
    final byte[] bytes = name().getBytes(StandardCharsets.US_ASCII);

    final Kind kind; // null = does not publish
    final BodyPrefix prefix;

    Word() {
      this(null, BodyPrefix.NOTHING);
    }

    Word(Kind kind, BodyPrefix prefix) {
      this.kind = kind;
      this.prefix = prefix;
    }
  }

  /** The first token after the command and the topic. */
  static final int FIRST_OPTION = 2;

  /** Room for more tokens is released after each chunk, because it is not charged. */
  private static final int TOKENS_KEPT = 8;

  private int[] starts = new int[TOKENS_KEPT];
  private int[] ends = new int[TOKENS_KEPT];
  private byte[] array = new byte[0];
  private int count;

  /** Splits the line in {@code [from, to)}, which excludes the trailing LF or CRLF. */
  void split(byte[] source, int from, int to) {
    array = source;
    count = 0;
    int start = from;
    for (int at = from; at <= to; at++) {
      if (at == to || source[at] == ' ') {
        if (count == starts.length) {
          starts = Arrays.copyOf(starts, 2 * count);
          ends = Arrays.copyOf(ends, 2 * count);
        }
        starts[count] = start;
        ends[count] = at;
        count++;
        start = at + 1;
      }
    }
  }

  /** Releases the input, which may have been a large publish. */
  void forget() {
    array = InputBuffer.EMPTY;
    if (starts.length > TOKENS_KEPT) {
      starts = new int[TOKENS_KEPT];
      ends = new int[TOKENS_KEPT];
    }
  }

  /** The number of tokens, including the command's name. */
  int count() {
    return count;
  }

  int start(int token) {
    return starts[token];
  }

  int end(int token) {
    return ends[token];
  }

  int length(int token) {
    return ends[token] - starts[token];
  }

  Word word() throws ProtocolException {
    for (Word word : Word.ALL) {
      if (Arrays.equals(array, starts[0], ends[0], word.bytes, 0, word.bytes.length)) {
        return word;
      }
    }
    throw invalid("invalid command " + printable(text(0)));
  }

  void requireTokens(Word word, int countMin) throws ProtocolException {
    if (count < countMin) {
      throw invalid(word + " insufficient number of parameters");
    }
  }

  /** The topic that follows the command's name. */
  TopicName topic(Word word) throws ProtocolException {
    String name = text(1);
    if (!TopicName.isValid(name)) {
      throw new ProtocolException(
          ErrorCode.E_BAD_TOPIC, word + " topic name \"" + printable(name) + "\" is not valid");
    }
    return new TopicName(name);
  }

  String text(int token) {
    return new String(array, starts[token], length(token), StandardCharsets.UTF_8);
  }

  /** The partition number in a token. Like nsqd, ignores a token that is not a number. */
  int partition(int token) {
    return token < count && length(token) > 0
        ? (int) Math.min(number(token), Integer.MAX_VALUE)
        : ClientCommand.NO_PARTITION;
  }

  /**
   * Parses the token as an unsigned decimal number. An empty token is 0, as in nsqd. Values
   * saturate at {@code Long.MAX_VALUE}.
   *
   * @return −1 if the token contains anything but digits
   */
  long number(int token) {
    long value = 0;
    for (int at = starts[token]; at < ends[token]; at++) {
      int digit = array[at] - '0';
      if (digit < 0 || digit > 9) {
        return -1;
      }
      value = value > (Long.MAX_VALUE - digit) / 10 ? Long.MAX_VALUE : value * 10 + digit;
    }
    return value;
  }

  static ProtocolException invalid(String text) {
    return new ProtocolException(ErrorCode.E_INVALID, text);
  }

  /** Sanitizes client input for an error frame. */
  static String printable(String text) {
    return Printable.of(text, 80);
  }
}
