package io.herald.http;

import io.herald.http.response.HttpError;
import io.herald.http.route.BodyBuffer;
import java.util.ArrayList;
import java.util.List;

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
    private boolean overlong;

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

    /** Like nsqd, reads an oversized line to its end before rejecting it, but does not store it. */
    private void grow(byte[] bytes, int from, int to) {
      overlong = overlong || to - from > messageBytesMax - messages.openBytes();
      if (!overlong) {
        messages.append(bytes, from, to - from);
      } else if (skipsOversized) {
        skippedBytes += (long) messages.openBytes() + to - from;
        messages.discardOpen();
      }
    }

    /** Ends a line. */
    @Override
    void end() {
      position++;
      if (overlong && !skipsOversized) {
        throw new HttpError(413, "MSG_TOO_BIG");
      }
      if (overlong) {
        overlong = false;
        countSkipped();
      } else if (messages.openBytes() > 0) {
        messages.close();
      }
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
