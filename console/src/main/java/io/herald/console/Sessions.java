package io.herald.console;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.auth.BearerToken;
import io.herald.config.ConsoleSettings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * The console's login sessions. A browser stores only a random session ID, in a cookie that scripts
 * cannot read. The token is stored here until the user logs out, the session times out, or the user
 * opens too many other sessions. Restarting the node ends all sessions. Thread-safe.
 */
final class Sessions {
  /** The maximum number of sessions per token; a new login evicts the least recently used one. */
  static final int LOGINS_MAX = 100;

  /**
   * The sessions, keyed by the hash of the session ID so that lookup timing reveals nothing about
   * the ID.
   */
  private final Map<String, Session> byHash = new LinkedHashMap<>();

  private final LongSupplier nanoTime;
  private final long idleNanosMax;
  private final long nanosMax;
  private final String cookie;
  private final String attributes;

  private record Session(String token, long begunNanos, long usedNanos) {}

  Sessions(ConsoleSettings settings, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.idleNanosMax = settings.consoleIdleTimeout().toNanos();
    this.nanosMax = settings.consoleLoginTimeout().toNanos();
    // browsers send a host's cookies to all its ports, where other nodes may have consoles
    this.cookie =
        "herald_session_" + settings.consoleAddress().map(address -> address.port()).orElse(0);
    this.attributes = "; Path=" + settings.root() + "; HttpOnly; SameSite=Strict";
  }

  /**
   * Starts a session for a valid token. Returns the header that sets its cookie.
   *
   * @param isEncrypted whether the login used HTTPS, to which the cookie is then limited
   */
  synchronized HttpHeader begin(String token, boolean isEncrypted) {
    byHash.values().removeIf(this::hasExpired);
    List<String> others =
        byHash.entrySet().stream()
            .filter(each -> each.getValue().token().equals(token))
            .map(Map.Entry::getKey)
            .toList();
    if (others.size() >= LOGINS_MAX) {
      byHash.remove(others.get(0));
    }
    String name = BearerToken.random();
    long now = nanoTime.getAsLong();
    byHash.put(BearerToken.hashText(name), new Session(token, now, now));
    return RawHeader.create(
        "Set-Cookie", cookie + "=" + name + attributes + (isEncrypted ? "; Secure" : ""));
  }

  /** The token that the request's sender logged in with. */
  synchronized Optional<String> token(HttpRequest request) {
    return hash(request)
        .flatMap(
            hash -> {
              Session session = byHash.remove(hash);
              if (session == null || hasExpired(session)) {
                return Optional.empty();
              }
              long now = nanoTime.getAsLong(); // the session also becomes the most recently used
              byHash.put(hash, new Session(session.token(), session.begunNanos(), now));
              return Optional.of(session.token());
            });
  }

  /** Ends the session of a request. Returns the header that deletes its cookie. */
  synchronized HttpHeader end(HttpRequest request) {
    hash(request).ifPresent(byHash::remove);
    return RawHeader.create("Set-Cookie", cookie + "=" + attributes + "; Max-Age=0");
  }

  private boolean hasExpired(Session session) {
    long now = nanoTime.getAsLong();
    return now - session.usedNanos() >= idleNanosMax || now - session.begunNanos() >= nanosMax;
  }

  private Optional<String> hash(HttpRequest request) {
    String cookies = request.getHeader("cookie").map(HttpHeader::value).orElse("");
    return Stream.of(cookies.split(";", -1))
        .map(String::strip)
        .filter(each -> each.startsWith(cookie + "="))
        .map(each -> BearerToken.hashText(each.substring(cookie.length() + 1)))
        .findFirst();
  }
}
