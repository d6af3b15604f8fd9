package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.net.ProtocolException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Recognizes the protocols that a web page can make a browser speak to any port. Syslog has no
 * handshake, so their bytes, such as the body of a POST, would otherwise become messages.
 */
final class BrowserTraffic {
  /** The magic cookie of STUN, with which WebRTC begins (RFC 8489, section 5). */
  private static final String STUN = "[\\x00\\x01].{3}\\x21\\x12\\xa4\\x42";

  /** An HTTP request line, a TLS handshake, or STUN with or without a length (RFC 4571). */
  private static final Pattern STREAM =
      Pattern.compile(
          "[-!#$%&'*+.^`|~\\w]++ /[^ \\n]*+ HTTP/1\\.[01]\\r\\n|\\x16\\x03|([\\x00-\\x05].)?"
              + STUN,
          Pattern.DOTALL);

  /** STUN, or the long header of QUIC version 1 or 2, with which WebTransport begins. */
  private static final Pattern DATAGRAM =
      Pattern.compile(STUN + "|[\\xc0-\\xff](\\x00{3}\\x01|\\x6b\\x33\\x43\\xcf)", Pattern.DOTALL);

  private static final int DATAGRAM_HEAD_BYTES = 8;

  /** A page chooses the length of its URL, so a line that still may be one after this is one. */
  private static final int HEAD_BYTES_MAX = 8 << 10;

  private BrowserTraffic() {}

  static boolean isDatagram(byte[] bytes, int length) {
    String head = new String(bytes, 0, Math.min(length, DATAGRAM_HEAD_BYTES), ISO_8859_1);
    return DATAGRAM.matcher(head).lookingAt();
  }

  /**
   * Reads just enough of a connection to tell who sends, and returns all of its bytes.
   *
   * @throws ProtocolException if it begins like a browser's
   */
  static InputStream screened(InputStream connection) throws IOException {
    ByteArrayOutputStream head = new ByteArrayOutputStream();
    byte[] bytes = new byte[HEAD_BYTES_MAX];
    int count;
    while ((count = connection.read(bytes)) >= 0) {
      head.write(bytes, 0, count);
      Matcher start = STREAM.matcher(head.toString(ISO_8859_1));
      if (start.lookingAt() || (start.hitEnd() && head.size() >= HEAD_BYTES_MAX)) {
        throw new ProtocolException(
            "it sent HTTP, WebRTC or an unexpected TLS handshake, not syslog");
      }
      if (!start.hitEnd()) {
        break;
      }
    }
    return new SequenceInputStream(new ByteArrayInputStream(head.toByteArray()), connection);
  }
}
