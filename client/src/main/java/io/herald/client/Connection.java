package io.herald.client;

import static io.herald.client.ClientSettings.*;
import static io.herald.client.ClientSettings.TOUCH;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.net.Dialer;
import io.herald.common.text.GoDuration;
import io.herald.common.text.Printable;
import io.herald.protocol.command.CommandEncoder;
import io.herald.protocol.frame.FrameType;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ServerAddress;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;
import org.xerial.snappy.SnappyFramedInputStream;
import org.xerial.snappy.SnappyFramedOutputStream;

/**
 * A TCP connection to a broker. The thread that calls {@link #run} reads, and a dedicated thread
 * writes all queued commands in a single write. Threads that are waiting for a response may also
 * read and write directly.
 *
 * <pre>
 *   open: connect, IDENTIFY, TLS, snappy or deflate, AUTH ─► run ─► closed
 * </pre>
 */
final class Connection implements AutoCloseable {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final int FRAME_HEADER = 8;

  /**
   * The maximum frame size. A larger size means that the server uses another protocol; for example,
   * "HTTP" read as a size exceeds it.
   */
  private static final int FRAME_BYTES_MAX = 1 << 30;

  private static final int READ_BYTES = 64 << 10;

  /**
   * How long the {@link #run} thread waits for another thread to read before it resumes reading.
   */
  private static final long REST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private static final int DEFLATE_BYTES = 8 << 10;
  private static final int READY_COUNT_UNKNOWN = 2_500; // nsqd's default limit

  /** Handles incoming frames and supplies the commands to send. */
  interface Handler {
    /** Adds the pending commands. Called by one thread at a time after each {@link #wake}. */
    void fill(CommandBuffer out) throws IOException;

    /**
     * Called with the response to a command, usually OK. Any other text may not be {@link
     * Printable}.
     */
    void onResponse(String answer) throws IOException;

    void onError(String error) throws IOException;

    /**
     * Called with a message of {@code length} bytes starting at {@code from}, which must be copied.
     */
    void onMessage(byte[] bytes, int from, int length, int frameType) throws IOException;

    /** Called once all received frames have been dispatched. */
    void caughtUp();

    /**
     * Whether the reader thread may also write the pending commands. They must be small enough to
     * fit in the broker's socket buffer even if the broker is not reading.
     */
    default boolean hasLittleToWrite() {
      return false;
    }

    /**
     * Whether no response is outstanding, and the next one is probably for a blocked thread that
     * can read it directly. See {@link #readUntil}.
     */
    default boolean leavesReading() {
      return false;
    }
  }

  static final String NO_SECRET =
      "auth_secret is not set (for a command, use --token-file or HERALD_TOKEN_FILE)";

  private final ClientSettings settings;
  private final String address;
  private final Socket socket;
  private final AtomicBoolean isWanted = new AtomicBoolean();
  private final ReentrantLock writing = new ReentrantLock();
  private final CommandBuffer commands = new CommandBuffer(); // guarded by "writing"
  private final ReentrantLock reading = new ReentrantLock();
  private byte[] received = new byte[READ_BYTES]; // guarded by "reading"
  private int receivedBytes; // guarded by "reading"
  private InputStream in;
  private OutputStream out;
  private int readyCountMax = READY_COUNT_UNKNOWN;
  private long messageTimeoutMillis;
  private boolean supportsHeaders;
  private boolean supportsTimestamps;
  private boolean supportsPostpone;
  private String siteId = "";
  private volatile Thread writer;
  private volatile Thread restingReader; // the run thread, while other threads may read
  private volatile boolean hasOtherRead; // since that thread last checked
  private volatile boolean heartbeatIsDue;
  private volatile boolean ends;
  private volatile boolean isClosed;
  private volatile long writingSince;
  private volatile IOException failure;

  private Connection(String address, ClientSettings settings) throws IOException {
    this.address = address;
    this.settings = settings;
    InetSocketAddress broker = parsed(address);
    this.socket =
        Dialer.connect(
            broker.getHostString(), broker.getPort(), settings.millis(DIAL_TIMEOUT), any -> {});
  }

