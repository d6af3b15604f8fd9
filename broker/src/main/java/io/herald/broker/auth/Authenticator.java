package io.herald.broker.auth;

import io.herald.broker.auth.AuthServers.AuthQuery;
import io.herald.broker.tls.CertificateSubject;
import io.herald.broker.tls.ClientTls;
import io.herald.common.text.Tokens;
import io.herald.config.AuthSettings.Auth;
import io.herald.config.Settings;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import javax.security.auth.x500.X500Principal;

/**
 * Identifies the clients of all ports. The callers file is checked first. A client that it does not
 * list is passed to the auth servers, if there are any, unless it has presented a Herald token.
 * Without a callers file, {@link DefaultAccess} decides the rest. Thread-safe.
 */
public final class Authenticator implements AutoCloseable {
  /**
   * What a client has presented.
   *
   * @param secret the body of AUTH or the bearer token; empty if it has sent none
   * @param subject the subject of its certificate; empty if it has presented none
   */
  public record Credentials(
      String remoteIp, boolean isEncrypted, byte[] secret, Optional<X500Principal> subject) {
    String token() {
      return new String(secret, StandardCharsets.UTF_8).strip();
    }
  }

  private final Optional<CallerFile> file;
  private final Optional<AuthServers> servers;
  private final DefaultAccess defaults;
  private final Set<Runnable> reloadListeners = ConcurrentHashMap.newKeySet();

  public Authenticator(Optional<CallerFile> file, Optional<AuthServers> servers) {
    this(file, servers, DefaultAccess.OPEN);
  }

  private Authenticator(
      Optional<CallerFile> file, Optional<AuthServers> servers, DefaultAccess defaults) {
    this.defaults = defaults;
    this.file = file;
    this.servers = servers;
  }

  /** The authenticator of a standalone nsqlookupd or nsqadmin, which accepts no credentials. */
  public static Authenticator standalone(Settings settings) {
    return new Authenticator(
        Optional.empty(), Optional.empty(), DefaultAccess.withoutToken(settings));
  }

  /** Reads the callers file, if any; {@code tls} is for auth servers that use HTTPS. */
  public static Authenticator of(Settings settings, Supplier<ClientTls> tls)
      throws CallerFileException {
    Auth auth = settings.auth().auth();
    return new Authenticator(
        auth == Auth.NONE
            ? Optional.empty()
            : Optional.of(CallerFile.read(Path.of(settings.auth().authFile()), auth)),
        settings.auth().hasServers()
            ? Optional.of(new AuthServers(settings.auth(), tls))
            : Optional.empty(),
        auth == Auth.NONE ? DefaultAccess.ofNode(settings) : DefaultAccess.withoutToken(settings));
  }

  /** The rules that apply if there is no callers file. */
  public DefaultAccess defaults() {
    return defaults;
  }

  /** Reads the callers file or the admin token again. Blocks. */
  public void reload() {
    defaults.reload();
    if (file.isPresent() && file.get().reloadIfChanged()) {
      reloadListeners.forEach(Runnable::run);
    }
  }

  /** Adds a listener that runs after the callers file was reloaded, to end any revoked access. */
  public void addReloadListener(Runnable listener) {
    reloadListeners.add(listener);
  }

  public void removeReloadListener(Runnable listener) {
    reloadListeners.remove(listener);
  }

  /** A checksum of {@code --auth} and the callers in effect, for comparing nodes; never 0. */
  public long checksum() {
    return (file.map(CallerFile::checksum).orElse(0L) + auth().name().hashCode()) << 1 | 1;
  }

  public boolean hasUnusableFile() {
    return file.filter(CallerFile::isUnusable).isPresent();
  }

  /** The value of {@code --auth}. */
  public Auth auth() {
    return file.map(CallerFile::auth).orElse(Auth.NONE);
  }

  public boolean hasServers() {
    return servers.isPresent();
  }

  /** Whether TCP clients must authenticate. */
  public boolean protectsTcp() {
    return file.isPresent() || servers.isPresent();
  }

  /** Whether NSQ clients must send AUTH, instead of being identified by their certificate alone. */
  public boolean needsSecret() {
    return auth() == Auth.TOKEN || servers.isPresent();
  }

  /** The caller that the file currently lists for these credentials. */
  public Optional<Caller> listed(Credentials credentials) {
    return switch (auth()) {
      case NONE -> Optional.empty();
      case TOKEN ->
          credentials.token().isEmpty()
              ? Optional.empty()
              : file.orElseThrow().callers().ofToken(credentials.token());
      case CERTIFICATE -> credentials.subject.flatMap(file.orElseThrow().callers()::ofSubject);
    };
  }

  /**
   * Asks the auth servers about a client that is not {@link #listed}; see {@link
   * AuthServers#query}. Returns empty if there are no auth servers, or if the secret contains a
   * Herald token: an unlisted token must stay revoked and must not be sent to another system.
   */
  public Optional<CompletableFuture<AuthGrant>> query(Credentials credentials) {
    // A token may have been wrapped across lines, or read from a file in UTF-16.
    String secret = credentials.token().replaceAll("[\\s\\x00]", "");
    if (Tokens.isIn(secret) || (file.isPresent() && BearerToken.resembles(secret))) {
      return Optional.empty();
    }
    String commonName = credentials.subject.flatMap(CertificateSubject::commonName).orElse("");
    var query =
        new AuthQuery(
            credentials.remoteIp, credentials.isEncrypted, commonName, credentials.secret);
    return servers.map(all -> all.query(query));
  }

  @Override
  public void close() {
    servers.ifPresent(AuthServers::close);
  }
}
