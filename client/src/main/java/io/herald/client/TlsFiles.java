package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.common.http.ForwardingSocketFactory;
import io.herald.common.tls.CertificateExpiry;
import io.herald.common.tls.KeyPairs;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertPathValidatorException.BasicReason;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXReason;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

/** Sets up TLS from the settings, with certificates from PEM files. */
public final class TlsFiles {
  private static final char[] NO_PASSWORD = {};
  private static final String NO_TLS = "it does not speak TLS";
  private static final Pattern REJECTED =
      Pattern.compile("Received fatal alert: (.*certificate.*|unknown_ca|access_denied)");
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN PRIVATE KEY-----([^-]+)-----END PRIVATE KEY-----");

  /** The prefix that Java 25 adds to TLS error messages, such as "(certificate_unknown) ". */
  private static final Pattern ALERT = Pattern.compile("^\\([a-z_]+\\) ");

  private TlsFiles() {}

  /**
   * Starts TLS as a client.
   *
   * @throws IOException with a readable explanation if the server is not trusted
   */
  public static Socket encrypt(Socket plain, InetSocketAddress broker, ClientSettings settings)
      throws IOException {
    SSLSocket encrypted =
        (SSLSocket)
            wanted(settings)
                .getSocketFactory()
                .createSocket(plain, broker.getHostString(), broker.getPort(), true);
    SSLParameters parameters = encrypted.getSSLParameters();
    parameters.setProtocols(protocols(settings));
    if (!settings.value(TLS_INSECURE_SKIP_VERIFY)) {
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
    }
    encrypted.setSSLParameters(parameters);
    handshake(encrypted);
    return encrypted;
  }

  /** The sockets for HTTPS requests, which use the same certificates and versions. */
  public static SSLSocketFactory sockets(ClientSettings settings) throws IOException {
    return new ForwardingSocketFactory(wanted(settings).getSocketFactory()) {
      @Override
      protected Socket configured(Socket socket) {
        ((SSLSocket) socket).setEnabledProtocols(protocols(settings));
        return socket;
      }
    };
  }

  private static String[] protocols(ClientSettings settings) {
    return settings.value(TLS_MIN_VERSION).equals("tls1.3")
        ? new String[] {"TLSv1.3"}
        : new String[] {"TLSv1.2", "TLSv1.3"};
  }

  private static SSLContext wanted(ClientSettings settings) throws IOException {
    Optional<SSLContext> given = settings.value(TLS_CONFIG);
    return given.isPresent() ? given.get() : context(settings);
  }

  /** Performs the handshake, and explains any failure to trust the peer. */
  public static void handshake(SSLSocket socket) throws IOException {
    try {
      socket.startHandshake();
    } catch (SSLException e) {
      throw explained(e);
    }
  }

  /** Replaces common TLS exceptions with messages that state the cause and the fix. */
  public static IOException explained(IOException failure) {
    String problem = ALERT.matcher(String.valueOf(failure.getMessage())).replaceFirst("");
    if (!(failure instanceof SSLException)) {
      return failure;
    }
    for (Throwable each = failure; each != null; each = each.getCause()) {
      if (each instanceof CertificateExpiredException) {
        return new IOException("its certificate has expired: " + each.getMessage(), failure);
      }
      if (isUnknownCa(each)) {
        return new IOException(
            "its certificate is signed by an unknown CA; add that CA with tls-root-ca-file",
            failure);
      }
    }
    if (problem.startsWith("No subject alternative") || problem.startsWith("No name matching")) {
      return new IOException("its certificate is for another host: " + problem, failure);
    }
    if (problem.startsWith("Illegal given domain name")) {
      return new IOException(
          "Java cannot verify certificates for host names that contain _;"
              + " use another name for the host",
          failure);
    }
    if (REJECTED.matcher(problem).matches()) {
      return new IOException(
          "it requires a client certificate, or rejected this one (tls-cert, tls-key): " + problem,
          failure);
    }
    return problem.toLowerCase(Locale.ROOT).contains("unrecognized ssl message")
        ? new IOException(NO_TLS, failure)
        : failure;
  }

  /** Like {@link #explained}, for an HTTPS request to a node. */
  public static IOException explainedForNode(IOException failure) {
    IOException explained = explained(failure);
    return NO_TLS.equals(explained.getMessage())
        ? new IOException(NO_TLS + "; HTTPS is usually on port 4152", failure)
        : explained;
  }