  /**
   * Connects, and performs the handshake.
   *
   * @param address host:port
   * @throws BrokerRejectedException if the broker rejects this client
   */
  static Connection open(String address, ClientSettings settings) throws IOException {
    Connection connection = new Connection(address, settings);
    try {
      connection.handshake();
      return connection;
    } catch (IOException e) {
      connection.close();
      throw TlsFiles.explained(e); // TLS 1.3 reports a rejected certificate after the handshake
    } catch (RuntimeException | Error e) {
      connection.close();
      throw e;
    }
  }

  int readyCountMax() {
    return readyCountMax;
  }

  boolean supportsHeaders() {
    return supportsHeaders;
  }

  /** Whether a publish may have the option {@code timestamps}. */
  boolean supportsTimestamps() {
    return supportsTimestamps;
  }

  /** Whether a REQ may have the options {@code postpone} and {@code default}. */
  boolean supportsPostpone() {
    return supportsPostpone;
  }

  /** See {@link Message#siteId}. */
  String siteId() {
    return siteId;
  }

  boolean isClosed() {
    return isClosed;
  }

  /**
   * Whether the broker is a Herald node, which supports dead letters and the extended REQ options.
   */
  boolean supportsDeadLetters() {
    return supportsHeaders;
  }

  /** The in-flight message timeout in milliseconds; 0 = unknown. */
  long messageTimeoutMillis() {
    return messageTimeoutMillis;
  }

  private void handshake() throws IOException {
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(settings.millis(READ_TIMEOUT));
    in = socket.getInputStream();
    out = socket.getOutputStream();
    out.write(CommandEncoder.MAGIC_V2.getBytes(US_ASCII));
    String answer = ask(CommandEncoder.withBody(JSON.writeValueAsBytes(identity()), "IDENTIFY"));
    JsonNode granted = JSON.readTree(answer.startsWith("{") ? answer : "{}");
    readyCountMax = granted.path("max_rdy_count").asInt(READY_COUNT_UNKNOWN);
    messageTimeoutMillis = granted.path("msg_timeout").asLong();
    supportsHeaders = granted.path("headers").asBoolean();
    supportsTimestamps = granted.path("timestamps").asBoolean();
    supportsPostpone = granted.path("postpone").asBoolean();
    siteId = granted.path("site_id").asText();
    if (siteId.isEmpty() && granted.has("site_id")) {
      throw new IOException("the node has not joined its cluster yet");
    }
    encrypt(granted);
    compress(granted);
    authenticate(granted);
  }

  private ObjectNode identity() throws IOException {
    long gatherMillis = settings.value(OUTPUT_BUFFER_TIMEOUT).toMillis();
    ObjectNode identity = JSON.createObjectNode();
    String filter = settings.value(HEADER_FILTER);
    if (!filter.isEmpty()) {
      identity.set("ext_filter", filter(filter));
    }
    if (settings.value(MAX_IN_FLIGHT) > READY_COUNT_UNKNOWN) {
      identity.put("max_rdy_count", settings.value(MAX_IN_FLIGHT));
    }
    return identity
        .put("client_id", settings.value(CLIENT_ID))
        .put("hostname", settings.value(HOSTNAME))
        .put("user_agent", settings.value(USER_AGENT))
        .put("feature_negotiation", true)
        .put("headers", true)
        .put("partition_keys", true)
        .put("message_ids", true)
        .put("timestamps", true)
        .put("postpone", true)
        .put("site_id", true)
        .put("auto_touch", settings.value(TOUCH)) // so the reported timeout applies in any channel
        .put("heartbeat_interval", settings.value(HEARTBEAT_INTERVAL).toMillis())
        .put("sample_rate", settings.value(SAMPLE_RATE))
        .put("tls_v1", settings.value(TLS_V1))
        .put("deflate", settings.value(DEFLATE))
        .put("deflate_level", settings.value(DEFLATE_LEVEL))
        .put("snappy", settings.value(SNAPPY))
        .put("output_buffer_size", settings.value(OUTPUT_BUFFER_SIZE))
        .put("output_buffer_timeout", gatherMillis == 0 ? -1 : gatherMillis)
        .put("msg_timeout", settings.value(MSG_TIMEOUT).toMillis());
  }

  private static JsonNode filter(String text) throws IOException {
    if (text.startsWith("{")) {
      return JSON.readTree(text);
    }
    int end = text.indexOf('=');
    return JSON.createObjectNode()
        .put("type", 1)
        .put("filter_ext_key", text.substring(0, end))
        .put("filter_data", text.substring(end + 1));
  }

