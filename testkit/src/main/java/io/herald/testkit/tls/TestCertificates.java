package io.herald.testkit.tls;

import java.io.IOException;
import java.io.OutputStream;
import java.math.BigInteger;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Date;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedKeyManager;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNamesBuilder;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/**
 * Creates a certificate authority in memory and signs certificates for 127.0.0.1 and localhost with
 * it, for servers and clients. For tests, never for production: the CA's key is lost with this
 * object, and nothing can be revoked.
 */
public final class TestCertificates {
  private static final Duration VALIDITY = Duration.ofDays(30);
  private static final int SERIAL_BITS = 120;

  private final KeyKind kind;
  private final KeyPair pair;
  private final X500Name name;
  private final X509Certificate certificate;

  private TestCertificates(String commonName, KeyKind kind) {
    this.kind = kind;
    pair = kind.generate();
    name = name(commonName);
    certificate = authority();
  }

  /** A new CA with this common name. */
  public static TestCertificates create(String commonName) {
    return create(commonName, KeyKind.EC_P256);
  }

  /** A new CA with a key of this kind. */
  public static TestCertificates create(String commonName, KeyKind kind) {
    return new TestCertificates(commonName, kind);
  }

  /** A new key with a self-signed certificate that names no host. */
  public static TestIdentity selfSigned() {
    TestCertificates own = create("selfmade");
    Instant yesterday = Instant.now().minus(Duration.ofDays(1));
    X509Certificate certificate = own.signed(own.builder(own.name, own.pair, yesterday, VALIDITY));
    return new TestIdentity(own.pair, List.of(certificate));
  }

  /**
   * A new key with a certificate for 127.0.0.1, localhost and any other hosts, valid from yesterday
   * for 30 days.
   */
  public TestIdentity issue(String commonName, KeyKind leafKind, String... hosts) {
    return issueFrom(Instant.now().minus(Duration.ofDays(1)), commonName, leafKind, hosts);
  }

  /** A new key with a certificate that expired yesterday. */
  public TestIdentity issueExpired(String commonName, KeyKind leafKind) {
    return issueFrom(Instant.now().minus(VALIDITY).minus(Duration.ofDays(1)), commonName, leafKind);
  }

  public X509Certificate certificate() {
    return certificate;
  }

  /** Writes the CA's certificate as a PEM file. */
  public void writeCa(Path file) {
    TestIdentity.writeCertificates(file, List.of(certificate));
  }

  /** Writes a trust store with this CA, and returns the options with which a JVM uses it. */
  public List<String> writeTrustStore(Path file) throws IOException {
    try (OutputStream out = Files.newOutputStream(file)) {
      trustStore().store(out, "changeit".toCharArray());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    return List.of(
        "-Djavax.net.ssl.trustStore=" + file, "-Djavax.net.ssl.trustStorePassword=changeit");
  }

  private KeyStore trustStore() throws GeneralSecurityException, IOException {
    KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
    trusted.load(null, null);
    trusted.setCertificateEntry("ca", certificate);
    return trusted;
  }

  /** A TLS context for a client that trusts this CA and has no certificate. */
  public SSLContext clientContext() {
    return clientContext(null);
  }

  /**
   * A TLS context for a client that trusts this CA and presents a certificate, which may come from
   * any CA.
   */
  public SSLContext clientContext(TestIdentity client) {
    try {

      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(trustStore());
      KeyManager[] keys = client == null ? null : new KeyManager[] {new FixedCertificate(client)};
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keys, trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private TestIdentity issueFrom(
      Instant from, String commonName, KeyKind leafKind, String... hosts) {
    var names =
        new GeneralNamesBuilder()
            .addName(new GeneralName(GeneralName.iPAddress, "127.0.0.1"))
            .addName(new GeneralName(GeneralName.dNSName, "localhost"));
    for (String host : hosts) {
      names.addName(new GeneralName(GeneralName.dNSName, host));
    }
    KeyPair leaf = leafKind.generate();
    X509v3CertificateBuilder builder = builder(name(commonName), leaf, from, VALIDITY);
    try {
      builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
      builder.addExtension(
          Extension.keyUsage,
          true,
          new KeyUsage(KeyUsage.digitalSignature | KeyUsage.keyEncipherment));
      builder.addExtension(
          Extension.extendedKeyUsage,
          false,
          new ExtendedKeyUsage(
              new KeyPurposeId[] {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth}));
      builder.addExtension(Extension.subjectAlternativeName, false, names.build());
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    return new TestIdentity(leaf, List.of(signed(builder), certificate));
  }

  private X509Certificate authority() {
    X509v3CertificateBuilder builder =
        builder(
            name, pair, Instant.now().minus(VALIDITY).minus(VALIDITY), VALIDITY.multipliedBy(4));
    try {
      builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
      builder.addExtension(
          Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    return signed(builder);
  }

  private X509v3CertificateBuilder builder(
      X500Name subject, KeyPair subjectPair, Instant from, Duration validity) {
    return new JcaX509v3CertificateBuilder(
        name,
        new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE),
        Date.from(from),
        Date.from(from.plus(validity)),
        subject,
        subjectPair.getPublic());
  }

  private X509Certificate signed(X509v3CertificateBuilder builder) {
    PrivateKey key = pair.getPrivate();
    try {
      return new JcaX509CertificateConverter()
          .getCertificate(builder.build(new JcaContentSignerBuilder(kind.signature()).build(key)));
    } catch (OperatorCreationException | GeneralSecurityException e) {
      throw new IllegalStateException("cannot sign a certificate", e);
    }
  }

  private static X500Name name(String commonName) {
    return new X500NameBuilder(BCStyle.INSTANCE).addRDN(BCStyle.CN, commonName).build();
  }

  /**
   * Presents one certificate to every server that asks for one. The JDK's own key managers withhold
   * it from servers that name other CAs, and then a test could not see how the server rejects it.
   */
  private static final class FixedCertificate extends X509ExtendedKeyManager {
    private static final String ALIAS = "client";

    private final TestIdentity identity;

    FixedCertificate(TestIdentity identity) {
      this.identity = identity;
    }

    @Override
    public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
      return chooseClientAlias(types, issuers, null);
    }

    @Override
    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
      String algorithm = identity.privateKey().getAlgorithm();
      return Arrays.asList(types).contains(algorithm) ? ALIAS : null;
    }

    @Override
    public String[] getClientAliases(String type, Principal[] issuers) {
      return new String[] {ALIAS};
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
      return identity.chain().toArray(X509Certificate[]::new);
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
      return identity.privateKey();
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
      return null;
    }

    @Override
    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
      return null;
    }
  }
}
