package io.herald.http.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.TLSProtocol.SessionBytes;
import akka.util.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Which raw input may reach Akka HTTP. */
public class RequestFramingTest {
  private static final String POST = "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\n";
  private static final String CHUNKED = POST + "Transfer-Encoding: chunked\r\n\r\n";
  private static final String NEXT = "GET /ping HTTP/1.1\r\nHost: x\r\n\r\n";
  private static final String MALFORMED = "GET / HTTP/1.1\r\n\r\n";
  private static final String LATE = "too late";

  /** Requests with ambiguous framing; all but the last three bytes of each are needed. */
  public static final List<String> AMBIGUOUS_HEADS =
      List.of(
          POST + "Content-Length: 18446744073709551618\r\n\r\n",
          POST + "Content-Length: 9223372036854775808\r\n\r\n",
          POST + "Content-Length: +5\r\n\r\n",
          POST + "Content-Length: -5\r\n\r\n",
          POST + "Content-Length: 0x5\r\n\r\n",
          POST + "Content-Length: 1 0\r\n\r\n",
          POST + "Content-Length: 5, 5\r\n\r\n",
          POST + "Content-Length: 5;\r\n\r\n",
          POST + "Content-Length: \"5\"\r\n\r\n",
          POST + "Content-Length:\r\n\r\n",
          POST + "Content-Length: 5\r\nContent-Length: 6\r\n\r\n",
          POST + "Content-Length : 5\r\n\r\n",
          POST + "Content-Length\t: 5\r\n\r\n",
          POST + " Content-Length: 5\r\n\r\n",
          POST + "X: y\r\n Content-Length: 5\r\n\r\n",
          POST + "X: y\r\n\tz\r\nContent-Length: 5\r\n\r\n",
          POST + "X: y\nContent-Length: 5\r\n\r\n",
          POST + "X: y\rContent-Length: 5\r\n\r\n",
          POST + "X: y\0\r\nContent-Length: 5\r\n\r\n",
          POST + "X\u00e9: y\r\nContent-Length: 5\r\n\r\n",
          POST + "Content-Length: 5\u00a0\r\n\r\n",
          POST + "Transfer-Encoding: chun\u00e2\u0084\u00aaed\r\n\r\n", // the Kelvin sign
          POST + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n",
          POST + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n",
          POST + "Transfer-Encoding: \"chunked\"\r\nContent-Length: 5\r\n\r\n",
          POST + "Transfer-Encoding: \"chunked\"\r\n\r\n",
          POST + "Transfer-Encoding: chunked;\r\n\r\n",
          POST + "Transfer-Encoding: xchunked\r\n\r\n",
          POST + "Transfer-Encoding: identity\r\nContent-Length: 5\r\n\r\n",
          POST + "Transfer-Encoding: chunked, identity\r\n\r\n",
          POST + "Transfer-Encoding: gzip, chunked\r\n\r\n",
          POST + "Transfer-Encoding: ,chunked\r\n\r\n",
          POST + "Transfer-Encoding:\u000bchunked\r\n\r\n",
          POST + "Transfer-Encoding:\r\nContent-Length: 5\r\n\r\n",
          POST + "Transfer-Encoding:\r\n chunked\r\n\r\n",
          POST + "Transfer-Encoding : chunked\r\n\r\n",
          POST + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n",
          POST + "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n",
          "POST /pub?topic=t HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n",
          "POST /pub?topic=t\tHTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n",
          "POST /pub?topic=t\nHTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n",
          "POST /pub?topic=t HTTP/1.1\nHost: x\nContent-Length: 5\n\n",
          "POST ftp://x/pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n",
          "POST " + "/a".repeat(65) + " HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n",
          "\r\n" + POST + "Content-Length: 5\r\n\r\n");

  public static final List<String> MALFORMED_CHUNKS =
      List.of(
          "1\nx\r\n0\r\n\r\n",
          "1\r\nx\n0\r\n\r\n",
          "1\r\nx0\r\n\r\n",
          "1\r\nxy\r\n0\r\n\r\n",
          "1;a\nx\r\n0\r\n\r\n",
          "1;a\rb\r\nx\r\n0\r\n\r\n",
          "1 \r\nx\r\n0\r\n\r\n",
          " 1\r\nx\r\n0\r\n\r\n",
          "1 0\r\n0123456789abcdef\r\n0\r\n\r\n",
          "0x1\r\nx\r\n0\r\n\r\n",
          "+1\r\nx\r\n0\r\n\r\n",
          "-1\r\nx\r\n0\r\n\r\n",
          "1g\r\nx\r\n0\r\n\r\n",
          "\r\nx\r\n0\r\n\r\n",
          ";a\r\nx\r\n0\r\n\r\n",
          "10000000000000001\r\nx\r\n0\r\n\r\n",
          "0".repeat(100_000) + "1\r\nx\r\n0\r\n\r\n",
          "1;" + "a".repeat(100_000) + "\r\nx\r\n0\r\n\r\n",
          "0\r\nX: " + "a".repeat(100_000) + "\r\n\r\n",
          "0\r\n" + "X: y\r\n".repeat(20_000) + "\r\n",
          "0\r\nX : y\r\n\r\n",
          "0\r\n\n",
          "0\n\r\n");