  private void encrypt(JsonNode granted) throws IOException {
    if (granted.path("tls_v1").asBoolean()) {
      Socket encrypted = TlsFiles.encrypt(socket, parsed(address), settings);
      in = encrypted.getInputStream();
      out = encrypted.getOutputStream();
      expectOk("TLS");
    } else if (settings.value(TLS_V1)) {
      throw new IOException("the broker does not offer TLS, but tls_v1 is set");
    }
  }

  private void compress(JsonNode granted) throws IOException {
    if (granted.path("snappy").asBoolean()) {
      try {
        Snappy.compress(this);
      } catch (LinkageError e) {
        throw new IOException(
            e.getCause() instanceof ClassNotFoundException
                ? "snappy needs org.xerial.snappy:snappy-java on the class path"
                : "snappy cannot load its native library; set java.io.tmpdir to a writable"
                    + " directory that allows execution, or use deflate",
            e);
      }
      expectOk("snappy");
    } else if (granted.path("deflate").asBoolean()) {
      int level = granted.path("deflate_level").asInt(settings.value(DEFLATE_LEVEL));
      in = new Inflating(in);
      out = new DeflaterOutputStream(out, new Deflater(level, true), DEFLATE_BYTES, true);
      expectOk("deflate");
    }
  }

  private static final class Inflating extends InflaterInputStream {
    Inflating(InputStream compressed) {
      super(compressed, new Inflater(true), DEFLATE_BYTES);
    }

    /** Returns 0, because the JDK implementation always claims that bytes are available. */
    @Override
    public int available() {
      return 0;
    }
  }

  /**
   * Creates the snappy streams. This is a separate class so that the library is loaded only if
   * snappy is used.
   */
  private static final class Snappy {
    static void compress(Connection connection) throws IOException {
      connection.out = new SnappyFramedOutputStream(connection.out);
      connection.in = new SnappyFramedInputStream(connection.in, true);
    }
  }

  private void authenticate(JsonNode granted) throws IOException {
    if (granted.path("auth_required").asBoolean()) {
      String secret = settings.value(AUTH_SECRET).value();
      if (secret.isEmpty()) {
        throw new IOException("the broker requires AUTH, but " + NO_SECRET);
      }
      ask(CommandEncoder.withBody(secret.getBytes(UTF_8), "AUTH"));
    }
  }

  private void expectOk(String layer) throws IOException {
    String answer = answer();
    if (!answer.equals("OK")) {
      throw new IOException("unexpected response after starting " + layer + ": " + answer);
    }
  }

  /**
   * Sends a command and waits for the response. Only for use before {@link #run}, as in the
   * handshake.
   */
  String ask(byte[] command) throws IOException {
    out.write(command);
    out.flush();
    return answer();
  }

  /**
   * Reads one response and nothing beyond it, because the next byte may belong to another layer.
   */
  private String answer() throws IOException {
    while (true) {
      ByteBuffer header = ByteBuffer.wrap(exactly(FRAME_HEADER));
      int length = checkedSize(header.getInt()) - Integer.BYTES;
      int type = header.getInt();
      String text = Printable.of(new String(exactly(length), UTF_8));
      if (type == FrameType.ERROR.code()) {
        throw new BrokerRejectedException(text);
      }
      if (!text.equals("_heartbeat_")) {
        return text;
      }
      out.write(CommandEncoder.line("NOP"));
      out.flush();
    }
  }

  private byte[] exactly(int count) throws IOException {
    byte[] bytes = in.readNBytes(count);
    if (bytes.length < count) {
      throw new EOFException("the broker closed the connection");
    }
    return bytes;
  }

  private static int checkedSize(int size) throws IOException {
    if (size < Integer.BYTES || size > FRAME_BYTES_MAX) {
      throw new IOException("the server does not speak the NSQ protocol");
    }
    return size;
  }

  /** Serves the connection until the broker closes it. Throws if the connection fails. */
  void run(Handler handler) throws IOException {
    writer = Link.daemon("herald-client-write-" + address, () -> write(handler));
    writer.start();
    wake();
    try {
      read(handler);
    } catch (IOException e) {
      throw failure == null ? explained(e) : failure;
    } finally {
      close();
      awaitOthers();
    }
  }

  private IOException explained(IOException e) {
    return e instanceof SocketTimeoutException
        ? new IOException(
            "the broker has sent nothing for " + GoDuration.format(settings.value(READ_TIMEOUT)), e)
        : e;
  }

