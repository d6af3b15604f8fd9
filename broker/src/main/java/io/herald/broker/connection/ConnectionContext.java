package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.Caller;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.tls.ServerTls;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.config.BrokerSettings;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.CommandLimits;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Shared by all connections of a node.
 *
 * @param version the nsqd version in the reply to IDENTIFY
 * @param siteId identifies this node's store to {@code herald pipe}; empty until this node has
 *     joined its cluster
 * @param isStoreShared whether publishes may have to travel to other nodes
 * @param requiresTls whether every command except IDENTIFY requires TLS
 * @param tls the node's certificate; empty if TLS is not available
 */
public record ConnectionContext(
    BrokerSettings settings,
    String version,
    Supplier<String> siteId,
    boolean isStoreShared,
    TopicDirectory directory,
    ActorRef<TopicsProtocol.Command> topics,
    BrokerStats stats,
    Connections connections,
    boolean requiresTls,
    Optional<ServerTls> tls,
    Authenticator authenticator,
    Administration administration) {

  /**
   * Makes the topic and channel changes requested by commands of Youzan's NSQ fork, and checks the
   * subscriptions that a guest may not be allowed.
   */
  @FunctionalInterface
  public interface Administration {
    /**
     * Completes when the changes are durable. Any failure, including a missing permission, is a
     * {@link io.herald.broker.request.BrokerException}.
     */
    CompletionStage<?> execute(ClientCommand command, Caller caller, String remoteIp);

    /** Whether {@link #execute} would use the caller's admin role for a change. */
    default CompletionStage<Boolean> isAdminChange(ClientCommand command, Caller caller) {
      return CompletableFuture.completedStage(true);
    }

    /** Receives the denials that a connection makes itself, for the audit log. Must not block. */
    default void denied(Denial denial) {}
  }

  /**
   * A command that the client may not send. Values that are unknown or do not apply are empty.
   *
   * @param isAuthenticated false if the credentials were missing or invalid
   */
  public record Denial(
      String caller,
      boolean isAuthenticated,
      String command,
      String topic,
      String channel,
      String remoteIp) {}

  private static final int LINE_BYTES_MAX = 16 << 10; // as in nsqd

  CommandLimits limits() {
    return new CommandLimits(
        LINE_BYTES_MAX,
        settings.maxMsgSize(),
        settings.maxBodySize(),
        settings.maxHeaderSize(),
        settings.maxRdyCount(),
        settings.maxDeferTimeout().toMillis());
  }

  /** Records that a client's command was rejected or its connection closed; the topic may be "". */
  void rejected(ClientStats client, Reason reason, String topic, String why) {
    String agent = client.identity().userAgent();
    String sender = client.remoteAddress() + (agent.isEmpty() ? "" : " (" + agent + ")");
    stats.rejections().record(Port.TCP, reason, topic, sender, why);
  }
}
