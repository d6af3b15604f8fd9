package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.config.SocketApi;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.FrameReader;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests socket behavior with every transport available on this machine. All other tests use the one
 * that {@code --transport=auto} selects.
 */
@Tag("long")
class SocketApiTest {
  private static final int MESSAGES = 20_000;
  private static final int HASTY_CLIENTS = 100;
  private static final int OK_BYTES = 10;
  private static final int LARGE_MESSAGES = 100;
  private static final int LARGE_BYTES = 200_000;

  @TempDir private Path directory;

  @ParameterizedTest
  @EnumSource(names = "AUTO", mode = EnumSource.Mode.EXCLUDE)
  void everythingArrivesThoughClientsHangUpOrReadLate(SocketApi api) throws Exception {
    NodeUnderTest node = start(api);
    try {
      assertThat(node.running().transport()).isEqualTo(api);
      whoHangsUpAtOnceStillGetsTheAnswer(node);
      whoHasSentEverythingStillGetsEveryAnswer(node);
      whatFollowsTheWishForCompressionIsNeverReadWithout(node);
      whoReadsLateGetsEveryMessageInOrder(node);
      for (Endpoint port : List.of(node.running().tcp(), node.running().http())) {
        anIdleConnectionGetsKeepAliveProbes(port);
      }
    } finally {
      node.stop();
    }
  }

  /** Linux lists each socket's timer: its kind (2 is keepalive), and its time left in 10 ms. */
  private static void anIdleConnectionGetsKeepAliveProbes(Endpoint port) throws Exception {
    try (var idle = new Socket(port.host(), port.port())) {
      String socket =
          ".*:%04X \\w+:%04X 01 \\S+ 02:00000[0-5].*".formatted(port.port(), idle.getLocalPort());
      Await.until(
          "the node's end has a keepalive timer of at most 15 s",
          () -> hasSocket("/proc/net/tcp", socket) || hasSocket("/proc/net/tcp6", socket));
    }
  }

  private static boolean hasSocket(String table, String pattern) throws IOException {
    return Files.exists(Path.of(table))
        && Files.readAllLines(Path.of(table)).stream().anyMatch(line -> line.matches(pattern));
  }

  /** The node may see the end of the stream before it has set up the connection. */
  private static void whoHangsUpAtOnceStillGetsTheAnswer(NodeUnderTest node) throws Exception {
    for (int i = 0; i < HASTY_CLIENTS; i++) {
      assertThat(answers(node, CommandBytes.pub("hasty", new byte[] {'x'}))).hasSize(OK_BYTES);
    }
  }

  /** More than one read, so that some of it may have arrived before the node compresses. */
  private static void whatFollowsTheWishForCompressionIsNeverReadWithout(NodeUnderTest node)
      throws Exception {
    ByteArrayOutputStream commands = new ByteArrayOutputStream();
    commands.writeBytes(CommandBytes.identify("{\"feature_negotiation\":true,\"snappy\":true}"));
    for (int i = 0; i < MESSAGES; i++) {
      commands.writeBytes(CommandBytes.pub("injected", new byte[100]));
    }
    answers(node, commands.toByteArray());
    assertThat(node.get("/stats?format=json").toString())
        .contains("hasty")
        .doesNotContain("injected");
  }

  /** The responses to a client that sends these commands and hangs up. */
  private static byte[] answers(NodeUnderTest node, byte[] commands) throws Exception {
    try (Socket client =
        new Socket(InetAddress.getLoopbackAddress(), node.running().tcp().port())) {
      client.setSoTimeout((int) NodeUnderTest.TIMEOUT.toMillis());
      client.getOutputStream().write(CommandBytes.MAGIC.getBytes(US_ASCII));
      client.getOutputStream().write(commands);
      client.shutdownOutput();
      return client.getInputStream().readAllBytes();
    } catch (SocketException reset) {
      return new byte[0];
    }
  }

  /** The responses are far larger than the socket buffers. */
  private static void whoHasSentEverythingStillGetsEveryAnswer(NodeUnderTest node)
      throws Exception {
    ByteArrayOutputStream commands = new ByteArrayOutputStream();
    for (int i = 0; i < MESSAGES; i++) {
      commands.writeBytes(CommandBytes.pub("small", new byte[100]));
    }
    assertThat(answers(node, commands.toByteArray())).hasSize(MESSAGES * OK_BYTES);
  }

  private static void whoReadsLateGetsEveryMessageInOrder(NodeUnderTest node) throws Exception {
    List<byte[]> bodies =
        IntStream.range(0, LARGE_MESSAGES).mapToObj(SocketApiTest::largeBody).toList();
    try (NsqConnection publisher = node.connection();
        NsqConnection consumer = node.consumer("large", "channel", LARGE_MESSAGES)) {
      for (byte[] body : bodies) {
        publisher.send(CommandBytes.pub("large", body));
      }
      for (int i = 0; i < LARGE_MESSAGES; i++) {
        assertThat(publisher.reply().text()).isEqualTo("OK"); // by then, deliveries have piled up
      }
      for (byte[] body : bodies) {
        ReceivedMessage message = NodeUnderTest.next(consumer);
        assertThat(Arrays.equals(message.body(), body)).isTrue();
        consumer.fin(message.id());
      }
    }
  }

  private static byte[] largeBody(int number) {
    byte[] body = new byte[LARGE_BYTES];
    Arrays.fill(body, (byte) number);
    return body;
  }

  @ParameterizedTest
  @EnumSource(names = "AUTO", mode = EnumSource.Mode.EXCLUDE)
  void unixSocketsServeNsqAndHttp(SocketApi api) throws Exception {
    Path nsqd = directory.resolve("nsqd.sock");
    Path http = directory.resolve("http.sock");
    NodeUnderTest node = start(api, "--tcp-address=" + nsqd, "--http-address=" + http);
    try (SocketChannel publisher = SocketChannel.open(UnixDomainSocketAddress.of(nsqd));
        SocketChannel reader = SocketChannel.open(UnixDomainSocketAddress.of(http))) {
      publisher.write(ByteBuffer.wrap(CommandBytes.MAGIC.getBytes(US_ASCII)));
      publisher.write(ByteBuffer.wrap(CommandBytes.pub("t", new byte[LARGE_BYTES])));
      FrameReader frames = new FrameReader(Channels.newInputStream(publisher));
      assertThat(frames.advance().frame().text()).isEqualTo("OK");
      String request = "GET /stats?format=json HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";
      reader.write(ByteBuffer.wrap(request.getBytes(US_ASCII)));
      InputStream answer = Channels.newInputStream(reader);
      assertThat(new String(answer.readAllBytes(), US_ASCII))
          .contains("\"message_bytes\":" + LARGE_BYTES);
    } finally {
      node.stop();
    }
    assertThat(nsqd).doesNotExist();
    assertThat(http).doesNotExist();
  }

  private NodeUnderTest start(SocketApi api, String... flags) throws Exception {
    String[] all = Arrays.copyOf(flags, flags.length + 1);
    all[flags.length] = "--transport=" + api;
    try {
      return new NodeUnderTest(directory.resolve("data"), all);
    } catch (IllegalStateException failure) {
      Assumptions.assumeFalse(
          failure.getMessage().equals("--transport=" + api + " is not available on this machine"),
          () -> failure.getMessage() + ": " + failure.getCause());
      throw failure;
    }
  }
}
