package io.herald.broker.tls;

import io.herald.config.TlsSettings;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;

/**
 * TLS for outgoing connections, such as to auth servers. Like nsqd, it trusts the CAs in {@code
 * --tls-root-ca-file} and applies {@code --tls-min-version}.
 */
public record ClientTls(SSLContext context, SSLParameters parameters) {

  /** A configuration without a client certificate. Without a CA file, it trusts the JVM's CAs. */
  public static ClientTls of(TlsSettings settings) throws TlsFileException {
    return of(KeyMaterial.context(trust(settings)), settings);
  }

  private static ClientTls ofJvm(TlsSettings settings) {
    KeyMaterial.allowFrom(settings.tlsMinVersion());
    return of(KeyMaterial.context(null), settings);
  }

  /** Builds a configuration that presents the node's certificate to servers that request one. */
  static ClientTls withCertificate(TlsSettings settings) throws TlsFileException {
    return presenting(settings, trust(settings));
  }

  /**
   * A configuration for a client program, with a certificate only if the settings specify one.
   *
   * @param isUnverified whether to skip verification of the server's certificate
   */
  public static Supplier<ClientTls> ofClient(
      TlsSettings settings, boolean isUnverified, CertificateWatch watch) throws TlsFileException {
    CertificateFiles.Loader<ClientTls> loader =
        () -> presenting(settings, isUnverified ? KeyMaterial.trustAll() : trust(settings));
    return watch.add(CertificateFiles.of("Outgoing TLS", settings, loader));
  }

  /** Presents the certificate of the settings, if they name one. */
  private static ClientTls presenting(TlsSettings settings, TrustManager[] trust)
      throws TlsFileException {
    return of(
        settings.tlsCert().isEmpty()
            ? KeyMaterial.context(trust)
            : KeyMaterial.context(Path.of(settings.tlsCert()), Path.of(settings.tlsKey()), trust),
        settings);
  }

  private static ClientTls of(SSLContext context, TlsSettings settings) {
    SSLParameters parameters = context.getDefaultSSLParameters();
    parameters.setProtocols(settings.tlsMinVersion().javaNamesFromHere());
    return new ClientTls(context, parameters);
  }

  private static TrustManager[] trust(TlsSettings settings) throws TlsFileException {
    KeyMaterial.allowFrom(settings.tlsMinVersion());
    return KeyMaterial.trustedCas(settings.tlsRootCaFile());
  }

  /** Like {@link #of}, but follows changes of the CA file. */
  public static Supplier<ClientTls> watched(TlsSettings settings, CertificateWatch watch)
      throws TlsFileException {
    if (settings.tlsRootCaFile().isEmpty()) { // on demand, because reading the JVM's CAs is slow
      AtomicReference<ClientTls> fixed = new AtomicReference<>();
      return () -> fixed.updateAndGet(known -> known == null ? ofJvm(settings) : known);
    }
    List<Path> file = List.of(Path.of(settings.tlsRootCaFile()));
    return watch.add(new CertificateFiles<>("Outgoing TLS", file, List.of(), () -> of(settings)));
  }
}
