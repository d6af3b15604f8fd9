package io.herald.multijvm.harness;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;

/**
 * A socket that may be disconnected at any time. It silently drops data that it cannot send, like a
 * client that ignores errors.
 */
public final class RawClient implements Closeable {
  private static final byte[] MAGIC = CommandBytes.MAGIC.getBytes(US_ASCII);

  private final Socket socket = new Socket();

  public RawClient(InetSocketAddress address) throws IOException {
    socket.setTcpNoDelay(true);
    socket.connect(address, Await.limitMillis());
  }

  public Socket socket() {
    return socket;
  }

  /** The magic and an IDENTIFY with these keys set to true, for example {@code tls_v1}. */
  public static byte[] identify(String... features) {
    StringBuilder json = new StringBuilder("{\"feature_negotiation\":true");
    for (String feature : features) {
      json.append(",\"").append(feature).append("\":true");
    }
    return join(MAGIC, CommandBytes.identify(json.append('}').toString()));
  }

  public static byte[] join(byte[]... parts) {
    ByteArrayOutputStream joined = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      joined.writeBytes(part);
    }
    return joined.toByteArray();
  }

  /** Sends all these bytes in one write; false if the peer has disconnected. */
  public boolean send(byte[]... parts) {
    try {
      socket.getOutputStream().write(join(parts));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Half-closes the connection. */
  public void endOutput() {
    try {
      socket.shutdownOutput();
    } catch (IOException e) {
      // The peer has already disconnected.
    }
  }

  /** Closes the connection with RST. */
  public void reset() throws IOException {
    socket.setSoLinger(true, 0);
    socket.close();
  }

  /** Waits for at least one byte or the end of the stream. */
  public void awaitSomething() throws IOException {
    socket.setSoTimeout(Await.limitMillis());
    int unused = socket.getInputStream().read(new byte[4096]);
  }

  /** Reads until the connection closes and returns the data; fails if it stays open. */
  public byte[] drain() throws IOException {
    return drain(Duration.ofMillis(Await.limitMillis()));
  }

  /**
   * Like {@link #drain()}. The limit covers the whole read, because heartbeats would keep it going
   * forever.
   */
  public byte[] drain(Duration limit) throws IOException {
    ByteArrayOutputStream received = new ByteArrayOutputStream();
    byte[] buffer = new byte[16 * 1024];
    long deadline = System.nanoTime() + limit.toNanos();
    while (true) {
      long left = (deadline - System.nanoTime()) / 1_000_000;
      if (left <= 0) {
        throw new AssertionError("still open after " + limit);
      }
      socket.setSoTimeout((int) left);
      int count;
      try {
        count = socket.getInputStream().read(buffer);
      } catch (SocketTimeoutException e) {
        throw new AssertionError("still open after " + limit, e);
      } catch (IOException e) {
        return received.toByteArray(); // reset
      }
      if (count < 0) {
        return received.toByteArray();
      }
      received.write(buffer, 0, count);
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
