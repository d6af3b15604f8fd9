package io.herald.http.server;

import static java.util.concurrent.TimeUnit.SECONDS;

import akka.Done;
import akka.http.javadsl.model.AttributeKey;
import io.herald.broker.connection.ClientTrouble;
import io.herald.broker.connection.Listening;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.broker.stats.ConnectionCounters.Reason;
import io.herald.broker.tls.HandshakeFailure;
import io.herald.config.ClientMemory;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * An open connection, as seen from outside of what serves it. Thread-safe.
 *
 * <pre>
 * accepted ─► handshaken (TLS only) ─► requests and answers ─► ended
 *     └────────────┴──────────────────────────┴─ given up: socket closed
 * </pre>
 */
@SuppressWarnings("FutureReturnValueIgnored") // of closing: "ended" says when it is done
public final class HttpConnection {
  /** The connection that a request came from; a node also asks itself without one. */
  public static final AttributeKey<HttpConnection> OF_REQUEST =
      AttributeKey.create("connection", HttpConnection.class);

  private static final double NANOS_PER_SECOND = 1e9;
  private static final long ORIGIN = System.nanoTime();
  private static final long NEVER = Long.MAX_VALUE;

  /** The longest pause between requests, or within a body that arrives fast enough. */
  private static final long SEND_PAUSE_MAX = SECONDS.toNanos(2);

  /** The longest pause while a client reads a response. */
  private static final long READ_PAUSE_MAX = SECONDS.toNanos(10);

  /** The buffers of a stream, such as {@code /metrics}, besides the part that is being sent. */
  private static final int STREAM_BYTES = 256 << 10;

  private final Channel socket;
  private final InetSocketAddress peer;
  private final ConnectionCounters counters;
  private final int bodyRateMin;
  private final ClientMemory memory;
  private long headBytes;
  private long unreadBytes; // of answers that have not been written to the socket
  private long streamBytes;
  private long nextStreamBytes;
  private long writes;
  private long countedBytes; // see ClientMemory.recount
  private long countedHeadBytes;
  private final long opened = now();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private Runnable stopping; // null until something serves the connection
  private Runnable gone = () -> {};
  private boolean isStopping;
  private volatile boolean hasAsked;

  /** Whether the node has a request that it has not answered. */
  private volatile boolean isServed;

  private volatile long requestDue = opened; // since when the next request is awaited
  private volatile long bodyDue = NEVER; // since when more of the present one is awaited
  private long bodyCoveredUntil;

  private long unsent; // at the last call of waitedNanos()
  private long unsentSince;

  /**
   * Takes a connection that was just accepted.
   *
   * @param bodyRateMin bytes a second that a client has to send to avoid eviction
   */
  HttpConnection(
      Channel socket, ConnectionCounters counters, int bodyRateMin, ClientMemory memory) {
    this.bodyRateMin = bodyRateMin;
    this.socket = socket;
    this.counters = counters;
    this.memory = memory;
    this.peer = Listening.peer(socket);
    socket
        .closeFuture()
        .addListener(
            closed -> {
              ended.complete(Done.getInstance());
              end();
            });
  }

  private synchronized void end() {
    count();
    gone.run();
    gone = () -> {}; // it may refer to a response, which is no longer charged
  }

  /** Whether either side has closed the connection. */
  public boolean isClosed() {
    return ended.isDone();
  }

  /** Runs this if the client disconnects before the current request is answered. */
  public synchronized void onDisconnect(Runnable action) {
    if (ended.isDone()) {
      action.run();
    } else {
      gone = action;
    }
  }

  /**
   * Records the heap that the largest request head so far takes; the HTTP parser retains it. A
   * client whose long head finds the memory overdrawn, or the share for heads full, is
   * disconnected.
   */
  synchronized void headParsed(long bytes) {
    if (bytes != headBytes) {
      headBytes = bytes;
      count();
      if (countedHeadBytes > 0 && (memory.isOverdrawn() || memory.heads().isExceeded())) {
        evict(Reason.MEMORY);
      }
    }
  }

  /** Counts a new answer of this size as unread. */
  synchronized void addUnread(long bytes) {
    hold(unreadBytes + bytes);
  }

  /** Records bytes that were passed to the socket, which may not have sent them yet. */
  synchronized void writes(long bytes) {
    writes += bytes > 0 ? 1 : 0;
    hold(socket.isWritable() ? 0 : Math.max(unreadBytes, bytes));
  }

  /**
   * Not every answer has a reservation, and one can be too small. So a client whose long answer
   * finds the memory overdrawn is disconnected.
   */
  private void hold(long unread) {
    if (unread > Math.max(unreadBytes, ClientMemory.SHORT_BYTES) && memory.isOverdrawn()) {
      evict(Reason.MEMORY);
    }
    unreadBytes = unread;
    count();
  }

  /** A number that rises whenever a part of an answer is passed to the socket. */
  synchronized long writeCount() {
    return writes;
  }

