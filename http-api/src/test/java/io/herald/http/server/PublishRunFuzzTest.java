package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.TLSProtocol.SessionBytes;
import akka.util.ByteString;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.testkit.fuzz.FuzzTarget;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.List;
import java.util.Set;

/**
 * The fast path takes only requests that {@link RequestFraming} would forward unchanged, and ends
 * them at the same byte. It waits for the last byte of a request.
 */
class PublishRunFuzzTest extends FuzzTarget {
  private static final int MESSAGE_BYTES_MAX = 20;
  private static final String NEXT = "GET /next HTTP/1.1\r\n";

  @Override
  protected List<byte[]> samples() {
    String pub =
        "POST /pub?topic=t HTTP/1.1\r\nHost: a.b:4151\r\nContent-Length: 3\r\nX-Id: 1\r\n\r\none";
    return utf8(
        pub + pub,
        pub.replace("=t ", "=t&once=a%20b ").replace("X-Id", "Authorization"),
        "POST /mpub?topic=t&skip_oversized=true HTTP/1.0\r\nConnection: keep-alive\r\n"
            + "Content-Type: text/plain\r\nContent-Length: 5\r\n\r\na\n\nbc",
        "POST /mpub?topic=t&binary=true HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings\r\n"
            + "Upgrade: h2c\r\nContent-Length: 15\r\n\r\n\0\0\0\2\0\0\0\1a\0\0\0\2bc");
  }

  @Override
  protected boolean check(byte[] input) {
    PublishRun run = new PublishRun(new RequestHead(Set.of("/pub"), true), MESSAGE_BYTES_MAX, 100);
    ByteBuf buffer = Unpooled.wrappedBuffer(input);
    run.find(buffer);
    if (run.isRouted() && run.wantedBytes() == 0) {
      var unused = run.takeRouted(buffer);
      assertFramedAlike(input, buffer.readerIndex());
      return true;
    } else if (run.isEmpty()) {
      return false;
    }
    byte[] frames = run.layOut(buffer, PublishMetadata.UNKNOWN).frames();
    for (int at = 0; at < frames.length; at = MessageFrame.next(frames, at)) {
      assertThat(MessageFrame.next(frames, at) - at - MessageFrame.HEADER_BYTES)
          .isBetween(1, MESSAGE_BYTES_MAX);
    }
    assertFramedAlike(input, run.bytes());

    int requests = run.requests();
    run.find(Unpooled.wrappedBuffer(input, 0, run.bytes() - 1));
    assertThat(run.requests()).isEqualTo(requests - 1);
    assertThat(run.needsFallback()).isFalse();
    return true;
  }

  private static void assertFramedAlike(byte[] input, int bytes) {
    ByteString taken = ByteString.fromArray(input, 0, bytes);
    // The start of another head is held back only if the last body has ended exactly here.
    var followed = new SessionBytes(null, taken.concat(ByteString.fromString(NEXT)));
    assertThat(new RequestFraming().pass(followed).bytes().toArray()).isEqualTo(taken.toArray());
  }
}
