package io.herald.broker.tls;

import io.herald.config.TlsSettings;
import java.nio.file.Path;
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

  /** Builds a configuration that presents the node's certificate to servers that request one. */
  static ClientTls withCertificate(TlsSettings settings) throws TlsFileException {
    Path certificate = Path.of(settings.tlsCert());
    Path key = Path.of(settings.tlsKey());
    return of(KeyMaterial.context(certificate, key, trust(settings)), settings);
  }

  /**
   * A configuration for a client program, with a certificate only if the settings specify one.
   *
   * @param isUnverified whether to skip verification of the server's certificate
   */
  public static ClientTls ofClient(TlsSettings settings, boolean isUnverified)
      throws TlsFileException {
    if (isUnverified) {
      return of(KeyMaterial.context(KeyMaterial.trustAll()), settings);
    }
    return settings.tlsCert().isEmpty() ? of(settings) : withCertificate(settings);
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
}
