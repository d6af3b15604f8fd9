package io.herald.broker.connection;

import static io.herald.broker.connection.ConnectionMemory.CONNECTION_BYTES;

import akka.actor.typed.ActorSystem;
import akka.stream.ActorAttributes;
import akka.stream.Materializer;
import akka.stream.SystemMaterializer;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.RunnableGraph;
import io.herald.broker.loop.EventLoops;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.OpenFileLimit;
import io.herald.lookup.tcp.PendingConnections;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.frame.FrameEncoder;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.util.NetUtil;
import java.net.InetAddress;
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
    PendingConnections pending = new PendingConnections();
    ConnectionLimits limits =
        new ConnectionLimits(
            Port.TCP,
            connectionsMax(context.settings().maxConnections()),
            context.settings().maxConnectionsPerAddress(),
            context.stats().connectionCounters(),
            pending::closeOldest);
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
              if (admits(limits, socket) && fits(socket, pending, context)) {
                Runnable closer = () -> evict(socket, context);
                pending.add(closer);
                socket.closeFuture().addListener(closed -> pending.remove(closer));
                try {
                  stream(socket, loops, context, () -> pending.remove(closer)).run(materializer);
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
  private static boolean admits(ConnectionLimits limits, Channel socket) {
    InetAddress address = Listening.peer(socket).getAddress();
    Optional<Reason> rejected = limits.enter(address);
    if (rejected.isPresent()) {
      reject(socket, rejected.get());
      return false;
    }
    socket.closeFuture().addListener(closed -> limits.leave(address));
    return true;
  }

  /** Reserves a connection's memory, or closes the connection with an error if there is none. */
  private static boolean fits(
      Channel socket, PendingConnections pending, ConnectionContext context) {
    HeapBudget budget = ConnectionMemory.UNASSIGNED;
    if (!budget.tryTake(CONNECTION_BYTES)) {
      if (!pending.closeOldest()) {
        context
            .stats()
            .rejections()
            .record(
                Port.TCP,
                Reason.MEMORY,
                "",
                NetUtil.toSocketAddressString(Listening.peer(socket)),
                "the memory budget for connections is exhausted; raise HERALD_HEAP");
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

  /** Closes a connection that has not sent a command, to make room for a new one. */
  private static void evict(Channel socket, ConnectionContext context) {
    context
        .stats()
        .rejections()
        .record(
            Port.TCP,
            Reason.CONNECTION_LIMIT,
            "",
            NetUtil.toSocketAddressString(Listening.peer(socket)),
            "closed before its first command, because --max-connections was reached");
    reject(socket, Reason.CONNECTION_LIMIT);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the socket is closed even if the write fails
  private static void reject(Channel socket, Reason reason) {
    byte[] frame = FrameEncoder.error(ErrorCode.E_TOO_MANY_CONNECTIONS + " " + words(reason));
    socket.writeAndFlush(Unpooled.wrappedBuffer(frame)).addListener(ChannelFutureListener.CLOSE);
  }

  private static String words(Reason reason) {
    return switch (reason) {
      case ADDRESS_LIMIT -> "too many connections from this address";
      case MEMORY -> ConnectionMemory.SHORTAGE;
      default -> "too many connections";
    };
  }

  private static RunnableGraph<akka.NotUsed> stream(
      Channel socket, EventLoops loops, ConnectionContext context, Runnable commanded) {
    EventLoop loop = socket.eventLoop();
    SocketFlow flow = new SocketFlow(socket, context.connections().memory());
    ConnectionStage stage =
        new ConnectionStage(
            context,
            context.connections().nextId(),
            Listening.peer(socket),
            socket,
            flow::readAhead,
            commanded,
            () -> releaseWhenClosed(socket));
    return Flow.fromGraph(flow)
        .join(Flow.fromGraph(stage))
        .withAttributes(ActorAttributes.dispatcher(EventLoops.dispatcher(loops.indexOf(loop))));
  }
}
