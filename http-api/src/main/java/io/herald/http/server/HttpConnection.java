package io.herald.http.server;

import static java.util.concurrent.TimeUnit.SECONDS;

import akka.Done;
import akka.http.javadsl.model.AttributeKey;
import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.connection.Listening;
import io.herald.broker.connection.LocalPeer;
import io.herald.broker.request.Cancellation;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientConnection;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.Transport;
import io.herald.broker.tls.HandshakeFailure;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.http.response.HttpError;
import io.herald.lookup.tcp.SocketName;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import javax.net.ssl.SSLSession;

/**
 * An open connection, independent of the code that serves it. Thread-safe.
 *
 * <pre>
 * accepted ─► handshaken (TLS only) ─► requests and responses ─► ended
 *     └────────────┴──────────────────────────┴─ aborted: socket closed
 * </pre>
 */
@SuppressWarnings("FutureReturnValueIgnored") // for close(); "ended" signals completion
public final class HttpConnection {
  /** The connection that a request came from; absent if a node sends a request to itself. */
  public static final AttributeKey<HttpConnection> OF_REQUEST =
      AttributeKey.create("connection", HttpConnection.class);

  /** Signals that the client of a request has left; absent if the request must complete. */
  public static final AttributeKey<Cancellation> CANCELLATION =
      AttributeKey.create("cancellation", Cancellation.class);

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
  private final String peerName;
  private final LocalPeer localPeer;
  private final Port port;
  private final Rejections rejections;
  private final int bodyRateMin;
  private final String commonOwner;
  private volatile ClientMemory memory; // the view of the latest request

  private long headBytes;
  private long unreadBytes; // response bytes not yet written to the socket
  private long streamBytes;
  private long nextStreamBytes;
  private long writes;
  private long countedBytes; // see ClientMemory.recount
  private long countedHeadBytes;
  private final long opened = now();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private Runnable stopping; // null until something serves the connection
  private final RequestWatch watch;
  private boolean isStopping;
  private HttpClientStats client; // null until it publishes or consumes
  private volatile boolean hasAsked;
  private volatile Slot slot; // null until a listener has admitted the connection

  /** Whether a request is awaiting its response. */
  private volatile boolean isServed;

  private volatile long requestDue = opened; // when the wait for the next request started
  private volatile long bodyDue = NEVER; // when the wait for more of the current body started
  private volatile long servedAt; // when the head of the latest request arrived
  private long bodyCoveredUntil;

  private long unsent; // at the last call of waitedNanos()
  private long unsentSince;

  /**
   * Wraps a newly accepted connection.
   *
   * @param bodyRateMin bytes per second that a client must send to avoid eviction
   */
  HttpConnection(
      Channel socket, Port port, Rejections rejections, int bodyRateMin, ClientMemory memory) {
    this.bodyRateMin = bodyRateMin;
    this.socket = socket;
    this.port = port;
    this.rejections = rejections;
    this.memory = memory;
    this.commonOwner = memory.budget().owner();
    this.watch = new RequestWatch(socket, memory);
    this.peer = Listening.peer(socket);
    this.peerName = SocketName.of(peer);
    this.localPeer = new LocalPeer(socket);
    socket
        .closeFuture()
        .addListener(
            closed -> {
              ended.complete(Done.getInstance());
              count();
              watch.closed();
            });
  }

  /** Whether either side has closed the connection. */
  public boolean isClosed() {
    return ended.isDone();
  }

  /** The statistics of the client. The first call adds it to the node's list of connections. */
  public synchronized HttpClientStats client(BrokerStats node) {
    if (client == null) {
      ClientStats stats =
          new ClientStats(
              peerName,
              ClientIdentity.unknown(NetUtil.toAddressString(peer.getAddress())),
              NodeClock.instant().minus(age()));
      SslHandler tls = socket.pipeline().get(SslHandler.class);
      if (tls != null) {
        SSLSession session = tls.engine().getSession();
        stats.transport(
            Transport.PLAIN.secured(session.getProtocol(), session.getCipherSuite(), ""));
      }
      long id = ThreadLocalRandom.current().nextLong(Long.MAX_VALUE);
      node.add(new ClientConnection(id, ClientConnection.Protocol.HTTP, stats, this::abort));
      var unused = ended.thenRun(() -> node.remove(id));
      client = new HttpClientStats(stats);
    }
    return client;
  }

