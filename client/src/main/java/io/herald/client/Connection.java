package io.herald.client;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.protocol.command.CommandEncoder;
import io.herald.protocol.frame.FrameType;
import io.herald.protocol.name.ServerAddress;
import io.herald.protocol.text.GoDuration;
import io.herald.protocol.text.Printable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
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
 * One TCP connection to a broker, from the handshake to its end. The thread that calls {@link #run}
 * reads; a thread of its own writes whatever has piled up, in one piece. Threads that wait for an
 * answer may do both themselves.
 *
 * <pre>
 *   open: connect, IDENTIFY, TLS, snappy or deflate, AUTH ─► run ─► closed
 * </pre>
 */
final class Connection implements AutoCloseable {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final int FRAME_HEADER = 8;

  /**
   * Larger frames mean that the server does not speak this protocol; the letters of "HTTP" are
   * larger.
   */
  private static final int FRAME_BYTES_MAX = 1 << 30;

  private static final int READ_BYTES = 64 << 10;

  /**
   * How long the thread of {@link #run} waits for another thread to read, before it reads again
   * itself.
   */
  private static final long REST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private static final int DEFLATE_BYTES = 8 << 10;
  private static final int READY_COUNT_UNKNOWN = 2_500; // what nsqd allows if nothing is set

  /** Handles what arrives on a connection, and provides the commands to send. */
  interface User {
    /** Adds the commands that wait; called by one thread at a time after each {@link #wake}. */
    void fill(CommandBuffer out) throws IOException;

    /** A command was answered, usually with OK. Other text need not be {@link Printable}. */
    void answered(String answer) throws IOException;

    void refused(String error) throws IOException;

    /** A message: {@code length} bytes from {@code from}, to be copied. */
    void delivered(byte[] bytes, int from, int length, boolean hasHeaders) throws IOException;

    /** Called when all frames that have arrived are handed over. */
    void caughtUp();

    /**
     * Whether the thread that reads may write the waiting commands, too: only if they are so few
     * that the broker's machine takes them even if the broker does not read.
     */
    default boolean hasLittleToWrite() {
      return false;
    }

    /**
     * Whether no answer is expected, and the next one probably concerns a thread that waits for it
     * and may as well read it: see {@link #readUntil}.
     */
    default boolean leavesReading() {
      return false;
    }
  }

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
  private boolean takesHeaders;
  private volatile Thread writer;
  private volatile Thread restingReader; // of run, while others may read
  private volatile boolean hasOtherRead; // since that thread last checked
  private volatile boolean heartbeatIsDue;
  private volatile boolean ends;
  private volatile boolean isClosed;
  private volatile long writingSince;
  private volatile IOException failure;

  private Connection(String address, ClientSettings settings) {
    this.address = address;
    this.settings = settings;
    this.socket = new Socket();
  }

  /**
   * Connects, and performs the handshake.
   *
   * @param address host:port
   * @throws RefusedException if the broker rejects this client
   */
  static Connection open(String address, ClientSettings settings) throws IOException {
    Connection connection = new Connection(address, settings);
    try {
      connection.shakeHands();
      return connection;
    } catch (IOException e) {
      connection.close();
      throw TlsFiles.explained(e); // TLS 1.3 says after its handshake that a certificate is refused
    } catch (RuntimeException | Error e) {
      connection.close();
      throw e;
    }
  }

  int readyCountMax() {
    return readyCountMax;
  }

  boolean takesHeaders() {
    return takesHeaders;
  }

  /** Whether the broker is a Herald, which keeps dead letters and takes its options of REQ. */
  boolean keepsDeadLetters() {
    return takesHeaders;
  }

  /** Timeout of messages in flight, in milliseconds; 0 = unknown. */
  long messageTimeoutMillis() {
    return messageTimeoutMillis;
  }

  private void shakeHands() throws IOException {
    socket.setTcpNoDelay(true);
    socket.connect(resolved(address), settings.millis(DIAL_TIMEOUT));
    socket.setSoTimeout(settings.millis(READ_TIMEOUT));
    in = socket.getInputStream();
    out = socket.getOutputStream();
    out.write(CommandEncoder.MAGIC_V2.getBytes(US_ASCII));
    String answer = ask(CommandEncoder.withBody(JSON.writeValueAsBytes(identity()), "IDENTIFY"));
    JsonNode granted = JSON.readTree(answer.startsWith("{") ? answer : "{}");
    readyCountMax = granted.path("max_rdy_count").asInt(READY_COUNT_UNKNOWN);
    messageTimeoutMillis = granted.path("msg_timeout").asLong();
    takesHeaders = granted.path("headers").asBoolean();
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
    return identity
        .put("client_id", settings.value(CLIENT_ID))
        .put("hostname", settings.value(HOSTNAME))
        .put("user_agent", settings.value(USER_AGENT))
        .put("feature_negotiation", true)
        .put("headers", true)
        .put("message_ids", true)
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
      Socket encrypted = TlsFiles.encrypt(socket, resolved(address), settings);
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
                : "snappy cannot load its native library; start Java with -D"
                    + Snappy.PURE_JAVA
                    + "=true",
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

    /** Java's implementation always reports available bytes. */
    @Override
    public int available() {
      return 0;
    }
  }

  /** A class of its own, so that the library is loaded only if snappy is used. */
  private static final class Snappy {
    private static final String PURE_JAVA = "org.xerial.snappy.purejava";

    static {
      // The library unpacks its native part there, and if it cannot, as in a container whose files
      // are read-only, it fails for as long as the JVM runs.
      String directory =
          System.getProperty("org.xerial.snappy.tempdir", System.getProperty("java.io.tmpdir"));
      if (System.getProperty(PURE_JAVA) == null && !Files.isWritable(Path.of(directory))) {
        System.setProperty(PURE_JAVA, "true");
      }
    }

    static void compress(Connection connection) throws IOException {
      connection.out = new SnappyFramedOutputStream(connection.out);
      connection.in = new SnappyFramedInputStream(connection.in, true);
    }
  }

  private void authenticate(JsonNode granted) throws IOException {
    if (granted.path("auth_required").asBoolean()) {
      String secret = settings.value(AUTH_SECRET);
      if (secret.isEmpty()) {
        throw new IOException("the broker requires AUTH, but auth_secret is not set");
      }
      ask(CommandEncoder.withBody(secret.getBytes(UTF_8), "AUTH"));
    }
  }

  private void expectOk(String layer) throws IOException {
    String answer = answer();
    if (!answer.equals("OK")) {
      throw new IOException("unexpected answer after starting " + layer + ": " + answer);
    }
  }

  /** Sends a command and waits for its answer: for the handshake, and before {@link #run}. */
  String ask(byte[] command) throws IOException {
    out.write(command);
    out.flush();
    return answer();
  }

  /** Reads no byte beyond the answer, because the next may belong to another layer. */
  private String answer() throws IOException {
    while (true) {
      ByteBuffer header = ByteBuffer.wrap(exactly(FRAME_HEADER));
      int length = checkedSize(header.getInt()) - Integer.BYTES;
      int type = header.getInt();
      String text = Printable.of(new String(exactly(length), UTF_8));
      if (type == FrameType.ERROR.code()) {
        throw new RefusedException(text);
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
      throw new IOException("the server does not speak NSQ's protocol");
    }
    return size;
  }

  /** Serves the connection until the broker closes it, or fails with the reason of its end. */
  void run(User user) throws IOException {
    writer = Link.daemon("herald-client-write-" + address, () -> write(user));
    writer.start();
    wake();
    try {
      read(user);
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
   * Waits for other threads that are writing or reading. Otherwise, they could still take commands
   * that the next connection should send, and the loss would go unnoticed; or take an old answer
   * for one of the next connection. The socket is closed, so this takes a moment only.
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

  private void read(User user) throws IOException {
    boolean isOpen = true;
    while (isOpen) {
      reading.lock();
      try {
        isOpen = readOnce(user);
      } finally {
        reading.unlock();
      }
      rest(user);
    }
  }

  /** Pauses for as long as other threads do the reading. */
  private void rest(User user) {
    // First, so that a sender either wakes this thread or is noticed by it.
    restingReader = Thread.currentThread();
    boolean doOthersRead = true;
    while (doOthersRead && !isClosed && user.leavesReading()) {
      hasOtherRead = false;
      LockSupport.parkNanos(this, REST_NANOS);
      doOthersRead = hasOtherRead || reading.isLocked();
    }
    restingReader = null;
  }

  /** Wakes the reader, for a sender that expects an answer but does not read it itself. */
  void wakeReader() {
    LockSupport.unpark(restingReader);
  }

  /**
   * Reads in this thread until something has arrived that it waits for, which saves waking two
   * threads. Returns at once if another one reads, or this one is just handing an answer over.
   */
  void readUntil(BooleanSupplier hasArrived, User user) {
    if (restingReader == null || reading.isHeldByCurrentThread() || !reading.tryLock()) {
      return;
    }
    try {
      hasOtherRead = true;
      while (!isClosed && !hasArrived.getAsBoolean() && readOnce(user)) {}
    } catch (IOException e) {
      fail(explained(e));
    } catch (RuntimeException | Error e) {
      fail(new IOException(e.toString(), e));
    } finally {
      reading.unlock();
      if (!user.leavesReading()) {
        wakeReader();
      }
    }
  }

  /**
   * Waits for frames and hands them over; returns false at the end. If only little is to be
   * written, this thread does that, too, when it has read everything: the answers make others send,
   * and they need not write or wake the writer.
   */
  private boolean readOnce(User user) throws IOException {
    if (!receive()) {
      return false;
    }
    boolean writes = user.hasLittleToWrite() && writing.tryLock();
    try {
      do {
        handOver(user);
      } while (writes && in.available() > 0 && receive());
      if (writes && user.hasLittleToWrite()) {
        writeWaiting(user);
      }
    } finally {
      if (writes) {
        stopWriting();
      }
    }
    return true;
  }

  /** Waits for bytes; returns false at the end. */
  private boolean receive() throws IOException {
    int count = in.read(received, receivedBytes, received.length - receivedBytes);
    receivedBytes += Math.max(0, count);
    return count >= 0;
  }

  /** Hands over all complete frames, and makes room for the rest of the last one. */
  private void handOver(User user) throws IOException {
    ByteBuffer frames = ByteBuffer.wrap(received, 0, receivedBytes);
    int needed = handOver(frames, user);
    user.caughtUp();
    receivedBytes = frames.remaining();
    byte[] next =
        needed <= received.length ? received : new byte[Math.max(needed, 2 * received.length)];
    System.arraycopy(received, frames.position(), next, 0, receivedBytes);
    received = next;
  }

  /** Hands over complete frames. Returns the size of the incomplete one; 0 if it is unknown. */
  @SuppressWarnings("ByteBufferBackingArray") // it begins where its array does
  private int handOver(ByteBuffer frames, User user) throws IOException {
    while (frames.remaining() >= FRAME_HEADER) {
      int at = frames.position();
      int size = checkedSize(frames.getInt(at));
      if (frames.remaining() - Integer.BYTES < size) {
        return Integer.BYTES + size;
      }
      int type = frames.getInt(at + Integer.BYTES);
      int length = size - Integer.BYTES;
      boolean hasHeaders = type == FrameType.MESSAGE_WITH_HEADERS.code();
      if (type == FrameType.MESSAGE.code() || hasHeaders) {
        user.delivered(frames.array(), at + FRAME_HEADER, length, hasHeaders);
      } else {
        received(type, new String(frames.array(), at + FRAME_HEADER, length, UTF_8), user);
      }
      frames.position(at + Integer.BYTES + size);
    }
    return 0;
  }

  private void received(int type, String text, User user) throws IOException {
    if (type == FrameType.ERROR.code()) {
      user.refused(Printable.of(text));
    } else if (text.equals("_heartbeat_")) {
      heartbeatIsDue = true;
      wake();
    } else {
      user.answered(text);
    }
  }

  /**
   * Wakes the writer, because there are commands. Cheap if it is awake already, or if another
   * thread is writing, which checks for more commands afterwards.
   */
  void wake() {
    if (!isWanted.get() && !isWanted.getAndSet(true) && !writing.isLocked()) {
      LockSupport.unpark(writer);
    }
  }

  /**
   * As {@link #wake}, but writes in this thread if no other thread is writing, which saves waking
   * another one. For little data, because it blocks if the socket has no room.
   */
  void writeNow(User user) {
    isWanted.set(true);
    if (writing.tryLock()) { // else the other thread checks again after its write
      try {
        writeWaiting(user);
      } finally {
        stopWriting();
      }
    }
  }

  /** The writer writes what others have added meanwhile. */
  private void stopWriting() {
    writing.unlock();
    if (isWanted.get()) {
      LockSupport.unpark(writer);
    }
  }

  private void write(User user) {
    while (!isClosed) {
      if (isWanted.get()) {
        writing.lock();
        try {
          writeWaiting(user);
        } finally {
          writing.unlock();
        }
      } else if (ends) {
        endOutput();
        return;
      } else {
        LockSupport.park(this);
      }
    }
  }

  private void writeWaiting(User user) {
    if (isClosed || !isWanted.getAndSet(false)) {
      return;
    }
    try {
      commands.clear();
      user.fill(commands);
      if (commands.size() == 0 && heartbeatIsDue) {
        commands.line("NOP\n"); // any other command is an answer, too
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

  /** Writes waiting commands and ends the output; the broker then closes the connection. */
  void end() {
    ends = true;
    LockSupport.unpark(writer);
  }

  /** Closes the socket itself, because closing TLS waits for a write that may hang. */
  @Override
  public void close() {
    isClosed = true;
    try {
      socket.close();
    } catch (IOException e) {
      // It is of no use any more, and there is nothing else to close.
    }
    LockSupport.unpark(writer);
    wakeReader();
  }

  /** Looks the host up each time, because its address may change while the client runs. */
  private static InetSocketAddress resolved(String address) throws IOException {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon).replaceAll("[\\[\\]]", "");
    InetSocketAddress resolved =
        new InetSocketAddress(host, Integer.parseInt(address.substring(colon + 1)));
    if (resolved.isUnresolved()) {
      throw new IOException("unknown host " + host);
    }
    return resolved;
  }

  /**
   * Checks an address that a user has given.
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
