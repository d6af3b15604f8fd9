package io.herald.config;

import static io.herald.config.ValueType.TEXT;

import java.util.Arrays;

/** TLS for NSQ clients and HTTPS. Paths that are not configured are empty. */
public record TlsSettings(
    String tlsCert,
    String tlsKey,
    String tlsRootCaFile,
    ClientAuthPolicy tlsClientAuthPolicy,
    Required tlsRequired,
    Version tlsMinVersion) {
  static final Setting<String> TLS_CERT =
      Setting.ofNsqd("tls-cert", TEXT, "")
          .describedAs("PEM file with this node's certificate chain. Enables TLS.");

  static final Setting<String> TLS_KEY =
      Setting.ofNsqd("tls-key", TEXT, "")
          .describedAs("PEM file with the private key for --tls-cert (PKCS#1, PKCS#8 or SEC1).");

  static final Setting<String> TLS_ROOT_CA_FILE =
      Setting.ofNsqd("tls-root-ca-file", TEXT, "")
          .describedAs(
              "PEM file with the CA certificates that are trusted for client"
                  + " certificates. Defaults to the JVM trust store.");

  static final Setting<ClientAuthPolicy> TLS_CLIENT_AUTH_POLICY =
      Setting.ofNsqd(
              "tls-client-auth-policy",
              ValueType.words(ClientAuthPolicy.class),
              ClientAuthPolicy.NONE)
          .describedAs(
              "Client certificate policy: require = any certificate, require-verify = one"
                  + " signed by a CA in --tls-root-ca-file. Implies --tls-required.");

  static final Setting<Required> TLS_REQUIRED =
      Setting.ofNsqd(
              "tls-required",
              ValueType.words(Required.class)
                  .spelled("(?i)1|t", "true")
                  .spelled("(?i)0|f", "false")
                  .standingAlone("true"),
              Required.FALSE)
          .describedAs(
              "Reject clients without TLS: true = NSQ clients and HTTP, tcp-https = NSQ"
                  + " clients only.");

  static final Setting<Version> TLS_MIN_VERSION =
      Setting.ofNsqd(
              "tls-min-version",
              ValueType.words(Version.class).spelled("", Version.TLS1_2.toString()),
              Version.TLS1_2)
          .describedAs("Minimum accepted TLS version (nsqd's default is tls1.0).");

  /** As in nsqd, a client certificate policy implies that TLS is required. */
  public TlsSettings {
    if (tlsClientAuthPolicy != ClientAuthPolicy.NONE && tlsRequired == Required.FALSE) {
      tlsRequired = Required.TRUE;
    }
  }

  public boolean isEnabled() {
    return !tlsCert.isEmpty();
  }

  /** Whether TLS clients need a certificate from a trusted CA. */
  public boolean verifiesClients() {
    return tlsClientAuthPolicy == ClientAuthPolicy.REQUIRE_VERIFY;
  }

  /** Which clients must use TLS. */
  public enum Required {
    FALSE,
    /** NSQ clients and HTTP; plain HTTP requests get 403 TLS_REQUIRED. */
    TRUE,
    /** NSQ clients; plain HTTP is allowed. */
    TCP_HTTPS;

    /** The name used in settings: {@code tcp-https}. */
    @Override
    public String toString() {
      return ValueType.kebab(this);
    }
  }

  /** A TLS version; as a setting, the minimum accepted version. */
  public enum Version {
    /** TLS 1.0. Java disables it; choosing it here enables it again. */
    TLS1_0("tls1.0", "TLSv1"),
    /** TLS 1.1. Likewise disabled by Java unless chosen here. */
    TLS1_1("tls1.1", "TLSv1.1"),
    TLS1_2("tls1.2", "TLSv1.2"),
    TLS1_3("tls1.3", "TLSv1.3");

    private final String word;
    private final String javaName;

    Version(String word, String javaName) {
      this.word = word;
      this.javaName = javaName;
    }

    /** The JSSE protocol name, such as {@code TLSv1.2}. */
    public String javaName() {
      return javaName;
    }

    /** The JSSE names of this version and all newer ones. */
    public String[] javaNamesFromHere() {
      return Arrays.stream(values())
          .filter(version -> version.compareTo(this) >= 0)
          .map(Version::javaName)
          .toArray(String[]::new);
    }

    /** The name used in settings: {@code tls1.2}. */
    @Override
    public String toString() {
      return word;
    }
  }

  /** Which certificate a TLS client must present. */
  public enum ClientAuthPolicy {
    /** No certificate; written as an empty string. */
    NONE,
    /** Any certificate, including a self-signed one. */
    REQUIRE,
    /** A certificate signed by a CA in {@code --tls-root-ca-file}. */
    REQUIRE_VERIFY;

    /** The name used in settings: {@code require-verify}; empty for none. */
    @Override
    public String toString() {
      return this == NONE ? "" : ValueType.kebab(this);
    }
  }
}
