package io.herald.broker.stats;

/**
 * A connection's TLS and compression settings, as shown in /stats.
 *
 * @param tlsVersion such as {@code TLS1.3}; empty without TLS
 * @param cipherSuite such as {@code TLS_AES_128_GCM_SHA256}; empty without TLS
 * @param negotiatedProtocol the protocol negotiated by ALPN; empty if none
 * @param mutual whether ALPN selected a protocol that both sides offered
 */
public record Transport(
    boolean tls,
    String tlsVersion,
    String cipherSuite,
    String negotiatedProtocol,
    boolean mutual,
    boolean snappy,
    boolean deflate) {

  public static final Transport PLAIN = new Transport(false, "", "", "", false, false, false);

  public Transport compressed(boolean withSnappy, boolean withDeflate) {
    return new Transport(
        tls, tlsVersion, cipherSuite, negotiatedProtocol, mutual, withSnappy, withDeflate);
  }

  /** Returns a copy with TLS enabled. {@code javaVersion} is a name such as {@code TLSv1.3}. */
  public Transport secured(String javaVersion, String cipher, String applicationProtocol) {
    String version = javaVersion.replace("TLSv", "TLS");
    return new Transport(
        true,
        version.equals("TLS1") ? "TLS1.0" : version,
        cipher,
        applicationProtocol,
        !applicationProtocol.isEmpty(),
        snappy,
        deflate);
  }
}
