package io.herald.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpProtocols;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import akka.util.ByteString;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Parses the request line and the headers of a request for the fast path. It accepts only a POST
 * whose framing is beyond doubt, and leaves all other requests, valid or not, to Akka HTTP.
 *
 * <p>A simple publish is {@code /pub?topic=NAME}, {@code /mpub?topic=NAME} or {@code
 * /mpub?topic=NAME&binary=true}, without headers that would change how it is handled. For other
 * requests, this class interprets neither the query nor such headers; the routes do.
 *
 * <p>There is one per connection. It caches the last topic name, because most clients keep
 * publishing to the same topic.
 */
final class RequestHead {
  /** The maximum head size on the fast path. Requests with a longer head are left to Akka HTTP. */
  static final int BYTES_MAX = 2048;

  private static final byte[] POST = "POST /".getBytes(US_ASCII);
  private static final byte[] PUB = "pub?topic=".getBytes(US_ASCII);
  private static final byte[] MPUB = "mpub?topic=".getBytes(US_ASCII);
  private static final byte[] BINARY = "&binary=true".getBytes(US_ASCII);
  private static final byte[] SKIP_OVERSIZED = "&skip_oversized=true".getBytes(US_ASCII);
  private static final byte[] VERSION = " HTTP/1.".getBytes(US_ASCII);
  private static final byte[] CLOSE = "close".getBytes(US_ASCII);
  private static final byte[] KEEP_ALIVE = "keep-alive".getBytes(US_ASCII);

  /**
   * The Connection header value with which the JDK HTTP client offers HTTP/2 on every request. The
   * server may ignore the offer.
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

  /** A header that only the routes can interpret or ignore; it may also be repeated. */
  private static final int FOR_ROUTES = OTHER + 1;

  /** The prefixes of the headers that Akka HTTP or {@link RequestFraming} would act on. */
  private static final List<byte[]> OF_FALLBACK =
      Stream.of("transfer-encoding", "expect", "sec-websocket-", EventHeaders.PREFIX)
          .map(name -> name.getBytes(US_ASCII))
          .toList();

  /** The console forwards a request with this parameter, which takes too long for an event loop. */
  private static final String FOR_CLUSTER = "cluster=";

