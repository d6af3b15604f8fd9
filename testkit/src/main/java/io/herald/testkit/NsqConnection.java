package io.herald.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.function.UnaryOperator;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.xerial.snappy.SnappyFramedInputStream;
import org.xerial.snappy.SnappyFramedOutputStream;

/**
 * A blocking connection to a broker, with one method per command and, for tests, methods that send
 * arbitrary bytes. A read throws {@link SocketTimeoutException} if no frame arrives within the read
 * timeout. Not thread-safe, but one thread may send while another reads.
 *
 * <p>After {@link #identify} has negotiated TLS or compression, the matching {@code upgrade}
 * methods add these layers to the socket, TLS first, and wait for the {@code OK} sent through each:
 *
 * <pre>
 *   commands ─► snappy or deflate ─► TLS ─► socket
 * </pre>
 */
public final class NsqConnection implements Closeable {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);
  private static final int DEFLATE_BUFFER = 16 * 1024;

  private final Socket socket;
  private final OutputStream wire;
  private OutputStream out;
  private FrameReader reader;
  private final Queue<ReceivedMessage> arrived = new ArrayDeque<>();
  private Duration readTimeout = DEFAULT_TIMEOUT;

  private NsqConnection(Socket connected, UnaryOperator<OutputStream> wire) throws IOException {
    this.socket = connected;
    this.wire = wire.apply(socket.getOutputStream());
    this.out = this.wire;
    this.reader = new FrameReader(socket.getInputStream());
  }

  /** Connects and sends the magic. */
  public static NsqConnection open(InetSocketAddress address) throws IOException {
    return open(address, UnaryOperator.identity());
  }

  /**
   * Like {@code open}, but everything written to the socket, beneath TLS and compression, passes
   * through the caller's stream, which may fragment it, for example.
   */
  public static NsqConnection open(InetSocketAddress address, UnaryOperator<OutputStream> wire)
      throws IOException {
    return open(connect(address), wire);
  }

  /** Like {@code open}, for a socket that is connected. */
  public static NsqConnection open(Socket connected, UnaryOperator<OutputStream> wire)
      throws IOException {
    NsqConnection connection = new NsqConnection(connected, wire);
    connection.send(CommandBytes.MAGIC.getBytes(US_ASCII));
    return connection;
  }

  /** Connects and sends nothing. */
  public static NsqConnection openWithoutMagic(InetSocketAddress address) throws IOException {
    return new NsqConnection(connect(address), UnaryOperator.identity());
  }

  private static Socket connect(InetSocketAddress address) throws IOException {
    Socket socket = new Socket();
    socket.setTcpNoDelay(true);
    socket.connect(address, (int) DEFAULT_TIMEOUT.toMillis());
    return socket;
  }

  /** How long {@link #read} waits, scaled by {@link Await#scaled}; 10 s by default. */
  public NsqConnection readTimeout(Duration timeout) {
    readTimeout = timeout;
    return this;
  }

  /** Writes raw bytes through all layers in a single write, and flushes them. */
  public synchronized void send(byte[] bytes) throws IOException {
    out.write(bytes);
    out.flush();
  }

  /** Writes bytes to the socket beneath TLS and compression, to corrupt the stream. */
  public synchronized void sendBeneath(byte[] bytes) throws IOException {
    wire.write(bytes);
    wire.flush();
  }

  /** Writes text as UTF-8, in one write. */
  public void send(String text) throws IOException {
    send(text.getBytes(UTF_8));
  }

  /** The next frame of any type. Throws EOFException if the broker closes instead. */
  public Frame read() throws IOException {
    return poll(Await.scaled(readTimeout))
        .orElseThrow(() -> new SocketTimeoutException("no frame within " + readTimeout));
  }

  /**
   * The underlying frame reader, for loops that must avoid copying. Reads throw after the read
   * timeout.
   */
  public FrameReader frames() throws IOException {
    socket.setSoTimeout((int) Await.scaled(readTimeout).toMillis());
    return reader;
  }

  /** The next frame of any type; empty if none arrives within {@code timeout}. */
  public Optional<Frame> poll(Duration timeout) throws IOException {
    if (!reader.hasWholeFrame()) {
      if (timeout.toMillis() <= 0) {
        return Optional.empty();
      }
      socket.setSoTimeout((int) timeout.toMillis());
    }
    try {
      return Optional.of(reader.advance().frame());
    } catch (SocketTimeoutException e) {
      return Optional.empty();
    }
  }

  /**
   * The next response or error. Replies to heartbeats and buffers messages for {@link #delivery}.
   */
  public Frame reply() throws IOException {
    while (true) {
      Frame frame = read();
      if (frame.type() == Frame.MESSAGE) {
        arrived.add(frame.delivery());
      } else if (frame.isHeartbeat()) {
        nop();
      } else {
        return frame;
      }
    }
  }

  /**
   * The next message. Replies to heartbeats and throws {@link BrokerRejectedException} for any
   * other frame.
   */
  public ReceivedMessage delivery() throws IOException {
    return delivery(Await.scaled(readTimeout))
        .orElseThrow(() -> new SocketTimeoutException("no message within " + readTimeout));
  }

  /** The next message; empty if none arrives within {@code timeout}. */
  public Optional<ReceivedMessage> delivery(Duration timeout) throws IOException {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (arrived.isEmpty()) {
      Optional<Frame> frame = poll(Duration.ofNanos(deadline - System.nanoTime()));
      if (frame.isEmpty()) {
        return Optional.empty();
      }
      if (frame.get().type() == Frame.MESSAGE) {
        arrived.add(frame.get().delivery());
      } else if (frame.get().isHeartbeat()) {
        nop();
      } else {
        throw new BrokerRejectedException(frame.get());
      }
    }
    return Optional.of(arrived.remove());
  }

  /** Sends IDENTIFY and returns the response (OK or a JSON object). Throws on an error. */
  public String identify(String json) throws IOException {
    send(CommandBytes.identify(json));
    return accepted();
  }

  /**
   * Performs the TLS handshake and waits for the encrypted OK, after {@link #identify} has
   * negotiated {@code tls_v1}. The certificate must match the remote address unless the context
   * trusts all certificates. Throws SSLException if either side rejects the other; with TLS 1.3,
   * the broker's rejection may also appear as a closed connection.
   */
  public void upgradeTls(SSLContext context) throws IOException {
    SSLParameters parameters = new SSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    String host = ((InetSocketAddress) socket.getRemoteSocketAddress()).getHostString();
    upgradeTls(context, host, parameters);
  }

  /** Upgrades to TLS with the caller's protocols or server names, and does not verify the host. */
  public void upgradeTls(SSLContext context, SSLParameters parameters) throws IOException {
    upgradeTls(context, null, parameters);
  }

  private void upgradeTls(SSLContext context, String host, SSLParameters parameters)
      throws IOException {
    Socket below = new StreamSocket(reader.rest(), out, socket.getPort());
    var layer =
        (SSLSocket) context.getSocketFactory().createSocket(below, host, below.getPort(), true);
    layer.setSSLParameters(parameters);
    socket.setSoTimeout((int) Await.scaled(readTimeout).toMillis());
    layer.startHandshake();
    upgrade(layer.getInputStream(), layer.getOutputStream());
  }

  /** Switches to snappy compression and waits for the compressed OK. */
  public void upgradeSnappy() throws IOException {
    OutputStream packing = new SnappyFramedOutputStream(out);
    socket.setSoTimeout((int) Await.scaled(readTimeout).toMillis()); // for the stream's header
    upgrade(new SnappyFramedInputStream(new WholeChunks(reader.rest()), true), packing);
  }

  /** Switches to raw deflate at a level from 1 to 9 and waits for the compressed OK. */
  public void upgradeDeflate(int level) throws IOException {
    upgrade(
        new InflaterInputStream(reader.rest(), new Inflater(true), DEFLATE_BUFFER),
        new DeflaterOutputStream(out, new Deflater(level, true), DEFLATE_BUFFER, true));
  }

  private void upgrade(InputStream layerIn, OutputStream layerOut) throws IOException {
    reader = new FrameReader(layerIn);
    out = layerOut;
    String answer = accepted();
    if (!answer.equals("OK")) {
      throw new IOException("expected OK through TLS or compression, got " + answer);
    }
  }

  /** Sends AUTH and returns the response, a JSON object. Throws on an error. */
  public String auth(String secret) throws IOException {
    send(CommandBytes.auth(secret));
    return accepted();
  }

  /** Subscribes; ready count stays 0. */
  public void sub(String topic, String channel) throws IOException {
    send(CommandBytes.sub(topic, channel));
    accepted();
  }

  /** Publishes one message and waits for OK. */
  public void pub(String topic, byte[] body) throws IOException {
    send(CommandBytes.pub(topic, body));
    accepted();
  }

  /** Publishes one string and waits for OK. */
  public void pub(String topic, String body) throws IOException {
    pub(topic, body.getBytes(UTF_8));
  }

  /** Publishes a batch and waits for OK. */
  public void mpub(String topic, List<byte[]> bodies) throws IOException {
    send(CommandBytes.mpub(topic, bodies));
    accepted();
  }

  /** Publishes one deferred message and waits for OK. */
  public void dpub(String topic, Duration delay, byte[] body) throws IOException {
    send(CommandBytes.dpub(topic, delay.toMillis(), body));
    accepted();
  }

  /** Sets the ready count; there is no response. */
  public void rdy(int count) throws IOException {
    send(CommandBytes.rdy(count));
  }

  /** Finishes a message; the broker responds only on failure. */
  public void fin(String id) throws IOException {
    send(CommandBytes.fin(id));
  }

  /** Requeues a message; the broker responds only on failure. */
  public void req(String id, Duration delay) throws IOException {
    send(CommandBytes.req(id, delay.toMillis()));
  }

  /** Resets a message's timeout; the broker responds only on failure. */
  public void touch(String id) throws IOException {
    send(CommandBytes.touch(id));
  }

  /** Stops deliveries and waits for CLOSE_WAIT; the connection stays open. */
  public void cls() throws IOException {
    send(CommandBytes.cls());
    accepted();
  }

  public void nop() throws IOException {
    send(CommandBytes.nop());
  }

  /** Half-closes the connection; the broker's frames can still be read. */
  public void shutdownOutput() throws IOException {
    socket.shutdownOutput();
  }

  /** The local address, as the broker reports it in {@code remote_address}. */
  public InetSocketAddress localAddress() {
    return (InetSocketAddress) socket.getLocalSocketAddress();
  }

  /** Closes the connection with RST instead of FIN. */
  public void reset() throws IOException {
    socket.setSoLinger(true, 0);
    socket.close();
  }

  /** Closes the socket without a TLS close_notify. */
  @Override
  public void close() throws IOException {
    socket.close();
  }

  private String accepted() throws IOException {
    Frame frame = reply();
    if (frame.type() == Frame.ERROR) {
      throw new BrokerRejectedException(frame);
    }
    return frame.text();
  }

  /**
   * Passes on a snappy framed stream in complete chunks, because the decoder cannot recover from a
   * read timeout in the middle of a chunk (snappy framing format, "Chunks").
   *
   * <pre>
   *   0          1               4
   *   | uint8    | uint24 LE     | bytes ...
   *   | type     | size of data  | data
   * </pre>
   */
  private static final class WholeChunks extends InputStream {
    private static final int HEADER = 4;

    private final DataInputStream in;
    private int left; // of the current chunk

    WholeChunks(InputStream in) {
      this.in = new DataInputStream(new BufferedInputStream(in));
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] target, int at, int length) throws IOException {
      if (left == 0 && !receive()) {
        return -1;
      }
      int count = in.readNBytes(target, at, Math.min(length, left));
      left -= count;
      return count;
    }

    @Override
    public int available() {
      return left;
    }

    /** Buffers the next chunk; false at the end of the stream. */
    private boolean receive() throws IOException {
      in.mark(HEADER + (1 << 24));
      try {
        int size = Integer.reverseBytes(in.readInt()) >>> Byte.SIZE;
        in.readFully(new byte[size]);
        left = HEADER + size;
        return true;
      } catch (EOFException end) {
        return false;
      } finally {
        in.reset();
      }
    }
  }
}