  /** If a trusted CA has the issuer's name but another key, it is the validator that fails. */
  private static boolean isUnknownCa(Throwable failure) {
    return failure instanceof CertPathBuilderException
        || (failure instanceof CertPathValidatorException invalid
            && (invalid.getReason() == PKIXReason.NO_TRUST_ANCHOR
                || invalid.getReason() == BasicReason.INVALID_SIGNATURE));
  }

  /**
   * Creates a client or server context that presents {@code tls_cert} and trusts {@code
   * tls_root_ca_file}.
   *
   * @throws IOException if a file is unusable; the message names the file and the reason
   */
  public static SSLContext context(ClientSettings settings) throws IOException {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(identity(settings), trust(settings), null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot set up TLS: " + e.getMessage(), e);
    }
  }

  /**
   * Reads when the first certificate in {@code tls_cert} and in {@code tls_root_ca_file} expires.
   *
   * @return one entry for each of the two files that is set
   * @throws IOException if a file is unusable
   */
  public static List<CertificateExpiry> expiries(ClientSettings settings) throws IOException {
    List<CertificateExpiry> found = new ArrayList<>();
    for (Path file :
        Stream.concat(settings.value(TLS_CERT).stream(), settings.value(TLS_ROOT_CA_FILE).stream())
            .toList()) {
      found.add(CertificateExpiry.of(file, List.of(certificates(file))));
    }
    return found;
  }

  /** The client's certificate; null if none is set. */
  private static KeyManager[] identity(ClientSettings settings)
      throws IOException, GeneralSecurityException {
    if (settings.value(TLS_CERT).isEmpty()) {
      return null;
    }
    Certificate[] chain = certificates(settings.value(TLS_CERT).get());
    PrivateKey key = key(settings.value(TLS_KEY).orElseThrow(), chain[0]);
    KeyStore store = emptyStore();
    store.setKeyEntry("client", key, NO_PASSWORD, chain);
    KeyManagerFactory factory =
        KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, NO_PASSWORD);
    return factory.getKeyManagers();
  }

  private static TrustManager[] trust(ClientSettings settings)
      throws IOException, GeneralSecurityException {
    if (settings.value(TLS_INSECURE_SKIP_VERIFY)) {
      return new TrustManager[] {new TrustAll()};
    }
    if (settings.value(TLS_ROOT_CA_FILE).isEmpty()) {
      return null;
    }
    KeyStore store = emptyStore();
    for (Certificate authority : certificates(settings.value(TLS_ROOT_CA_FILE).get())) {
      store.setCertificateEntry("authority-" + store.size(), authority);
    }
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static X509Certificate[] certificates(Path file) throws IOException {
    byte[] bytes = content(file);
    try {
      X509Certificate[] found =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(bytes))
              .toArray(X509Certificate[]::new);
      if (found.length == 0) {
        throw new CertificateException("no certificate found");
      }
      return found;
    } catch (CertificateException e) {
      throw new IOException(file + " has no certificate", e);
    }
  }

  private static byte[] content(Path file) throws IOException {
    try {
      return Files.readAllBytes(file);
    } catch (NoSuchFileException e) {
      throw new IOException(file + " does not exist", e);
    } catch (AccessDeniedException e) {
      throw new IOException(file + ": permission denied", e);
    }
  }

  private static PrivateKey key(Path file, Certificate certificate)
      throws IOException, GeneralSecurityException {
    Matcher pem = KEY.matcher(new String(content(file), StandardCharsets.ISO_8859_1));
    if (!pem.find()) {
      throw new IOException(
          file
              + " contains no PKCS#8 key; convert it with 'openssl pkcs8 -topk8 -nocrypt -in "
              + file
              + "'");
    }
    byte[] bytes = Base64.getMimeDecoder().decode(pem.group(1));
    PublicKey other = certificate.getPublicKey();
    try {
      PrivateKey key =
          KeyFactory.getInstance(other.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(bytes));
      if (!KeyPairs.keysMatch(other, key)) {
        throw new InvalidKeySpecException("it belongs to another certificate");
      }
      return key;
    } catch (InvalidKeySpecException e) {
      throw new IOException(file + " does not match the certificate", e);
    }
  }

  private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  /** Trusts every certificate; used for {@code tls_insecure_skip_verify}. */
  private static final class TrustAll extends X509ExtendedTrustManager {
    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
