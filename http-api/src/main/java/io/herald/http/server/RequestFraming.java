package io.herald.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.stream.TLSProtocol.SessionBytes;
import akka.util.ByteString;
import io.herald.config.ClientMemory;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSession;

/**
 * Decides where each request of a connection ends, before Akka's HTTP parses it. Akka is lenient:
 * it ignores an encoding that it does not understand, lets lengths overflow and takes line ends
 * that are none. A proxy in front of Herald that is strict, or lenient in another way, would then
 * see other requests than Herald does, and a client could hide one in the body of another.
 *
 * <pre>
 *   ┌─► HEAD ── Content-Length ──► BODY ──┐
 *   │     └── chunked ──► SIZE ─► CHUNK ─► CHUNK_END ─┐
 *   │                      │  ▲────────────────────────┘
 *   └──────── TRAILER ◄────┘ 0
 * </pre>
 *
 * <p>Whatever breaks a rule of RFC 9112 that concerns this is refused, even if its meaning could be
 * guessed: in place of a head, Akka gets one that it answers with 400; in place of a chunk, it gets
 * the last one with an extension, by which {@link ConnectionGuard} knows it. Akka gets nothing more
 * of the connection. Heads are passed on when they are complete. Bodies are passed on as they
 * arrive, chunks in pieces, so that Akka need not hold a whole chunk; their extensions and trailers
 * are dropped. {@link PublishRun} knows only requests that are right by these rules.
 */
final class RequestFraming {
  /** Maximum size of a head, and of all trailers of a body. */
  static final int HEAD_BYTES_MAX = 64 << 10;

  /** Akka keeps about 100 bytes for each segment of a path, however short it is. */
  private static final int SEGMENTS_MAX = 64;

  /** Akka keeps a head as bytes and as strings, and a few objects for each line; measured. */
  private static final int HEAD_COPIES = 3;

  private static final int LINE_BYTES = 200;

  /** Akka refuses more: max-header-count in reference.conf. */
  private static final int LINES_MAX = 128;

  /** Akka answers 400, because the header Host is missing. */
  private static final byte[] MALFORMED = "GET / HTTP/1.1\r\n\r\n".getBytes(US_ASCII);

  /** Akka answers 431, because the name of the header is too long. */
  private static final byte[] TOO_LARGE =
      ("GET / HTTP/1.1\r\n" + "x".repeat(100)).getBytes(US_ASCII);

  /** No client can send this, because its extensions are dropped. */
  private static final byte[] MALFORMED_CHUNK = "0;malformed\r\n\r\n".getBytes(US_ASCII);

  private static final byte[] LINE_END = {'\r', '\n'};
  private static final byte[] LAST_CHUNK = "0\r\n\r\n".getBytes(US_ASCII);

  private static final Pattern REQUEST_LINE = Pattern.compile("[^ \t]+ [^ \t]+ [^ \t]+");
  private static final Pattern HEADER_NAME = Pattern.compile("[-!#$%&'*+.^_`|~0-9A-Za-z]+");
  private static final Pattern LENGTH = Pattern.compile("[0-9]{1,18}");
  private static final Pattern CHUNK_SIZE = Pattern.compile("[0-9A-Fa-f]{1,15}");

  private static final long UNKNOWN = -1;
  private static final int LONG_BYTES = 4096;

  /** Akka's parser recurses for each request in its input, and a stack overflow ends the node. */
  private static final int HEADS_AT_ONCE_MAX = 64;

  /** Too short for more than {@link #HEADS_AT_ONCE_MAX} requests. */
  private static final int PIECE_BYTES = 1024;

  private enum Part {
    HEAD,
    BODY,
    SIZE,
    CHUNK,
    CHUNK_END,
    TRAILER,
    REFUSED
  }

  private Part part = Part.HEAD;
  private ByteArrayOutputStream line = new ByteArrayOutputStream(); // that has begun
  private StringBuilder head = new StringBuilder(); // complete lines
  private long contentLength = UNKNOWN;
  private boolean isChunked;
  private long left; // bytes of the body or chunk
  private int headLines;
  private int passedHeads; // by the last call of pass
  private int headHeapBytes;
  private ByteArrayOutputStream passed;
  private ByteString passedBefore; // ends with a part of a long body
  private SSLSession session;

