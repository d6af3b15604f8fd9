package io.herald.apps;

import akka.actor.ActorCell;
import akka.actor.ActorContext;
import akka.actor.ActorRef;
import akka.actor.ExtendedActorSystem;
import akka.actor.PoisonPill;
import akka.actor.setup.ActorSystemSetup;
import akka.remote.RemoteActorRefProvider;
import akka.remote.artery.ArteryTransport;
import akka.remote.artery.tcp.SSLEngineProvider;
import akka.remote.artery.tcp.SSLEngineProviderSetup;
import akka.stream.impl.FanIn;
import akka.stream.impl.io.TLSActor;
import akka.stream.javadsl.Source;
import io.herald.broker.stats.LogLimit;
import io.netty.util.NetUtil;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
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
 * TLS for Artery, with {@link ClusterKeys}.
 *
 * <p>A caller names the host that it wants (SNI), and any other node refuses the handshake. With
 * outdated DNS, Artery would otherwise keep a connection to the wrong node, which drops its
 * messages. After a refusal, it resolves the name again.
 */
final class ClusterTls implements SSLEngineProvider {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterTls.class);
  private static final String OWN_HOST = "akka.remote.artery.canonical.hostname";

  /**
   * TLS 1.2 only. With TLS 1.3, about one shutdown in twenty leaves an Akka connection half closed,
   * and the ActorSystem never terminates (akka-core 29162).
   */
  private static final String[] PROTOCOLS = {"TLSv1.2"};

  /** Nodes need milliseconds, but much longer if they have just started on a busy machine. */
  private static final Duration HANDSHAKE_LIMIT = Duration.ofMinutes(1);

  /** The same while many connections wait for theirs. */
  private static final Duration CROWDED_LIMIT = Duration.ofSeconds(2);

  private static final Duration ABORT_INTERVAL = Duration.ofMillis(100);

  /** What Akka allocates for a connection as soon as it is open. */
  private static final int CONNECTION_BYTES = 256 << 10;

  /** The share of the heap that connections may have before their handshake, 1/16. */
  private static final int HEAP_SHARE = 16;

  private final ClusterKeys keys;
  private final Duration handshakeLimit;
  private final LogLimit misdirected = new LogLimit(Duration.ofSeconds(30));
  private final AtomicInteger unfinished = new AtomicInteger();
  private final long unfinishedMax =
      Runtime.getRuntime().maxMemory() / HEAP_SHARE / CONNECTION_BYTES;

  // Guarded by this.
  private final Set<ActorRef> outgoing = Collections.newSetFromMap(new WeakHashMap<>());
  private CompletionStage<?> transportEnd; // null before the first outgoing connection

  private ClusterTls(ClusterKeys keys, Duration handshakeLimit) {
    this.keys = keys;
    this.handshakeLimit = handshakeLimit;
  }

  static ActorSystemSetup setup(ClusterKeys keys) {
    return setup(keys, HANDSHAKE_LIMIT);
  }

  static ActorSystemSetup setup(ClusterKeys keys, Duration handshakeLimit) {
    ClusterTls tls = new ClusterTls(keys, handshakeLimit);
    return ActorSystemSetup.create(SSLEngineProviderSetup.create(system -> tls));
  }

  @Override
  public SSLEngine createServerSSLEngine(String hostname, int port) {
    SSLEngine engine = newEngine(hostname, port);
    engine.setUseClientMode(false);
    engine.setNeedClientAuth(true);
    var ownName = new OwnName(connection().system().settings().config().getString(OWN_HOST));
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setSNIMatchers(List.of(ownName));
    engine.setSSLParameters(parameters);
    unfinished.incrementAndGet();
    var observed =
        new ReportingSslEngine(
            engine,
            failure -> {
              unfinished.decrementAndGet();
              failure.filter(any -> !ownName.hasRefused).ifPresent(keys::refused);
            });
    endUnlessFinished(observed);
    return observed;
  }

  /** Accepts callers that want this node's host, or name none. */
  private final class OwnName extends SNIMatcher {
    private final String host;
    volatile boolean hasRefused;

    OwnName(String host) {
      super(StandardConstants.SNI_HOST_NAME);
      this.host = host;
    }

    @Override
    public boolean matches(SNIServerName wanted) {
      hasRefused = !serverNames(host).contains(wanted);
      String ending = hasRefused ? misdirected.ending(System.nanoTime()) : null;
      if (ending != null) {
        LOG.warn(
            "Refused a connection to the cluster port that was meant for {}, because this node is"
                + " {}; the caller will resolve the name again. If this persists, check DNS, and"
                + " that each --cluster-seed is written exactly as that node's --cluster-address{}",
            new String(wanted.getEncoded(), StandardCharsets.US_ASCII),
            host,
            ending);
      }
      return !hasRefused;
    }
  }

  /** Empty for IP addresses and for names that SNI does not allow. */
  private static List<SNIServerName> serverNames(String host) {
    try {
      return NetUtil.isValidIpV4Address(host) ? List.of() : List.of(new SNIHostName(host));
    } catch (IllegalArgumentException noHostName) {
      return List.of();
    }
  }

  /** Akka would wait for a silent stranger for ever. The actor closes the socket when it stops. */
  private void endUnlessFinished(ReportingSslEngine engine) {
    ActorContext connection = connection();
    Duration patience = unfinished.get() > unfinishedMax ? CROWDED_LIMIT : handshakeLimit;
    var unused =
        connection
            .system()
            .scheduler()
            .scheduleOnce(
                patience,
                () -> {
                  if (engine.giveUp()) {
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
    engine.setSSLParameters(parameters);
    endWithTransport(connection());
    return engine;
  }

  /**
   * When Artery shuts down, it aborts its streams one after the other. An outgoing one may have
   * ended normally by then, because the incoming one has; its connection would stay open, and the
   * ActorSystem would never terminate. So connections that are left get the abort directly.
   */
  private synchronized void endWithTransport(ActorContext connection) {
    outgoing.add(connection.self());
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
    outgoing.forEach(connection -> connection.tell(abort, ActorRef.noSender()));
  }

  /**
   * The actor of the connection for which an engine is being made. Akka does that in the actor's
   * constructor, where null is in front of its context.
   */
  private static ActorContext connection() {
    return ActorCell.contextStack().get().apply(1);
  }

  /** No further checks: the handshake has verified the peer's certificate. */
  @Override
  public Option<Throwable> verifyClientSession(String hostname, SSLSession session) {
    return Option.empty();
  }

  @Override
  public Option<Throwable> verifyServerSession(String hostname, SSLSession session) {
    return Option.empty();
  }

  /** Each has a context of its own, so that no session is resumed with keys from before. */
  private SSLEngine newEngine(String hostname, int port) {
    SSLEngine engine;
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(new KeyManager[] {keys.shown()}, new TrustManager[] {keys.accepted()}, null);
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

  /** Forward secrecy and authenticated encryption, which every Java 17 supports. */
  private static boolean isStrong(String cipherSuite) {
    return (cipherSuite.contains("_GCM_") || cipherSuite.contains("_CHACHA20_"))
        && (cipherSuite.startsWith("TLS_AES_")
            || cipherSuite.startsWith("TLS_CHACHA20_")
            || cipherSuite.startsWith("TLS_ECDHE_"));
  }

  /**
   * An engine that reports how its handshake has ended. Akka closes an incoming connection that
   * failed without logging the reason. Neither Akka nor Java has a hook for that, and SSLEngine is
   * a class, so each of its abstract methods has to be passed on.
   */
  private static final class ReportingSslEngine extends SSLEngine {
    private final SSLEngine engine;
    private final Consumer<Optional<SSLException>> ended;
    private final AtomicBoolean isOver = new AtomicBoolean();

    /** {@code ended} runs once, with the failure of the handshake if there was one. */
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

    /** Ends a handshake that takes too long; returns false if it had ended before. */
    boolean giveUp() {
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
      return observe(() -> engine.unwrap(from, to, offset, length));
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
