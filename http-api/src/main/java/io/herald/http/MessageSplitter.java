package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.http.response.HttpError;
import io.herald.http.route.BodyBuffer;
import io.herald.protocol.message.EventMessage;
import io.herald.protocol.message.Headers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Splits the body of an /mpub request into messages, however it is fragmented. */
abstract class MessageSplitter {
  /** How many skipped messages are identified, which bounds the response header. */
  private static final int POSITIONS_MAX = 100;

  final BodyBuffer messages;
  final int messageBytesMax;

  /** Whether an oversized message is skipped, instead of failing the whole body. */
  final boolean skipsOversized;

  /** The positions of the first skipped lines or messages, from 1. Empty lines count. */
  final List<Long> skippedPositions = new ArrayList<>();

  long skippedCount;
  long skippedBytes;
  long position; // of the latest line or message

  /** The size of the headers and keys that the messages have in addition to the request's. */
  long headerBytes;

  private boolean overlong;

  private MessageSplitter(BodyBuffer messages, int messageBytesMax, boolean skipsOversized) {
    this.messages = messages;
    this.messageBytesMax = messageBytesMax;
    this.skipsOversized = skipsOversized;
  }

  final void countSkipped() {
    if (skippedCount++ < POSITIONS_MAX) {
      skippedPositions.add(position);
    }
  }

  /** Like nsqd, reads an oversized message to its end before rejecting it, but does not keep it. */
  final void grow(byte[] bytes, int from, int to) {
    overlong = overlong || to - from > messageBytesMax - messages.openBytes();
    if (!overlong) {
      messages.append(bytes, from, to - from);
    } else if (skipsOversized) {
      skippedBytes += (long) messages.openBytes() + to - from;
      messages.discardOpen();
    }
  }

  /** Ends the message that has grown, and returns false if it is empty or skipped. */
  final boolean endGrowth() {
    position++;
    if (overlong && !skipsOversized) {
      throw new HttpError(413, "MSG_TOO_BIG");
    }
    if (overlong) {
      overlong = false;
      countSkipped();
    }
    return messages.openBytes() > 0;
  }

  /**
   * Handles the next bytes.
   *
   * @throws HttpError if the body is invalid
   */
  abstract void feed(byte[] bytes, int length);

  /**
   * Handles the end of the body.
   *
   * @throws HttpError if the body is incomplete
   */
  abstract void end();

  /**
   * One message per line: LF ends a line, CR stays part of it, empty lines are skipped (nsqd
   * /mpub).
   */
  static final class Lines extends MessageSplitter {
    Lines(BodyBuffer messages, int messageBytesMax, boolean skipsOversized) {
      super(messages, messageBytesMax, skipsOversized);
    }

    @Override
    void feed(byte[] bytes, int length) {
      int start = 0;
      for (int at = 0; at < length; at++) {
        if (bytes[at] == '\n') {
          grow(bytes, start, at);
          end();
          start = at + 1;
        }
      }
      grow(bytes, start, length);
    }

    /** Ends a line. */
    @Override
    void end() {
      if (endGrowth()) {
        messages.close();
      }
    }
  }

  /**
   * A batch of CloudEvents: a JSON array, each of whose objects is stored as it was sent. This
   * class only finds the objects, and {@link EventMessage} parses them.
   */
  static final class Events extends MessageSplitter {
    /** The headers of each message, as JSON. */
    final List<String> headers = new ArrayList<>();

    /** The partition key of each message; empty = none. */
    final List<String> keys = new ArrayList<>();

    private final Map<String, String> ofRequest;
    private final int requestBytes;
    private final int headerBytesMax;
    private String expected = "["; // the characters that may come next outside of events
    private int depth; // of braces
    private boolean isInString;
    private boolean isEscaped;

    /** Creates a splitter that adds the request's headers, given as JSON, to each event. */
    Events(
        BodyBuffer messages,
        int messageBytesMax,
        boolean skipsOversized,
        String ofRequest,
        int headerBytesMax) {
      super(messages, messageBytesMax, skipsOversized);
      this.ofRequest = Headers.parse(ofRequest);
      this.requestBytes = ofRequest.getBytes(UTF_8).length;
      this.headerBytesMax = headerBytesMax;
    }

