package io.herald.broker.connection;

import static io.herald.broker.connection.ConnectionMemory.CONNECTION_BYTES;

import akka.actor.typed.ActorSystem;
import akka.stream.ActorAttributes;
import akka.stream.Materializer;
import akka.stream.SystemMaterializer;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.RunnableGraph;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.stats.ConnectionCounters.Reason;
import io.herald.config.HeapBudget;
import io.herald.config.OpenFileLimit;
import io.herald.lookup.tcp.Newcomers;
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
 * Accepts NSQ's clients, over TCP or a unix socket. Each gets a stream on the event loop of its
 * socket: {@link SocketFlow} joined with {@link ConnectionStage}.
 */
public final class TcpListener {
  private static final int BACKLOG = 1024;

  private final Channel channel;

  private TcpListener(Channel channel) {
    this.channel = channel;
  }

  /** The port that is in use, even if port 0 was requested; -1 for a unix socket. */
  public int port() {
    return Listening.port(channel);
  }

  /** Accepts no more connections; open ones stay. */
  public CompletionStage<Void> unbind() {
    if (!channel.isOpen()) { // and its event loop, which would complete the future, may have ended
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> unbound = new CompletableFuture<>();
    channel.close().addListener(done -> unbound.complete(null));
    return unbound;
  }

  /**
   * Starts to listen; port 0 takes a free port. Fails if the address is in use. A unix socket that
   * a crashed node has left is replaced.
   */
  public static CompletionStage<TcpListener> bind(
      ActorSystem<?> system, EventLoops loops, SocketAddress address, ConnectionContext context) {
    Materializer materializer = SystemMaterializer.get(system).materializer();
    Newcomers newcomers = new Newcomers();
    ConnectionLimits limits =
        new ConnectionLimits(
            connectionsMax(context.settings().maxConnections()),
            context.settings().maxConnectionsPerAddress(),
            context.stats().connectionCounters(),
            newcomers::closeOldest);
    ServerBootstrap server =
        loops
            .server(address)
            .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, ConnectionStage.WATER_MARKS);
    return Listening.start(
            server,
            address,
            BACKLOG,
            socket -> {
              if (admits(limits, socket) && fits(socket, newcomers, context)) {
                Runnable closer = () -> displace(socket, context);
                newcomers.add(closer);
                socket.closeFuture().addListener(closed -> newcomers.remove(closer));
                try {
                  stream(socket, loops, context, () -> newcomers.remove(closer)).run(materializer);
                } catch (IllegalStateException failure) {
                  if (!materializer.isShutdown()) {
                    throw failure;
                  }
                  var unused = socket.close(); // the cluster has removed this node, and it stops
                }
              }
            })
        .thenApply(TcpListener::new);
  }

  /**
   * The limit of connections. Beyond the process's limit of open files, they could not be refused
   * with a reason, and the store could not open its files.
   *
   * @param configured 0 = no limit
   */
  private static int connectionsMax(int configured) {
    int possible = OpenFileLimit.ofThisProcess().connectionsMax();
    return configured == 0 ? possible : Math.min(configured, possible);
  }

  /** Whether the connection is admitted. If not, it gets an error and is closed. */
  private static boolean admits(ConnectionLimits limits, Channel socket) {
    InetAddress address = Listening.peer(socket).getAddress();
    Optional<Reason> refused = limits.enter(address);
    if (refused.isPresent()) {
      turnAway(socket, refused.get());
      return false;
    }
    socket.closeFuture().addListener(closed -> limits.leave(address));
    return true;
  }

  /** Reserves a connection's memory. Without any, it gets an error and is closed. */
  private static boolean fits(Channel socket, Newcomers newcomers, ConnectionContext context) {
    HeapBudget budget = HeapBudget.CONNECTIONS;
    if (!budget.tryTake(CONNECTION_BYTES)) {
      if (!newcomers.closeOldest()) {
        context.stats().connectionCounters().refuse(Reason.MEMORY);
        ClientTrouble.log(
            NetUtil.toSocketAddressString(Listening.peer(socket)),
            "refused, because connections fill their memory budget; raise HERALD_HEAP");
        turnAway(socket, Reason.MEMORY);
        return false;
      }
      budget.add(CONNECTION_BYTES); // in place of the one that is closing
    }
    return true;
  }

  /** Releases what {@link #fits} has reserved. The stream may end before its socket, or after. */
  private static void releaseWhenClosed(Channel socket) {
    socket.closeFuture().addListener(closed -> HeapBudget.CONNECTIONS.add(-CONNECTION_BYTES));
  }

  /** Closes a connection without a command, because another one needs its place. */
  private static void displace(Channel socket, ConnectionContext context) {
    context.stats().connectionCounters().refuse(Reason.TOTAL);
    ClientTrouble.log(
        NetUtil.toSocketAddressString(Listening.peer(socket)),
        "sent no command yet, and all connections are in use (--max-connections)");
    turnAway(socket, Reason.TOTAL);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // it is closed, whether the error arrives or not
  private static void turnAway(Channel socket, Reason reason) {
    byte[] frame = FrameEncoder.error(ErrorCode.E_TOO_MANY_CONNECTIONS + " " + words(reason));
    socket.writeAndFlush(Unpooled.wrappedBuffer(frame)).addListener(ChannelFutureListener.CLOSE);
  }

  private static String words(Reason reason) {
    return reason == Reason.PER_ADDRESS
        ? "too many connections from this address"
        : reason == Reason.MEMORY ? ConnectionMemory.SHORTAGE : "too many connections";
  }

  private static RunnableGraph<akka.NotUsed> stream(
      Channel socket, EventLoops loops, ConnectionContext context, Runnable commanded) {
    EventLoop loop = socket.eventLoop();
    ConnectionStage stage =
        new ConnectionStage(
            context,
            context.connections().nextId(),
            Listening.peer(socket),
            socket,
            commanded,
            () -> releaseWhenClosed(socket));
    return Flow.fromGraph(new SocketFlow(socket, context.connections().memory()))
        .join(Flow.fromGraph(stage))
        .withAttributes(ActorAttributes.dispatcher(EventLoops.dispatcher(loops.indexOf(loop))));
  }
}
