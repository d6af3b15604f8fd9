package io.herald.lookup.tcp;

import akka.Done;
import akka.NotUsed;
import akka.actor.typed.ActorSystem;
import akka.io.Inet;
import akka.stream.ActorAttributes;
import akka.stream.Attributes;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.RunnableGraph;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.stream.javadsl.Tcp;
import akka.util.ByteString;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.common.net.KeepAlive;
import io.herald.lookup.registry.LookupRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/** Port 4160, where nsqds register with this node. */
public final class LookupListener {

  private static final int BACKLOG = 128;
  private static final int CHUNK_BYTES = 128 << 10; // akka.io.tcp.direct-buffer-size
  private static final int PIECE_BYTES = 4 << 10;
  private static final Duration WARM_UP_MAX = Duration.ofSeconds(5);

  private static final Attributes DISPATCHER = ActorAttributes.dispatcher(NodeActors.DISPATCHER);

  private final ActorSystem<?> system;
  private final LookupRegistry lookup;
  private final Identity identity;
  private final Limits limits;
  private final SharedKillSwitch connections = KillSwitches.shared("lookup-connections");
  private final AtomicInteger open = new AtomicInteger();
  private final PendingConnections<Port, Runnable> pending = new PendingConnections<>();
  private final Rejections rejections;
  private volatile boolean isWarm;

  private LookupListener(
      ActorSystem<?> system,
      LookupRegistry lookup,
      Identity identity,
      Limits limits,
      Rejections rejections) {
    this.system = system;
    this.rejections = rejections;
    this.lookup = lookup;
    this.identity = identity;
    this.limits = limits;
  }

  /** A bound port. */
  public record Bound(InetSocketAddress address, Tcp.ServerBinding binding, SharedKillSwitch open) {

    /** Closes the port and its connections; completes when the port is free. */
    public CompletionStage<Done> close() {
      return binding
          .unbind()
          .thenApply(
              unbound -> {
                open.shutdown();
                return Done.getInstance();
              });
    }
  }

  /** Binds the port (0 selects a free one). Completes when connections are served without delay. */
  public static CompletionStage<Bound> bind(
      ActorSystem<?> system,
      String host,
      int port,
      LookupRegistry lookup,
      Identity identity,
      Limits limits,
      Rejections rejections) {
    return new LookupListener(system, lookup, identity, limits, rejections).bind(host, port);
  }

  private CompletionStage<Bound> bind(String host, int port) {
    boolean halfClose = true; // a peer that has closed its output still reads replies
    return Tcp.get(system)
        .bind(host, port, BACKLOG, List.of(new KeepAliveOption()), halfClose, Optional.empty())
        .toMat(Sink.foreach(this::accept), Keep.left())
        .withAttributes(DISPATCHER)
        .run(system)
        .thenCompose(
            binding ->
                warmUp(binding.localAddress())
                    .thenRun(() -> isWarm = true)
                    .thenApply(warm -> new Bound(binding.localAddress(), binding, connections)));
  }

  /**
   * Connects to the port once, so that the JVM loads all classes involved. On a busy machine that
   * took more than a second, and nsqd gives up on a connection after one second without a reply.
   */
  private CompletionStage<Done> warmUp(InetSocketAddress bound) {
    InetSocketAddress target =
        bound.getAddress().isAnyLocalAddress()
            ? new InetSocketAddress(InetAddress.getLoopbackAddress(), bound.getPort())
            : bound;
    return Source.single(ByteString.fromString("  V1PING\nIDENTIFY\n\0\0\0\2{}"))
        .via(Tcp.get(system).outgoingConnection(target.getHostString(), target.getPort()))
        .completionTimeout(WARM_UP_MAX)
        .toMat(Sink.ignore(), Keep.right())
        .withAttributes(DISPATCHER)
        .run(system)
        .thenCompose(answered -> lookup.apply(List.of()))
        .handle(
            (answered, failure) ->
                Done.getInstance()); // ignored: a failure only slows down the first connection
  }

  private boolean closesPending() {
    Optional<Runnable> closer = pending.take(any -> true, null);
    closer.ifPresent(Runnable::run);
    return closer.isPresent();
  }

  private void accept(Tcp.IncomingConnection connection) {
    String remote = SocketName.of(connection.remoteAddress());
    BiConsumer<Reason, String> rejected =
        isWarm
            ? (reason, why) -> rejections.record(Port.LOOKUP_TCP, reason, "", remote, why)
            : (reason, why) -> {}; // the warm-up ends with an invalid command
    if (open.incrementAndGet() > limits.connectionsMax() && !closesPending()) {
      rejected.accept(
          Reason.CONNECTION_LIMIT,
          limits.connectionsMax() + " connections are open, which is the limit");
      open.decrementAndGet();
      run(connection, Flow.fromSinkAndSource(Sink.cancelled(), Source.empty()));
      return;
    }
    byte[] answer = IdentifyBody.answer(identity, connection.localAddress().getPort());
    LookupExchange exchange = new LookupExchange(remote, answer, lookup.nextSerial());
    run(
        connection,
        Flow.fromGraph(
                new LookupSession(
                    lookup, exchange, limits.idleMax(), pending, rejected, open::decrementAndGet))
            .via(connections.flow()));
  }

  private void run(
      Tcp.IncomingConnection connection, Flow<ByteString, ByteString, NotUsed> session) {
    RunnableGraph<NotUsed> graph =
        connection.flow().mapConcat(LookupListener::pieces).join(session);
    graph.withAttributes(DISPATCHER).run(system);
  }

  /**
   * Splits the input into pieces that a session handles one at a time, because decoded commands use
   * ten times as much memory as their input.
   */
  private static Iterable<ByteString> pieces(ByteString chunk) {
    return () ->
        IntStream.rangeClosed(0, (chunk.size() - 1) / PIECE_BYTES)
            .mapToObj(n -> chunk.slice(n * PIECE_BYTES, (n + 1) * PIECE_BYTES))
            .iterator();
  }

  /** How this node describes itself in the response to IDENTIFY; nsqds then query its HTTP port. */
  public record Identity(String broadcastAddress, String hostname, int httpPort, String version) {}

  /**
   * Limits for port 4160; nsqlookupd has none.
   *
   * @param connectionsMax maximum number of concurrent connections. A new connection beyond it
   *     evicts the oldest one that has not sent IDENTIFY, or is closed if there is none
   * @param idleMax idle timeout, enforced within twice this time; nsqd sends a PING every 15
   *     seconds
   */
  public record Limits(int connectionsMax, Duration idleMax) {
    /**
     * Up to 4096 connections, depending on the heap, and twice nsqlookupd's inactive-producer
     * timeout.
     */
    public static final Limits DEFAULT =
        new Limits(
            (int) Math.min(4096, ClientMemory.ofThisProcess().bytesMax() / CHUNK_BYTES),
            Duration.ofMinutes(10));
  }

  private static final class KeepAliveOption extends Inet.AbstractSocketOption {
    @Override
    public void afterConnect(Socket socket) {
      try {
        KeepAlive.enable(socket);
      } catch (IOException closed) {
        // The next read reports it.
      }
    }
  }
}
