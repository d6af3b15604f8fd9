package io.herald.benchmarks;

import io.herald.common.concurrent.DaemonThread;
import io.herald.testkit.DelayedInput;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;

/** A proxy to a local port that adds a round trip time, except to the TCP handshake. */
final class LongLink implements AutoCloseable {
  private static final DaemonThread THREADS = new DaemonThread("long-link");

  private final ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());

  LongLink(int target, Duration roundTrip) throws IOException {
    THREADS.start(() -> accept(target, roundTrip.dividedBy(2)));
  }

  int port() {
    return listener.getLocalPort();
  }

  private void accept(int target, Duration latency) {
    try {
      while (true) {
        Socket client = listener.accept();
        var server = new Socket(listener.getInetAddress(), target);
        THREADS.start(() -> pass(client, server, latency));
        THREADS.start(() -> pass(server, client, latency));
      }
    } catch (IOException closed) {
      return;
    }
  }

  private static void pass(Socket from, Socket to, Duration latency) {
    try (to;
        InputStream delayed = new DelayedInput(from.getInputStream(), latency)) {
      to.setTcpNoDelay(true);
      delayed.transferTo(to.getOutputStream());
    } catch (IOException closed) {
      return;
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
