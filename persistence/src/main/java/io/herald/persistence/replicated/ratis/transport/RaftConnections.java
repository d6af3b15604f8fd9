package io.herald.persistence.replicated.ratis.transport;

import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.file.IoCallable;
import io.herald.common.format.LaterFormatException;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.serialization.Lz4;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.Socket;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import jdk.net.ExtendedSocketOptions;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * RPC between replica nodes over pooled connections. Each call has exclusive use of a connection:
 * the calling thread writes the request and reads the response, and a single thread on the other
 * node reads, handles and responds to it. No other thread has to wake up
 * (docs/design/replication.md).
 *
 * <pre>
 *  0  kind     1  of a request: {@link Kind}; of a response: 0, 1 = an error, 2 = the wrong node
 *  1  length   4
 *  5  message     Protocol Buffers; for a large response, see {@link Lz4}
 * </pre>
 *
 * <p>A connection starts with the addresses of the caller and the intended target. In place of a
 * kind, that frame has the {@link #VERSION} of all requests that follow. DNS may be out of date,
 * for example when pods have swapped their IP addresses. A node that is not the intended target
 * responds to the first request with its own address instead of handling it, and both sides close
 * the connection, so that the next call resolves the name again.
 *
 * <p>Socket timeouts do not apply to writes, so a watchdog thread closes overdue connections
 * instead.
 */
public final class RaftConnections implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RaftConnections.class);

  /** Allows one SYN retransmission. After that, a new attempt is faster than waiting longer. */
  private static final Duration CONNECT_LIMIT = Duration.ofMillis(1500);

  private static final Duration HANDSHAKE_LIMIT = Duration.ofSeconds(10);
  private static final Duration IDLE_LIMIT = Duration.ofMinutes(2);

  /** Limits pending handshakes, because anyone can connect. At the limit, the oldest is aborted. */
  static final int HANDSHAKES_MAX = 64;

  private static final int KEEPALIVE_SECONDS = 1;

  /**
   * How many times to try a peer's port when checking for a crash. A dying process may close its
   * connections shortly before it closes its listening socket.
   */
  private static final int PORT_CHECKS = 4;

  private static final int CONNECTIONS_MAX = 2000;
  private static final int MESSAGE_BYTES = 64 << 20;
  private static final int HEAD_BYTES = 5;
  private static final int RECORD_BYTES = 16 << 10; // the TLS record size

  /**
   * Send a higher one only once the {@link io.herald.common.format.DataFormat} that introduces it
   * is in use.
   */
  private static final int VERSION = 1;

  private static final int ANSWERED = 0;
  private static final int FAILED = 1;
  private static final int WRONG_NODE = 2;
  private static final long PAUSE_NANOS = Duration.ofMillis(20).toNanos();

  /** The request type. Sent as its ordinal, so append new types at the end. */
  enum Kind {
    /** Opens a connection with the caller's and callee's addresses. Has no response. */
    HELLO,
    STATUS,
    ENTRIES,
    HEARTBEAT,
    VOTE,
    SNAPSHOT,
    ELECTION,
    READ_INDEX,
    REPLICA,
    MEMBERS,
    ADMIN,
    BACKUP,
    PROBE,
    NOMINATION;

    @SuppressWarnings("EnumOrdinal") // the ordinal is the wire format
    int code() {
      return ordinal();
    }

    static Kind of(int code) throws LaterFormatException {
      if (code >= values().length) {
        throw new LaterFormatException("a request on the Raft port has the unknown kind " + code);
      }
      return values()[code];
    }
  }

  /** Handles calls from other nodes; may block. */
  interface Service {
    MessageLite answer(Kind kind, byte[] request) throws IOException;

    /** Called when a connection from an authenticated node has ended. */
    default void onClosed(Endpoint caller) {}
  }

  private record Frame(int kind, byte[] message) {
    byte[] decompressed() throws IOException {
      try {
        return Lz4.decompress(ByteBuffer.wrap(message)).array();
      } catch (IllegalArgumentException malformed) {
        throw new IOException(malformed);
      }
    }
  }

  private final Endpoint self;
  private final Optional<RaftTls> tls;
  private final long tickNanos;
  private final TaskThreads threads = TaskThreads.unbounded("herald-replica-call");
  private final Set<Connection> open = ConcurrentHashMap.newKeySet();
  private final Set<Connection> incoming = ConcurrentHashMap.newKeySet();
  private final BlockingQueue<Connection> handshakes = new LinkedBlockingQueue<>();
  private final Map<Endpoint, Deque<Connection>> idle = new ConcurrentHashMap<>();
  private final Set<Endpoint> refusing = ConcurrentHashMap.newKeySet();
  private final Set<Endpoint> broken = ConcurrentHashMap.newKeySet();
  private final Set<Endpoint> cutLinks = ConcurrentHashMap.newKeySet();

  /** Nodes whose address last resolved to a different node, each with an explanatory message. */
  private final Map<Endpoint, String> misdirected = new ConcurrentHashMap<>();

  private volatile CompletableFuture<Void> accepting = CompletableFuture.completedFuture(null);
  private volatile long messageBytesMax = MESSAGE_BYTES;
  private volatile ServerSocketChannel listener; // null until this node starts listening

  /**
   * Creates an instance that can make outgoing calls immediately. This class identifies nodes by
   * their cluster addresses. It checks for timeouts once per {@code tick}.
   */
  public RaftConnections(Endpoint self, Optional<RaftTls> tls, Duration tick) {
    this.self = self;
    this.tls = tls;
    this.tickNanos = tick.toNanos();
    threads.execute(this::watch);
  }

  /** Calls a node. Fails on timeout or if the thread is interrupted. */
  byte[] call(Endpoint node, Kind kind, MessageLite request, Duration limit) throws IOException {
    return call(node, kind, request, limit, () -> true);
  }

  /**
   * Calls a node, with a check that can abort the call early. The request may be handled twice.
   *
   * @param isWorthWaiting polled about once per tick while waiting for the response; may block
   */
  byte[] call(
      Endpoint node, Kind kind, MessageLite request, Duration limit, BooleanSupplier isWorthWaiting)
      throws IOException {
    checkLink(node, kind);
    Deque<Connection> unused = idle.computeIfAbsent(node, first -> new ConcurrentLinkedDeque<>());
    for (Connection old = unused.pollFirst(); ; old = unused.pollFirst()) {
      var call = new Call(System.nanoTime(), isWorthWaiting, new AtomicBoolean());
      Connection connection;
      try {
        connection = old == null ? connect(node, call) : old;
      } catch (IOException failure) { // not wrapped, because Ratis checks the exception type
        misdirected.remove(node);
        throw failure;
      }
      Frame answer;
      try {
        connection.endAfter(limit);
        connection.call = call;
        connection.write(kind.code(), request);
        answer = connection.read(messageBytesMax);
      } catch (IOException | RuntimeException failure) {
        connection.close();
        if (!connection.isAborted && !Thread.currentThread().isInterrupted()) {
          broken.add(node);
        }
        // Retry if a pooled connection failed, because the peer may simply have restarted.
        boolean isStale = old != null && !connection.isAborted;
        if (isStale && !Thread.currentThread().isInterrupted()) {
          continue;
        }
        if (System.nanoTime() - connection.deadline > 0) {
          unused.forEach(Connection::close); // the node's idle connections may be dead too
        }
        throw new IOException(node + " is not responding", failure);
      }
      return onAnswer(node, connection, answer, unused);
    }
  }

  private byte[] onAnswer(
      Endpoint node, Connection connection, Frame answer, Deque<Connection> pool)
      throws IOException {
    if (answer.kind() == WRONG_NODE) {
      throw onWrongNode(node, connection, answer);
    }
    misdirected.remove(node);
    refusing.remove(node);
    connection.call = null;
    connection.endAfter(IDLE_LIMIT);
    pool.addFirst(connection);
    if (answer.kind() != ANSWERED) {
      throw new IOException(StringValue.parseFrom(answer.message()).getValue());
    }
    return answer.decompressed();
  }

  private void checkLink(Endpoint node, Kind kind) throws IOException {
    if (kind != Kind.PROBE && cutLinks.contains(node)) {
      throw new IOException("the link to " + node + " loses large packets");
    }
  }

  private IOException onWrongNode(Endpoint node, Connection connection, Frame answer)
      throws IOException {
    String ip = connection.channel.socket().getInetAddress().getHostAddress();
    connection.close();
    String reason =
        "%s resolves to %s, but the node at that address is %s"
            .formatted(node, ip, StringValue.parseFrom(answer.message()).getValue());
    if (!reason.equals(misdirected.put(node, reason))) {
      LOG.warn(
          "{}; resolving the name again and reconnecting. If this persists, check DNS"
              + " and make sure that each --cluster-seed exactly matches that node's"
              + " --cluster-address",
          reason);
    }
    return new IOException(reason);
  }

  /** Describes the addresses that currently resolve to the wrong node; empty if there are none. */
  Optional<String> misdirected() {
    return misdirected.values().stream().sorted().reduce((one, next) -> one + "; " + next);
  }

  <T> CompletableFuture<T> async(IoCallable<T> calls) {
    return threads.async(calls);
  }

  /** The nodes that have closed or reset a connection since the last call of this method. */
  Set<Endpoint> takeBroken() {
    Set<Endpoint> taken = Set.copyOf(broken);
    broken.removeAll(taken);
    return taken;
  }

  /** Whether a node refused the last connection, meaning that nothing is listening on its port. */
  boolean isRefusing(Endpoint node) {
    return refusing.contains(node);
  }

  /** Finds out whether a node refuses connections now. Blocks for up to a few seconds. */
  boolean checkRefusing(Endpoint node) {
    for (int check = 0; check < PORT_CHECKS; check++) {
      try {
        reach(node, null).close();
      } catch (ConnectException refused) {
        return true;
      } catch (IOException failure) {
        // A port that closes during the TCP handshake resets the connection, and refuses the next.
        boolean mayBeReset =
            failure instanceof SocketException && !(failure instanceof NoRouteToHostException);
        if (!mayBeReset) {
          return false;
        }
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    return false;
  }

  /** The nodes whose links drop large packets. All calls to these nodes fail, except probes. */
  Set<Endpoint> cutLinks() {
    return cutLinks;
  }

  private Connection connect(Endpoint node, Call call) throws IOException {
    Connection connection = reach(node, call);
    try {
      connection.endAfter(HANDSHAKE_LIMIT);
      Socket plain = connection.channel.socket();
      connection.use(
          tls.isEmpty() ? plain : tls.get().connect(plain, RaftMember.raftAddress(node)));
      connection.write(VERSION, StringValue.of(self + " " + node));
      return connection;
    } catch (IOException | RuntimeException failure) {
      connection.close();
      throw failure;
    }
  }

  private Connection reach(Endpoint node, Call call) throws IOException {
    InetSocketAddress address = RaftMember.raftAddress(node).socketAddress();
    if (address.isUnresolved()) {
      throw new UnknownHostException(node.host());
    }
    var connection = new Connection(SocketChannel.open(), CONNECT_LIMIT);
    connection.call = call;
    try {
      connection.channel.connect(address);
      refusing.remove(node);
      return connection;
    } catch (IOException failure) {
      connection.close();
      var unused = failure instanceof ConnectException ? refusing.add(node) : refusing.remove(node);
      throw failure;
    }
  }

  /**
   * Starts serving calls.
   *
   * @param entriesBytes the maximum size of the Raft log entries in a request
   */
  void listen(Endpoint address, long entriesBytes, Service service) throws IOException {
    messageBytesMax = MESSAGE_BYTES + entriesBytes;
    Endpoint raft = RaftMember.raftAddress(address);
    listener = ServerSocketChannel.open();
    try {
      listener.bind(raft.socketAddress(), CONNECTIONS_MAX);
    } catch (IOException e) {
      listener.close();
      throw new IOException("cannot listen on " + raft + " for Raft: " + e.getMessage(), e);
    }
    accepting = CompletableFuture.runAsync(() -> accept(service), threads);
  }

  private void accept(Service service) {
    while (listener.isOpen()) {
      try {
        var connection = new Connection(listener.accept(), HANDSHAKE_LIMIT);
        incoming.add(connection);
        handshakes.add(connection);
        if (handshakes.size() > HANDSHAKES_MAX) {
          Optional.ofNullable(handshakes.poll()).ifPresent(Connection::close);
        }
        if (incoming.size() > CONNECTIONS_MAX) {
          connection.close();
        } else {
          threads.execute(() -> serve(connection, service));
        }
      } catch (IOException
          | RuntimeException
          | OutOfMemoryError e) { // out of file descriptors or threads
        LOG.debug("cannot accept a connection", e);
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
  }

  /** Serves requests until the connection closes. */
  private void serve(Connection connection, Service service) {
    Optional<Endpoint> caller = Optional.empty();
    try {
      Socket plain = connection.channel.socket();
      connection.use(tls.isEmpty() ? plain : tls.get().accept(plain));
      Frame first = connection.read(RECORD_BYTES);
      LaterFormatException.check("a request on the Raft port", first.kind(), VERSION);
      String[] hello = StringValue.parseFrom(first.message()).getValue().split(" ", 2);
      if (!hello[1].equals(self.toString())) {
        reject(connection, WRONG_NODE, self.toString());
        return;
      }
      handshakes.remove(connection);
      caller = Optional.of(Endpoint.parse(hello[0]));
      while (true) {
        answerNext(connection, caller.get(), service);
      }
    } catch (LaterFormatException later) {
      reject(connection, FAILED, self + ": " + later.getMessage());
    } catch (IOException | RuntimeException e) {
      LOG.trace("An incoming connection was closed", e);
    } finally {
      connection.close();
    }
    caller.filter(any -> listener.isOpen()).ifPresent(service::onClosed);
  }

  /** Responds to the first request of a connection without handling it. */
  private void reject(Connection connection, int outcome, String text) {
    try {
      var unused = connection.read(messageBytesMax); // closing with unread data sends a TCP reset
      connection.write(outcome, StringValue.of(text));
    } catch (IOException e) {
      LOG.trace("A rejected connection was closed", e);
    }
  }

  private void answerNext(Connection connection, Endpoint caller, Service service)
      throws IOException {
    connection.endAfter(
        IDLE_LIMIT.plus(
            Timeouts.RAFT_SLOW_CALL.multipliedBy(
                2))); // the client normally closes an idle connection first
    Frame request = connection.read(messageBytesMax);
    int outcome = ANSWERED;
    MessageLite answer;
    try {
      Kind kind = Kind.of(request.kind());
      checkLink(caller, kind);
      answer = service.answer(kind, request.message());
    } catch (IOException | RuntimeException failure) {
      outcome = FAILED;
      answer = StringValue.of(self + ": " + failure);
    }
    connection.respond(outcome, answer);
  }

  private void watch() {
    while (!threads.isShutDown()) {
      LockSupport.parkNanos(tickNanos);
      long now = System.nanoTime();
      for (Connection connection : open) {
        Call call = connection.call;
        connection.keepAlive(call != null);
        if (now - connection.deadline > 0) {
          connection.isAborted = call != null;
          connection.close();
        } else if (call != null && now - call.since() > tickNanos / 2) {
          check(connection, call);
        }
      }
    }
    open.forEach(Connection::close); // connections opened just before the shutdown
  }

  private void check(Connection connection, Call call) {
    if (call.isChecking().compareAndSet(false, true)) {
      var unused =
          async(call.isWorthWaiting()::getAsBoolean)
              .whenComplete(
                  (isWorthWaiting, failure) -> {
                    if (failure == null && !isWorthWaiting && call.equals(connection.call)) {
                      connection.isAborted = true;
                      connection.close();
                    }
                    call.isChecking().set(false);
                  });
    }
  }

  /** Stops serving calls. Outgoing calls still work. */
  void stopListening() throws IOException {
    if (listener != null) {
      listener.close();
      accepting.join(); // the port is released only when this thread exits
    }
    incoming.forEach(Connection::close);
  }

  /** Closes all connections. Does not interrupt threads, because an interrupt can close a file. */
  @Override
  public void close() throws IOException {
    stopListening();
    threads.shutDown();
    open.forEach(Connection::close);
  }

  private record Call(long since, BooleanSupplier isWorthWaiting, AtomicBoolean isChecking) {}

  /** Used by one thread at a time, but any thread may close it. */
  private final class Connection {
    final SocketChannel channel; // unlike a plain socket, it is interruptible
    volatile long deadline;
    volatile Call call; // null unless this node is waiting for a response
    volatile boolean isAborted;
    private boolean isKeptAlive; // accessed only by the watchdog thread
    private final ByteBuffer head = ByteBuffer.allocate(HEAD_BYTES);
    private DataInputStream in;
    private OutputStream out;

    Connection(SocketChannel channel, Duration limit) throws IOException {
      this.channel = channel;
      endAfter(limit);
      open.add(this);
      channel.socket().setTcpNoDelay(true);
      if (channel.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
        channel.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, KEEPALIVE_SECONDS);
        channel.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, KEEPALIVE_SECONDS);
      }
    }

    /**
     * Turns TCP keepalives on or off. If a firewall resets only the peer's end of the connection,
     * keepalives make a pending call fail before its timeout. An idle connection does not need
     * them, because its next call detects the reset.
     */
    void keepAlive(boolean isOn) {
      try {
        if (isOn != isKeptAlive) {
          isKeptAlive = isOn;
          channel.socket().setKeepAlive(isOn);
        }
      } catch (IOException e) {
        LOG.trace("The connection has been closed", e);
      }
    }

    void endAfter(Duration limit) {
      deadline = System.nanoTime() + limit.toNanos();
    }

    void use(Socket socket) throws IOException {
      in = new DataInputStream(socket.getInputStream());
      out = new BufferedOutputStream(socket.getOutputStream(), RECORD_BYTES);
    }

    void write(int kind, MessageLite message) throws IOException {
      out.write(head.clear().put((byte) kind).putInt(message.getSerializedSize()).array());
      message.writeTo(out);
      out.flush();
    }

    /** Writes a response, and compresses it if it is large. */
    void respond(int outcome, MessageLite message) throws IOException {
      if (outcome != ANSWERED || !Lz4.isCandidate(message.getSerializedSize())) {
        write(outcome, message);
        return;
      }
      byte[] plain = message.toByteArray();
      byte[] sent = Lz4.compress(ByteBuffer.wrap(plain)).orElse(plain);
      out.write(head.clear().put((byte) outcome).putInt(sent.length).array());
      out.write(sent);
      out.flush();
    }

    Frame read(long bytesMax) throws IOException {
      in.readFully(head.array());
      int length = head.getInt(1);
      if (length < 0 || length > bytesMax) {
        throw new IOException("a message of " + length + " bytes is too large");
      }
      var frame = new Frame(Byte.toUnsignedInt(head.get(0)), new byte[length]);
      in.readFully(frame.message());
      return frame;
    }

    /** Closes without sending close_notify, which could block. */
    void close() {
      open.remove(this);
      incoming.remove(this);
      handshakes.remove(this);
      idle.values().forEach(unused -> unused.remove(this));
      try {
        channel.close();
      } catch (IOException e) {
        LOG.debug("closing a connection", e);
      }
    }
  }
}
