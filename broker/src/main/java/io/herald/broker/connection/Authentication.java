package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AuthAnswered;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.auth.AuthServers;
import io.herald.broker.auth.AuthServers.AuthQuery;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.command.CommandDecoder.Unfinished;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.name.TopicName;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The authentication state of one connection: what its client may do, and for how long (NSQ
 * protocol, AUTH). The connection executes no commands while an auth query is pending. A command
 * that arrives after the grant has expired is held until the grant is renewed.
 *
 * <pre>
 *   unknown ──AUTH──► asking ──grant──► granted ──a command after the ttl──► asking …
 *                        └──no grant──► rejected, and the connection is closed
 * </pre>
 */
final class Authentication {
  /** Size of the cache of authorized topics, which avoids regex matching on every publish. */
  private static final int TOPICS_MAX = 64;

  private final AuthServers servers;
  private final ActorRef<ConnectionMessage> self;
  private final OutboundQueue outbound;
  private final ClientStats stats;
  private final String remoteIp;
  private final Supplier<String> commonName;
  private final Set<TopicName> topics = new HashSet<>();

  private byte[] secret;
  private AuthGrant grant;
  private long expiresNanos;

  /** The pending query, or null. */
  private CompletableFuture<AuthGrant> pendingQuery;

  /** The command waiting for a new grant, or null if AUTH itself is waiting. */
  private ClientCommand held;

  /**
   * Creates the state for a new connection. {@code commonName} supplies the common name of the
   * client's TLS certificate for each query.
   */
  Authentication(
      AuthServers servers,
      ActorRef<ConnectionMessage> self,
      OutboundQueue outbound,
      ClientStats stats,
      String remoteIp,
      Supplier<String> commonName) {
    this.servers = servers;
    this.self = self;
    this.outbound = outbound;
    outbound.restrict();
    this.stats = stats;
    this.remoteIp = remoteIp;
    this.commonName = commonName;
  }

  /** Whether an auth query is pending. */
  boolean isWaiting() {
    return pendingQuery != null;
  }

  /** Handles AUTH by querying the auth servers with the secret from its body. */
  void accept(Auth auth) throws ProtocolException {
    if (grant != null) {
      throw new ProtocolException(ErrorCode.E_INVALID, "AUTH already set");
    }
    secret = Arrays.copyOfRange(auth.array(), auth.from(), auth.from() + auth.length());
    ask();
  }

  /** Whether the command may be executed now; if not, it is held. */
  boolean admits(ClientCommand.Publish publish) throws ProtocolException {
    requireAuth(publish.word());
    if (isExpired()) {
      hold(publish.copied());
      return false;
    }
    requirePublish(publish.word(), publish.topic());
    return true;
  }

  /** Whether the rest of a publish may be received now; if not, the grant is being renewed. */
  boolean admits(Unfinished publish) throws ProtocolException {
    requireAuth(publish.command());
    if (isExpired() && !allowsPublish(publish.topic())) {
      hold(new ClientCommand.Nop()); // the publish itself stays in the decoder
      return false;
    }
    requirePublish(publish.command(), publish.topic());
    return true;
  }

  /** Whether the command may be executed now; if not, it is held. */
  boolean admits(Sub sub) throws ProtocolException {
    requireAuth("SUB");
    if (isExpired()) {
      hold(sub);
      return false;
    }
    if (!grant.allowsSubscribe(sub.topic().value(), sub.channel().value())) {
      throw unauthorized(sub.word(), sub.topic().value(), sub.channel().value());
    }
    return true;
  }

  /** Whether an admitted subscriber may also publish to its channel's default dead-letter topic. */
  boolean allowsDeadLetters(Sub sub) {
    return grant.allowsPublish(DeadLetterTopic.of(sub.topic(), sub.channel(), "").value());
  }

  /** Rejects a command if the client has not authenticated yet. */
  private void requireAuth(String command) throws ProtocolException {
    if (grant == null) {
      throw new ProtocolException(ErrorCode.E_AUTH_FIRST, "AUTH required before " + command);
    }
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
    boolean isAllowed = grant.allowsPublish(topic.value());
    if (isAllowed) {
      remember(topic);
    }
    return isAllowed;
  }

  private boolean isExpired() {
    return NodeClock.monotonicNanos() - expiresNanos > 0;
  }

  private void remember(TopicName topic) {
    if (topics.size() == TOPICS_MAX) {
      topics.clear();
    }
    topics.add(topic);
  }

  private void hold(ClientCommand command) {
    held = command;
    ask();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // sending to an actor cannot fail
  private void ask() {
    boolean tls = stats.transport().tls();
    CompletableFuture<AuthGrant> asked =
        servers.query(new AuthQuery(remoteIp, tls, commonName.get(), secret));
    pendingQuery = asked;
    asked.whenComplete(
        (answer, failure) -> {
          if (!asked.isCancelled()) {
            self.tell(new AuthAnswered(Optional.ofNullable(answer)));
          }
        });
  }

  /**
   * Handles the result of the auth query. The reason for a failure is not disclosed to the client.
   *
   * @return the held command, or null if the query was for AUTH itself, whose reply is now queued
   */
  ClientCommand answered(Optional<AuthGrant> given) throws ProtocolException {
    pendingQuery = null;
    AuthGrant answer =
        given.orElseThrow(() -> new ProtocolException(ErrorCode.E_AUTH_FAILED, "AUTH failed"));
    grant = answer;
    expiresNanos = NodeClock.monotonicNanos() + answer.ttl().toNanos();
    topics.clear();
    boolean isAuthed = answer.permissionCount() > 0;
    stats.auth(new ClientAuth(isAuthed, answer.identity(), answer.identityUrl()));
    if (held != null) {
      ClientCommand command = held;
      held = null;
      return command;
    }
    if (!isAuthed) {
      throw new ProtocolException(ErrorCode.E_UNAUTHORIZED, "AUTH no authorizations found");
    }
    ObjectNode reply =
        JsonNodeFactory.instance
            .objectNode()
            .put("identity", answer.identity())
            .put("identity_url", answer.identityUrl())
            .put("permission_count", answer.permissionCount());
    outbound.reply(FrameEncoder.response(reply.toString()));
    return null;
  }

  /** Cancels the pending query when the connection closes. */
  void ended() {
    if (pendingQuery != null) {
      pendingQuery.cancel(false);
    }
  }

  private static ProtocolException unauthorized(String command, String topic, String channel) {
    return new ProtocolException(
        ErrorCode.E_UNAUTHORIZED,
        "AUTH failed for " + command + " on \"" + topic + "\" \"" + channel + "\"");
  }
}