  /**
   * Waits for other threads to finish reading and writing. Otherwise, they could silently consume
   * commands meant for the next connection, or mistake an old response for one from that
   * connection. The wait is short, because the socket is closed.
   */
  private void awaitOthers() {
    writing.lock();
    try {
      commands.clear();
    } finally {
      writing.unlock();
    }
    reading.lock();
    try {
      receivedBytes = 0;
    } finally {
      reading.unlock();
    }
  }

  private void read(Handler handler) throws IOException {
    boolean isOpen = true;
    while (isOpen) {
      reading.lock();
      try {
        isOpen = readOnce(handler);
      } finally {
        reading.unlock();
      }
      rest(handler);
    }
  }

  /** Parks while other threads do the reading. */
  private void rest(Handler handler) {
    // Set this first, so that a sender either wakes this thread or is noticed by it.
    restingReader = Thread.currentThread();
    boolean doOthersRead = true;
    while (doOthersRead && !isClosed && handler.leavesReading()) {
      hasOtherRead = false;
      LockSupport.parkNanos(this, REST_NANOS);
      doOthersRead = hasOtherRead || reading.isLocked();
    }
    restingReader = null;
  }

  /** Wakes the reader for a sender that expects a response but will not read it directly. */
  void wakeReader() {
    LockSupport.unpark(restingReader);
  }

  /**
   * Reads on the calling thread until the awaited response arrives, which saves two thread wakeups.
   * Returns immediately if another thread is reading, or if this thread is dispatching a response.
   */
  void readUntil(BooleanSupplier hasArrived, Handler handler) {
    if (restingReader == null || reading.isHeldByCurrentThread() || !reading.tryLock()) {
      return;
    }
    try {
      hasOtherRead = true;
      while (!isClosed && !hasArrived.getAsBoolean() && readOnce(handler)) {}
    } catch (IOException e) {
      fail(explained(e));
    } catch (RuntimeException | Error e) {
      fail(new IOException(e.toString(), e));
    } finally {
      reading.unlock();
      if (!handler.leavesReading()) {
        wakeReader();
      }
    }
  }

  /**
   * Waits for frames and dispatches them; returns false at end of stream. Responses prompt other
   * threads to send, so after draining the input, this thread also writes any small pending output.
   * The senders then need not write or wake the writer.
   */
  private boolean readOnce(Handler handler) throws IOException {
    if (!receive()) {
      return false;
    }
    boolean writes = handler.hasLittleToWrite() && writing.tryLock();
    try {
      do {
        dispatch(handler);
      } while (writes && in.available() > 0 && receive());
      if (writes && handler.hasLittleToWrite()) {
        writeWaiting(handler);
      }
    } finally {
      if (writes) {
        stopWriting();
      }
    }
    return true;
  }

  /** Waits for bytes; returns false at end of stream. */
  private boolean receive() throws IOException {
    int count = in.read(received, receivedBytes, received.length - receivedBytes);
    receivedBytes += Math.max(0, count);
    return count >= 0;
  }

  /** Dispatches all complete frames, and frees buffer space for the rest of a partial frame. */
  private void dispatch(Handler handler) throws IOException {
    ByteBuffer frames = ByteBuffer.wrap(received, 0, receivedBytes);
    int needed = dispatch(frames, handler);
    handler.caughtUp();
    receivedBytes = frames.remaining();
    byte[] next =
        needed <= received.length ? received : new byte[Math.max(needed, 2 * received.length)];
    System.arraycopy(received, frames.position(), next, 0, receivedBytes);
    received = next;
  }

  /** Dispatches complete frames. Returns the size of the partial frame, or 0 if unknown. */
  @SuppressWarnings("ByteBufferBackingArray") // the array offset is 0
  private int dispatch(ByteBuffer frames, Handler handler) throws IOException {
    while (frames.remaining() >= FRAME_HEADER) {
      int at = frames.position();
      int size = checkedSize(frames.getInt(at));
      if (frames.remaining() - Integer.BYTES < size) {
        return Integer.BYTES + size;
      }
      int type = frames.getInt(at + Integer.BYTES);
      int length = size - Integer.BYTES;
      if (MessageFrame.isMessage(type)) {
        handler.onMessage(frames.array(), at + FRAME_HEADER, length, type);
      } else {
        received(type, new String(frames.array(), at + FRAME_HEADER, length, UTF_8), handler);
      }
      frames.position(at + Integer.BYTES + size);
    }
    return 0;
  }

