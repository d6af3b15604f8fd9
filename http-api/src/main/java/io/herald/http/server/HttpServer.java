package io.herald.http.server;

import akka.NotUsed;
import akka.http.javadsl.Http;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.settings.ServerSettings;
import akka.japi.Pair;
import akka.stream.TLSProtocol.SendBytes;
import akka.stream.TLSProtocol.SessionBytes;
import akka.stream.TLSProtocol.SslTlsInbound;
import akka.stream.TLSProtocol.SslTlsOutbound;
import akka.stream.javadsl.BidiFlow;
import akka.stream.javadsl.Flow;
import akka.util.ByteString;
import com.typesafe.config.Config;
import io.herald.broker.connection.Listening;
import io.herald.broker.loop.LoopWatchdog;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.AuthSettings.Auth;
import io.herald.config.BrokerSettings;
import io.herald.config.Endpoint;
import io.herald.config.HttpSettings;
import io.herald.config.Settings;
import io.herald.http.server.HttpPort.Scheme;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves sites over HTTP/1.1, with or without TLS, over TCP or a Unix socket. Sockets have
 * dedicated event loops, so that {@code /alive} can still report a hung broker. The Akka HTTP
 * server cannot limit connections before their first request, so this class accepts connections
 * itself and runs the Akka HTTP layer on each:
 *
 * <pre>
 * TLS or nothing ◄─► SocketStage ◄─► RequestFraming ─┐
 *           site ◄─► ConnectionGuard ◄─► Akka HTTP ◄─┘
 * </pre>
 *
 * <p>A connection to a site that has a {@link FastPath} starts as a {@link FastPathConnection}, and
 * is handed off to Akka HTTP only when it sends another kind of request.
 *
 * <p>Limits and timeouts that have no command-line flag are under {@code herald.http.server} in
 * reference.conf.
 */
public final class HttpServer {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final String OURS = "herald.http.server";
  private static final String AKKAS = "akka.http.server";
  private static final String BODY_RATE_MIN = "herald.http.body-rate-min";
  private static final String LOOPS = "herald.http.loops";
  private static final int CORES_PER_LOOP = 2;
  private static final int READ_BYTES_MAX = 64 << 10; // see ConnectionLimit

  private final HttpRuntime runtime;
  private final HttpSettings http;
  private final BrokerSettings limits;
  private final ConnectionCounters counters;
  private final MultiThreadIoEventLoopGroup loops;
  private final Lazy<ServerSettings> settings;
  private final FastPathConnection.Timeouts timeouts;
  private final int backlog;
  private final boolean needsCredentials;
  private final int bodyRateMin;