  void admittedTo(Slot admitted) {
    slot = admitted;
  }

  /** Records that the client has presented valid credentials; see {@link Slot#establish}. */
  public void authenticated() {
    if (slot != null) {
      slot.establish();
    }
  }

  /** Whether the client must authenticate, and has not done so. */
  boolean isPending() {
    return slot != null && slot.isPending();
  }

  /** Whether the node is waiting for more of a request body. */
  boolean awaitsBody() {
    return bodyDue != NEVER;
  }

  RequestWatch watch() {
    return watch;
  }

  /**
   * Records the heap used by the largest request head so far, which the HTTP parser retains. The
   * client is disconnected if a large head arrives while the budget is overdrawn or the share for
   * heads is full.
   */
  synchronized void headParsed(long bytes) {
    if (bytes != headBytes) {
      headBytes = bytes;
      count();
      if (countedHeadBytes > 0 && (memory.isOverdrawn() || !memory.heads().fits(0))) {
        evict(Reason.MEMORY);
      }
    }
  }

  /** Charges the connection's buffers to the owner of this view. */
  public synchronized void chargeTo(ClientMemory view) {
    memory.budget().transfer(countedBytes, view.budget());
    memory = view;
  }

  /** Whether memory is so low that a client that does not read must be disconnected. */
  boolean isLowOnMemory() {
    return memory.hasWaiters() || memory.isLow();
  }

  /** Counts a new response of this size as unread. */
  synchronized void addUnread(long bytes) {
    chargeUnread(unreadBytes + bytes);
  }

  /** Records bytes that were passed to the socket, which may not have sent them yet. */
  synchronized void writes(long bytes) {
    writes += bytes > 0 ? 1 : 0;
    chargeUnread(socket.isWritable() ? 0 : Math.max(unreadBytes, bytes));
  }

  /**
   * Updates the number of unread response bytes. The client is disconnected if a large response is
   * added while the budget is overdrawn, because a response may have no reservation, or one that is
   * too small.
   */
  private void chargeUnread(long unread) {
    if (unread > Math.max(unreadBytes, ClientMemory.SMALL_BYTES) && memory.isOverdrawn()) {
      evict(Reason.MEMORY);
    }
    unreadBytes = unread;
    count();
  }

  /** A counter that increases whenever part of a response is passed to the socket. */
  synchronized long writeCount() {
    return writes;
  }

  /** Charges the buffers of a streamed response until it ends. */
  synchronized void streams(boolean isStreaming) {
    if (isStreaming && memory.isOverdrawn()) {
      evict(Reason.MEMORY);
    }
    streamBytes = isStreaming ? nextStreamBytes + STREAM_BYTES : 0;
    nextStreamBytes = isStreaming ? 0 : nextStreamBytes;
    count();
  }

  /**
   * Charges the heap bytes that the next stream retains in addition to its buffers, until it ends.
   */
  public synchronized void chargeStream(long bytes) {
    nextStreamBytes = bytes;
    count();
  }