  /** Returns what Akka's HTTP may know of the input so far; may be empty. */
  SessionBytes pass(SessionBytes input) {
    session = input.session();
    int size = input.bytes().size();
    passedHeads = 0;
    if (part == Part.BODY && size < left) {
      left -= size;
      return input; // long bodies need no copy
    }
    passed = new ByteArrayOutputStream();
    passedBefore = ByteString.emptyByteString();
    byte[] bytes = input.bytes().toArrayUnsafe();
    int at = 0;
    while (at < size && part != Part.REFUSED) {
      boolean isBody = part == Part.BODY || part == Part.CHUNK;
      at = isBody ? passBody(bytes, at) : readLine(bytes, at);
    }
    return takePassed();
  }

  /** Splits the last result of {@link #pass} if it contains too many pipelined requests. */
  List<SessionBytes> split(SessionBytes all) {
    if (passedHeads <= HEADS_AT_ONCE_MAX) {
      return List.of(all);
    }
    List<SessionBytes> pieces = new ArrayList<>();
    for (int at = 0; at < all.bytes().size(); at += PIECE_BYTES) {
      pieces.add(new SessionBytes(session, all.bytes().slice(at, at + PIECE_BYTES)));
    }
    return pieces;
  }

  /** The end of the input: refuses a head that is not complete. */
  Optional<SessionBytes> end() {
    if (part != Part.HEAD || head.length() + line.size() == 0) {
      return Optional.empty();
    }
    passed = new ByteArrayOutputStream();
    passedBefore = ByteString.emptyByteString();
    refuse(MALFORMED);
    return Optional.of(takePassed());
  }

  /** An estimate of the heap that the largest head so far takes, whether complete or not. */
  int headHeapBytes() {
    return headHeapBytes;
  }

  private SessionBytes takePassed() {
    cutPassed();
    var all = new SessionBytes(session, passedBefore);
    passed = null;
    passedBefore = null;
    return all;
  }

  private void cutPassed() {
    passedBefore = passedBefore.concat(ByteString.fromArrayUnsafe(passed.toByteArray()));
    passed.reset();
  }

  private int passBody(byte[] bytes, int from) {
    int count = (int) Math.min(left, bytes.length - from);
    if (part == Part.CHUNK) {
      passed.writeBytes((Integer.toHexString(count) + "\r\n").getBytes(US_ASCII));
    }
    if (count > LONG_BYTES) { // apart from the head, which Akka keeps until the next request
      cutPassed();
      passedBefore = passedBefore.concat(ByteString.fromArrayUnsafe(bytes, from, count));
    } else {
      passed.write(bytes, from, count);
    }
    if (part == Part.CHUNK) {
      passed.writeBytes(LINE_END);
    }
    left -= count;
    if (left == 0) {
      part = part == Part.CHUNK ? Part.CHUNK_END : Part.HEAD;
    }
    return from + count;
  }

  /** Reads up to the end of a line or of the input. Returns where to go on. */
  private int readLine(byte[] bytes, int from) {
    int end = from;
    while (end < bytes.length && bytes[end] != '\n') {
      end++;
    }
    line.write(bytes, from, end - from);
    int parsed = HEAD_COPIES * (head.length() + line.size()) + LINE_BYTES * headLines;
    headHeapBytes = Math.max(headHeapBytes, parsed);
    if (head.length() + line.size() > headBytesMax()) {
      refuse(part == Part.HEAD ? TOO_LARGE : MALFORMED_CHUNK);
    } else if (end < bytes.length) {
      String text = line.toString(UTF_8);
      line.reset();
      if (!text.endsWith("\r") || !handle(text.substring(0, text.length() - 1))) {
        refuse(part == Part.HEAD ? MALFORMED : MALFORMED_CHUNK);
      }
    }
    return end + 1;
  }

  private static int headBytesMax() {
    return ClientMemory.ofThisProcess().isShort() ? ClientMemory.SHORT_BYTES : HEAD_BYTES_MAX;
  }

