package io.herald.testkit.tls;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/**
 * A key and its certificate, for tests, never for production. Created by {@link
 * TestCertificates#issue}.
 *
 * @param chain the certificate, followed by that of the issuing CA
 */
public record TestIdentity(KeyPair pair, List<X509Certificate> chain) {

  public PrivateKey privateKey() {
    return pair.getPrivate();
  }

  /** Writes the chain as a PEM file, the leaf first. */
  public void writeCertificate(Path file) {
    writeCertificates(file, chain);
  }

  /**
   * Writes the private key as a PEM file. Throws IllegalArgumentException if the format does not
   * support the key.
   */
  public void writeKey(Path file, KeyFormat format) {
    write(file, format.pem(pair));
  }

  /** Writes {@code cert.pem} and {@code key.pem}, in PKCS#8, into a directory. */
  public void writeTo(Path directory) {
    writeCertificate(directory.resolve("cert.pem"));
    writeKey(directory.resolve("key.pem"), KeyFormat.PKCS8);
  }

  /** Writes a chain or a bundle as a PEM file. */
  public static void writeCertificates(Path file, List<X509Certificate> certificates) {
    StringBuilder text = new StringBuilder();
    try {
      for (X509Certificate certificate : certificates) {
        text.append(KeyFormat.block("CERTIFICATE", certificate.getEncoded()));
      }
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    write(file, text.toString());
  }

  private static void write(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A context for a server with this identity. */
  public SSLContext serverContext() throws GeneralSecurityException, IOException {
    KeyStore keys = KeyStore.getInstance(KeyStore.getDefaultType());
    keys.load(null, null);
    keys.setKeyEntry("server", privateKey(), new char[0], chain.toArray(Certificate[]::new));
    var managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    managers.init(keys, new char[0]);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(managers.getKeyManagers(), null, null);
    return context;
  }
}
