package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdOutputStream;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.http.HttpProbe.Reply;
import io.herald.testkit.Await;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Request bodies with a Content-Encoding. */
class CompressedBodiesTest {
  private static final int MIB = 1 << 20;
  private static final String MPUB = "/mpub?topic=t";
  private static final String PUB = "/pub?topic=t";

  @RegisterExtension static final TestNode node = TestNode.start("--max-body-size=" + 8 * MIB);
  private static final HttpProbe http = node.probe();

  @BeforeEach
  void forget() {
    node.broker.publishes.clear();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "X-Gzip", "deflate", "zstd", "identity", "identity, gzip"})
  void everyPublishEndpointDecodesItsBody(String coding) throws IOException {
    byte[] binary = ByteBuffer.allocate(11).putInt(1).putInt(3).put(bytes("e\nf")).array();

    assertThat(post(PUB, coding, encode(coding, bytes("a\nb"))).text()).isEqualTo("OK");
    post("/pub_ext?topic=t", coding, encode(coding, bytes("ext")));
    post(MPUB, coding, encode(coding, bytes("c\nd\n")));
    post(MPUB + "&binary=true", coding, encode(coding, binary));

    assertThat(stored()).containsExactly("a\nb", "ext", "c", "d", "e\nf");
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void aChunkedBodyMayHaveSeveralMembersOrFrames(String coding) throws IOException {
    byte[] body =
        join(encode(coding, bytes("a\nb")), encode(coding, bytes("")), encode(coding, bytes("c")));
    ByteArrayOutputStream request = new ByteArrayOutputStream();
    request.write(bytes("POST " + MPUB + " HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n"));
    request.write(bytes("Content-Type: application/x-ndjson\r\n"));
    request.write(bytes("Content-Encoding: " + coding + "\r\n\r\n"));
    for (byte each : body) {
      request.write(join(bytes("1\r\n"), new byte[] {each}, bytes("\r\n")));
    }
    request.write(bytes("0\r\n\r\n"));

    assertThat(HttpProbe.parse(http.raw(request.toByteArray(), false)).text()).isEqualTo("OK");
    assertThat(stored()).containsExactly("a", "bc");
  }

  @Test
  void deflateMayLackItsWrapper() throws IOException {
    byte[] zlib = encode("deflate", bytes("a"));
    post(PUB, "deflate", Arrays.copyOfRange(zlib, 2, zlib.length - 4));

    assertThat(stored()).containsExactly("a");
  }

  @Test
  void optionalGzipFieldsAndSkippableFramesAreSkipped() throws IOException {
    byte[] plain = encode("gzip", bytes("a"));
    // extra field, name, comment and header checksum
    byte[] header = hex("1f8b081e000000000003" + "02000000" + "6e00" + "6300" + "abcd");
    post(PUB, "gzip", join(header, Arrays.copyOfRange(plain, 10, plain.length)));
    post(PUB, "zstd", join(hex("532a4d1801000000ff"), Zstd.compress(bytes("b"))));

    assertThat(stored()).containsExactly("a", "b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"br", "snappy", "utf-8", "gzip, gzip"})
  void otherEncodingsAreRejected(String coding) {
    for (String target : List.of(PUB, MPUB, "/topic/apply?topic=t")) {
      Reply reply = post(target, coding, bytes("{}"));
      expect(reply, 415, "UNSUPPORTED_ENCODING");
      assertThat(reply.headers()).containsEntry("accept-encoding", "gzip, deflate, zstd");
    }
    assertThat(stored()).isEmpty();
  }

  @Test
  void administrativeBodiesAreDecodedAndLimited() throws IOException {
    String target = "/topic/apply?topic=t";
    expect(post(target, "gzip", encode("gzip", bytes("{\"flavor\":1}"))), 400, "flavor");
    expect(post(target, "gzip", encode("gzip", new byte[MIB])), 413, "BODY_TOO_BIG");
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void aTruncatedOrCorruptBodyStoresNothing(String coding) throws IOException {
    byte[] one = encode(coding, bytes("a\nb\n"));
    byte[] two = join(one, one);
    for (int length = 1; length < two.length; length++) {
      if (length != one.length) {
        expect(post(MPUB, coding, Arrays.copyOf(two, length)), 400, "BAD_ENCODING");
      }
    }
    expect(post(MPUB, coding, join(one, bytes("trailing text"))), 400, "BAD_ENCODING");
    expect(post(MPUB, coding, bytes("not compressed")), 400, "BAD_ENCODING");
    assertThat(stored()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void aBodyOfSeveralPublishesIsVerifiedBeforeTheFirst(String coding) throws IOException {
    List<String> lines = IntStream.range(0, 700).mapToObj(n -> n + "x".repeat(10_000)).toList();
    byte[] body = encode(coding, bytes(String.join("\n", lines)));
    byte[] damaged = body.clone();
    damaged[body.length - (coding.equals("gzip") ? 5 : 1)] ^= 1; // the checksum

    expect(post(MPUB, coding, damaged), 400, "BAD_ENCODING");
    assertThat(stored()).isEmpty();

    expect(post(MPUB, coding, body), 200, "OK");
    assertThat(node.broker.publishes).hasSizeGreaterThan(1);
    assertThat(stored().equals(lines)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void theLimitsApplyToTheDecodedSize(String coding) throws IOException {
    byte[] incompressible = new byte[MIB];
    new Random(1).nextBytes(incompressible);
    byte[] tooLarge = encode(coding, new byte[MIB + 1]);

    expect(post(PUB, coding, tooLarge), 413, "MSG_TOO_BIG");
    expect(post(MPUB, coding, tooLarge), 413, "MSG_TOO_BIG");
    assertThat(stored()).isEmpty();
    expect(post(PUB, coding, encode(coding, incompressible)), 200, "OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void aBombIsStoppedAtTheLimit(String coding) throws IOException {
    byte[] fourGibibytes = repeat(encode(coding, bytes("bomb...\n".repeat(MIB / 8))), 4096);

    expect(post(MPUB, coding, fourGibibytes), 413, "BODY_TOO_BIG");
    assertThat(stored()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "deflate", "zstd"})
  void inputWithoutOutputIsLimitedByItsOwnSize(String coding) throws IOException {
    byte[] empty = encode(coding, new byte[0]);

    expect(post(PUB, coding, repeat(empty, 30_000)), 400, "MSG_EMPTY");
    expect(post(PUB, coding, repeat(empty, 2 * MIB / empty.length)), 413, "MSG_TOO_BIG");
  }

  @Test
  void theZstdWindowIsLimited() {
    String frame = "28b52ffd00%s09000061"; // the window size, and a raw block with an a
    expect(post(PUB, "zstd", hex(frame.formatted("68"))), 200, "OK"); // 8 MiB
    expect(post(PUB, "zstd", hex(frame.formatted("70"))), 400, "too much memory"); // 16 MiB

    String version7 = "27b52ffd008840000161c00000"; // 128 MiB
    expect(post(PUB, "zstd", hex(frame.formatted("68") + version7)), 400, "no zstd header");
  }

  @Test
  void decodedBytesAreChargedToTheMemoryBudget() throws Exception {
    try (TestNode narrow = TestNode.narrow("")) {
      HttpProbe probe = narrow.probe();
      String gzip = "Content-Encoding: gzip";
      byte[] body = encode("gzip", new byte[300_000]);
      expect(probe.send("POST", MPUB, encode("gzip", new byte[MIB]), gzip), 413, "has memory for");

      narrow.runtime.memory().budget().add(700_000);
      FutureTask<Reply> waiting = new FutureTask<>(() -> probe.send("POST", PUB, body, gzip));
      new Thread(waiting).start();
      Await.until("the request waits", () -> narrow.runtime.memory().publishes().waiting() == 1);
      narrow.runtime.memory().budget().add(-700_000);

      expect(waiting.get(), 200, "OK");
      assertThat(narrow.broker.publishes).hasSize(1);
      Await.until("the memory is released", () -> narrow.runtime.memory().bytes() == 0);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "identity"})
  void batchesOfLogLinesTakeTurnsWhenMemoryIsShort(String coding) throws Exception {
    StringBuilder lines = new StringBuilder();
    new Random(1).longs(8000).forEach(n -> lines.append(n).append(" x").append('\n'));
    byte[] body = encode(coding, bytes(lines.toString()));
    try (TestNode narrow = TestNode.narrow("")) {
      ClientMemory memory = narrow.runtime.memory();
      memory.budget().add(memory.bytesMax());
      FutureTask<Reply> first =
          new FutureTask<>(
              () -> narrow.probe().send("POST", MPUB, body, "Content-Encoding: " + coding));
      new Thread(first).start();
      Await.until("the request waits", () -> memory.publishes().waiting() == 1);
      HeapBudget.Reservation second =
          memory.of("topic t").publishes().enter(memory.bytesMax(), () -> {});

      memory.budget().add(-memory.bytesMax());

      expect(first.get(), 200, "OK");
      second.close();
    }
  }

  /** If many such requests had to grow at once, some would be rejected after their admission. */
  @Test
  void aChunkedPublishReservesItsMaximum() throws Exception {
    try (TestNode own = TestNode.start();
        Socket client = own.probe().connect()) {
      String head = "POST " + MPUB + " HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
      client.getOutputStream().write(bytes(head + "1\r\na\r\n"));

      Await.until("5 MiB are reserved", () -> own.runtime.memory().bytes() >= 5 << 20);
    }
  }

  private static Reply post(String target, String coding, byte[] body) {
    return http.send("POST", target, body, "Content-Encoding: " + coding);
  }

  private static void expect(Reply reply, int status, String text) {
    assertThat(reply.code() + " " + reply.text()).startsWith(status + " ").contains(text);
  }

  private static List<String> stored() {
    return node.broker.publishes.stream()
        .flatMap(publish -> publish.bodies().stream())
        .map(body -> new String(body, UTF_8))
        .toList();
  }

  /** Compresses as a stream, so that zstd frames have no content size. */
  private static byte[] encode(String coding, byte[] plain) throws IOException {
    if (coding.equals("identity")) {
      return plain;
    }
    ByteArrayOutputStream encoded = new ByteArrayOutputStream();
    try (OutputStream out =
        coding.equals("zstd")
            ? new ZstdOutputStream(encoded).setChecksum(true)
            : coding.equals("deflate")
                ? new DeflaterOutputStream(encoded)
                : new GZIPOutputStream(encoded)) {
      out.write(plain);
    }
    return encoded.toByteArray();
  }

  private static byte[] repeat(byte[] part, int times) {
    byte[][] parts = new byte[times][];
    Arrays.fill(parts, part);
    return join(parts);
  }

  private static byte[] join(byte[]... parts) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    Arrays.stream(parts).forEach(all::writeBytes);
    return all.toByteArray();
  }

  private static byte[] hex(String digits) {
    return HexFormat.of().parseHex(digits);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }
}