  private void refuse(byte[] inItsPlace) {
    passed.writeBytes(inItsPlace);
    part = Part.REFUSED;
    line.reset();
    head.setLength(0);
  }

  /** Handles a complete line; false if it is malformed. */
  private boolean handle(String text) {
    if (!isText(text)) {
      return false;
    }
    switch (part) {
      case HEAD:
        return handleHead(text);
      case SIZE:
        return beginChunk(text);
      case CHUNK_END:
        part = Part.SIZE;
        return text.isEmpty();
      case TRAILER:
        if (text.isEmpty()) {
          passed.writeBytes(LAST_CHUNK);
          begin(Part.HEAD);
          return true;
        }
        head.append(text); // only to limit them
        return valueAt(text) > 0;
      default:
        throw new AssertionError("no lines in " + part);
    }
  }

  /**
   * Whether there are neither control characters nor bytes that are no UTF-8: Akka takes the end of
   * the line for a part of an incomplete character.
   */
  private static boolean isText(String text) {
    for (int i = 0; i < text.length(); i++) {
      char character = text.charAt(i);
      if ((character < ' ' && character != '\t') || character == 0x7f || character == '\ufffd') {
        return false;
      }
    }
    return true;
  }

  private boolean handleHead(String text) {
    boolean isRequestLine = head.length() == 0;
    head.append(text).append("\r\n");
    headLines = Math.min(headLines + 1, LINES_MAX);
    if (isRequestLine) {
      return REQUEST_LINE.matcher(text).matches() && segments(text) <= SEGMENTS_MAX;
    }
    return text.isEmpty() ? endHead() : readHeader(text);
  }

  /** Counts the slashes in front of the query. */
  private static int segments(String requestLine) {
    int query = requestLine.indexOf('?');
    int end = query < 0 ? requestLine.lastIndexOf(' ') : query;
    int count = 0;
    for (int i = 0; i < end; i++) {
      count += requestLine.charAt(i) == '/' ? 1 : 0;
    }
    return count;
  }

  private boolean readHeader(String text) {
    int valueAt = valueAt(text);
    if (valueAt < 0) {
      return false;
    }
    String name = text.substring(0, valueAt - 1);
    if (name.equalsIgnoreCase("content-length")) {
      String value = text.substring(valueAt).trim();
      long before = contentLength;
      contentLength = LENGTH.matcher(value).matches() ? Long.parseLong(value) : UNKNOWN;
      return contentLength != UNKNOWN && (before == UNKNOWN || before == contentLength);
    }
    if (name.equalsIgnoreCase("transfer-encoding")) {
      boolean isFirst = !isChunked;
      isChunked = true;
      return isFirst && text.substring(valueAt).trim().equalsIgnoreCase("chunked");
    }
    return true;
  }

  /** Where the value of a header begins; -1 if there is no proper name in front of it. */
  private static int valueAt(String text) {
    int colon = text.indexOf(':');
    return colon > 0 && HEADER_NAME.matcher(text).region(0, colon).matches() ? colon + 1 : -1;
  }

  private boolean endHead() {
    boolean isHttp10 = head.substring(0, head.indexOf("\r\n")).endsWith(" HTTP/1.0");
    if (isChunked && (contentLength != UNKNOWN || isHttp10)) {
      return false;
    }
    passed.writeBytes(head.toString().getBytes(UTF_8));
    passedHeads++;
    left = Math.max(0, contentLength);
    begin(isChunked ? Part.SIZE : left > 0 ? Part.BODY : Part.HEAD);
    return true;
  }

  private void begin(Part next) {
    part = next;
    line =
        new ByteArrayOutputStream(); // the old ones keep their size, and the connection may be idle
    head = new StringBuilder();
    headLines = 0;
    contentLength = UNKNOWN;
    isChunked = false;
  }

  private boolean beginChunk(String text) {
    int extension = text.indexOf(';');
    String size = extension < 0 ? text : text.substring(0, extension);
    if (!CHUNK_SIZE.matcher(size).matches()) {
      return false;
    }
    left = Long.parseLong(size, 16);
    part = left == 0 ? Part.TRAILER : Part.CHUNK;
    return true;
  }
}
