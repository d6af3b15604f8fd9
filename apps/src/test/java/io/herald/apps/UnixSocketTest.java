package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.CommandBytes;
import io.herald.testkit.FrameReader;
import java.io.IOException;
import java.io.InputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that listens on paths instead of ports. */
class UnixSocketTest {
  @TempDir private Path directory;

  @Test
  void clientsPublishAndConsumeThroughAFile() throws Exception {
    Path file = directory.resolve("nsqd.sock");
    leaveBehind(file);
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"), "--tcp-address=" + file);
    try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(file))) {
      FrameReader frames = new FrameReader(Channels.newInputStream(client));
      send(client, CommandBytes.MAGIC.getBytes(US_ASCII));
      send(client, CommandBytes.pub("t", "hello".getBytes(US_ASCII)));
      send(client, CommandBytes.sub("t", "c"));
      send(client, CommandBytes.rdy(1));
      assertThat(next(frames)).isEqualTo("OK");
      assertThat(next(frames)).isEqualTo("OK");
      assertThat(next(frames)).endsWith("hello");
      assertThat(node.get("/info").get("tcp_port").asInt()).as("as in nsqd").isEqualTo(-1);
      assertThatThrownBy(
              () -> new NodeUnderTest(directory.resolve("other"), "--tcp-address=" + file))
          .hasMessage("--tcp-address: cannot listen on " + file);
    } finally {
      node.stop();
    }
    assertThat(file).doesNotExist();
  }

  @Test
  void httpIsServedThroughAFile() throws Exception {
    Path file = directory.resolve("http.sock");
    leaveBehind(file);
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"), "--http-address=" + file);
    try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(file))) {
      InputStream answers = Channels.newInputStream(client);
      String body = "x".repeat(100_000);
      send(
          client,
          "POST /pub?topic=t HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\n" + body);
      assertThat(new String(answers.readNBytes(15), US_ASCII)).isEqualTo("HTTP/1.1 200 OK");
      send(
          client,
          "GET /stats?format=json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
      assertThat(new String(answers.readAllBytes(), US_ASCII))
          .contains("\"topic_name\":\"t\"", "\"message_bytes\":100000");
    } finally {
      node.stop();
    }
    assertThat(file).doesNotExist();
  }

  @Test
  void aFileThatIsNotASocketIsKept() throws Exception {
    Path file = Files.writeString(directory.resolve("notes"), "important");
    assertThatThrownBy(() -> new NodeUnderTest(directory.resolve("data"), "--tcp-address=" + file))
        .hasMessage("--tcp-address: cannot listen on " + file);
    assertThat(file).hasContent("important");
  }

  /** What a killed node leaves. */
  private static void leaveBehind(Path file) throws IOException {
    try (ServerSocketChannel killed = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      killed.bind(UnixDomainSocketAddress.of(file));
    }
    assertThat(file).exists();
  }

  private static void send(SocketChannel client, byte[] bytes) throws IOException {
    client.write(ByteBuffer.wrap(bytes)); // all of it, because the channel blocks
  }

  private static void send(SocketChannel client, String text) throws IOException {
    send(client, text.getBytes(US_ASCII));
  }

  private static String next(FrameReader frames) throws IOException {
    return frames.advance().frame().text();
  }
}
