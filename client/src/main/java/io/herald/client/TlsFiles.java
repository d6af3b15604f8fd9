package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.common.http.ForwardingSocketFactory;
import io.herald.common.tls.CertificateExpiry;
import io.herald.common.tls.KeyPairs;
import io.herald.common.tls.KeyStores;
import io.herald.common.tls.PemFile;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertPathValidatorException.BasicReason;
import java.security.cert.CertificateExpiredException;
import java.security.cert.PKIXReason;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;

/** Sets up TLS from the settings, with certificates from PEM files. */
public final class TlsFiles {
  private static final String NO_TLS = "it does not speak TLS";
  private static final Pattern REJECTED =
      Pattern.compile("Received fatal alert: (.*certificate.*|unknown_ca|access_denied)");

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
      found.add(CertificateExpiry.of(file, PemFile.read(file).certificates()));
    }
    return found;
  }

  /** The client's certificate; null if none is set. */
  private static KeyManager[] identity(ClientSettings settings)
      throws IOException, GeneralSecurityException {
    if (settings.value(TLS_CERT).isEmpty()) {
      return null;
    }
    List<X509Certificate> chain = PemFile.read(settings.value(TLS_CERT).get()).certificates();
    Path keyFile = settings.value(TLS_KEY).orElseThrow();
    PrivateKey key = PemFile.read(keyFile).privateKey();
    if (!KeyPairs.keysMatch(chain.get(0).getPublicKey(), key)) {
      throw new IOException(keyFile + " does not match the certificate");
    }
    return KeyStores.presenting(chain, key);
  }

  private static TrustManager[] trust(ClientSettings settings)
      throws IOException, GeneralSecurityException {
    if (settings.value(TLS_INSECURE_SKIP_VERIFY)) {
      return new TrustManager[] {new TrustAll()};
    }
    Optional<Path> file = settings.value(TLS_ROOT_CA_FILE);
    return file.isEmpty() ? null : KeyStores.trusting(PemFile.read(file.get()).certificates());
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
