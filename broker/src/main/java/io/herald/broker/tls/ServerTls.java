package io.herald.broker.tls;

import io.herald.common.concurrent.DaemonThread;
import io.herald.config.TlsSettings;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;

/** Server-side TLS for client connections. New connections use the latest certificate files. */
public final class ServerTls implements AutoCloseable {

  private final TlsSettings settings;
  private final ExecutorService handshakes =
      new DaemonThread("herald-tls").pool(Runtime.getRuntime().availableProcessors());

  private final Supplier<Loaded> newest;

  /** The TLS contexts from the newest files; {@link #client} is created on demand. */
  private static final class Loaded {
    final SSLContext server;
    ClientTls client;

    Loaded(SSLContext server) {
      this.server = server;
    }
  }

  private ServerTls(TlsSettings settings, CertificateWatch watch) throws TlsFileException {
    this.settings = settings;
    this.newest = watch.add(CertificateFiles.of("TLS", settings, this::load));
  }

  /** Reads the certificate files, which the settings must name, and adds them to the watch. */
  public static ServerTls start(TlsSettings settings, CertificateWatch watch)
      throws TlsFileException {
    KeyMaterial.allowFrom(settings.tlsMinVersion());
    return new ServerTls(settings, watch);
  }

  public SSLEngine newEngine() {
    SSLEngine engine = newest.get().server.createSSLEngine();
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
    Loaded loaded = newest.get();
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
