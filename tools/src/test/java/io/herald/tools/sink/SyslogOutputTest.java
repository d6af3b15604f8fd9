package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.PortUnreachableException;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Instant;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SyslogOutputTest {
  private static final int MESSAGES = Integer.getInteger("herald.pipe.messages", 20_000);

  /** Reads what is framed by octet counting, and breaks the first connections in the middle. */
  private static final class Server implements AutoCloseable {
    private final Queue<String> received = new ConcurrentLinkedQueue<>();
    private final ServerSocket socket;
    private int breaks;
    private volatile int lengthMax = Integer.MAX_VALUE; // a longer frame closes the connection
    private volatile Instant readsFrom = Instant.EPOCH;

    Server(ServerSocket socket, int breaks) {
      this.socket = socket;
      this.breaks = breaks;
      Thread thread = new Thread(this::accept, "syslog-server");
      thread.setDaemon(true);
      thread.start();
    }

    private void accept() {
      while (!socket.isClosed()) {
        try (Socket client = socket.accept()) {
          Await.until("it reads", Instant::now, readsFrom::isBefore);
          boolean isBroken = breaks-- > 0;
          read(
              new DataInputStream(client.getInputStream()), isBroken ? MESSAGES / 4 : MESSAGES * 9);
          client.setSoLinger(isBroken, 0); // a reset, as when a process dies with unread data
        } catch (IOException e) {
          assertThat(socket.isClosed() || e.getMessage() != null).isTrue();
        }
      }
    }

    private void read(DataInputStream in, int count) throws IOException {
      for (int i = 0; i < count; i++) {
        int length = length(in);
        if (length < 0 || length > lengthMax) {
          return;
        }
        received.add(new String(in.readNBytes(length), UTF_8));
      }
    }

    private static int length(InputStream in) throws IOException {
      int length = 0;
      for (int c = in.read(); c != ' '; c = in.read()) {
        if (c < 0) {
          return -1;
        }
        length = 10 * length + c - '0';
      }
      return length;
    }

    String address() {
      return "127.0.0.1:" + socket.getLocalPort();
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  @Test
  @Tag("long")
  void nothingIsLostWhenTheServerBreaksConnections() throws Exception {
    try (Server server = new Server(local(), 3)) {
      SyslogOutput output =
          NumberedInput.with(new SyslogOutput(), "--tcp=" + server.address(), "--resend=1m");
      assertThat(new NumberedInput(MESSAGES, i -> "line " + i).moveTo(output)).isEmpty();
      assertThat(server.received.stream().map(SyslogOutputTest::body).collect(Collectors.toSet()))
          .isEqualTo(
              IntStream.range(0, MESSAGES).mapToObj(i -> "line " + i).collect(Collectors.toSet()));
    }
  }

  @Test
  @Tag("long")
  void aLongMessageBehindABacklogCostsNoNeighbor() throws Exception {
    try (Server server = new Server(local(), 0)) {
      server.lengthMax = 2_048;
      server.readsFrom = Instant.now().plusSeconds(4);
      SyslogOutput output = NumberedInput.with(new SyslogOutput(), "--tcp=" + server.address());

      var input = new NumberedInput(200, i -> i == 100 ? "x".repeat(3_000) : "line " + i);

      assertThat(input.moveTo(output)).hasSize(1);
      assertThat(server.received.stream().map(SyslogOutputTest::body).distinct()).hasSize(199);
    }
  }

  /** The receiver's socket buffers a few unread megabytes; then the writer blocks. */
  @Test
  @Tag("long")
  void aServerThatStopsReadingIsAbandonedWhenThePipeCloses() throws Exception {
    try (ServerSocket server = local()) {
      SyslogOutput output =
          NumberedInput.with(
              new SyslogOutput(),
              "--tcp=127.0.0.1:" + server.getLocalPort(),
              "--max-size=100000000");
      output.open();
      CompletableFuture<?> written =
          output
              .write(List.of(NumberedInput.item(1, "x".repeat(64 << 20), Receipt.NONE)))
              .toCompletableFuture();
      try (Socket silent = server.accept()) {
        Await.until("something arrives", silent.getInputStream()::available, count -> count > 0);
        assertThat(written).isNotDone();
        output.abandon();
        assertThatThrownBy(() -> written.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
            .hasMessageContaining("the server has stopped reading");
        output.close();
      }
    }
  }

  /** As a load balancer without backends does, with or without reading first. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aConnectionThatIsClosedAtOnceStoresNothing(boolean reads) throws Exception {
    try (ServerSocket server = local()) {
      SyslogOutput output =
          NumberedInput.with(new SyslogOutput(), "--tcp=127.0.0.1:" + server.getLocalPort());
      output.open();
      CompletableFuture<?> written = write(output, "hello");
      try (Socket client = server.accept()) {
        if (reads) {
          client.getInputStream().readNBytes(Server.length(client.getInputStream()));
        }
      }
      assertThatThrownBy(() -> written.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .hasCauseInstanceOf(IOException.class);
      output.close();
    }
  }

  @Test
  void aDatagramToAClosedPortIsNotStored() throws Exception {
    SyslogOutput output =
        NumberedInput.with(
            new SyslogOutput(), "--udp=127.0.0.1:" + FreePort.onLoopback().getPort());
    output.open();
    assertThatThrownBy(write(output, "hello")::join)
        .hasCauseInstanceOf(PortUnreachableException.class);
    output.close();
  }

  private static CompletableFuture<?> write(SyslogOutput output, String body) {
    Item item = NumberedInput.item(1, body, Receipt.NONE);
    return output.write(List.of(item)).toCompletableFuture();
  }

  private static String body(String message) {
    return message.substring(message.indexOf(" - ", message.indexOf(" - ") + 1) + 3);
  }

  private static ServerSocket local() throws IOException {
    return new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
  }

  @Test
  void fieldsDecideTheirPriority() throws Exception {
    try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      SyslogOutput output =
          NumberedInput.with(
              new SyslogOutput(),
              "--udp=127.0.0.1:" + server.getLocalPort(),
              "--facility=local0",
              "--severity-field=level",
              "--host=web1");
      new NumberedInput(2, i -> i == 0 ? "{\"level\":\"ERROR\"}" : "plain").moveTo(output);
      assertThat(receive(server))
          .isEqualTo(
              "<131>1 2025-12-19T22:01:02.000000Z web1 orders - 0000000000000000 - "
                  + "{\"level\":\"ERROR\"}");
      assertThat(receive(server)).startsWith("<134>1 ").endsWith(" - plain");
    }
  }

  @Test
  void oldServersGetTheOldFormat() throws Exception {
    try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      SyslogOutput output =
          NumberedInput.with(
              new SyslogOutput(),
              "--udp=127.0.0.1:" + server.getLocalPort(),
              "--format=rfc3164",
              "--app=shop",
              "--host=web1");
      new NumberedInput(1, i -> "hello").moveTo(output);
      assertThat(receive(server)).matches("<14>Dec (19|20) \\d\\d:01:02 web1 shop: hello");
    }
  }

  private static String receive(DatagramSocket socket) throws IOException {
    DatagramPacket packet = new DatagramPacket(new byte[2_000], 2_000);
    socket.setSoTimeout(Await.limitMillis());
    socket.receive(packet);
    return new String(packet.getData(), 0, packet.getLength(), UTF_8);
  }
}
