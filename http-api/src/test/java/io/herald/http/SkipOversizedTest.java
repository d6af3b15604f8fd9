package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.Rejections.Reason;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.route.BodyBuffer;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code /mpub?skip_oversized=true}. */
class SkipOversizedTest {
  private static final String MPUB = "/mpub?topic=t&skip_oversized=true";
  private static final String LARGEST = "m".repeat(100);
  private static final List<String> MESSAGES =
      List.of("a", LARGEST + "!", LARGEST, "x".repeat(300_000), "b", LARGEST + "!");

  @RegisterExtension
  static final TestNode NODE = TestNode.start("--max-msg-size=100", "--max-body-size=1000");

  @BeforeEach
  void forget() {
    NODE.broker.publishes.clear();
  }

  private static Stream<String> stored() {
    return NODE.broker.publishes.stream()
        .flatMap(each -> each.bodies().stream())
        .map(body -> new String(body, UTF_8));
  }

  private static byte[] body(boolean isBinary, String encoding) throws IOException {
    var bytes = new ByteArrayOutputStream();
    try (var out =
        new DataOutputStream(encoding.equals("gzip") ? new GZIPOutputStream(bytes) : bytes)) {
      if (isBinary) {
        out.writeInt(MESSAGES.size());
        for (String message : MESSAGES) {
          out.writeInt(message.length());
          out.write(message.getBytes(UTF_8));
        }
      } else {
        out.write(String.join("\n", MESSAGES).getBytes(UTF_8));
      }
    }
    return bytes.toByteArray();
  }

  @ParameterizedTest
  @CsvSource({"false, identity", "true, identity", "false, gzip", "true, gzip"})
  void theOthersAreStoredEvenIfOneExceedsTheBodyLimit(boolean isBinary, String encoding)
      throws IOException {
    long before = NODE.broker.stats().rejections().total(Reason.TOO_LARGE);
    Reply reply =
        NODE.probe()
            .send(
                "POST",
                MPUB + "&once=k&binary=" + isBinary,
                body(isBinary, encoding),
                "Content-Encoding: " + encoding);
    assertThat(reply.text()).isEqualTo("OK");
    assertThat(reply.headers())
        .containsEntry("herald-skipped", "3")
        .containsEntry("herald-skipped-positions", "2,4,6");
    assertThat(stored()).containsExactly("a", LARGEST, "b");
    assertThat(NODE.broker.publishes)
        .singleElement()
        .matches(all -> all.metadata().key().isPresent());
    assertThat(NODE.broker.stats().rejections().total(Reason.TOO_LARGE)).isEqualTo(before + 1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theBodyMayArriveByteByByte(boolean isBinary) throws IOException {
    BodyBuffer kept = new BodyBuffer(0);
    MessageSplitter splitter =
        isBinary
            ? new MessageSplitter.Binary(kept, 100, 1000, true)
            : new MessageSplitter.Lines(kept, 100, true);
    for (byte each : body(isBinary, "identity")) {
      splitter.feed(new byte[] {each}, 1);
    }
    splitter.end();
    assertThat(kept.take()).map(body -> new String(body, UTF_8)).containsExactly("a", LARGEST, "b");
    assertThat(splitter.skippedBytes).isEqualTo(300_202);
  }

  @Test
  void aBatchOfOnlyOversizedLinesSucceedsSoThatItIsNotRetried() {
    Reply reply = NODE.probe().post(MPUB, (LARGEST + "!\n\n").repeat(150));
    assertThat(reply.text()).isEqualTo("OK");
    assertThat(reply.headers()).containsEntry("herald-skipped", "150");
    assertThat(reply.headers().get("herald-skipped-positions")).startsWith("1,3,").endsWith(",199");
    assertThat(stored()).isEmpty();
  }

  @Test
  void otherErrorsStillRejectTheWholeRequest() {
    assertThat(NODE.probe().post(MPUB, "a\n".repeat(500) + "b").text()).contains("BODY_TOO_BIG");
    assertThat(NODE.probe().post(MPUB + "&binary=true", "\0\0\0\1\0\0\1\0cut").text())
        .contains("BAD_MESSAGE");
    assertThat(NODE.probe().post("/mpub?topic=t", "a\n!" + LARGEST).text()).contains("MSG_TOO_BIG");
    assertThat(NODE.probe().post("/mpub?topic=t&skip-oversized=true", "a").text())
        .contains("did you mean");
    assertThat(NODE.probe().post("/mpub?topic=t&skip_oversized", "a").text())
        .contains("must be true or false");
    assertThat(stored()).isEmpty();
  }
}
