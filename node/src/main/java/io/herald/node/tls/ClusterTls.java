package io.herald.node.tls;

import akka.actor.ActorCell;
import akka.actor.ActorContext;
import akka.actor.ActorRef;
import akka.actor.BootstrapSetup;
import akka.actor.ExtendedActorSystem;
import akka.actor.PoisonPill;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.setup.Setup;
import akka.actor.typed.ActorSystem;
import akka.remote.RemoteActorRefProvider;
import akka.remote.artery.ArteryTransport;
import akka.remote.artery.tcp.SSLEngineProvider;
import akka.remote.artery.tcp.SSLEngineProviderSetup;
import akka.stream.impl.FanIn;
import akka.stream.impl.io.TLSActor;
import akka.stream.javadsl.Source;
import com.typesafe.config.Config;
import io.herald.broker.transport.TlsLayer;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SNIMatcher;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSession;
import javax.net.ssl.StandardConstants;
import javax.net.ssl.TrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.Option;

/**
 * TLS for Artery, which is Akka's transport between nodes, using {@link ClusterKeys}.
 *
 * <p>The connecting node sends the target host name (SNI). A node with a different name rejects the
 * handshake, and Artery then resolves the name again. With a stale DNS entry, Artery would
 * otherwise stay connected to the wrong node, and that node would drop all messages.
 *
 * <p>Gossip runs in a second actor system, with a second instance of this class. Gossip connections
 * arrive at the same port, and are passed to a {@link GossipRelay}.
 */
