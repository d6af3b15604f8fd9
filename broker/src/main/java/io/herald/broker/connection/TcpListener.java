package io.herald.broker.connection;

import static io.herald.broker.connection.ConnectionMemory.CONNECTION_BYTES;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import akka.actor.typed.ActorSystem;
import akka.stream.ActorAttributes;
import akka.stream.Materializer;
import akka.stream.SystemMaterializer;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.RunnableGraph;
import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.loop.EventLoops;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.OpenFileLimit;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.frame.FrameEncoder;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.Future;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Accepts NSQ clients over TCP or a Unix socket. Each client gets a stream on its socket's event
 * loop: a {@link SocketFlow} joined with a {@link ConnectionStage}.
 */
public final class TcpListener {
  private static final int BACKLOG = 1024;

  /** How long an evicted connection may take to send its error. */
  private static final long EVICTION_MILLIS = 100;

  private final Channel channel;

  private TcpListener(Channel channel) {
    this.channel = channel;
  }

  /** The bound port, even if port 0 was requested; -1 for a Unix socket. */
  public int port() {
    return Listening.port(channel);
  }

  /** Stops accepting connections. Existing connections stay open. */
  public CompletionStage<Void> unbind() {
    if (!channel.isOpen()) { // already closed; its event loop may be gone, so do not wait
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> unbound = new CompletableFuture<>();
    channel.close().addListener(done -> unbound.complete(null));
    return unbound;
  }

  /** Starts listening; see {@link Listening#start}. */
  public static CompletionStage<TcpListener> bind(
      ActorSystem<?> system, EventLoops loops, SocketAddress address, ConnectionContext context) {
    Materializer materializer = SystemMaterializer.get(system).materializer();
    ConnectionLimits limits =
        new ConnectionLimits(
            Port.TCP,
            connectionsMax(context.settings().maxConnections()),
            context.settings().maxConnectionsPerAddress(),
            context.stats().connectionCounters());
    ServerBootstrap server =
        loops
            .server(address)
            .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, ConnectionStage.WATER_MARKS);
    return Listening.start(
            server,
            address,
            BACKLOG,
            SocketFlow.RECEIVE_BYTES_MAX,
            socket -> {
              Slot slot =
                  limits.slot(
                      Listening.peer(socket).getAddress(),
                      reason -> evict(socket, reason, context));
              if (admits(slot, socket) && fits(socket, slot, context)) {
                try {
                  stream(socket, loops, context, slot).run(materializer);
                } catch (IllegalStateException failure) {
                  if (!materializer.isShutdown()) {
                    throw failure;
                  }
                  var unused =
                      socket.close(); // this node was removed from the cluster and is stopping
                }
              }
            })
        .thenApply(TcpListener::new);
  }

  /**
   * The configured connection limit (0 = none), capped by the open file limit. Without free file
   * descriptors, clients could not be sent an error, and the store could not open its files.
   */
  private static int connectionsMax(int configured) {
    int possible = OpenFileLimit.ofThisProcess().connectionsMax();
    return configured == 0 ? possible : Math.min(configured, possible);
  }

  /** Whether the connection is admitted. If not, it is closed with an error. */
  private static boolean admits(Slot slot, Channel socket) {
    slot.measuredBy(() -> CONNECTION_BYTES);
    Optional<Reason> rejected = slot.enter(true);
    if (rejected.isPresent()) {
      reject(socket, rejected.get());
      return false;
    }
    socket.closeFuture().addListener(closed -> slot.leave());
    return true;
  }

  /** Reserves a connection's memory, or closes the connection with an error if there is none. */
  private static boolean fits(Channel socket, Slot slot, ConnectionContext context) {
    HeapBudget budget = ConnectionMemory.UNASSIGNED;
    if (!budget.tryTake(CONNECTION_BYTES)) {
      if (!slot.reclaim(CONNECTION_BYTES)) {
        String why = "the memory budget for connections is exhausted; raise HERALD_HEAP";
        recordRejection(socket, Reason.MEMORY, why, context);
        reject(socket, Reason.MEMORY);
        return false;
      }
      budget.add(CONNECTION_BYTES); // takes the place of the connection being closed
    }
    return true;
  }

  /** Releases a stopped connection's memory once its socket has closed too. */
  private static void releaseWhenClosed(Channel socket) {
    socket.closeFuture().addListener(closed -> ConnectionMemory.UNASSIGNED.add(-CONNECTION_BYTES));
  }

  /** Closes a pending connection to make room for another, even if its client reads nothing. */
  private static void evict(Channel socket, Reason reason, ConnectionContext context) {
    String why = "closed to make room, because it had not authenticated or sent a command";
    recordRejection(socket, reason, why, context);
    socket.eventLoop().execute(() -> closeEvicted(socket, reason));
    SslHandler tls = socket.pipeline().get(SslHandler.class);
    boolean canWrite = tls == null || tls.handshakeFuture().isDone();
    Future<?> abort =
        socket
            .eventLoop()
            .schedule(() -> Listening.abort(socket), canWrite ? EVICTION_MILLIS : 0, MILLISECONDS);
    socket.closeFuture().addListener(closed -> abort.cancel(false));
  }

  /**
   * A client takes an error for the response to its first command. After that, it may be idle, and
   * an error would match none of its commands.
   */
  private static void closeEvicted(Channel socket, Reason reason) {
    if (socket.hasAttr(ConnectionStage.PAST_FIRST_COMMAND)) {
      var unused = socket.close();
    } else {
      reject(socket, reason);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the socket is closed even if the write fails
  private static void reject(Channel socket, Reason reason) {
    byte[] frame = FrameEncoder.error(ErrorCode.E_TOO_MANY_CONNECTIONS + " " + words(reason));
    socket.writeAndFlush(Unpooled.wrappedBuffer(frame)).addListener(ChannelFutureListener.CLOSE);
  }

  private static void recordRejection(
      Channel socket, Reason reason, String why, ConnectionContext context) {
    String sender = NetUtil.toSocketAddressString(Listening.peer(socket));
    context.stats().rejections().record(Port.TCP, reason, "", sender, why);
  }

  private static String words(Reason reason) {
    return switch (reason) {
      case ADDRESS_LIMIT -> "too many connections from this address";
      case MEMORY -> ConnectionMemory.SHORTAGE;
      default -> "too many connections";
    };
  }

  private static RunnableGraph<akka.NotUsed> stream(
      Channel socket, EventLoops loops, ConnectionContext context, Slot slot) {
    EventLoop loop = socket.eventLoop();
    SocketFlow flow = new SocketFlow(socket, context.connections().memory());
    ConnectionStage stage =
        new ConnectionStage(
            context,
            context.connections().nextId(),
            Listening.peer(socket),
            socket,
            flow::readAhead,
            slot,
            () -> releaseWhenClosed(socket));
    return Flow.fromGraph(flow)
        .join(Flow.fromGraph(stage))
        .withAttributes(ActorAttributes.dispatcher(EventLoops.dispatcher(loops.indexOf(loop))));
  }
}
