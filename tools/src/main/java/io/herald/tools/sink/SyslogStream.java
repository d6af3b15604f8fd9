package io.herald.tools.sink;

import io.herald.common.net.Dialer;
import io.herald.tools.pipe.HostPort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection to a syslog server. The only sign that frames have arrived is that the connection
 * stays open after them, so:
 *
 * <ul>
 *   <li>Frames are kept until a connection has stayed open for {@code --resend} after them. Until
 *       then, each new connection gets them again.
 *   <li>A new connection is on probation, and a write returns only after that. A load balancer
 *       without backends accepts connections too, and so does a TLS 1.3 server that is about to
 *       refuse the client's certificate.
 * </ul>
 *
 * Confined to one thread, except for {@link #abandon}.
 */
final class SyslogStream {
  private static final Logger LOG = LoggerFactory.getLogger(SyslogStream.class);

  /** Far more than socket buffers hold, so the server has read whatever came before. */
  private static final int KEPT_BYTES_MAX = 64 << 20;

  private static final int CONNECT_MILLIS = 5_000;
  private static final int LAST_TRIES = 5;
  private static final long PROBATION_MIN_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long PROBATION_MAX_NANOS = Duration.ofSeconds(10).toNanos();
  private static final byte[] NOTHING = {};

  /** Adds TLS to a socket, or returns it as it is. */
  interface Layer {
    Socket over(Socket plain, InetSocketAddress server) throws IOException;
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Sent(byte[] frames, long nanos) {}

  private final HostPort address;
  private final Layer layer;
  private final long resendNanos;
  private final ArrayDeque<Sent> kept = new ArrayDeque<>();
  private final byte[] ignored = new byte[512];
  private long keptBytes;
  private Socket connection; // null while there is none
  private long connectedNanos;
  private long resentNanos;
  private boolean isStable; // the connection has passed its probation
  private long probationNanos = PROBATION_MIN_NANOS;
  private volatile Socket plain; // the socket underneath TLS
  private volatile boolean isAbandoned;

  SyslogStream(HostPort address, Layer layer, Duration resend) {
    this.address = address;
    this.layer = layer;
    this.resendNanos = resend.toNanos();
  }

  void send(byte[] frames) throws IOException {
    connect();
    write(frames, 0);
  }

  /** Sends frames that the server may refuse, and returns whether the connection stays open. */
  boolean tryOut(byte[] frames) throws IOException {
    connect();
    try {
      write(frames, PROBATION_MIN_NANOS);
      return true;
    } catch (IOException e) {
      if (isAbandoned) {
        throw e;
      }
      return false;
    }
  }

  /**
   * Returns when the server has read everything, or has had {@code --resend} for that. Behind a
   * backlog, it would refuse a frame only after {@link #tryOut} has returned.
   */
  void drain() throws IOException {
    dropIfClosed();
    if (!kept.isEmpty()) {
      awaitStable();
      finish(Math.max(CONNECT_MILLIS, TimeUnit.NANOSECONDS.toMillis(resendNanos)));
    }
  }

  /** Returns when there is a connection that has passed its probation. */
  void awaitStable() throws IOException {
    send(NOTHING);
  }

  /** Resends what a dead server has not read, even if no further messages arrive. */
  void check() {
    try {
      dropIfClosed();
      if (!kept.isEmpty()) {
        awaitStable();
      }
    } catch (IOException e) {
      LOG.debug("syslog at {} is still unreachable", address, e);
    }
  }

  private void write(byte[] frames, long watchNanos) throws IOException {
    try {
      connection.getOutputStream().write(frames);
      long nanos = Math.min(resendNanos, isStable ? watchNanos : probationNanos);
      if (nanos > 0) {
        watch(nanos);
      }
    } catch (IOException e) {
      throw drop(e);
    }
    isStable = true;
    if (frames.length > 0 && resendNanos > 0) {
      kept.add(new Sent(frames, System.nanoTime()));
      keptBytes += frames.length;
    }
  }

  /** Throws if the server closes the connection within this time, or one millisecond. */
  private void watch(long nanos) throws IOException {
    long end = System.nanoTime() + nanos;
    try {
      do {
        long millis = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
        connection.setSoTimeout((int) Math.max(1, millis));
        if (connection.getInputStream().read(ignored) < 0) {
          throw new IOException("the server has closed the connection");
        }
      } while (System.nanoTime() - end < 0);
    } catch (SocketTimeoutException expected) {
      // It is still open.
    }
  }

  /** The first write to a closed connection succeeds, so this comes before each. */
  private void dropIfClosed() {
    if (connection == null) {
      return;
    }
    try {
      watch(0);
    } catch (IOException e) {
      LOG.debug("lost the connection to syslog at {}", address, drop(e));
      return;
    }
    long oldest = System.nanoTime() - resendNanos;
    while (!kept.isEmpty()
        && (keptBytes > KEPT_BYTES_MAX
            || (kept.element().nanos() - oldest < 0 && resentNanos - oldest < 0))) {
      keptBytes -= kept.remove().frames().length;
    }
  }

  private void connect() throws IOException {
    dropIfClosed();
    if (connection != null) {
      return;
    }
    InetSocketAddress server = address.toConnect();
    Dialer.connect(server.getHostString(), server.getPort(), CONNECT_MILLIS, this::adopt);
    connectedNanos = System.nanoTime();
    try {
      plain.setTcpNoDelay(true);
      plain.setSoTimeout(CONNECT_MILLIS); // for the handshake
      connection = layer.over(plain, server);
      for (Sent each : kept) {
        connection.getOutputStream().write(each.frames());
      }
      resentNanos = System.nanoTime();
    } catch (IOException e) {
      throw drop(e);
    }
  }

  /** Keeps a new socket where {@link #abandon} finds it. */
  private void adopt(Socket socket) throws IOException {
    plain = socket;
    if (isAbandoned) {
      throw new IOException("the server has stopped reading");
    }
  }

  /** Closes a broken connection. If it was young, the next one must outlast it. */
  private IOException drop(IOException cause) {
    long lasted = System.nanoTime() - connectedNanos;
    probationNanos =
        lasted > PROBATION_MAX_NANOS
            ? PROBATION_MIN_NANOS
            : Math.min(PROBATION_MAX_NANOS, lasted + PROBATION_MIN_NANOS);
    if (isStable && !kept.isEmpty()) {
      LOG.warn(
          "syslog at {}: {}; keeping the last {} bytes in memory to send them again",
          address,
          cause.getMessage(),
          keptBytes);
    }
    isStable = false;
    connection = null;
    closeSocket();
    return isAbandoned ? new IOException("the server has stopped reading", cause) : cause;
  }

  /** Aborts a blocked write. May be called on any thread. */
  void abandon() {
    isAbandoned = true;
    closeSocket();
  }

  /** Closes the underlying socket, because closing TLS would wait for a blocked write. */
  private void closeSocket() {
    try (Socket open = plain) {
      LOG.debug("closing the connection to {}: {}", address, open);
    } catch (IOException e) {
      LOG.debug("already closed: {}", e.toString());
    }
  }

  /** Returns when the server has read everything, as far as that can be known. */
  void close() throws IOException {
    dropIfClosed();
    for (int left = LAST_TRIES; connection != null || !kept.isEmpty(); left--) {
      try {
        awaitStable();
        finish(CONNECT_MILLIS);
      } catch (IOException e) {
        if (left == 0) {
          throw new IOException("the last messages may not have arrived: " + e.getMessage(), e);
        }
      }
    }
  }

  private void finish(long waitMillis) throws IOException {
    try (Socket last = connection) {
      last.setSoTimeout((int) Math.min(Integer.MAX_VALUE, waitMillis));
      last.shutdownOutput();
      last.getInputStream().read(); // the server closes its side when it has read everything
    } catch (SocketTimeoutException e) {
      LOG.debug("syslog at {} did not close its side", address);
    } catch (IOException e) {
      throw drop(e);
    }
    connection = null;
    isStable = false;
    kept.clear();
    keptBytes = 0;
  }
}
