package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.auth.AuthServers;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.tls.ServerTls;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.config.BrokerSettings;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.CommandDecoder;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Shared by all connections of a node.
 *
 * @param version the nsqd version in the reply to IDENTIFY
 * @param requiresTls whether every command except IDENTIFY requires TLS
 * @param tls the node's certificate; empty if TLS is not available
 * @param authServers authorize clients; empty if authentication is disabled
 * @param administration makes the changes to topics and channels that Youzan's commands ask for;
 *     the stage fails with a {@link io.herald.broker.request.BrokerException}
 */
public record ConnectionContext(
    BrokerSettings settings,
    String version,
    TopicDirectory directory,
    ActorRef<TopicsProtocol.Command> topics,
    BrokerStats stats,
    Connections connections,
    boolean requiresTls,
    Optional<ServerTls> tls,
    Optional<AuthServers> authServers,
    Function<ClientCommand, CompletionStage<?>> administration) {
  private static final int LINE_BYTES_MAX = 16 << 10; // as in nsqd

  CommandDecoder.Limits limits() {
    return new CommandDecoder.Limits(
        LINE_BYTES_MAX,
        settings.maxMsgSize(),
        settings.maxBodySize(),
        settings.maxHeaderSize(),
        settings.maxRdyCount(),
        settings.maxDeferTimeout().toMillis());
  }

  /**
   * Records that a client's command was rejected, or its connection closed. The topic may be empty.
   */
  void rejected(ClientStats client, Reason reason, String topic, String why) {
    String agent = client.identity().userAgent();
    String sender = client.remoteAddress() + (agent.isEmpty() ? "" : " (" + agent + ")");
    stats.rejections().record(Port.TCP, reason, topic, sender, why);
  }
}
