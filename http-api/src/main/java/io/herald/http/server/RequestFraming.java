package io.herald.http.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.stream.TLSProtocol.SessionBytes;
import akka.util.ByteString;
import io.herald.cluster.runtime.ClientMemory;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSession;

/**
 * Determines where each request on a connection ends, before Akka HTTP parses it, to prevent
 * request smuggling. Akka is lenient: it ignores unknown encodings, lets lengths overflow and
 * accepts invalid line endings. A proxy that is strict, or lenient in a different way, would then
 * see different requests than Herald does, and a client could hide one request in the body of
 * another.
 *
 * <pre>
 *   ┌─► HEAD ── Content-Length ──► BODY ──┐
 *   │     └── chunked ──► SIZE ─► CHUNK ─► CHUNK_END ─┐
 *   │                      │  ▲────────────────────────┘
 *   └──────── TRAILER ◄────┘ 0
 * </pre>
 *
 * <p>Input that violates the framing rules of RFC 9112 is rejected, even if its meaning could be
 * guessed. A bad head is replaced with one to which Akka responds with 400. A bad chunk is replaced
 * with a final chunk whose extension {@link ConnectionGuard} recognizes. No further input reaches
 * Akka. Heads are forwarded once they are complete. Bodies are forwarded as they arrive, and chunks
 * in pieces, so that Akka never buffers a whole chunk; chunk extensions and trailers are dropped.
 * {@link RequestHead} accepts only requests that follow these rules.
 *
 * <p>Header values may contain any byte above 127. Invalid UTF-8 is replaced with U+FFFD, because
 * Akka would reject it, or take the line ending for the rest of a character.
 */
final class RequestFraming {
  /** Maximum size of a head, and of all trailers of a body. */
  static final int HEAD_BYTES_MAX = 64 << 10;

  /**
   * The maximum number of path segments. Akka retains about 100 bytes per segment, however short it
   * is.
   */
  private static final int SEGMENTS_MAX = 64;

  /**
   * The measured ratio of a head's heap usage to its size. Akka retains a head as bytes and as
   * strings, plus a few objects per line.
   */
  private static final int HEAD_COPIES = 3;

  private static final int LINE_BYTES = 200;

  /** The maximum number of header lines that Akka accepts (max-header-count in reference.conf). */
  private static final int LINES_MAX = 128;

  /**
   * The replacement for a malformed head. Akka responds to it with 400 because the Host header is
   * missing.
   */
  private static final byte[] MALFORMED = "GET / HTTP/1.1\r\n\r\n".getBytes(US_ASCII);

  /**
   * The replacement for an oversized head. Akka responds to it with 431 because the header name is
   * too long.
   */
  private static final byte[] TOO_LARGE =
      ("GET / HTTP/1.1\r\n" + "x".repeat(100)).getBytes(US_ASCII);

  /**
   * The replacement for a malformed chunk. Clients cannot forge it, because their chunk extensions
   * are dropped.
   */
  private static final byte[] MALFORMED_CHUNK = "0;malformed\r\n\r\n".getBytes(US_ASCII);

  private static final byte[] LINE_END = {'\r', '\n'};
  private static final byte[] LAST_CHUNK = "0\r\n\r\n".getBytes(US_ASCII);

  /** Akka would log an error for a target with another scheme. */
  private static final Pattern REQUEST_LINE =
      Pattern.compile("[^ \t]+ (?:[/*]|(?i:https?):)[^ \t]* [^ \t]+");

  private static final Pattern HEADER_NAME = Pattern.compile("[-!#$%&'*+.^_`|~0-9A-Za-z]+");
  private static final Pattern BAD_ESCAPE = Pattern.compile("%(?![0-9A-Fa-f]{2})");
  private static final Pattern LENGTH = Pattern.compile("[0-9]{1,18}");
  private static final Pattern CHUNK_SIZE = Pattern.compile("[0-9A-Fa-f]{1,15}");

  private static final long UNKNOWN = -1;
  private static final int LONG_BYTES = 4096;

  /**
   * The maximum number of requests passed to Akka in one piece. Its parser recurses for each
   * request in its input, and a stack overflow would kill the node.
   */
  private static final int HEADS_AT_ONCE_MAX = 64;

  /**
   * The size of the pieces that input is split into, which is too small to contain more than {@link
   * #HEADS_AT_ONCE_MAX} requests.
   */
  private static final int PIECE_BYTES = 1024;

  private enum Part {
    HEAD,
    BODY,
    SIZE,
    CHUNK,
    CHUNK_END,
    TRAILER,
    REJECTED
  }

  private Part part = Part.HEAD;
  private ByteArrayOutputStream line = new ByteArrayOutputStream(); // the current partial line
  private StringBuilder head = new StringBuilder(); // complete lines, one character per byte
  private long contentLength = UNKNOWN;
  private boolean isChunked;
  private String contentType = "";
  private boolean isEvent;
  private long left; // remaining bytes of the body or chunk
  private int headLines;
  private int passedHeads; // in the last call to pass
  private int headHeapBytes;
  private ByteArrayOutputStream passed;
  private ByteString passedBefore; // ends with part of a large body
  private SSLSession session;

