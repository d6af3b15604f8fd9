package io.herald.tools.sink;

import io.herald.testkit.Await;
import io.herald.tools.sink.OutputContract.Trouble;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/** A TCP server that closes its connections, or does not read from them, until it recovers. */
abstract class SocketReceiver implements OutputContract.Receiver {
  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final CompletableFuture<Void> recovered = new CompletableFuture<>();
  private final Queue<String> stored = new ConcurrentLinkedQueue<>();
  private final Trouble trouble;
  private volatile boolean hasRefused;

  SocketReceiver(Trouble trouble) throws IOException {
    this.trouble = trouble;
  }

  /** Speaks the protocol on a healthy connection, which is closed afterward. */
  abstract void serve(DataInputStream in, OutputStream out) throws IOException;

  /** Starts accepting connections, and returns the address. */
  final String listen() {
    inBackground(
        () -> {
          while (!server.isClosed()) {
            try {
              Socket client = server.accept();
              inBackground(() -> handle(client));
            } catch (IOException closed) {
              return;
            }
          }
        });
    return "127.0.0.1:" + server.getLocalPort();
  }

  private static void inBackground(Runnable work) {
    Thread thread = new Thread(work, "socket-receiver");
    thread.setDaemon(true);
    thread.start();
  }

  private void handle(Socket client) {
    try (client) {
      client.setSoTimeout(Await.limitMillis());
      DataInputStream in = new DataInputStream(new BufferedInputStream(client.getInputStream()));
      if (!recovered.isDone() && (trouble == Trouble.CLOSES || trouble == Trouble.THROTTLES)) {
        in.mark(1);
        hasRefused = in.read() >= 0 || hasRefused;
        in.reset();
        if (trouble == Trouble.CLOSES) {
          return;
        }
        recovered.join();
      }
      serve(in, client.getOutputStream());
    } catch (IOException ended) {
      // The output has closed the connection.
    }
  }

  final void store(String body) {
    stored.add(body);
  }

  /** Reads up to the delimiter, and consumes it. */
  static String readUntil(DataInputStream in, char delimiter) throws IOException {
    StringBuilder text = new StringBuilder();
    for (int next = in.readUnsignedByte(); next != delimiter; next = in.readUnsignedByte()) {
      text.append((char) next);
    }
    return text.toString();
  }

  @Override
  public Collection<String> stored() {
    return List.copyOf(stored);
  }

  @Override
  public boolean hasRefused() {
    return hasRefused;
  }

  @Override
  public void recover() {
    recovered.complete(null);
  }

  @Override
  public void close() throws IOException {
    recover();
    server.close();
  }
}
