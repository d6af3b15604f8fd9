package io.herald.broker.tls;

import io.herald.common.tls.KeyPairs;
import io.herald.common.tls.KeyStores;
import io.herald.common.tls.PemFile;
import io.herald.config.TlsSettings;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Security;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/** Loads a certificate, its key and trusted CAs from PEM files. */
public final class KeyMaterial {
  private static final String DISABLED = "jdk.tls.disabledAlgorithms";

  private KeyMaterial() {}

  /**
   * Enables TLS 1.0 and 1.1, which the JVM disables by default, if the settings require them. Must
   * run before TLS is first used in this JVM, because the property is read only once.
   */
  static void allowFrom(TlsSettings.Version oldest) {
    if (oldest.compareTo(TlsSettings.Version.TLS1_2) >= 0) {
      return;
    }
    List<String> allowed = List.of(oldest.javaNamesFromHere());
    String disabled =
        Arrays.stream(Security.getProperty(DISABLED).split(",", -1))
            .map(String::trim)
            .filter(algorithm -> !allowed.contains(algorithm))
            .collect(Collectors.joining(", "));
    Security.setProperty(DISABLED, disabled);
  }

  /** A certificate chain, leaf first, and its private key. */
  public record Identity(List<X509Certificate> chain, PrivateKey key) {
    public Identity {
      chain = List.copyOf(chain);
    }
  }

  /** Reads a certificate chain and its private key, and checks that they match. */
  public static Identity identity(Path certificate, Path key) throws TlsFileException {
    List<X509Certificate> chain = certificates(certificate);
    try {
      PrivateKey privateKey = PemFile.read(key).privateKey();
      if (!KeyPairs.keysMatch(chain.get(0).getPublicKey(), privateKey)) {
        throw new TlsFileException(key, "does not match the certificate in " + certificate);
      }
      return new Identity(chain, privateKey);
    } catch (IOException unusable) {
      throw new TlsFileException(unusable);
    } catch (GeneralSecurityException unusable) {
      throw new TlsFileException(certificate, "cannot be used: " + unusable, unusable);
    }
  }

  /** A context that presents this certificate. If {@code trust} is null, the JVM's CAs apply. */
  public static SSLContext context(Path certificate, Path key, TrustManager[] trust)
      throws TlsFileException {
    Identity identity = identity(certificate, key);
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(KeyStores.presenting(identity.chain(), identity.key()), trust, null);
      return context;
    } catch (GeneralSecurityException unusable) {
      throw new TlsFileException(certificate, "cannot be used: " + unusable, unusable);
    }
  }

  /** A context that presents no certificate. If {@code trust} is null, the JVM's CAs apply. */
  public static SSLContext context(TrustManager[] trust) {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust, null);
      return context;
    } catch (GeneralSecurityException impossible) {
      throw new IllegalStateException(impossible); // every JVM supports TLS
    }
  }

  public static TrustManager[] trustAll() {
    return InsecureTrustManagerFactory.INSTANCE.getTrustManagers();
  }

  /** Trusts the CAs in this file. For an empty name, returns null, which selects the JVM's CAs. */
  static TrustManager[] trustedCas(String file) throws TlsFileException {
    return file.isEmpty() ? null : trustedCas(Path.of(file));
  }

  /** Trusts the CAs in this file, which must contain at least one certificate. */
  public static TrustManager[] trustedCas(Path file) throws TlsFileException {
    try {
      return KeyStores.trusting(certificates(file));
    } catch (GeneralSecurityException unusable) {
      throw new TlsFileException(file, "cannot be used: " + unusable, unusable);
    }
  }

  static List<X509Certificate> certificates(Path file) throws TlsFileException {
    try {
      return PemFile.read(file).certificates();
    } catch (IOException unusable) {
      throw new TlsFileException(unusable);
    }
  }
}