  /** Whether a large response is still unread. */
  synchronized boolean hasUnreadResponse() {
    return unreadBytes > ClientMemory.SMALL_BYTES;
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

  /** The node's address to which the client has connected; null for a Unix socket. */
  public InetSocketAddress reached() {
    return socket.localAddress() instanceof InetSocketAddress local ? local : null;
  }

  public LocalPeer localPeer() {
    return localPeer;
  }

  InetSocketAddress peer() {
    return peer;
  }

  /** The client's address and port. */
  public String peerName() {
    return peerName;
  }

  /** Sets the action that closes the connection gracefully, replacing any earlier one. */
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
  void onRequestHead() {
    servedAt = now();
    hasAsked = true;
    bodyDue = NEVER;
    isServed = true;
  }

  /** Records that the response has been sent and the next request may arrive. */
  void answered() {

    requestDue = now() + SEND_PAUSE_MAX;
    isServed = false;
  }

  /** The body rate, in bytes per second, that a client must maintain to avoid eviction. */
  int bodyRateMin() {
    return bodyRateMin;
  }

  /** Starts waiting for more of a request body; {@code bytes} have arrived since the last call. */
  void awaitBody(long bytes) {
    long now = now();
    long paid = (long) Math.min((double) SEND_PAUSE_MAX, bytes * NANOS_PER_SECOND / bodyRateMin);
    bodyCoveredUntil = Math.min(Math.max(bodyCoveredUntil, now) + paid, now + SEND_PAUSE_MAX);
    bodyDue = bodyCoveredUntil;
    isServed = true;
  }

  /** Records that the next part of the body, or its end, has arrived. */
  void onBodyChunk() {
    bodyDue = NEVER;
  }

  /**
   * Whether the client is sending a body too slowly and should be disconnected. While other clients
   * wait for memory, any pause is too long.
   *
   * @param graceNanos time allowed in addition to the time needed at the minimum rate
   */
  boolean isTooSlow(long waitedNanos, long bytes, long graceNanos) {
    double allowed = graceNanos + bytes * NANOS_PER_SECOND / bodyRateMin;
    return waitedNanos > allowed || (now() > bodyDue && memory.hasWaiters());
  }

  /**
   * How long the node has been waiting for the client to send a request, complete one, or read a
   * response; 0 or less if the client is waiting for the node. Call only from the accepting thread.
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

  /** The owner of a complete request that awaits its response, unless it is the common owner. */
  Optional<String> waitingOwner() {
    return Optional.of(memory.budget().owner())
        .filter(owner -> isServed && bodyDue == NEVER && !owner.equals(commonOwner));
  }

  /** The age of the latest request. */
  long requestNanos() {
    return now() - servedAt;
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
      String why =
          switch (reason) {
            case SLOW_REQUEST ->
                "sent no request, sent it too slowly, or did not authenticate (--first-command-timeout)";
            case CONNECTION_LIMIT -> "was idle while all connections were in use";
            default -> "had a large request or response while this node was low on memory";
          };
      rejections.record(port, reason, "", peerName, why);
      abort();
    }
  }

  /** Closes a connection that has not authenticated, to make room for another. */
  void giveWay(Reason reason) {
    String why = "closed to make room, because it had not authenticated";
    rejections.record(port, reason, "", peerName, why);
    if (reason == Reason.MEMORY) {
      socket.attr(ConnectionLimit.RECLAIMED).set(true);
    }
    abort();
  }

  /** Records a failed TLS handshake, which closes the connection automatically. */
  void handshakeFailed(Throwable failure) {
    rejections.record(port, Reason.TLS_HANDSHAKE, "", peerName, HandshakeFailure.describe(failure));
  }

  /** Records a rejected request. The topic and the user agent may be empty. */
  void rejected(String topic, String agent, String request, HttpError error) {
    if (error.bareCode().equals("CONFIRMATION_REQUIRED")) {
      return; // routine: the commands and the console get their warning this way
    }
    Reason reason =
        switch (error.status()) {
          case 401, 403 -> Reason.UNAUTHORIZED;
          case 404 ->
              error.code().equals("MESSAGE_NOT_IN_FLIGHT")
                  ? Reason.NOT_IN_FLIGHT
                  : Reason.NOT_FOUND;
          case 413, 414, 431 -> Reason.TOO_LARGE;
          case 429 -> Reason.RATE_LIMITED;
          case 500 -> Reason.INTERNAL_ERROR;
          case 502, 503 -> Reason.UNAVAILABLE;
          case 504 -> Reason.OUTCOME_UNKNOWN;
          default -> Reason.INVALID;
        };
    String client = peerName + (agent.isEmpty() ? "" : " (" + agent + ")");
    rejections.record(port, reason, topic, client, request + ": " + error.getMessage());
  }

  /** Closes the connection after all written data has been sent. */
  void close() {
    if (socket.pipeline().get(HttpsStart.class) != null) {
      abort(); // nothing can be sent before the handshake completes
      return;
    }
    socket.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
  }

  /** Closes the connection immediately. */
  void abort() {
    Listening.abort(socket);
  }

  CompletionStage<Done> ended() {
    return ended;
  }
}
