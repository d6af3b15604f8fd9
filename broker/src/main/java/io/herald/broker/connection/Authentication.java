package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AuthAnswered;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.Authenticator.Credentials;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.broker.connection.ConnectionContext.Denial;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.AuthSettings;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.name.TopicName;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import javax.security.auth.x500.X500Principal;

/**
 * The authentication state of one connection: who its client is, and for how long (NSQ protocol,
 * AUTH). A caller from the callers file is known immediately, and is looked up again after each
 * reload. For any other client, the connection executes no commands while an auth query is pending.
 * A command that arrives after the grant has expired waits until the grant is renewed.
 *
 * <pre>
 *   unknown ──a listed token or certificate──► listed ──removed from the file──► rejected
 *      └──any other AUTH──► asking ──grant──► granted ──a command after the ttl──► asking …
 *                              └──no grant──► rejected, and the connection is closed
 * </pre>
 */
final class Authentication {
  /** Size of the cache of authorized topics, which avoids regex matching on every publish. */
  private static final int TOPICS_MAX = 64;

  private final Authenticator authenticator;
  private final Consumer<Denial> audit;
  private final ActorRef<ConnectionMessage> self;
  private final OutboundQueue outbound;
  private final ClientStats stats;
  private final String remoteIp;
  private final Set<TopicName> topics = new HashSet<>();

  private byte[] secret = {}; // empty before AUTH
  private Optional<X500Principal> subject = Optional.empty();
  private Caller caller; // null until the client is known
  private boolean isListed; // true if the callers file lists the client; no TTL applies
  private long expiresNanos;

  /** The client's SUB command once it has been authorized, or null. */
  private Sub sub;

  /** The pending query, or null. */
  private CompletableFuture<AuthGrant> pendingQuery;

  /** The command waiting for a new grant, or null if AUTH itself is waiting. */
  private ClientCommand waitingCommand;

  Authentication(
      Authenticator authenticator,
      Consumer<Denial> audit,
      ActorRef<ConnectionMessage> self,
      OutboundQueue outbound,
      ClientStats stats,
      String remoteIp) {
    this.authenticator = authenticator;
    this.audit = audit;
    this.self = self;
    this.outbound = outbound;
    outbound.restrict();
    this.stats = stats;
    this.remoteIp = remoteIp;
  }

  boolean isWaiting() {
    return pendingQuery != null;
  }

  /** The authenticated client; null until it is known. */
  Caller caller() {
    return caller;
  }

  boolean isAuthenticated() {
    return caller != null && !caller.permissions().isEmpty();
  }

  /** Looks up the client's certificate after the TLS handshake, because it may now stay idle. */
  void secured(Optional<X500Principal> certified) {
    subject = certified;
    findListed();
  }

  /** Handles AUTH. Its reply is queued now, or when the auth servers have responded. */
  void accept(Auth auth) throws ProtocolException {
    if (secret.length > 0) {
      throw new ProtocolException(ErrorCode.E_INVALID, "AUTH already set");
    }
    secret = Arrays.copyOfRange(auth.array(), auth.from(), auth.from() + auth.length());
    if (findListed()) {
      reply("");
    } else {
      ask();
    }
  }

  private Credentials credentials() {
    return new Credentials(remoteIp, stats.transport().tls(), secret, subject);
  }

  /** Looks up the client in the callers file, and returns whether it is there. */
  private boolean findListed() {
    Optional<Caller> listed = authenticator.listed(credentials());
    if (listed.isPresent()) {
      isListed = true;
      identify(listed.get(), "");
    }
    return listed.isPresent();
  }

  private void identify(Caller known, String identityUrl) {
    caller = known;
    topics.clear();
    stats.auth(new ClientAuth(!known.permissions().isEmpty(), known.name(), identityUrl));
  }

  /**
   * Applies a reloaded callers file. Publishes are checked as they arrive, but deliveries are not,
   * so a consumer that has lost a permission is disconnected and must subscribe again.
   *
   * @throws ProtocolException if the connection must be closed
   */
  void reauthorize() throws ProtocolException {
    if (caller == null) {
      return;
    }
    boolean couldDeadLetter = sub != null && allowsDeadLetters(sub);
    if (!findListed()) {
      if (!isListed) {
        return; // authorized by an auth server, so the file does not apply
      }
      audit(false, "AUTH", "", "");
      throw new ProtocolException(ErrorCode.E_AUTH_FAILED, "AUTH failed: access has been revoked");
    }
    if (sub != null) {
      requireConsume(sub);
    }
    if (couldDeadLetter && !allowsDeadLetters(sub)) {
      audit(true, sub.kind().name(), sub.topic().value(), sub.channel().value());
      throw new ProtocolException(
          ErrorCode.E_UNAUTHORIZED, "AUTH no longer allows dead letters; subscribe again");
    }
  }

  /** Whether the command may be executed now; if not, it waits for the grant to be renewed. */
  boolean admits(ClientCommand.Publish publish) throws ProtocolException {
    requireAuth(publish.word(), publish.topic(), "");
    if (isExpired()) {
      awaitGrant(publish.copied());
      return false;
    }
    requirePublish(publish.word(), publish.topic());
    return true;
  }

  /** Whether the rest of a publish may be received now; if not, the grant is being renewed. */
  boolean admits(Unfinished publish) throws ProtocolException {
    requireAuth(publish.command(), publish.topic(), "");
    if (isExpired() && !allowsPublish(publish.topic())) {
      awaitGrant(new ClientCommand.Nop()); // a placeholder; the publish stays in the decoder
      return false;
    }
    requirePublish(publish.command(), publish.topic());
    return true;
  }

