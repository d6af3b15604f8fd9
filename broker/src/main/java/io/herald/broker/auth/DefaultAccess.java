package io.herald.broker.auth;

import io.herald.broker.auth.Authenticator.Credentials;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.TlsSettings.Required;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Who may do what on a server without {@code --auth}. It reveals no more than nsqd would with the
 * same flags. Thread-safe.
 *
 * <pre>
 *   a trusted local user, an admin token, or --admin-open ─────────► everything
 *   anyone else, if the TCP port would let it consume ─────────────► a guest that may consume
 *   anyone else ───────────────────────────────────────────────────► a guest
 * </pre>
 */
public final class DefaultAccess {
  /** Lets every client do everything. */
  static final DefaultAccess OPEN = new DefaultAccess(true, Optional.empty(), Optional.empty());

  private final boolean isOpen;
  private final Optional<AdminToken> token;
  private final Optional<TcpPort> tcp;
  private volatile Supplier<Stream<String>> memberTokenHashes = Stream::empty;

  /** Replaces the admin token on a node with {@code --auth}, whose peers may not have it yet. */
  private final String voucher = BearerToken.random();

  private final Optional<String> challenge;

  /**
   * What the TCP port asks of a consumer.
   *
   * @param listensOn whether other machines reach the port through this address of the node
   */
  private record TcpPort(Predicate<InetAddress> listensOn, boolean needsTls, boolean needsAuth) {
    static TcpPort of(Settings settings) {
      Endpoint address = settings.broker().tcpAddress();
      InetAddress bound = address.isExternal() ? address.socketAddress().getAddress() : null;
      return new TcpPort(
          reached -> bound != null && (bound.isAnyLocalAddress() || bound.equals(reached)),
          settings.tls().tlsRequired() != Required.FALSE,
          settings.auth().hasServers());
    }

    /** The TLS handshake of every port has already applied the policy for client certificates. */
    boolean isReachedBy(Credentials client, InetAddress reached) {
      return listensOn.test(reached) && (client.isEncrypted() || !needsTls);
    }
  }

  private DefaultAccess(boolean isOpen, Optional<AdminToken> token, Optional<TcpPort> tcp) {
    this.isOpen = isOpen;
    this.token = token;
    this.tcp = tcp;
    this.challenge = token.map(it -> UUID.randomUUID() + " " + it.file().toUri());
  }

  static DefaultAccess ofNode(Settings settings) throws CallerFileException {
    AdminToken token = new AdminToken(settings.node().adminTokenFile());
    Path file = settings.auth().namedAdminTokenFile().orElse(token.file());
    if (!file.toAbsolutePath().normalize().equals(token.file())) { // that waits for its directory
      token = AdminToken.read(file);
    }
    return new DefaultAccess(
        settings.auth().adminOpen(), Optional.of(token), Optional.of(TcpPort.of(settings)));
  }

  /** For a node with {@code --auth}, and for nsqlookupd and nsqadmin, which store nothing. */
  static DefaultAccess withoutToken(Settings settings) {
    return new DefaultAccess(settings.auth().adminOpen(), Optional.empty(), Optional.empty());
  }

  /** Also accepts the admin tokens of the cluster's members, given their {@link #tokenHash}es. */
  public void trust(Supplier<Stream<String>> tokenHashes) {
    memberTokenHashes = tokenHashes;
  }

  /** The token with which this node vouches for the requests that it forwards. */
  public String token() {
    return token.map(AdminToken::value).orElse(voucher);
  }

  public String tokenHash() {
    return BearerToken.hashText(token());
  }

  /** Where an operator finds the token. */
  public Optional<Path> tokenFile() {
    return token.map(AdminToken::file);
  }

  /** Reads the token again. Blocks. */
  public void reload() {
    token.ifPresent(AdminToken::reload);
  }

  /** Comparing hashes is safe from timing attacks, because a client cannot choose one. */
  public boolean isAdminToken(String presented) {
    return !presented.isEmpty()
        && token.isPresent()
        && Stream.concat(Stream.of(tokenHash()), memberTokenHashes.get())
            .anyMatch(BearerToken.hashText(presented)::equals);
  }

  /** The {@link TokenProof#HEADER} for a guest that was rejected; empty without a token. */
  public Optional<String> challenge() {
    return challenge;
  }

  /** Whether a bearer token answers the {@link #challenge}, at this address of the node. */
  public boolean isProof(String presented, InetSocketAddress reached) {
    return !presented.isEmpty()
        && challenge
            .map(it -> BearerToken.hashText(TokenProof.of(token(), it, reached)))
            .filter(BearerToken.hashText(presented)::equals)
            .isPresent();
  }

  /** Whether every client is an administrator. */
  public boolean isOpen() {
    return isOpen;
  }

  /** The caller on the TCP port, if that port needs no AUTH. */
  public Caller overTcp(boolean isTrustedPeer) {
    return isOpen || isTrustedPeer ? Caller.ANONYMOUS : Caller.CONSUMING_GUEST;
  }

  /**
   * The caller on an HTTP port.
   *
   * @param isTrustedPeer whether the client is local, and {@link SocketOwners} trusts its user
   * @param isRelayed whether a proxy has passed the request on, so that its address proves nothing
   * @param reached the node's address to which the client has connected; null if unknown
   * @param granted what the auth servers have granted for the client's secret
   */
  public Caller overHttp(
      Credentials client,
      boolean isTrustedPeer,
      boolean isRelayed,
      InetAddress reached,
      Optional<Caller> granted) {
    if (isOpen || (isTrustedPeer && !isRelayed) || isAdminToken(client.token())) {
      return Caller.ANONYMOUS;
    } else if (tcp.filter(port -> port.isReachedBy(client, reached)).isEmpty()) {
      return Caller.GUEST;
    }
    return tcp.get().needsAuth()
        ? granted.map(Caller.GUEST::with).orElse(Caller.GUEST)
        : Caller.CONSUMING_GUEST;
  }

  /** Tells a guest how to get the access that it lacks. */
  public String advice(Role lacking) {
    String where =
        tokenFile()
            .map(
                file ->
                    (" needs the admin token, which is in the file %s on the node (or in its"
                            + " container). Pass a copy with --token-file, or its content as a client's"
                            + " auth_secret or in the header Authorization: Bearer TOKEN")
                        .formatted(file))
            .orElse(" is rejected. Use a Herald node's own port or console, with its admin token");
    String why =
        lacking == Role.CONSUME
            ? "consuming needs what the TCP port needs (its address, TLS or an auth server's"
                + " secret as the bearer token); otherwise, this request"
            : "unless root or the server's user sends it directly from 127.0.0.1, this request";
    return why + where + ". To let anyone in, start the server with --admin-open";
  }
}