  @Test
  void manyPipelinedRequestsArePassedOnInPieces() {
    RequestFraming pipelined = new RequestFraming();
    ByteString all = ByteString.fromString("GET /ping HTTP/1.1\r\nHost: x\r\n\r\n".repeat(2000));
    var pieces = pipelined.split(pipelined.pass(new SessionBytes(null, all)));
    assertThat(pieces).allMatch(piece -> piece.bytes().size() <= 1024);
    assertThat(pieces.stream().map(SessionBytes::bytes).reduce(ByteString::concat)).contains(all);
  }

  @Test
  void ambiguousHeadsAreReplaced() {
    for (String head : AMBIGUOUS_HEADS) {
      assertThat(passed(NEXT + head + LATE)).as(head).isEqualTo(NEXT + MALFORMED);
    }
  }

  @Test
  void malformedChunksEndTheBody() {
    for (String body : MALFORMED_CHUNKS) {
      String passed = passed(CHUNKED + body + LATE);
      assertThat(passed)
          .as(body)
          .startsWith(CHUNKED)
          .endsWith("0;malformed\r\n\r\n")
          .doesNotContain(LATE, "0\r\n");
    }
  }

  @Test
  void validRequestsPass() {
    for (String request :
        List.of(
            NEXT,
            POST + "Content-Length: 5\r\n\r\n12\n\r\n",
            POST + "content-LENGTH:5 \t\r\nContent-Length:\t05\r\n\r\n12345",
            POST + "Content-Length: 0\r\n\r\n",
            POST + "X: caf\u00c3\u00a9 \u00e2\u0082\u00ac\r\nY:\r\n\r\n",
            POST + "TRANSFER-Encoding:CHUNKED \r\n\r\n0\r\n\r\n",
            CHUNKED + "1\r\nx\r\na\r\n0123456789\r\n0\r\n\r\n",
            "GET /ping HTTP/1.0\r\n\r\n",
            "GET http://x/ping HTTP/1.1\r\nHost: x\r\n\r\n",
            "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n")) {
      assertThat(passed(request + NEXT)).as(request).isEqualTo(request + NEXT);
    }
  }

  @Test
  void invalidUtf8NeverReachesAkka() {
    for (String invalid : List.of("\u00eb", "\u0085", "\u00ff", "\u00f0", "\u00e2\u0082")) {
      assertThat(passed(POST + "X: a" + invalid + "\r\nContent-Length: 1\r\n\r\n\u00eb"))
          .isEqualTo(POST + "X: a\u00ef\u00bf\u00bd\r\nContent-Length: 1\r\n\r\n\u00eb");
      assertThat(passed(CHUNKED + "0;a=" + invalid + "\r\nX: " + invalid + "\r\n\r\n"))
          .isEqualTo(CHUNKED + "0\r\n\r\n");
    }
    assertThat(passed(NEXT.replace("ping", "ping?a=\u00eb&b=\u00c3\u00ab")))
        .isEqualTo(NEXT.replace("ping", "ping?a=%EB&b=%C3%AB"));
  }

  @Test
  void extensionsAndTrailersOfChunksAreDropped() {
    assertThat(passed(CHUNKED + "0001;a=\"b\"\r\nx\r\n0;c\r\nContent-Length: 9\r\n\r\n" + NEXT))
        .isEqualTo(CHUNKED + "1\r\nx\r\n0\r\n\r\n" + NEXT);
  }

  @Test
  void fragmentationDoesNotMatter() {
    String input =
        CHUNKED + "3;a\r\nabc\r\n0\r\nX: y\r\n\r\n" + POST + "Content-Length: 2\r\n\r\nde";
    String whole = passed(input);
    for (int cut = 1; cut < input.length(); cut++) {
      RequestFraming framing = new RequestFraming();
      String pieces = pass(framing, input.substring(0, cut)) + pass(framing, input.substring(cut));
      assertThat(pieces.replaceAll("(?<=\n)(1\r\n(.)\r\n2\r\n|2\r\n(..)\r\n1\r\n)", "3\r\n$2$3"))
          .as("cut at %d", cut)
          .isEqualTo(whole);
    }
    assertThat(whole).endsWith("\r\n\r\nde");
  }

  @Test
  void aHeadIsBufferedUntilItIsCompleteOrTooLong() {
    RequestFraming framing = new RequestFraming();
    assertThat(pass(framing, POST)).isEmpty();
    String header = "X: " + "a".repeat(1000) + "\r\n";
    List<String> passed = new ArrayList<>();
    for (int i = 0; i < 70; i++) {
      passed.add(pass(framing, header));
    }
    assertThat(passed.stream().collect(Collectors.joining())).startsWith("GET / HTTP/1.1\r\nxxx");
    assertThat(passed.subList(0, 60)).containsOnly("");
  }

  @Test
  void aTruncatedHeadIsRejected() {
    RequestFraming framing = new RequestFraming();
    assertThat(framing.end()).isEmpty();
    pass(framing, POST);
    assertThat(framing.end().map(RequestFramingTest::text)).contains(MALFORMED);
    assertThat(framing.end()).isEmpty();
  }

  private static String passed(String input) {
    return pass(new RequestFraming(), input);
  }

  private static String pass(RequestFraming framing, String input) {
    return text(
        framing.pass(new SessionBytes(null, ByteString.fromArray(input.getBytes(ISO_8859_1)))));
  }

  private static String text(SessionBytes passed) {
    return passed.bytes().decodeString(ISO_8859_1);
  }
}