  private void received(int type, String text, Handler handler) throws IOException {
    if (type == FrameType.ERROR.code()) {
      handler.onError(Printable.of(text));
    } else if (text.equals("_heartbeat_")) {
      heartbeatIsDue = true;
      wake();
    } else {
      handler.onResponse(text);
    }
  }

  /**
   * Wakes the writer to send pending commands. This is cheap if the writer is already awake or
   * another thread is writing, since that thread checks for more commands afterward.
   */
  void wake() {
    if (!isWanted.get() && !isWanted.getAndSet(true) && !writing.isLocked()) {
      LockSupport.unpark(writer);
    }
  }

  /**
   * Like {@link #wake}, but saves a wakeup by writing on the calling thread if no other thread is
   * writing. Only for small writes, because it blocks when the socket buffer is full.
   */
  void writeNow(Handler handler) {
    isWanted.set(true);
    if (writing.tryLock()) { // otherwise the other thread rechecks after its write
      try {
        writeWaiting(handler);
      } finally {
        stopWriting();
      }
    }
  }

  /**
   * Stops writing on this thread, and leaves any commands added in the meantime to the writer
   * thread.
   */
  private void stopWriting() {
    writing.unlock();
    if (isWanted.get()) {
      LockSupport.unpark(writer);
    }
  }

  private void write(Handler handler) {
    while (!isClosed) {
      boolean isLast = ends; // read first, so that no command from before the end is missed
      if (isWanted.get()) {
        writing.lock();
        try {
          writeWaiting(handler);
        } finally {
          writing.unlock();
        }
      } else if (isLast) {
        endOutput();
        return;
      } else {
        LockSupport.park(this);
      }
    }
  }

  private void writeWaiting(Handler handler) {
    if (isClosed || !isWanted.getAndSet(false)) {
      return;
    }
    try {
      commands.clear();
      handler.fill(commands);
      if (commands.size() == 0 && heartbeatIsDue) {
        commands.line("NOP\n"); // any other command also counts as a heartbeat reply
      }
      heartbeatIsDue = false;
      if (commands.size() > 0) {
        writingSince = System.nanoTime() | 1;
        out.write(commands.array(), 0, commands.size());
        out.flush();
        writingSince = 0;
      }
    } catch (IOException e) {
      fail(e);
    } catch (RuntimeException | Error e) {
      fail(new IOException(e.toString(), e));
    }
  }

  private void endOutput() {
    try {
      socket.shutdownOutput();
    } catch (IOException e) {
      fail(e);
    }
  }

  /** Enforces the write timeout; call it periodically. */
  void check(long nowNanos) {
    long since = writingSince;
    if (since != 0 && nowNanos - since > settings.nanos(WRITE_TIMEOUT)) {
      fail(
          new IOException(
              "the broker has read nothing for "
                  + GoDuration.format(settings.value(WRITE_TIMEOUT))));
    }
  }

  /** Closes the connection for this reason, which {@link #run} then throws. */
  void fail(IOException reason) {
    if (failure == null && !isClosed) {
      failure = reason;
    }
    close();
  }

  /**
   * Writes the pending commands and shuts down the output; the broker then closes the connection.
   */
  void end() {
    ends = true;
    LockSupport.unpark(writer);
  }

  /**
   * Closes the underlying socket, because closing the TLS socket waits for a write that may hang.
   */
  @Override
  public void close() {
    isClosed = true;
    try {
      socket.close();
    } catch (IOException e) {
      // The socket is unusable anyway, and there is nothing else to close.
    }
    LockSupport.unpark(writer);
    wakeReader();
  }

  private static InetSocketAddress parsed(String address) {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon).replaceAll("[\\[\\]]", "");
    return InetSocketAddress.createUnresolved(host, Integer.parseInt(address.substring(colon + 1)));
  }

  /**
   * Validates a user-supplied address.
   *
   * @throws IllegalArgumentException if it is not host:port
   */
  static String checkedAddress(String address) {
    if (!address.matches(".+:[0-9]{1,5}")
        || address.contains("/")
        || Integer.parseInt(address.substring(address.lastIndexOf(':') + 1))
            > ServerAddress.PORT_MAX) {
      throw new IllegalArgumentException(address + " is not host:port");
    }
    return address;
  }
}