  /** Counts the buffers of an answer that is a stream, while it lasts. */
  synchronized void streams(boolean isStreaming) {
    if (isStreaming && memory.isOverdrawn()) {
      evict(Reason.MEMORY);
    }
    streamBytes = isStreaming ? nextStreamBytes + STREAM_BYTES : 0;
    nextStreamBytes = isStreaming ? 0 : nextStreamBytes;
    count();
  }

  /** Counts the bytes of heap that the next stream retains besides its buffers, until it ends. */
  public synchronized void chargeStream(long bytes) {
    nextStreamBytes = bytes;
    count();
  }

  /** Whether a long answer has not been read. */
  synchronized boolean hasUnreadAnswer() {
    return unreadBytes > ClientMemory.SHORT_BYTES;
  }

  private synchronized void count() {
    countedHeadBytes = memory.heads().recount(countedHeadBytes, ended.isDone() ? 0 : headBytes);
    countedBytes =
        memory.recount(
            countedBytes,
            ended.isDone() ? 0 : headBytes + unreadBytes + streamBytes + nextStreamBytes);
  }

  Channel socket() {
    return socket;
  }

  InetSocketAddress peer() {
    return peer;
  }

  /** Sets the action that ends the connection in an orderly way. The newest one counts. */
  synchronized void stoppedBy(Runnable action) {
    stopping = action;
    if (isStopping) {
      action.run();
    }
  }

  /** Closes the connection after the response to the current request. */
  synchronized void stop() {
    isStopping = true;
    if (stopping != null) {
      stopping.run();
    }
  }

  /** Records that the head of a request has arrived. */
  void served() {
    hasAsked = true;
    bodyDue = NEVER;
    isServed = true;
  }

  /** The request has been answered, and the next one may come. */
  void answered() {
    onDisconnect(() -> {});
    requestDue = now() + SEND_PAUSE_MAX;
    isServed = false;
  }

  /** Bytes a second of a body that a client has to send to avoid eviction. */
  int bodyRateMin() {
    return bodyRateMin;
  }

  /** Waits for more of a request's body, of which so many bytes have come since the last call. */
  void awaitBody(long bytes) {
    long now = now();
    long paid = (long) Math.min((double) SEND_PAUSE_MAX, bytes * NANOS_PER_SECOND / bodyRateMin);
    bodyCoveredUntil = Math.min(Math.max(bodyCoveredUntil, now) + paid, now + SEND_PAUSE_MAX);
    bodyDue = bodyCoveredUntil;
    isServed = true;
  }

  /** Records that the next part of the body, or its end, has arrived. */
  void hasBody() {
    bodyDue = NEVER;
  }

  /**
   * Whether the client is too slow with a body, in which case it loses its connection. While others
   * wait for memory, any pause is too long.
   *
   * @param graceNanos allowed in addition to what the slowest rate takes
   */
  boolean isTooSlow(long waitedNanos, long bytes, long graceNanos) {
    double allowed = graceNanos + bytes * NANOS_PER_SECOND / bodyRateMin;
    return waitedNanos > allowed || (now() > bodyDue && memory.isCrowded());
  }

  /**
   * For how long the client has kept the node waiting, with its next request, with the rest of one,
   * or because it does not read its answer; 0 or less if it is the node's turn. Only for the thread
   * that accepts connections.
   */
  long waitedNanos() {
    long now = now();
    ChannelOutboundBuffer output = socket.unsafe().outboundBuffer();
    long left = output == null ? 0 : output.totalPendingWriteBytes();
    if (left != unsent) {
      unsent = left;
      unsentSince = now;
    }
    return left > 0 ? now - unsentSince - READ_PAUSE_MAX : now - (isServed ? bodyDue : requestDue);
  }

  private static long now() {
    return System.nanoTime() - ORIGIN;
  }

  boolean hasAsked() {
    return hasAsked;
  }

  Duration age() {
    return Duration.ofNanos(now() - opened);
  }

  /** Closes the connection of a client that is too slow. */
  void evict(Reason reason) {
    if (!ended.isDone()) {
      counters.refuse(reason);
      abort();
    }
  }

  /** Notes a failed TLS handshake, which closes the connection by itself. */
  void handshakeFailed(Throwable failure) {
    counters.refuse(Reason.HANDSHAKE);
    ClientTrouble.log(NetUtil.toSocketAddressString(peer), HandshakeFailure.describe(failure));
  }

  /** Closes the connection when everything written has gone out. */
  void close() {
    if (socket.pipeline().get(HttpsStart.class) != null) {
      abort(); // nothing can go out before the handshake is done
      return;
    }
    socket.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
  }

  /**
   * Closes the connection immediately. TLS would first send close_notify, which a client may never
   * read.
   */
  void abort() {
    ChannelHandlerContext first = socket.pipeline().firstContext();
    if (first == null) {
      socket.close();
    } else {
      first.close();
    }
  }

  CompletionStage<Done> ended() {
    return ended;
  }
}
