package io.herald.broker.stats;

/**
 * TLS and compression of a connection, as /stats shows them.
 *
 * @param tlsVersion such as {@code TLS1.3}; empty without TLS
 * @param cipherSuite such as {@code TLS_AES_128_GCM_SHA256}; empty without TLS
 * @param negotiatedProtocol the protocol that ALPN has chosen; empty if none
 * @param mutual whether ALPN has chosen a protocol that both sides offered
 * @param snappy whether it is compressed with snappy
 * @param deflate whether it is compressed with deflate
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

  /**
   * The same with TLS.
   *
   * @param javaVersion in Java's spelling, such as {@code TLSv1.3}
   */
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