  /** Returns the input that can be forwarded to Akka HTTP so far; may be empty. */
  SessionBytes pass(SessionBytes input) {
    session = input.session();
    int size = input.bytes().size();
    passedHeads = 0;
    if (part == Part.BODY && size < left) {
      left -= size;
      return input; // large bodies are not copied
    }
    passed = new ByteArrayOutputStream();
    passedBefore = ByteString.emptyByteString();
    byte[] bytes = input.bytes().toArrayUnsafe();
    int at = 0;
    while (at < size && part != Part.REJECTED) {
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

  /** Handles the end of the input; rejects an incomplete head. */
  Optional<SessionBytes> end() {
    if (part != Part.HEAD || head.length() + line.size() == 0) {
      return Optional.empty();
    }
    passed = new ByteArrayOutputStream();
    passedBefore = ByteString.emptyByteString();
    reject(MALFORMED);
    return Optional.of(takePassed());
  }

  /** Estimates the heap used by the largest head so far, complete or not. */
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
    if (count > LONG_BYTES) { // separate from the head, which Akka retains until the next request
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

  /** Reads to the end of the line or the input, and returns the next position. */
  private int readLine(byte[] bytes, int from) {
    int end = from;
    while (end < bytes.length && bytes[end] != '\n') {
      end++;
    }
    line.write(bytes, from, end - from);
    int parsed = HEAD_COPIES * (head.length() + line.size()) + LINE_BYTES * headLines;
    headHeapBytes = Math.max(headHeapBytes, parsed);
    if (head.length() + line.size() > headBytesMax()) {
      reject(part == Part.HEAD ? TOO_LARGE : MALFORMED_CHUNK);
    } else if (end < bytes.length) {
      String text = line.toString(ISO_8859_1);
      line.reset();
      if (!text.endsWith("\r") || !handle(text.substring(0, text.length() - 1))) {
        reject(part == Part.HEAD ? MALFORMED : MALFORMED_CHUNK);
      }
    }
    return end + 1;
  }

  private static int headBytesMax() {
    return ClientMemory.ofThisProcess().isLow() ? ClientMemory.SMALL_BYTES : HEAD_BYTES_MAX;
  }

  private void reject(byte[] inItsPlace) {
    passed.writeBytes(inItsPlace);
    part = Part.REJECTED;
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
        head.append(text); // only to enforce the size limit
        return valueAt(text) > 0;
      default:
        throw new AssertionError("no lines in " + part);
    }
  }

  /** Whether the text is free of ASCII control characters other than tabs. */
  private static boolean isText(String text) {
    for (int i = 0; i < text.length(); i++) {
      char character = text.charAt(i);
      if ((character < ' ' && character != '\t') || character == 0x7f) {
        return false;
      }
    }
    return true;
  }

  private boolean handleHead(String text) {
    boolean isRequestLine = head.length() == 0;
    head.append(isRequestLine ? escaped(withParsableQuery(text)) : text).append("\r\n");
    headLines = Math.min(headLines + 1, LINES_MAX);
    if (isRequestLine) {
      return REQUEST_LINE.matcher(text).matches() && segments(text) <= SEGMENTS_MAX;
    }
    return text.isEmpty() ? endHead() : readHeader(text);
  }

  /**
   * Replaces each bad escape in the query with a semicolon, which also makes a query invalid but
   * which Akka accepts. The endpoint can then respond in its own error format.
   */
  private static String withParsableQuery(String requestLine) {
    int query = requestLine.indexOf('?');
    return query < 0 || requestLine.indexOf('%', query) < 0
        ? requestLine
        : requestLine.substring(0, query)
            + BAD_ESCAPE.matcher(requestLine.substring(query)).replaceAll(";");
  }

  /** Percent-encodes bytes above 127, which curl sends and nsqd accepts, but Akka rejects. */
  private static String escaped(String requestLine) {
    StringBuilder ascii = new StringBuilder(requestLine.length());
    for (byte each : requestLine.getBytes(ISO_8859_1)) {
      if (each < 0) {
        ascii.append('%').append(HexFormat.of().withUpperCase().toHexDigits(each));
      } else {
        ascii.append((char) each);
      }
    }
    return ascii.toString();
  }

  /** Counts the slashes before the query. */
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
    isEvent |= startsWith(name, EventHeaders.PREFIX);
    if (name.equalsIgnoreCase("content-type") && contentType.isEmpty()) {
      contentType = text.substring(valueAt).trim();
      isEvent |= startsWith(contentType, EventHeaders.MEDIA_TYPE);
    }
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

  private static boolean startsWith(String text, String prefix) {
    return text.regionMatches(true, 0, prefix, 0, prefix.length());
  }

  /** The start of a header's value; -1 if the header has no valid name. */
  private static int valueAt(String text) {
    int colon = text.indexOf(':');
    return colon > 0 && HEADER_NAME.matcher(text).region(0, colon).matches() ? colon + 1 : -1;
  }

  private boolean endHead() {
    boolean isHttp10 = head.substring(0, head.indexOf("\r\n")).endsWith(" HTTP/1.0");
    if (isChunked && (contentLength != UNKNOWN || isHttp10)) {
      return false;
    }
    if (isEvent) {
      head.insert(head.indexOf("\r\n"), "\r\n" + EventHeaders.EXACT_TYPE + ": " + contentType);
    }
    passed.writeBytes(new String(head.toString().getBytes(ISO_8859_1), UTF_8).getBytes(UTF_8));
    passedHeads++;
    left = Math.max(0, contentLength);
    begin(isChunked ? Part.SIZE : left > 0 ? Part.BODY : Part.HEAD);
    return true;
  }

  private void begin(Part next) {
    part = next;
    line =
        new ByteArrayOutputStream(); // the old buffers never shrink, and the connection may be idle
    head = new StringBuilder();
    headLines = 0;
    contentLength = UNKNOWN;
    isChunked = false;
    contentType = "";
    isEvent = false;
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