  public HttpServer(HttpRuntime runtime, Settings settings, ConnectionCounters counters) {
    this.runtime = runtime;
    this.http = settings.http();
    this.limits = settings.broker();
    this.counters = counters;
    this.needsCredentials = settings.auth().auth() != Auth.NONE;
    Config all = runtime.system().settings().config();
    Config server = all.getConfig(OURS);
    this.settings = new Lazy<>(() -> ServerSettings.create(server.atPath(AKKAS).withFallback(all)));
    this.timeouts =
        new FastPathConnection.Timeouts(
            limits.firstCommandTimeout().toNanos(),
            nanos(server, "idle-timeout"),
            nanos(server, "request-timeout"));
    this.backlog = server.getInt("backlog");
    this.bodyRateMin = all.getInt(BODY_RATE_MIN);
    int wanted = all.getInt(LOOPS);
    int possible = Math.max(1, Runtime.getRuntime().availableProcessors() / CORES_PER_LOOP);
    this.loops =
        new MultiThreadIoEventLoopGroup(
            wanted > 0 ? wanted : possible,
            new DefaultThreadFactory("herald-http", true),
            NioIoHandler.newFactory());
    LoopWatchdog.watch(loops);
    var unused = runtime.system().getWhenTerminated().thenRun(this::end);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the threads do not keep the process alive
  private void end() {
    loops.shutdownGracefully(0, 2, TimeUnit.SECONDS);
  }

  /**
   * Binds an address and serves plain HTTP.
   *
   * @param address the address to bind; port 0 selects a free port; see {@link HttpListener#port}
   * @return a stage that fails if the address cannot be bound
   */
  public CompletionStage<HttpListener> bind(Endpoint address, HttpSite site) {
    return bind(Port.HTTP, address, Scheme.HTTP, () -> null, site);
  }

  /**
   * Binds an address and serves it with the given scheme.
   *
   * @param port the label of its rejections
   * @param engines creates the server-side TLS engine for each connection
   */
  public CompletionStage<HttpListener> bind(
      Port port, Endpoint address, Scheme scheme, Supplier<SSLEngine> engines, HttpSite site) {
    if (scheme == Scheme.CLOSED) {
      throw new IllegalArgumentException(address + " must stay closed");
    }
    Acceptor acceptor = new Acceptor(port, scheme, engines, site);
    SocketAddress listening = address.listenAddress();
    ServerBootstrap server =
        new ServerBootstrap()
            .group(loops)
            .channel(
                listening instanceof UnixDomainSocketAddress
                    ? NioServerDomainSocketChannel.class
                    : NioServerSocketChannel.class)
            .localAddress(listening)
            // Accept one connection at a time, or the limit could be exceeded.
            .option(ChannelOption.RECVBUF_ALLOCATOR, new ServerChannelRecvByteBufAllocator())
            .handler(
                new ConnectionLimit(
                    http.httpMaxConnections(),
                    HeapBudget.CONNECTIONS,
                    acceptor.open::makeRoom,
                    acceptor.open::reclaimElsewhere));
    return Listening.start(server, listening, backlog, READ_BYTES_MAX, acceptor::accept)
        .thenApply(acceptor.open::listeningAt);
  }

  /** An Akka HTTP server timeout, which may be infinite. */
  private static long nanos(Config server, String timeout) {
    return server.getString(timeout).equals("infinite")
        ? Long.MAX_VALUE
        : server.getDuration(timeout).toNanos();
  }

  private Flow<ByteString, ByteString, NotUsed> stream(
      HttpConnection connection, Supplier<ByteString> received) {
    Flow<ByteString, ByteString, NotUsed> bytes =
        Flow.fromGraph(new SocketStage(connection, received));
    return timeouts.idle() == Long.MAX_VALUE
        ? bytes
        : BidiFlow.<ByteString, ByteString>bidirectionalIdleTimeout(
                Duration.ofNanos(timeouts.idle()))
            .join(bytes);
  }

  /**
   * Passes the client's TLS session to Akka HTTP; null without TLS. The layer that Akka provides
   * for this would load the JVM trust store, which takes a tenth of a node's startup time.
   */
  private static BidiFlow<SslTlsOutbound, ByteString, ByteString, SslTlsInbound, NotUsed> security(
      Optional<SSLEngine> tls, RejectedRequests rejected) {
    return BidiFlow.fromFlows(
        Flow.<SslTlsOutbound>create()
            .collectType(SendBytes.class)
            .map(
                output -> {
                  rejected.written(output.bytes());
                  return output.bytes();
                }),
        Flow.<ByteString>create()
            .map(bytes -> new SessionBytes(tls.map(SSLEngine::getSession).orElse(null), bytes)));
  }

  private static BidiFlow<SslTlsOutbound, SslTlsOutbound, SslTlsInbound, SslTlsInbound, NotUsed>
      framed(HttpConnection connection) {
    return BidiFlow.fromFlows(
        Flow.create(),
        Flow.upcast(
            Flow.<SslTlsInbound>create()
                .collectType(SessionBytes.class)
                .statefulMap(
                    RequestFraming::new,
                    (framing, input) -> {
                      SessionBytes passed = framing.pass(input);
                      connection.headParsed(framing.headHeapBytes());
                      return Pair.create(framing, framing.split(passed));
                    },
                    framing -> framing.end().map(last -> List.of(last)))
                .mapConcat(pieces -> pieces)));
  }

  private final class Acceptor {
    final HttpListener open;
    private final Port port;
    private final Lazy<BidiFlow<HttpResponse, SslTlsOutbound, SslTlsInbound, HttpRequest, NotUsed>>
        layer = new Lazy<>(() -> Http.get(runtime.system()).serverLayer(settings.get()));
    private final Scheme scheme;
    private final Supplier<SSLEngine> engines;
    private final HttpSite site;
    private final Optional<FastPath> fastPath;
    private final DirectRoutes.Shared routes;
    private final Queue<Runnable> waiting = new ArrayDeque<>();
    private int served; // connections served by Akka HTTP, some of which may be closed

    Acceptor(Port port, Scheme scheme, Supplier<SSLEngine> engines, HttpSite site) {
      this.open =
          new HttpListener(
              runtime.system(),
              port,
              limits.maxConnectionsPerAddress(),
              needsCredentials,
              counters);
      this.port = port;
      this.scheme = scheme;
      this.engines = engines;
      this.site = site;
      this.fastPath = site.fastPath();
      this.routes =
          new DirectRoutes.Shared(site, runtime.executor(), ConcurrentHashMap.newKeySet());
    }

    /** Sets up a newly accepted connection. Runs on the event loop of the socket. */
    void accept(Channel socket) {
      HttpConnection connection =
          new HttpConnection(socket, port, counters.rejections(), bodyRateMin, runtime.memory());
      if (!open.admit(connection)) {
        return;
      }
      Optional<SSLEngine> tls = scheme.acceptsTls() ? Optional.of(engines.get()) : Optional.empty();
      tls.ifPresent(
          engine ->
              HttpsStart.addTo(
                  connection,
                  engine,
                  scheme.acceptsBoth(),
                  runtime.executor(),
                  limits.tlsHandshakeTimeout()));
      if (fastPath.isEmpty()) {
        serve(connection, tls, ByteString::emptyByteString);
        return;
      }
      FastPathConnection first =
          new FastPathConnection(
              fastPath.get(), new DirectRoutes(routes, connection, tls), connection, timeouts);
      first.fallBackTo(() -> serve(connection, tls, first::leave));
      socket.pipeline().addLast(first);
    }

    /**
     * Starts Akka HTTP, which is too slow to do on an event loop. If clients connect faster than
     * this can serve them, they are queued, because each connection uses memory until it has been
     * cleaned up.
     */
    private synchronized void serve(
        HttpConnection connection, Optional<SSLEngine> tls, Supplier<ByteString> received) {
      waiting.add(() -> run(connection, tls, received));
      serveNext();
    }

    private synchronized void hasServed() {
      served--;
      serveNext();
    }

    private void serveNext() {
      while (served < http.httpMaxConnections() && !waiting.isEmpty()) {
        served++;
        runtime.executor().execute(waiting.remove());
      }
    }

    private void run(
        HttpConnection connection, Optional<SSLEngine> tls, Supplier<ByteString> received) {
      try {
        RejectedRequests rejected = new RejectedRequests(connection);
        ConnectionGuard guard =
            new ConnectionGuard(connection, rejected, limits.firstCommandTimeout());
        oneByOne()
            .join(
                BidiFlow.fromGraph(guard)
                    .atop(layer.get())
                    .atop(framed(connection))
                    .atop(security(tls, rejected)))
            .join(
                stream(connection, received)
                    .watchTermination(
                        (flow, end) -> {
                          end.whenComplete((done, failure) -> hasServed());
                          return flow;
                        }))
            .run(runtime.materializer());
      } catch (RuntimeException impossible) {
        if (!runtime.isStopping()) {
          LOG.error(
              "HTTP connection from {} failed before its first request; closed it",
              connection.peer(),
              impossible);
        }
        connection.abort();
        hasServed();
      }
    }

    /** Handles one request at a time. Akka's {@code bind} would run on the default dispatcher. */
    private Flow<HttpRequest, HttpResponse, NotUsed> oneByOne() {
      return Flow.<HttpRequest>create().mapAsync(1, site::handle);
    }
  }
}
