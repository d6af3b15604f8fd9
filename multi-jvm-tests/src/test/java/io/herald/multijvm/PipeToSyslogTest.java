package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A syslog server receives every message, even if it stalls or crashes with unread data. */
@Tag("long")
class PipeToSyslogTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private final InetSocketAddress address = FreePort.onLoopback();
  private final Queue<String> received = new ConcurrentLinkedQueue<>();
  private final Queue<Socket> clients = new ConcurrentLinkedQueue<>();
  private volatile boolean isHeld;
  private Thread acceptor;

  private ServerSocket listen() throws IOException {
    ServerSocket server = new ServerSocket(address.getPort(), 0, address.getAddress());
    acceptor = start(() -> accept(server));
    return server;
  }

  private static Thread start(Runnable work) {
    Thread thread = new Thread(work, "syslog-server");
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  private void accept(ServerSocket server) {
    try {
      while (true) {
        Socket client = server.accept();
        clients.add(client);
        start(() -> read(client));
      }
    } catch (IOException closed) {
      assertThat(server.isClosed()).isTrue();
    }
  }

  private void read(Socket client) {
    try (client) {
      InputStream in = new BufferedInputStream(client.getInputStream());
      for (int length = length(in); length > 0; length = length(in)) {
        byte[] bytes = in.readNBytes(length);
        if (bytes.length < length) {
          return; // the pipe was killed in the middle of a write
        }
        String message = new String(bytes, UTF_8);
        while (isHeld) {
          Await.pass(Duration.ofMillis(10));
        }
        received.add(message.substring(message.indexOf("- {") + 2));
      }
    } catch (IOException died) {
      assertThat(client.isClosed() || died.getMessage() != null).isTrue();
    }
  }

  /** Reads a message's length prefix; -1 at end of stream. */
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

  /** Simulates a killed process: connections are reset and unread data is lost. */
  private void die(ServerSocket server) throws Exception {
    server.close();
    acceptor.join(); // the port stays bound until the acceptor exits
    for (Socket client = clients.poll(); client != null; client = clients.poll()) {
      try {
        client.setSoLinger(true, 0);
        client.close();
      } catch (SocketException hasEnded) {
        assertThat(client.isClosed()).isTrue(); // by its reader
      }
    }
  }

  @Test
  void everyMessageArrivesDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "syslog"));
    words.add("--tcp=" + address.getHostString() + ":" + address.getPort());
    ServerSocket server = listen();
    try (PipeProcess pipe = new PipeProcess(words)) {
      source.publish(0.2);
      source.awaitProgress();
      pipe.kill9();
      pipe.restart();
      source.publish(0.2);
      source.awaitProgress();
      isHeld = true;
      source.publish(0.2);
      Await.pass(Duration.ofSeconds(2));
      die(server); // with a lot of unread data
      isHeld = false;
      Await.pass(Duration.ofSeconds(1));
      server = listen();
      source.publish(1);
      source.awaitProgress();
      die(server);
      server = listen();
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
    } finally {
      die(server);
    }
    PipeSource.check("the syslog server", received);
    assertThat(source.dead()).isZero();
  }
}
