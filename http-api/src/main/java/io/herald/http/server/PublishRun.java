package io.herald.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.broker.api.FramedMessages;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.util.concurrent.FastThreadLocal;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The simple publish requests at the start of a connection's input that can be stored as one
 * append. This is usually one request, but a pipelining client can send several to the same topic.
 * The bodies stay in the input buffer until {@link #layOut} copies them into message frames.
 *
 * <pre>
 *   unread  |head|body|head|body|head|bo
 *           ^begin              ^taken   an incomplete request waits for more input
 * </pre>
 */
final class PublishRun {
  private static final FastThreadLocal<byte[]> HEAD =
      new FastThreadLocal<>() {
        @Override
        protected byte[] initialValue() {
          return new byte[PublishHead.BYTES_MAX];
        }
      };

  /** The largest array length that is retained. Larger arrays are released after each run. */
  private static final int KEPT_MAX = 256;

  private final PublishHead head = new PublishHead();
  private final int messageBytesMax;
  private final int batchBytesMax;

  private ByteBuf unread;
  private int begin;
  private int taken;
  private boolean needsFallback;
  private int wantedBytes;

  private TopicName topic;
  private boolean isHttp10;
  private boolean keepAlive;
  private int[] firsts = new int[1]; // index of each request's first message
  private int requests;
  private int[] froms = new int[1]; // where each message begins in the input
  private int[] lengths = new int[1];
  private int messages;
  private int bodyBytes;

  /**
   * Creates an empty run. Requests that exceed the message size or the /mpub body size are left to
   * Akka HTTP.
   */
  PublishRun(int messageBytesMax, int batchBytesMax) {
    this.messageBytesMax = messageBytesMax;
    this.batchBytesMax = batchBytesMax;
  }

  /**
   * Finds the next run, which begins at the reader index. The buffer must not change before {@link
   * #layOut}.
   */
  void find(ByteBuf input) {
    unread = input;
    begin = input.readerIndex();
    taken = begin;
    needsFallback = false;
    wantedBytes = 0;
    requests = 0;
    messages = 0;
    bodyBytes = 0;
    keepAlive = true;
    while (taken < input.writerIndex() && keepAlive && take()) {}
    unread = null;
  }

  /** Adds the next request to the run. False if it is incomplete or cannot be part of this run. */
  private boolean take() {
    byte[] bytes = HEAD.get();
    int length = Math.min(bytes.length, unread.writerIndex() - taken);
    unread.getBytes(taken, bytes, 0, length);
    PublishHead.Outcome outcome = head.read(bytes, length);
    if (outcome != PublishHead.Outcome.PUBLISH) {
      needsFallback = outcome == PublishHead.Outcome.FALLBACK;
      return false;
    }
    if (requests > 0 && (isHttp10 || head.isHttp10 || !head.topic.equals(topic))) {
      return false;
    }
    int bodyFrom = taken + head.bytes();
    int bodyTo = bodyFrom + head.contentLength;
    if (head.contentLength > (head.isBatch ? batchBytesMax : messageBytesMax)) {
      needsFallback = true;
      return false;
    }
    if (bodyTo > unread.writerIndex()) {
      wantedBytes = bodyTo - taken;
      return false;
    }
    int before = messages;
    int bytesBefore = bodyBytes;
    if (!addBody(bodyFrom, bodyTo) || messages == before) {
      messages = before;
      bodyBytes = bytesBefore;
      needsFallback = true;
      return false;
    }
    topic = head.topic;
    isHttp10 = head.isHttp10;
    keepAlive = head.keepAlive;
    firsts = withRoom(firsts, requests);
    firsts[requests++] = before;
    taken = bodyTo;
    return true;
  }

  private boolean addBody(int from, int to) {
    if (!head.isBatch) {
      return add(from, to - from);
    }
    return head.isBinary ? addBinary(from, to) : addLines(from, to);
  }

  /** Finds the messages of a body with one message per line, like {@code MessageSplitter.Lines}. */
  private boolean addLines(int from, int to) {
    int at = from;
    while (at < to) {
      int found = unread.indexOf(at, to, (byte) '\n');
      int lineEnd = found < 0 ? to : found;
      if (lineEnd > at && !add(at, lineEnd - at)) {
        return false;
      }
      at = lineEnd + 1;
    }
    return true;
  }

  /**
   * Finds the messages of a body in the format of MPUB, like {@code MessageSplitter.Binary}. False
   * if bytes follow the last message.
   */
  private boolean addBinary(int from, int to) {
    int at = from + Integer.BYTES;
    if (at > to) {
      return false;
    }
    int left = unread.getInt(from);
    for (; left > 0 && at + Integer.BYTES <= to; left--) {
      int length = unread.getInt(at);
      at += Integer.BYTES;
      if (length > to - at || !add(at, length)) {
        return false;
      }
      at += length;
    }
    return left == 0 && at == to;
  }

  private boolean add(int from, int length) {
    if (length <= 0 || length > messageBytesMax) {
      return false;
    }
    froms = withRoom(froms, messages);
    lengths = withRoom(lengths, messages);
    froms[messages] = from;
    lengths[messages++] = length;
    bodyBytes += length;
    return true;
  }

  private static int[] withRoom(int[] array, int index) {
    return index < array.length ? array : Arrays.copyOf(array, 2 * array.length);
  }

  /** Copies the messages into frames. The input buffer may be reused afterwards. */
  FramedMessages layOut(ByteBuf input, PublishMetadata metadata) {
    byte[] frames = new byte[messages * MessageFrame.HEADER_BYTES + bodyBytes];
    ByteBuffer bytes = input.nioBuffer(begin, taken - begin);
    int at = 0;
    for (int n = 0; n < messages; n++) {
      at = MessageFrame.layOut(frames, at, bytes.position(froms[n] - begin), lengths[n]);
    }
    return new FramedMessages(frames, messages, bodyBytes, Deferrals.NONE, metadata);
  }

  /** Releases the arrays of a large run, because there may be many idle connections. */
  void forget() {
    if (firsts.length + froms.length > KEPT_MAX) {
      firsts = new int[1];
      froms = new int[1];
      lengths = new int[1];
    }
  }

  /** Whether the input does not begin with a complete simple publish. */
  boolean isEmpty() {
    return requests == 0;
  }

  /** Whether the request after this run has to be handled by Akka HTTP. */
  boolean needsFallback() {
    return needsFallback;
  }

  /** The size of the incomplete request after this run; 0 if there is none or it is unknown. */
  int wantedBytes() {
    return wantedBytes;
  }

  int bytes() {
    return taken - begin;
  }

  boolean fitsOnePublish() {
    return messages <= ClientMemory.PUBLISH_MESSAGES_MAX;
  }

  /** The memory that the run's messages use until they are stored. */
  long heapBytes() {
    return ClientMemory.ofPublish(bytes(), messages);
  }

  TopicName topic() {
    return topic;
  }

  /** The topic of the run or, if it is empty, of the request that is arriving; null if unknown. */
  TopicName chargedTopic() {
    return isEmpty() ? head.topic : topic;
  }

  int requests() {
    return requests;
  }

  /** The index of a request's first message in the append. */
  int first(int request) {
    return firsts[request];
  }

  /** Whether the client speaks HTTP/1.0; then the run has only one request. */
  boolean isHttp10() {
    return isHttp10;
  }

  /** Whether the connection stays open after the last response. */
  boolean keepAlive() {
    return keepAlive;
  }

  /**
   * Parses the request line and the headers of a simple publish: {@code POST /pub?topic=NAME},
   * {@code POST /mpub?topic=NAME} or {@code POST /mpub?topic=NAME&binary=true}, with a
   * Content-Length and without headers that would change how it is handled. All other requests,
   * valid or not, are {@link Outcome#FALLBACK}: Akka HTTP parses them again and the routes handle
   * them.
   *
   * <p>There is one per connection. It caches the last topic name, because most clients keep
   * publishing to the same topic.
   */
  private static final class PublishHead {
    /**
     * The maximum head size on the fast path. Requests with a longer head are left to Akka HTTP.
     */
    static final int BYTES_MAX = 1024;

    private static final byte[] POST = "POST /".getBytes(US_ASCII);
    private static final byte[] PUB = "pub?topic=".getBytes(US_ASCII);
    private static final byte[] MPUB = "mpub?topic=".getBytes(US_ASCII);
    private static final byte[] BINARY = "&binary=true".getBytes(US_ASCII);
    private static final byte[] SKIP_OVERSIZED = "&skip_oversized=true".getBytes(US_ASCII);
    private static final byte[] VERSION = " HTTP/1.".getBytes(US_ASCII);
    private static final byte[] CLOSE = "close".getBytes(US_ASCII);
    private static final byte[] KEEP_ALIVE = "keep-alive".getBytes(US_ASCII);

    /**
     * The Connection header value with which the JDK HTTP client offers HTTP/2 on every request.
     * The server may ignore the offer.
     */
    private static final byte[] UPGRADE = "upgrade, http2-settings".getBytes(US_ASCII);

    private static final byte[] HTTP2 = "h2c".getBytes(US_ASCII);

    /** Known headers in lower case. The constants below are indexes into this array. */
    private static final byte[][] HEADERS = {
      "host".getBytes(US_ASCII),
      "content-length".getBytes(US_ASCII),
      "connection".getBytes(US_ASCII),
      "upgrade".getBytes(US_ASCII),
      "http2-settings".getBytes(US_ASCII),
      "user-agent".getBytes(US_ASCII),
      "accept".getBytes(US_ASCII),
      "accept-encoding".getBytes(US_ASCII),
      "content-type".getBytes(US_ASCII),
    };

    private static final int HOST = 0;
    private static final int CONTENT_LENGTH = 1;
    private static final int CONNECTION = 2;
    private static final int UPGRADE_TO = 3;
    private static final int CONTENT_TYPE = 8;
    private static final int UNKNOWN = -1;

    /** Any proxy or tracing header, such as X-Forwarded-For; it is ignored and may be repeated. */
    private static final int OTHER = HEADERS.length;

    private static final byte[] EXTENSION = "x-".getBytes(US_ASCII);
    private static final byte[] MESSAGE_HEADER = FastPath.HEADER_PREFIX.getBytes(US_ASCII);
    private static final byte[] EVENT = EventHeaders.MEDIA_TYPE.getBytes(US_ASCII);
    private static final byte[] TRACE = "trace".getBytes(US_ASCII);
    private static final byte[] TRACEPARENT = FastPath.TRACEPARENT.getBytes(US_ASCII);
    private static final int NAME_LENGTH_MAX = 64;
    private static final int OTHERS_MAX = 32;

    private static final int LENGTH_DIGITS_MAX = 9;

    enum Outcome {
      /** The end of the head has not arrived yet. */
      INCOMPLETE,
      /** Not a simple publish, so Akka HTTP has to handle the request. */
      FALLBACK,
      /** A simple publish, whose properties are in the fields. */
      PUBLISH
    }

    private byte[] in;
    private int at;
    private int end; // end of the head, before its empty line
    private byte[] topicBytes = {};
    private TopicName topic;
    private boolean isBatch; // the body has several messages: /mpub
    private boolean isBinary; // in the format of MPUB, instead of one message per line
    private boolean isHttp10;
    private boolean keepAlive; // the connection stays open after the response
    private int contentLength;

    /** Parses the first {@code length} bytes of an array, where a request begins. */
    Outcome read(byte[] bytes, int length) {
      in = bytes;
      at = 0;
      int begun = Math.min(length, POST.length);
      if (!Arrays.equals(in, 0, begun, POST, 0, begun)) {
        return Outcome.FALLBACK;
      }
      end = headEnd(length);
      if (end < 0) {
        return length >= BYTES_MAX ? Outcome.FALLBACK : Outcome.INCOMPLETE;
      }
      return readRequestLine() && readHeaders() ? Outcome.PUBLISH : Outcome.FALLBACK;
    }

    private int headEnd(int length) {
      for (int i = POST.length; i + 3 < length; i++) {
        if (in[i] == '\r' && in[i + 1] == '\n' && in[i + 2] == '\r' && in[i + 3] == '\n') {
          return i + 2;
        }
      }
      return -1;
    }

    private boolean readRequestLine() {
      at = POST.length;
      isBatch = take(MPUB);
      if (!isBatch && !take(PUB)) {
        return false;
      }
      int from = at;
      while (in[at] != ' ' && in[at] != '&' && in[at] != '\r') {
        at++;
      }
      if (!readTopic(from)) {
        return false;
      }
      isBinary = isBatch && take(BINARY);
      var unused = isBatch && take(SKIP_OVERSIZED); // an oversized message causes a fallback anyway
      if (!take(VERSION)) {
        return false;
      }
      isHttp10 = in[at] == '0';
      keepAlive = !isHttp10;
      boolean isKnown = (isHttp10 || in[at] == '1') && isLineEnd(at + 1);
      at += 3;
      return isKnown;
    }

    private boolean readTopic(int from) {
      if (topic == null || !Arrays.equals(in, from, at, topicBytes, 0, topicBytes.length)) {
        // Names with percent-encoded characters are left to Akka HTTP, which decodes them.
        String name = new String(in, from, at - from, US_ASCII);
        if (!TopicName.isValid(name) || name.indexOf('#') >= 0) {
          return false;
        }
        topicBytes = Arrays.copyOfRange(in, from, at);
        topic = new TopicName(name);
      }
      return true;
    }

    private boolean readHeaders() {
      int seen = 0;
      int others = 0;
      while (at < end) {
        int colon = at;
        while (in[colon] != ':' && in[colon] != '\r') {
          colon++;
        }
        int header = in[colon] == ':' ? headerOf(at, colon) : UNKNOWN;
        int from = colon + 1;
        while (in[from] == ' ') {
          from++;
        }
        int to = from;
        while (in[to] >= ' ' && in[to] <= '~') {
          to++;
        }
        if (header == UNKNOWN || (seen & 1 << header) != 0 || !isLineEnd(to)) {
          return false;
        }
        if (header == OTHER) {
          others++;
        } else {
          seen |= 1 << header;
        }
        if (others > OTHERS_MAX || !readValue(header, from, to)) {
          return false;
        }
        at = to + 2;
      }
      return (seen & 1 << CONTENT_LENGTH) != 0 && (isHttp10 || (seen & 1 << HOST) != 0);
    }

    private int headerOf(int from, int to) {
      for (int header = 0; header < HEADERS.length; header++) {
        if (isWord(HEADERS[header], from, to)) {
          return header;
        }
      }
      return isOther(from, to) ? OTHER : UNKNOWN;
    }

    private boolean isOther(int from, int to) {
      boolean isName = to - from <= NAME_LENGTH_MAX;
      for (int i = from; i < to; i++) {
        int lower = in[i] | 0x20;
        isName &= (lower >= 'a' && lower <= 'z') || (in[i] >= '0' && in[i] <= '9') || in[i] == '-';
      }
      return isName
          && !isWord(MESSAGE_HEADER, from, Math.min(to, from + MESSAGE_HEADER.length))
          && (isBatch || !isWord(TRACEPARENT, from, to))
          && (isWord(EXTENSION, from, Math.min(to, from + EXTENSION.length))
              || isWord(TRACE, from, Math.min(to, from + TRACE.length)));
    }

    private boolean readValue(int header, int from, int to) {
      switch (header) {
        case HOST:
          return isHost(from, to);
        case CONTENT_LENGTH:
          return readContentLength(from, to);
        case CONNECTION:
          if (isWord(KEEP_ALIVE, from, to)) {
            keepAlive = true;
            return true;
          }
          keepAlive = keepAlive && !isWord(CLOSE, from, to);
          return isWord(CLOSE, from, to) || (!isHttp10 && isWord(UPGRADE, from, to));
        case CONTENT_TYPE:
          return !isWord(EVENT, from, Math.min(to, from + EVENT.length));
        case UPGRADE_TO:
          return isWord(HTTP2, from, to);
        default:
          return true;
      }
    }

    /** Whether this is a host name or an IPv4 address, with or without a port. */
    private boolean isHost(int from, int to) {
      int colon = from;
      while (colon < to && isHostCharacter(in[colon])) {
        colon++;
      }
      int port = 0;
      for (int i = colon + 1; i < to && port <= 0xffff; i++) {
        int digit = in[i] - '0';
        port = digit >= 0 && digit <= 9 ? 10 * port + digit : Integer.MAX_VALUE / 10;
      }
      return colon > from && (colon == to || (in[colon] == ':' && port > 0 && port <= 0xffff));
    }

    private static boolean isHostCharacter(byte character) {
      int lower = character | 0x20;
      return (lower >= 'a' && lower <= 'z')
          || (character >= '0' && character <= '9')
          || character == '.'
          || character == '-'
          || character == '_';
    }

    private boolean readContentLength(int from, int to) {
      contentLength = 0;
      for (int i = from; i < to; i++) {
        int digit = in[i] - '0';
        if (digit < 0 || digit > 9) {
          return false;
        }
        contentLength = 10 * contentLength + digit;
      }
      return to > from && to - from <= LENGTH_DIGITS_MAX;
    }

    /** A case-insensitive comparison. */
    private boolean isWord(byte[] lowerCase, int from, int to) {
      if (to - from != lowerCase.length) {
        return false;
      }
      for (int i = 0; i < lowerCase.length; i++) {
        int character = in[from + i];
        boolean isUpper = character >= 'A' && character <= 'Z';
        if ((isUpper ? character | 0x20 : character) != lowerCase[i]) {
          return false;
        }
      }
      return true;
    }

    private boolean take(byte[] expected) {
      boolean isMatch =
          at + expected.length <= end
              && Arrays.equals(in, at, at + expected.length, expected, 0, expected.length);
      at += isMatch ? expected.length : 0;
      return isMatch;
    }

    private boolean isLineEnd(int where) {
      return in[where] == '\r' && in[where + 1] == '\n';
    }

    /** The size of the head, including the empty line that ends it. */
    int bytes() {
      return end + 2;
    }
  }
}
