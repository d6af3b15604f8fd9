package io.herald.node.tls;

import io.herald.broker.tls.CertificateFiles;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.KeyMaterial;
import io.herald.broker.tls.KeyMaterial.Identity;
import io.herald.broker.tls.SharedSecret;
import io.herald.broker.tls.TlsFileException;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.common.concurrent.Failures;
import io.herald.common.retry.LogLimit;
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
 * Authenticates the nodes of a cluster on both cluster ports. Nodes always use mutual TLS, which
 * keeps unauthenticated traffic away from Akka and Raft and lets misconfigured nodes report the
 * mismatch:
 *
 * <ul>
 *   <li>With {@code --cluster-secret}, all nodes have the same key, {@link SharedSecret}, and
 *       accept no other.
 *   <li>With {@code --cluster-tls-path}, they accept any certificate signed by the cluster's CA, so
 *       that CA must be dedicated to this cluster. Names in certificates are not checked.
 *   <li>With neither, they use a well-known key.
 * </ul>
 *
 * <p>Each handshake uses the latest keys.
 */
public final class ClusterKeys {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterKeys.class);
  private static final Duration QUIET = Duration.ofSeconds(30);

  /** The subject name in a node's certificate: SECRET with a cluster secret, and OPEN without. */
  private static final String SECRET = "Herald --cluster-secret";

  private static final String OPEN = "Herald --cluster-open";

  /**
   * This node's identity and trusted CAs. If there are no CAs, a peer must have this node's key.
   */
  private record Keys(Identity own, Optional<X509TrustManager> authorities) {}

  private final String kind;
  private final Supplier<Keys> newest;
  private final LogLimit outgoing = new LogLimit(QUIET);
  private final LogLimit incoming = new LogLimit(QUIET);
  private volatile Rejections rejections; // null until the broker exists

  private ClusterKeys(String kind, Supplier<Keys> newest) {
    this.kind = kind;
    this.newest = newest;
  }

  /** Loads the configured keys; throws IllegalStateException if a file is unusable. */
  public static ClusterKeys of(ClusterSettings settings, CertificateWatch watch) {
    if (!settings.clusterTlsPath().isEmpty()) {
      try {
        return new ClusterKeys("", watch.add(files(Path.of(settings.clusterTlsPath()))));
      } catch (TlsFileException unusable) {
        throw new IllegalStateException("--cluster-tls-path: " + unusable.getMessage(), unusable);
      }
    }
    String word = settings.clusterSecret().strip(); // secret files often end in \n
    String kind = word.isEmpty() ? OPEN : SECRET;
    CompletableFuture<Keys> made = // derive the key while the node starts
        CompletableFuture.supplyAsync(
            () ->
                new Keys(
                    SharedSecret.identity(word, settings.clusterName(), kind), Optional.empty()));
    return new ClusterKeys(kind, made::join);
  }

  /**
   * The files in {@code --cluster-tls-path}: {@code ca.pem} with one or more CAs, so that a new CA
   * can be introduced alongside the old one; {@code cert.pem} with the node's certificate and any
   * intermediate ones; and {@code key.pem}.
   */
  private static CertificateFiles<Keys> files(Path directory) throws TlsFileException {
    Path authorities = directory.resolve("ca.pem");
    Path certificate = directory.resolve("cert.pem");
    Path key = directory.resolve("key.pem");
    return new CertificateFiles<>(
        "Cluster TLS",
        List.of(certificate, authorities),
        List.of(key),
        () -> {
          var trusted = (X509TrustManager) KeyMaterial.trustedCas(authorities)[0];
          return new Keys(KeyMaterial.identity(certificate, key), Optional.of(trusted));
        });
  }

  /** Presents this node's certificate, regardless of which CAs the peer requests. */
  public X509ExtendedKeyManager keyManager() {
    return new CurrentKeyManager();
  }

  public X509ExtendedTrustManager trustManager() {
    return new CurrentTrustManager();
  }

  public void countIn(Rejections ofNode) {
    rejections = ofNode;
  }

  void countRejection() {
    if (rejections != null) {
      rejections.count(Port.CLUSTER, Reason.TLS_HANDSHAKE);
    }
  }

  /** Counts a rejected connection and logs the reason. The log is rate-limited. */
  public void rejected(Throwable failure) {
    countRejection();
    String ending = incoming.suffix(System.nanoTime());
    if (ending != null) {
      String reason = reason(failure);
      String advice =
          kind.isEmpty()
              ? "Both nodes need a certificate that is signed by a CA in the other's ca.pem"
              : "All nodes of a cluster need the same --cluster-secret and --cluster-name";
      if (reason.contains("timed out")) {
        advice = "If the other side is a node, the network or one of the machines is overloaded";
      }
      LOG.warn("Rejected a connection to the cluster port: {}. {}{}", reason, advice, ending);
    }
  }

  private static String reason(Throwable failure) {
    Throwable root = Failures.root(failure);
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
    } catch (CertificateException rejected) {
      throw new CertificateException(difference(chain[0]) + reason(rejected));
    }
  }

  /**
   * Explains, for the log, why the peer's certificate was rejected. The peer could forge its
   * subject name, so that name affects only the wording.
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
          ? "it has a different --cluster-secret or --cluster-name than this node"
          : "it has a --cluster-secret, and this node has none";
    }
    return "it uses --cluster-tls-path, and this node does not";
  }

  private final class CurrentKeyManager extends X509ExtendedKeyManager {
    /**
     * Every identity used so far; its index is its alias. A handshake requests the key and the
     * certificate separately, and they must match even if the files are reloaded in between.
     */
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
      return null; // a handshake calls only the choose...Alias methods
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
      return null;
    }
  }

  /** Verifies peers against the current keys. It advertises no CAs, because they can change. */
  private final class CurrentTrustManager extends X509ExtendedTrustManager {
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

    /**
     * Verifies the server's certificate and logs a rejection, because neither Akka nor Raft logs
     * why an outgoing connection failed.
     */
    private void checkServer(X509Certificate[] chain, String type, SSLSession handshake)
        throws CertificateException {
      try {
        check(chain, type, false);
      } catch (CertificateException rejected) {
        String ending = outgoing.suffix(System.nanoTime());
        if (ending != null) {
          LOG.warn(
              "Cannot use the node at {}:{}, because {}; retrying{}",
              handshake.getPeerHost(),
              handshake.getPeerPort(),
              rejected.getMessage(),
              ending);
        }
        throw rejected;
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