public final class ClusterTls extends Setup implements SSLEngineProvider {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterTls.class);
  private static final String OWN_HOST = "akka.remote.artery.canonical.hostname";

  /**
   * The enabled protocols: TLS 1.2 only. With TLS 1.3, about one shutdown in twenty leaves an Akka
   * connection half closed, and the ActorSystem never terminates (akka-core 29162).
   */
  private static final String[] PROTOCOLS = {"TLSv1.2"};

  /** The handshake timeout. It is long because handshakes are slow while a busy machine starts. */
  private static final Duration HANDSHAKE_LIMIT = Duration.ofMinutes(1);

  /** The handshake timeout while many handshakes are pending. */
  private static final Duration CROWDED_LIMIT = Duration.ofSeconds(2);

  private static final Duration ABORT_INTERVAL = Duration.ofMillis(100);

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /** A connection is aborted once its peer has been unreachable for this many checks in a row. */
  private static final int FAILED_CHECKS_MAX = 4;

  /**
   * Caps the timeout of an outgoing handshake, in multiples of {@code CHECK_INTERVAL}. The timeout
   * grows with every failed attempt, which would slow down reconnecting after a long outage.
   */
  private static final int HANDSHAKE_CHECKS_MAX = 10;

  /** The memory that Akka allocates for a connection as soon as it is open. */
  private static final int CONNECTION_BYTES = 256 << 10;

  /** Connections that have not completed their handshake may use 1/16 of the heap. */
  private static final int HEAP_SHARE = 16;

  private final ClusterKeys keys;
  private final Duration handshakeLimit;
  private final boolean isGossip;
  private final LogLimit misdirected = new LogLimit(Duration.ofSeconds(30));
  private final AtomicInteger unfinished = new AtomicInteger();
  private final long unfinishedMax =
      Runtime.getRuntime().maxMemory() / HEAP_SHARE / CONNECTION_BYTES;

  // The next three fields are guarded by this object's lock.
  private final Map<ActorRef, Outgoing> outgoing = new WeakHashMap<>();
  private final Map<Endpoint, Integer> attempts = new HashMap<>(); // since the last success
  private CompletionStage<?> transportEnd; // null before the first outgoing connection

  private volatile akka.actor.ActorSystem gossip; // the latest gossip system, or null

  private ClusterTls(ClusterKeys keys, Duration handshakeLimit, boolean isGossip) {
    this.keys = keys;
    this.handshakeLimit = handshakeLimit;
    this.isGossip = isGossip;
  }

  public static ActorSystemSetup setup(ClusterKeys keys) {
    return setup(keys, HANDSHAKE_LIMIT);
  }

  public static ActorSystemSetup setup(ClusterKeys keys, Duration handshakeLimit) {
    return new ClusterTls(keys, handshakeLimit, false).asSetup();
  }

  private ActorSystemSetup asSetup() {
    return ActorSystemSetup.create(SSLEngineProviderSetup.create(system -> this), this);
  }

  /**
   * Returns a factory for the gossip actor system, which is reached through the node's cluster
   * port. Each new system replaces the previous one.
   */
  public static Function<Config, akka.actor.ActorSystem> gossipSystems(ActorSystem<?> node) {
    return config -> of(node.classicSystem()).orElseThrow().startGossip(config);
  }

  private akka.actor.ActorSystem startGossip(Config config) {
    ActorSystemSetup tls = new ClusterTls(keys, handshakeLimit, true).asSetup();
    gossip = akka.actor.ActorSystem.create("gossip", tls.and(BootstrapSetup.create(config)));
    return gossip;
  }

  private static Optional<ClusterTls> of(akka.actor.ActorSystem system) {
    return system.settings().setup().get(ClusterTls.class);
  }

  /**
   * Aborts established connections to nodes that stay unreachable, so that Artery reconnects. TCP
   * doubles its retransmission timeout up to two minutes, so the old connection could stay silent
   * for that long after the network has healed. Also aborts handshakes that get no response, which
   * Artery would await forever. Does nothing if the node has no cluster port.
   */
  public static void reconnectUnless(ActorSystem<?> system, Supplier<Set<Endpoint>> reachable) {
    Optional<ClusterTls> tls = of(system.classicSystem());
    if (tls.isPresent()) {
      var unused =
          system
              .scheduler()
              .scheduleWithFixedDelay(
                  CHECK_INTERVAL,
                  CHECK_INTERVAL,
                  () -> tls.get().abortStale(reachable.get()),
                  system.executionContext());
    }
  }

  private synchronized void abortStale(Set<Endpoint> reachable) {
    var abort = new FanIn.OnError(TLSActor.UserIn(), new IOException("the node is unreachable"));
    outgoing.forEach(
        (connection, state) -> {
          if (state.hasBecomeStale(reachable)) {
            connection.tell(abort, ActorRef.noSender());
          }
        });
    Optional.ofNullable(gossip).flatMap(ClusterTls::of).ifPresent(tls -> tls.abortStale(reachable));
  }

  private static final class Outgoing {
    private final Endpoint node;

    /**
     * The handshake timeout, in multiples of {@code CHECK_INTERVAL}. It grows with each connection
     * attempt, so that a slow handshake can eventually complete.
     */
    private final long handshakeChecks;

    private boolean isEstablished;
    private long failedChecks;

    Outgoing(Endpoint node, int attempt) {
      this.node = node;
      this.handshakeChecks = Math.min(FAILED_CHECKS_MAX - 1L + attempt, HANDSHAKE_CHECKS_MAX);
    }

    boolean hasBecomeStale(Set<Endpoint> reachable) {
      failedChecks = isEstablished && reachable.contains(node) ? 0 : failedChecks + 1;
      return failedChecks == (isEstablished ? FAILED_CHECKS_MAX : handshakeChecks);
    }
  }

  private synchronized Outgoing connecting(Endpoint node) {
    return new Outgoing(node, attempts.merge(node, 1, Integer::sum));
  }

  private synchronized void established(Outgoing state) {
    state.isEstablished = true;
    state.failedChecks = 0;
    attempts.remove(state.node);
  }

  @Override
  public SSLEngine createServerSSLEngine(String hostname, int port) {
    SSLEngine engine = newEngine(hostname, port);
    engine.setUseClientMode(false);
    engine.setNeedClientAuth(true);
    var ownName = new OwnName(connection().system().settings().config().getString(OWN_HOST));
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setSNIMatchers(List.of(ownName));
    parameters.setApplicationProtocols(new String[] {GossipRelay.PROTOCOL});
    engine.setSSLParameters(parameters);
    unfinished.incrementAndGet();
    var observed =
        new RelayingSslEngine(
            engine,
            failure -> {
              unfinished.decrementAndGet();
              if (ownName.hasRejected) {
                keys.countRejection();
              } else {
                failure.ifPresent(keys::rejected);
              }
            });
    endUnlessFinished(observed);
    return observed;
  }

  /** Accepts peers that request this node's host name or send none. */
  private final class OwnName extends SNIMatcher {
    private final String host;
    volatile boolean hasRejected;

    OwnName(String host) {
      super(StandardConstants.SNI_HOST_NAME);
      this.host = host;
    }

    @Override
    public boolean matches(SNIServerName wanted) {
      hasRejected = !serverNames(host).contains(wanted);
      String ending = hasRejected ? misdirected.suffix(System.nanoTime()) : null;
      if (ending != null) {
        LOG.warn(
            "Rejected a connection to the cluster port that was meant for {}, because this node is"
                + " {}; the caller will resolve the name again. If this persists, check DNS, and"
                + " that each --cluster-seed is written exactly as that node's --cluster-address{}",
            new String(wanted.getEncoded(), StandardCharsets.US_ASCII),
            host,
            ending);
      }
      return !hasRejected;
    }
  }

  /** The SNI names for a host; empty for IP addresses and for names that SNI does not allow. */
  private static List<SNIServerName> serverNames(String host) {
    try {
      return NetUtil.isValidIpV4Address(host) ? List.of() : List.of(new SNIHostName(host));
    } catch (IllegalArgumentException noHostName) {
      return List.of();
    }
  }

  /**
   * Stops the connection's actor, which closes the socket, if the handshake times out. Akka would
   * otherwise wait forever for an unresponsive peer.
   */
  private void endUnlessFinished(ReportingSslEngine engine) {
    ActorContext connection = connection();
    Duration timeout = unfinished.get() > unfinishedMax ? CROWDED_LIMIT : handshakeLimit;
    var unused =
        connection
            .system()
            .scheduler()
            .scheduleOnce(
                timeout,
                () -> {
                  if (engine.abortHandshake()) {
                    connection.self().tell(PoisonPill.getInstance(), connection.self());
                  }
                },
                connection.dispatcher());
  }

  @Override
  public SSLEngine createClientSSLEngine(String hostname, int port) {
    SSLEngine engine = newEngine(hostname, port);
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setServerNames(serverNames(hostname));
    if (isGossip) {
      parameters.setApplicationProtocols(new String[] {GossipRelay.PROTOCOL});
    }
    engine.setSSLParameters(parameters);
    Outgoing state = connecting(Endpoint.parse(hostname + ":" + port));
    endWithTransport(connection(), state);
    return new ReportingSslEngine(
        engine,
        failure -> {
          if (!engine.getSession().getProtocol().equals("NONE")) { // "NONE" if the handshake failed
            established(state);
          }
        });
  }

  /**
   * Arranges for an outgoing connection to be aborted when Artery (Akka's remoting) shuts down.
   * Artery aborts its streams one by one, and misses a connection whose outgoing stream has already
   * completed because the incoming stream ended. That connection would stay open, and the
   * ActorSystem would never terminate.
   */
  private synchronized void endWithTransport(ActorContext connection, Outgoing state) {
    outgoing.put(connection.self(), state);
    if (transportEnd == null) {
      var system = (ExtendedActorSystem) connection.system();
      var transport = (ArteryTransport) ((RemoteActorRefProvider) system.provider()).transport();
      transportEnd =
          Source.never()
              .via(transport.killSwitch().flow())
              .run(system)
              .handle(
                  (done, signal) ->
                      system
                          .scheduler()
                          .scheduleWithFixedDelay(
                              ABORT_INTERVAL,
                              ABORT_INTERVAL,
                              this::abortOutgoing,
                              system.dispatcher()));
    }
  }

  private synchronized void abortOutgoing() {
    var abort = new FanIn.OnError(TLSActor.UserIn(), ArteryTransport.ShutdownSignal$.MODULE$);
    outgoing.keySet().forEach(connection -> connection.tell(abort, ActorRef.noSender()));
  }

  /**
   * Returns the context of the Akka TLS actor that is currently creating an SSLEngine. That happens
   * in the actor's constructor, where Akka's thread-local context stack has null at index 0 and the
   * actor's context at index 1.
   */
  private static ActorContext connection() {
    return ActorCell.contextStack().get().apply(1);
  }

  /** Accepts the session, because the handshake has already verified the peer's certificate. */
  @Override
  public Option<Throwable> verifyClientSession(String hostname, SSLSession session) {
    return Option.empty();
  }

  @Override
  public Option<Throwable> verifyServerSession(String hostname, SSLSession session) {
    return Option.empty();
  }

  /** Creates an engine with its own context, so that no session is resumed with outdated keys. */
  private SSLEngine newEngine(String hostname, int port) {
    SSLEngine engine;
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(
          new KeyManager[] {keys.keyManager()}, new TrustManager[] {keys.trustManager()}, null);
      engine = context.createSSLEngine(hostname, port);
    } catch (GeneralSecurityException impossible) {
      throw new IllegalStateException(impossible);
    }
    engine.setEnabledProtocols(PROTOCOLS);
    engine.setEnabledCipherSuites(
        Arrays.stream(engine.getEnabledCipherSuites())
            .filter(ClusterTls::isStrong)
            .toArray(String[]::new));
    return engine;
  }

  /** Whether a cipher suite provides forward secrecy and authenticated encryption. */
  private static boolean isStrong(String cipherSuite) {
    return (cipherSuite.contains("_GCM_") || cipherSuite.contains("_CHACHA20_"))
        && (cipherSuite.startsWith("TLS_AES_")
            || cipherSuite.startsWith("TLS_CHACHA20_")
            || cipherSuite.startsWith("TLS_ECDHE_"));
  }

  /**
   * The SSLEngine of an incoming connection. If the connection carries gossip, the engine diverts
   * the decrypted data to the gossip actor system, so Artery sees an idle connection. No data is
   * decrypted until the peer has authenticated.
   */
  private final class RelayingSslEngine extends ReportingSslEngine {
    private final ActorRef connection = connection().self();
    private GossipRelay relay; // null until gossip data arrives

    RelayingSslEngine(SSLEngine engine, Consumer<Optional<SSLException>> ended) {
      super(engine, ended);
    }

    @Override
    public SSLEngineResult unwrap(ByteBuffer from, ByteBuffer to) throws SSLException {
      int start = to.position();
      SSLEngineResult result = super.unwrap(from, to);
      if (result.bytesProduced() == 0
          || !GossipRelay.PROTOCOL.equals(engine.getApplicationProtocol())) {
        return result;
      }
      to.position(start);
      if (!relay().offer(to.slice(start, result.bytesProduced()))) {
        throw new SSLException("the gossip system does not accept data");
      }
      return new SSLEngineResult(
          result.getStatus(), result.getHandshakeStatus(), result.bytesConsumed(), 0);
    }

    private GossipRelay relay() throws SSLException {
      if (gossip == null) {
        throw new SSLException("the gossip system has not started");
      }
      if (relay == null) {
        try {
          relay = new GossipRelay(connection, gossip, this::relayEngine);
        } catch (IllegalStateException stopped) {
          throw new SSLException("the gossip system has stopped", stopped);
        }
      }
      return relay;
    }

    private SSLEngine relayEngine() {
      SSLEngine client = newEngine(null, -1);
      client.setUseClientMode(true);
      return client;
    }
  }

  /**
   * An engine that reports the outcome of its handshake. Akka closes a failed incoming connection
   * without logging the reason. Neither Akka nor the JDK has a hook for this, and SSLEngine is a
   * class, so every abstract method must be delegated.
   */
  private static class ReportingSslEngine extends SSLEngine {
    final SSLEngine engine;
    private final Consumer<Optional<SSLException>> ended;
    private final AtomicBoolean isOver = new AtomicBoolean();
    private int records; // TLS records received during the handshake

    /** Calls {@code ended} once when the handshake ends, with the exception if it failed. */
    ReportingSslEngine(SSLEngine engine, Consumer<Optional<SSLException>> ended) {
      this.engine = engine;
      this.ended = ended;
    }

    private interface Step {
      SSLEngineResult run() throws SSLException;
    }

    private SSLEngineResult observe(Step step) throws SSLException {
      try {
        SSLEngineResult result = step.run();
        if (result.getHandshakeStatus() == HandshakeStatus.FINISHED) {
          end(Optional.empty());
        }
        return result;
      } catch (SSLException failure) {
        end(Optional.of(failure));
        throw failure;
      }
    }

    private boolean end(Optional<SSLException> failure) {
      boolean isFirst = isOver.compareAndSet(false, true);
      if (isFirst) {
        ended.accept(failure);
      }
      return isFirst;
    }

    /** Aborts a handshake that has timed out; returns false if it had already ended. */
    boolean abortHandshake() {
      return end(Optional.empty());
    }

    @Override
    public SSLEngineResult wrap(ByteBuffer[] from, int offset, int length, ByteBuffer to)
        throws SSLException {
      return observe(() -> engine.wrap(from, offset, length, to));
    }

    @Override
    public SSLEngineResult unwrap(ByteBuffer from, ByteBuffer[] to, int offset, int length)
        throws SSLException {
      SSLEngineResult result = observe(() -> engine.unwrap(from, to, offset, length));
      if (!isOver.get() && result.bytesConsumed() > 0 && ++records > TlsLayer.CONTROL_RECORDS_MAX) {
        var rejection = new SSLException("the handshake has too many records");
        end(Optional.of(rejection));
        throw rejection;
      }
      return result;
    }

    @Override
    public Runnable getDelegatedTask() {
      return engine.getDelegatedTask();
    }

    @Override
    public void closeInbound() throws SSLException {
      end(Optional.empty());
      engine.closeInbound();
    }

    @Override
    public boolean isInboundDone() {
      return engine.isInboundDone();
    }

    @Override
    public void closeOutbound() {
      engine.closeOutbound();
    }

    @Override
    public boolean isOutboundDone() {
      return engine.isOutboundDone();
    }

    @Override
    public String[] getSupportedCipherSuites() {
      return engine.getSupportedCipherSuites();
    }

    @Override
    public String[] getEnabledCipherSuites() {
      return engine.getEnabledCipherSuites();
    }

    @Override
    public void setEnabledCipherSuites(String[] suites) {
      engine.setEnabledCipherSuites(suites);
    }

    @Override
    public String[] getSupportedProtocols() {
      return engine.getSupportedProtocols();
    }

    @Override
    public String[] getEnabledProtocols() {
      return engine.getEnabledProtocols();
    }

    @Override
    public void setEnabledProtocols(String[] protocols) {
      engine.setEnabledProtocols(protocols);
    }

    @Override
    public SSLSession getSession() {
      return engine.getSession();
    }

    @Override
    public void beginHandshake() throws SSLException {
      engine.beginHandshake();
    }

    @Override
    public HandshakeStatus getHandshakeStatus() {
      return engine.getHandshakeStatus();
    }

    @Override
    public void setUseClientMode(boolean mode) {
      engine.setUseClientMode(mode);
    }

    @Override
    public boolean getUseClientMode() {
      return engine.getUseClientMode();
    }

    @Override
    public void setNeedClientAuth(boolean need) {
      engine.setNeedClientAuth(need);
    }

    @Override
    public boolean getNeedClientAuth() {
      return engine.getNeedClientAuth();
    }

    @Override
    public void setWantClientAuth(boolean want) {
      engine.setWantClientAuth(want);
    }

    @Override
    public boolean getWantClientAuth() {
      return engine.getWantClientAuth();
    }

    @Override
    public void setEnableSessionCreation(boolean flag) {
      engine.setEnableSessionCreation(flag);
    }

    @Override
    public boolean getEnableSessionCreation() {
      return engine.getEnableSessionCreation();
    }
  }
}
