package io.herald.apps;

import io.herald.broker.stats.LogLimit;
import io.herald.broker.tls.CertificateFiles;
import io.herald.broker.tls.KeyMaterial;
import io.herald.broker.tls.KeyMaterial.Identity;
import io.herald.broker.tls.SharedSecret;
import io.herald.broker.tls.TlsFileException;
import io.herald.config.ClusterSettings;
import java.net.Socket;
import java.nio.file.Path;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How the nodes of a cluster recognize each other, on both of their ports. They always speak mutual
 * TLS, so that nothing of a stranger reaches Akka or Raft, and so that nodes with different
 * settings can tell why they do not fit:
 *
 * <ul>
 *   <li>With {@code --cluster-secret}, all nodes have the same key, {@link SharedSecret}, and
 *       accept no other.
 *   <li>With {@code --cluster-tls-path}, they accept each certificate of the cluster's CA, which
 *       must therefore serve this cluster only. Names in certificates are not checked.
 *   <li>Without either, they have a key that everybody knows.
 * </ul>
 *
 * <p>Each handshake takes the newest keys.
 */
final class ClusterKeys {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterKeys.class);
  private static final Duration QUIET = Duration.ofSeconds(30);

  /** The subject names of certificates that are derived from a secret, and from none. */
  private static final String SECRET = "Herald --cluster-secret";

  private static final String OPEN = "Herald --cluster-open";

  /** A node's certificate and its trusted CAs; without CAs, it trusts only its own key. */
  private record Keys(Identity own, Optional<X509TrustManager> authorities) {}

  private final String kind;
  private final Supplier<Keys> newest;
  private final LogLimit outgoing = new LogLimit(QUIET);
  private final LogLimit incoming = new LogLimit(QUIET);

  private ClusterKeys(String kind, Supplier<Keys> newest) {
    this.kind = kind;
    this.newest = newest;
  }

  /** The keys of the settings; an IllegalStateException with one line if files cannot be used. */
  static ClusterKeys of(ClusterSettings settings) {
    return of(settings, CertificateFiles.CHECK_INTERVAL);
  }

  static ClusterKeys of(ClusterSettings settings, Duration reloadInterval) {
    if (!settings.clusterTlsPath().isEmpty()) {
      try {
        return new ClusterKeys("", files(Path.of(settings.clusterTlsPath()), reloadInterval));
      } catch (TlsFileException unusable) {
        throw new IllegalStateException("--cluster-tls-path: " + unusable.getMessage(), unusable);
      }
    }
    String word = settings.clusterSecret().strip(); // a file often ends with a line feed
    String kind = word.isEmpty() ? OPEN : SECRET;
    CompletableFuture<Keys> made = // while the node starts
        CompletableFuture.supplyAsync(
            () ->
                new Keys(
                    SharedSecret.identity(word, settings.clusterName(), kind), Optional.empty()));
    return new ClusterKeys(kind, made::join);
  }

  /**
   * The files in {@code --cluster-tls-path}: {@code ca.pem} with one or more CAs, so that a new CA
   * can be introduced beside the old one; {@code cert.pem} with the node's certificate and any
   * intermediate ones; and {@code key.pem}. Reading three small files in a handshake is harmless:
   * it happens at most once an interval, on a thread of Artery or Raft.
   */
  private static Supplier<Keys> files(Path directory, Duration checkInterval)
      throws TlsFileException {
    Path authorities = directory.resolve("ca.pem");
    Path certificate = directory.resolve("cert.pem");
    Path key = directory.resolve("key.pem");
    CertificateFiles<Keys> files =
        new CertificateFiles<>(
            "Cluster TLS",
            List.of(certificate, key, authorities),
            () -> {
              var trusted = (X509TrustManager) KeyMaterial.authorities(authorities)[0];
              return new Keys(KeyMaterial.identity(certificate, key), Optional.of(trusted));
            });
    files.check(); // warns of an expiry
    return () -> files.newest(checkInterval);
  }

  /** Shows this node's certificate, whatever authorities the other side names. */
  X509ExtendedKeyManager shown() {
    return new Shown();
  }

  X509ExtendedTrustManager accepted() {
    return new Accepted();
  }

  /** Logs why an incoming connection was refused, at a limited rate. */
  void refused(Throwable failure) {
    String ending = incoming.ending(System.nanoTime());
    if (ending != null) {
      String reason = reason(failure);
      String advice =
          kind.isEmpty()
              ? "Both nodes need a certificate that is signed by a CA in the other's ca.pem"
              : "All nodes of a cluster need the same --cluster-secret and --cluster-name";
      if (reason.contains("timed out")) {
        advice = "If the other side is a node, the network or one of the machines is overloaded";
      }
      LOG.warn("Refused a connection to the cluster port: {}. {}{}", reason, advice, ending);
    }
  }

  private static String reason(Throwable failure) {
    Throwable root = failure;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    String words = String.valueOf(root.getMessage());
    return words.toLowerCase(Locale.ROOT).contains("alert")
        ? "the other side does not accept this node's key"
        : words;
  }

  private void check(X509Certificate[] chain, String type, boolean isClient)
      throws CertificateException {
    Keys keys = newest.get();
    if (keys.authorities().isEmpty()) {
      if (!keys.own().chain().get(0).getPublicKey().equals(chain[0].getPublicKey())) {
        throw new CertificateException(difference(chain[0]));
      }
      return;
    }
    try {
      if (isClient) {
        keys.authorities().get().checkClientTrusted(chain, type);
      } else {
        keys.authorities().get().checkServerTrusted(chain, type);
      }
    } catch (CertificateException refused) {
      throw new CertificateException(difference(chain[0]) + reason(refused));
    }
  }

  /**
   * Why the other node does not belong to this cluster. Anybody can choose the name in a
   * certificate.
   */
  private String difference(X509Certificate theirs) {
    String name = theirs.getSubjectX500Principal().getName().replaceFirst("^CN=", "");
    if (kind.isEmpty()) {
      return name.equals(OPEN) || name.equals(SECRET)
          ? "it has no --cluster-tls-path, and this node has one: "
          : "its certificate is not accepted here: ";
    }
    if (name.equals(OPEN)) {
      return "it has no --cluster-secret, and this node has one";
    }
    if (name.equals(SECRET)) {
      return kind.equals(SECRET)
          ? "it has another --cluster-secret or --cluster-name than this node"
          : "it has a --cluster-secret, and this node has none";
    }
    return "it shows a certificate, as with --cluster-tls-path, which this node does not have";
  }

  private final class Shown extends X509ExtendedKeyManager {
    /** By alias, because a handshake asks for key and certificate one after the other. */
    private final CopyOnWriteArrayList<Identity> all = new CopyOnWriteArrayList<>();

    private String alias(String... keyTypes) {
      Identity own = newest.get().own();
      if (!Arrays.asList(keyTypes).contains(own.chain().get(0).getPublicKey().getAlgorithm())) {
        return null;
      }
      all.addIfAbsent(own);
      return Integer.toString(all.indexOf(own));
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
      return all.get(Integer.parseInt(alias)).chain().toArray(X509Certificate[]::new);
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
      return all.get(Integer.parseInt(alias)).key();
    }

    @Override
    public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
      return alias(types);
    }

    @Override
    public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
      return alias(type);
    }

    @Override
    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
      return alias(types);
    }

    @Override
    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
      return alias(type);
    }

    @Override
    public String[] getClientAliases(String type, Principal[] issuers) {
      return null; // handshakes have one chosen
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
      return null; // handshakes have one chosen
    }
  }

  /** Names no authorities, because those of the node's start may soon be others. */
  private final class Accepted extends X509ExtendedTrustManager {
    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      check(chain, type, true);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      check(chain, type, false);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
        throws CertificateException {
      check(chain, type, true);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
        throws CertificateException {
      checkServer(chain, type, engine.getHandshakeSession());
    }

    /** Neither Akka nor Raft logs why an outgoing connection failed. */
    private void checkServer(X509Certificate[] chain, String type, SSLSession handshake)
        throws CertificateException {
      try {
        check(chain, type, false);
      } catch (CertificateException refused) {
        String ending = outgoing.ending(System.nanoTime());
        if (ending != null) {
          LOG.warn(
              "Cannot use the node at {}:{}, because {}; retrying{}",
              handshake.getPeerHost(),
              handshake.getPeerPort(),
              refused.getMessage(),
              ending);
        }
        throw refused;
      }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
        throws CertificateException {
      check(chain, type, true);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
        throws CertificateException {
      checkServer(chain, type, ((SSLSocket) socket).getHandshakeSession());
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
