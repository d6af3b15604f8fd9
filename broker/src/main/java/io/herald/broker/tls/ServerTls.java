package io.herald.broker.tls;

import io.herald.cluster.runtime.DaemonThread;
import io.herald.config.TlsSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;

/** Server-side TLS for client connections. New connections use the latest certificate files. */
public final class ServerTls implements AutoCloseable {

  private final TlsSettings settings;
  private final ExecutorService handshakes =
      new DaemonThread("herald-tls").pool(Runtime.getRuntime().availableProcessors());
  private final ScheduledExecutorService watch =
      Executors.newSingleThreadScheduledExecutor(new DaemonThread("herald-tls-reload"));
  private final CertificateFiles<Loaded> files;

  /** The TLS contexts from the newest files; {@link #client} is created on demand. */
  private static final class Loaded {
    final SSLContext server;
    ClientTls client;

    Loaded(SSLContext server) {
      this.server = server;
    }
  }

  private ServerTls(TlsSettings settings) throws TlsFileException {
    this.settings = settings;
    List<Path> paths =
        Stream.of(settings.tlsCert(), settings.tlsKey(), settings.tlsRootCaFile())
            .filter(file -> !file.isEmpty())
            .map(Path::of)
            .toList();
    this.files = new CertificateFiles<>("TLS", paths, this::load);
  }

  /** Reads the certificate files, which the settings must name, and watches them for changes. */
  public static ServerTls start(TlsSettings settings) throws TlsFileException {
    return start(settings, CertificateFiles.CHECK_INTERVAL);
  }

  static ServerTls start(TlsSettings settings, Duration reloadInterval) throws TlsFileException {
    KeyMaterial.allowFrom(settings.tlsMinVersion());
    ServerTls tls = new ServerTls(settings);
    long millis = reloadInterval.toMillis();
    var unused =
        tls.watch.scheduleWithFixedDelay(tls.files::check, 0, millis, TimeUnit.MILLISECONDS);
    return tls;
  }

  public SSLEngine newEngine() {
    SSLEngine engine = files.newest().server.createSSLEngine();
    engine.setUseClientMode(false);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setProtocols(settings.tlsMinVersion().javaNamesFromHere());
    parameters.setUseCipherSuitesOrder(true);
    parameters.setNeedClientAuth(
        settings.tlsClientAuthPolicy() != TlsSettings.ClientAuthPolicy.NONE);
    engine.setSSLParameters(parameters);
    return engine;
  }

  /** Client-side TLS for connections to other nodes, with this node's certificate. */
  public synchronized ClientTls client() {
    Loaded loaded = files.newest();
    if (loaded.client == null) {
      try {
        loaded.client = ClientTls.withCertificate(settings);
      } catch (TlsFileException changed) {
        throw new IllegalStateException(changed); // these files were valid when they were loaded
      }
    }
    return loaded.client;
  }

  /** Threads for handshake cryptography, which would block an event loop. */
  public Executor handshakes() {
    return handshakes;
  }

  @Override
  public void close() {
    watch.shutdownNow();
    handshakes.shutdownNow();
  }

  private Loaded load() throws TlsFileException {
    TrustManager[] trust =
        settings.tlsClientAuthPolicy() == TlsSettings.ClientAuthPolicy.REQUIRE_VERIFY
            ? KeyMaterial.trustedCas(settings.tlsRootCaFile())
            : KeyMaterial.trustAll(); // nsqd's "require" policy accepts any certificate
    return new Loaded(
        KeyMaterial.context(Path.of(settings.tlsCert()), Path.of(settings.tlsKey()), trust));
  }
}