  /** Whether the command may be executed now; if not, it waits for the grant to be renewed. */
  boolean admits(Sub wanted) throws ProtocolException {
    requireAuth("SUB", wanted.topic(), wanted.channel().value());
    if (isExpired()) {
      awaitGrant(wanted);
      return false;
    }
    requireConsume(wanted);
    sub = wanted;
    return true;
  }

  private void requireConsume(Sub wanted) throws ProtocolException {
    String topic = wanted.topic().value();
    String channel = wanted.channel().value();
    if (!caller.may(Role.CONSUME, topic, channel)) {
      throw unauthorized(wanted.word(), topic, channel);
    }
  }

  /** Whether an admitted subscriber may also publish to its channel's default dead-letter topic. */
  boolean allowsDeadLetters(Sub admitted) {
    return caller.mayDeadLetter(admitted.topic(), admitted.channel());
  }

  /** Rejects a command unless the client has sent AUTH, or its certificate identifies it. */
  void requireAuth(String command, TopicName topic, String channel) throws ProtocolException {
    if (caller == null && !findListed()) {
      audit(false, command, topic.value(), channel);
      throw authenticator.needsSecret()
          ? new ProtocolException(ErrorCode.E_AUTH_FIRST, "AUTH required before " + command)
          : notListed();
    }
  }

  private ProtocolException notListed() {
    String problem =
        authenticator.auth() == AuthSettings.Auth.CERTIFICATE
            ? "the subject of the client certificate is not in --auth-file"
            : "the token is invalid or has been revoked";
    return new ProtocolException(ErrorCode.E_AUTH_FAILED, "AUTH failed: " + problem);
  }

  private void requirePublish(String command, TopicName topic) throws ProtocolException {
    if (!allowsPublish(topic)) {
      throw unauthorized(command, topic.value(), "");
    }
  }

  private boolean allowsPublish(TopicName topic) {
    if (topics.contains(topic)) {
      return true;
    }
    boolean isAllowed = caller.may(Role.PUBLISH, topic.value(), "");
    if (isAllowed) {
      remember(topic);
    }
    return isAllowed;
  }

  private boolean isExpired() {
    return !isListed && NodeClock.monotonicNanos() - expiresNanos > 0;
  }

  private void remember(TopicName topic) {
    if (topics.size() == TOPICS_MAX) {
      topics.clear();
    }
    topics.add(topic);
  }

  private void awaitGrant(ClientCommand command) throws ProtocolException {
    waitingCommand = command;
    ask();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // sending to an actor cannot fail
  private void ask() throws ProtocolException {
    CompletableFuture<AuthGrant> asked = authenticator.query(credentials()).orElse(null);
    if (asked == null) {
      audit(false, "AUTH", "", "");
      throw notListed();
    }
    pendingQuery = asked;
    asked.whenComplete(
        (answer, failure) -> {
          if (!asked.isCancelled()) {
            self.tell(new AuthAnswered(Optional.ofNullable(answer), AuthFailure.isDenial(failure)));
          }
        });
  }

  /**
   * Handles the result of the auth query, without disclosing the reason for a failure.
   *
   * @return the command that was waiting for the grant; null for AUTH, whose reply is now queued
   */
  ClientCommand answered(AuthAnswered result) throws ProtocolException {
    pendingQuery = null;
    if (result.isDenied()) {
      audit(false, "AUTH", "", "");
    }
    AuthGrant answer =
        result
            .grant()
            .orElseThrow(() -> new ProtocolException(ErrorCode.E_AUTH_FAILED, "AUTH failed"));
    if (!findListed()) { // a reload of the callers file may have added this client
      identify(answer.caller(), answer.identityUrl());
    }
    expiresNanos = NodeClock.monotonicNanos() + answer.ttl().toNanos();
    if (waitingCommand != null) {
      ClientCommand command = waitingCommand;
      waitingCommand = null;
      return command;
    }
    if (caller.permissions().isEmpty()) {
      audit(false, "AUTH", "", "");
      throw new ProtocolException(ErrorCode.E_UNAUTHORIZED, "AUTH no authorizations found");
    }
    reply(answer.identityUrl());
    return null;
  }

  private void reply(String identityUrl) {
    ObjectNode reply =
        JsonNodeFactory.instance
            .objectNode()
            .put("identity", caller.name())
            .put("identity_url", identityUrl)
            .put("permission_count", caller.permissions().size());
    outbound.reply(FrameEncoder.response(reply.toString()));
  }

  void ended() {
    if (pendingQuery != null) {
      pendingQuery.cancel(false);
    }
  }

  /** Audits a denied dead letter, about which the channel decides. */
  void settleFailed(SettleFailed failed) {
    if (failed.failures().stream().anyMatch(Failure::deniesAccess)) {
      audit(true, "REQ", sub.topic().value(), sub.channel().value());
    }
  }

  private void audit(boolean isAuthenticated, String command, String topic, String channel) {
    String name = caller == null ? subject.map(X500Principal::getName).orElse("") : caller.name();
    audit.accept(new Denial(name, isAuthenticated, command, topic, channel, remoteIp));
  }

  private ProtocolException unauthorized(String command, String topic, String channel) {
    audit(true, command, topic, channel);
    return new ProtocolException(
        ErrorCode.E_UNAUTHORIZED,
        "AUTH failed for " + command + " on \"" + topic + "\" \"" + channel + "\"");
  }
}
