package io.herald.http.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.TLSProtocol.SessionBytes;
import akka.util.ByteString;
import io.herald.testkit.fuzz.FuzzTarget;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** What is forwarded does not depend on the chunks, apart from the sizes of a body's chunks. */
class RequestFramingFuzzTest extends FuzzTarget {
  private static final Pattern CHUNKED = Pattern.compile("(?i)\r\ntransfer-encoding:");
  private static final Pattern LENGTH = Pattern.compile("(?i)\r\ncontent-length:\\s*(\\d+)");
  private static final String REJECTED = "GET / HTTP/1.1\r\n\r\n";

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "GET /stats?topic=é&a=%zz HTTP/1.1\r\nHost: x\r\n\r\nGET http://x/ping HTTP/1.0\r\n\r\n",
        "POST /pub HTTP/1.1\r\nContent-Length: 3\r\nce-id: é\r\nContent-Type: text/plain\r\n\r\none",
        "POST /pub HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
            + "3;a=b\r\none\r\nA\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\nGET / HTTP/1.1\r\nHost: x\r\n\r\n");
  }

  @Override
  protected boolean check(byte[] input) {
    String whole = forward(List.of(input));
    assertThat(unchunked(forward(chunks(input)))).isEqualTo(unchunked(whole));
    return !whole.endsWith(REJECTED) && !whole.contains(";malformed");
  }

  private static String forward(List<byte[]> chunks) {
    RequestFraming framing = new RequestFraming();
    List<SessionBytes> passed = new ArrayList<>();
    for (byte[] chunk : chunks) {
      passed.addAll(
          framing.split(framing.pass(new SessionBytes(null, ByteString.fromArray(chunk)))));
    }
    framing.end().ifPresent(passed::add);
    return passed.stream()
        .map(piece -> piece.bytes().decodeString(ISO_8859_1))
        .collect(Collectors.joining());
  }

  /** Reads the output as a strict server would, and removes the framing of its chunks. */
  private static String unchunked(String forwarded) {
    StringBuilder plain = new StringBuilder();
    for (int at = 0; at < forwarded.length(); ) {
      int bodyAt = forwarded.indexOf("\r\n\r\n", at) + 4;
      if (bodyAt < 4) {
        return plain + forwarded.substring(at); // the replacement for an oversized head
      }
      String head = forwarded.substring(at, bodyAt);
      Matcher length = LENGTH.matcher(head);
      long end = bodyAt + (length.find() ? Long.parseLong(length.group(1)) : 0);
      at = (int) Math.min(end, forwarded.length());
      plain.append(head).append(forwarded, bodyAt, at);
      for (int size = CHUNKED.matcher(head).find() ? 1 : 0; size > 0 && at < forwarded.length(); ) {
        int dataAt = forwarded.indexOf("\r\n", at) + 2;
        String line = forwarded.substring(at, dataAt - 2);
        size = Integer.parseInt(line.replace(";malformed", ""), 16);
        assertThat(forwarded.startsWith("\r\n", dataAt + size)).isTrue();
        plain.append(size == 0 ? "<" + line + ">" : forwarded.substring(dataAt, dataAt + size));
        at = dataAt + size + 2;
      }
    }
    return plain.toString();
  }
}