  /** Besides letters and digits, what Akka HTTP passes on unchanged in a query (RFC 3986). */
  private static final String QUERY_PUNCTUATION = "-._~!$&'()*+,;=:@/?";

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
    /** Akka HTTP has to handle the request. */
    FALLBACK,
    /** A simple publish, whose properties are in the fields. */
    PUBLISH,
    /** A request that can be passed to the routes directly; see {@link #toRequest}. */
    ROUTED
  }

  private final Set<String> routedPaths;
  private final boolean isOpen;

  private byte[] in;
  private int at;
  private int end; // end of the head, before its empty line
  private byte[] topicBytes = {};
  private TopicName cachedTopic;
  private int targetEnd;
  private int headersFrom;
  private boolean isSimple;

  TopicName topic; // null unless the request begins like a simple publish
  String path; // of a routed request
  boolean isBatch; // the body has several messages: /mpub
  boolean isBinary; // in the format of MPUB, instead of one message per line
  boolean isHttp10;
  boolean keepAlive; // the connection stays open after the response
  int contentLength;

  /** See {@link FastPath} for the parameters. */
  RequestHead(Set<String> routedPaths, boolean isOpen) {
    this.routedPaths = routedPaths;
    this.isOpen = isOpen;
  }

  /** Parses the first {@code length} bytes of an array, where a request begins. */
  Outcome read(byte[] bytes, int length) {
    in = bytes;
    at = 0;
    topic = null;
    int begun = Math.min(length, POST.length);
    if (!Arrays.equals(in, 0, begun, POST, 0, begun)) {
      return Outcome.FALLBACK;
    }
    end = headEnd(length);
    if (end < 0) {
      return length >= BYTES_MAX ? Outcome.FALLBACK : Outcome.INCOMPLETE;
    }
    if (!readRequestLine() || !readHeaders()) {
      return Outcome.FALLBACK;
    } else if (isSimple) {
      return Outcome.PUBLISH;
    }
    return isRoutedTarget() ? Outcome.ROUTED : Outcome.FALLBACK;
  }

  /** The routed request that was read last. Its array must not have changed. */
  HttpRequest toRequest(byte[] body) {
    List<HttpHeader> headers = new ArrayList<>();
    for (int from = headersFrom; from < end; ) {
      int colon = indexOf(':', from);
      int to = indexOf('\r', colon);
      if (!isWord(HEADERS[CONTENT_LENGTH], from, colon)
          && !isWord(HEADERS[CONTENT_TYPE], from, colon)) { // these describe the entity
        headers.add(RawHeader.create(text(from, colon), text(colon + 1, to).strip()));
      }
      from = to + 2;
    }
    return HttpRequest.POST(text(POST.length - 1, targetEnd))
        .withProtocol(isHttp10 ? HttpProtocols.HTTP_1_0 : HttpProtocols.HTTP_1_1)
        .withHeaders(headers)
        .withEntity(ByteString.fromArrayUnsafe(body));
  }

  private boolean isRoutedTarget() {
    String target = text(POST.length - 1, targetEnd);
    int query = target.indexOf('?');
    path = query < 0 ? "" : target.substring(0, query);
    return routedPaths.contains(path) && isPlainQuery(target, query);
  }

  private static boolean isPlainQuery(String target, int from) {
    for (int i = from; i < target.length(); i++) {
      char character = target.charAt(i);
      boolean isEscape =
          character == '%'
              && i + 2 < target.length()
              && HexFormat.isHexDigit(target.charAt(i + 1))
              && HexFormat.isHexDigit(target.charAt(i + 2));
      if (!isAlphanumeric(character) && !isEscape && QUERY_PUNCTUATION.indexOf(character) < 0) {
        return false;
      }
    }
    return !target.contains(FOR_CLUSTER);
  }

  private String text(int from, int to) {
    return new String(in, from, to - from, US_ASCII);
  }

  /** The position of a character, or of the end of the line if that comes first. */
  private int indexOf(char wanted, int from) {
    int found = from;
    while (in[found] != wanted && in[found] != '\r') {
      found++;
    }
    return found;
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
    isSimple = isOpen && readPublishTarget() && in[at] == ' ';
    at = indexOf(' ', at);
    targetEnd = at;
    if (!take(VERSION)) {
      return false;
    }
    isHttp10 = in[at] == '0';
    keepAlive = !isHttp10;
    boolean isKnown = (isHttp10 || in[at] == '1') && isLineEnd(at + 1);
    at += 3;
    headersFrom = at;
    return isKnown;
  }

  /** Reads as much of the target as a simple publish may have. */
  private boolean readPublishTarget() {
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
    return true;
  }

  private boolean readTopic(int from) {
    if (cachedTopic == null || !Arrays.equals(in, from, at, topicBytes, 0, topicBytes.length)) {
      // Names with percent-encoded characters are left to the routes, which decode them.
      String name = text(from, at);
      if (!TopicName.isValid(name) || name.indexOf('#') >= 0) {
        return false;
      }
      topicBytes = Arrays.copyOfRange(in, from, at);
      cachedTopic = new TopicName(name);
    }
    topic = cachedTopic;
    return true;
  }

  private boolean readHeaders() {
    int seen = 0;
    int others = 0;
    contentLength = 0;
    while (at < end) {
      int colon = indexOf(':', at);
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
      if (header >= OTHER) {
        others++;
        isSimple &= header == OTHER;
      } else {
        seen |= 1 << header;
      }
      if (others > OTHERS_MAX || !readValue(header, from, to)) {
        return false;
      }
      at = to + 2;
    }
    isSimple &= (seen & 1 << CONTENT_LENGTH) != 0;
    return isHttp10 || (seen & 1 << HOST) != 0;
  }

  private int headerOf(int from, int to) {
    for (int header = 0; header < HEADERS.length; header++) {
      if (isWord(HEADERS[header], from, to)) {
        return header;
      }
    }
    if (!isName(from, to)) {
      return UNKNOWN;
    } else if (isOther(from, to)) {
      return OTHER;
    }
    return OF_FALLBACK.stream().anyMatch(each -> startsWith(each, from, to)) ? UNKNOWN : FOR_ROUTES;
  }

  private boolean isName(int from, int to) {
    boolean isName = to > from && to - from <= NAME_LENGTH_MAX;
    for (int i = from; i < to; i++) {
      isName &= isAlphanumeric(in[i]) || in[i] == '-';
    }
    return isName;
  }

  private boolean isOther(int from, int to) {
    return !startsWith(MESSAGE_HEADER, from, to)
        && (isBatch || !isWord(TRACEPARENT, from, to))
        && (startsWith(EXTENSION, from, to) || startsWith(TRACE, from, to));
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
        return !startsWith(EVENT, from, to);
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
    return isAlphanumeric(character) || character == '.' || character == '-' || character == '_';
  }

  private static boolean isAlphanumeric(int character) {
    int lower = character | 0x20;
    return (lower >= 'a' && lower <= 'z') || (character >= '0' && character <= '9');
  }

  private boolean readContentLength(int from, int to) {
    for (int i = from; i < to; i++) {
      int digit = in[i] - '0';
      if (digit < 0 || digit > 9) {
        return false;
      }
      contentLength = 10 * contentLength + digit;
    }
    return to > from && to - from <= LENGTH_DIGITS_MAX;
  }

  private boolean startsWith(byte[] lowerCase, int from, int to) {
    return isWord(lowerCase, from, Math.min(to, from + lowerCase.length));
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