    @Override
    void feed(byte[] bytes, int length) {
      int start = 0;
      for (int at = 0; at < length; at++) {
        if (depth == 0) {
          start = at;
          readBetween(bytes[at]);
        } else if (isLast(bytes[at])) {
          grow(bytes, start, at + 1);
          endEvent();
        }
      }
      if (depth > 0) {
        grow(bytes, start, length);
      }
    }

    private void readBetween(byte next) {
      if (" \t\r\n".indexOf(next) >= 0) {
        return;
      }
      if (expected.indexOf(next) < 0) {
        throw notAnArray();
      }
      depth = next == '{' ? 1 : 0;
      expected =
          switch (next) {
            case '[' -> "{]";
            case '{' -> ",]";
            case ',' -> "{";
            default -> "";
          };
    }

    /** Reads a byte of an event, and returns whether it ends the event. */
    private boolean isLast(byte next) {
      if (isInString) {
        isInString = isEscaped || next != '"';
        isEscaped = !isEscaped && next == '\\';
      } else {
        isInString = next == '"';
        depth += next == '{' ? 1 : next == '}' ? -1 : 0;
      }
      return depth == 0;
    }

    private void endEvent() {
      if (!endGrowth()) {
        return;
      }
      try {
        EventMessage event = EventMessage.ofStructured(messages.openToArray());
        String json = event.store(ofRequest, headerBytesMax).headers();
        String key = event.key();
        headers.add(json);
        keys.add(key);
        headerBytes +=
            (long) json.getBytes(UTF_8).length - requestBytes + key.getBytes(UTF_8).length;
        messages.close();
      } catch (EventMessage.Invalid problem) {
        throw EventBinding.invalid("event " + position + ": " + problem.getMessage());
      }
    }

    @Override
    void end() {
      if (!expected.isEmpty()) {
        throw notAnArray();
      }
    }

    private static HttpError notAnArray() {
      return EventBinding.invalid("body: must be a JSON array of events");
    }
  }

  /**
   * The binary form of /mpub: the MPUB body without its outer size. Any data after the last message
   * is ignored, as in nsqd.
   *
   * <pre>
   * int32 n | n × (int32 size | body)
   * </pre>
   */
  static final class Binary extends MessageSplitter {
    /**
     * The minimum encoded size of a message. The count that precedes the messages takes four bytes
     * (nsqd, readMPUB).
     */
    private static final int MESSAGE_BYTES_MIN = 5;

    private final int bodyBytesMax;
    private int remaining = -1;
    private int number;
    private int numberBytes;
    private int missing;
    private boolean isSkipping; // the current message

    Binary(BodyBuffer messages, int messageBytesMax, int bodyBytesMax, boolean skipsOversized) {
      super(messages, messageBytesMax, skipsOversized);
      this.bodyBytesMax = bodyBytesMax;
    }

    @Override
    void feed(byte[] bytes, int length) {
      int at = 0;
      while (at < length && remaining != 0) {
        if (missing == 0) {
          takeNumberByte(bytes[at++]);
          continue;
        }
        int taken = Math.min(missing, length - at);
        if (isSkipping) {
          skippedBytes += taken;
        } else {
          messages.append(bytes, at, taken);
        }
        at += taken;
        missing -= taken;
        if (missing == 0) {
          endMessage();
        }
      }
    }

    private void endMessage() {
      position++;
      remaining--;
      if (isSkipping) {
        countSkipped();
      } else {
        messages.close();
      }
    }

    @Override
    void end() {
      if (remaining != 0) {
        throw invalid();
      }
    }

    private void takeNumberByte(byte next) {
      number = number << 8 | (next & 0xFF);
      if (++numberBytes < Integer.BYTES) {
        return;
      }
      boolean isCount = remaining < 0;
      int max = isCount ? (bodyBytesMax - Integer.BYTES) / MESSAGE_BYTES_MIN : messageBytesMax;
      isSkipping = skipsOversized && !isCount && number > max;
      if (number <= 0 || (number > max && !isSkipping)) {
        throw invalid();
      }
      if (isCount) {
        remaining = number;
      } else {
        missing = number;
      }
      number = 0;
      numberBytes = 0;
    }

    private HttpError invalid() {
      return new HttpError(413, remaining < 0 ? "BAD_BODY" : "BAD_MESSAGE");
    }
  }
}
