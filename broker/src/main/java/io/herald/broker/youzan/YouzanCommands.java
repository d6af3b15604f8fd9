package io.herald.broker.youzan;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.broker.connection.ConnectionContext.Administration;
import io.herald.broker.redrive.DeadLetterGuard;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change.OpenChannels;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.seek.ChannelSeek;
import io.herald.broker.seek.SeekTarget;
import io.herald.config.OrderBy;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.CreateTopic;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the changes that SUB_ORDERED, SUB_ADVANCED with a start position, and INTERNAL_CREATE_TOPIC
 * ask for, with the same requests and roles as the HTTP API. The connection subscribes afterward.
 * Any subscription of a guest must also pass the {@link DeadLetterGuard}.
 */
public final class YouzanCommands implements Administration {
  private static final Logger LOG = LoggerFactory.getLogger(YouzanCommands.class);

  /** The start position at the end of a channel. */
  private static final String END = "special:-1";

  private static final String FOR_GUESTS =
      ". This port allows it to root and the node's user on 127.0.0.1, to anyone with --admin-open,"
          + " and with --auth to callers that have the role";

  private final Broker broker;

  public YouzanCommands(Broker broker) {
    this.broker = broker;
  }

  @Override
  public CompletionStage<?> execute(ClientCommand command, Caller caller, String remoteIp) {
    CompletionStage<Boolean> isDenied =
        command instanceof Sub sub && DeadLetterGuard.appliesTo(caller, sub.topic())
            ? DeadLetterGuard.denies(broker, sub.topic())
            : CompletableFuture.completedStage(false);
    return isDenied.thenCompose(
        denied -> {
          if (denied) {
            throw new BrokerException(Reason.FORBIDDEN, DeadLetterGuard.REASON + FOR_GUESTS);
          }
          return change(command, caller);
        });
  }

  private CompletionStage<?> change(ClientCommand command, Caller caller) {
    if (command instanceof CreateTopic create) {
      require(caller, Role.MANAGE, create.topic(), create.word());
      return createTopic(create, caller);
    }
    Sub sub = (Sub) command;
    if (sub.kind() == Sub.Kind.SUB_ORDERED) {
      return caller.may(Role.ADMIN, sub.topic().value(), "")
          ? order(sub)
          : requireOrdered(sub, caller).thenCompose(ordered -> order(sub));
    } else if (sub.start().isEmpty()) {
      return CompletableFuture.completedStage(Done.getInstance());
    }
    require(caller, roleFor(sub), sub.topic(), "a start position");
    return seek(sub);
  }

  /** Ordered consumers send SUB_ORDERED whenever they reconnect, which changes nothing. */
  @Override
  public CompletionStage<Boolean> isAdminChange(ClientCommand command, Caller caller) {
    if (!(command instanceof Sub sub)) {
      return CompletableFuture.completedStage(
          caller.may(Role.MANAGE, ((CreateTopic) command).topic().value(), ""));
    }
    boolean isAdmin = caller.may(roleFor(sub), sub.topic().value(), "");
    if (!isAdmin || sub.kind() != Sub.Kind.SUB_ORDERED) {
      return CompletableFuture.completedStage(isAdmin && !sub.start().isEmpty());
    }
    return sub.channel().isEphemeral()
        ? CompletableFuture.completedStage(false)
        : hasConfig(sub, shown -> isOrdered(shown, sub)).thenApply(isOrdered -> !isOrdered);
  }

  /** Starting at the end is {@code /channel/empty}; the rest is a seek or a setting. */
  private static Role roleFor(Sub sub) {
    return sub.start().equals(END) ? Role.MANAGE : Role.ADMIN;
  }

  private static void require(Caller caller, Role role, TopicName topic, String action) {
    if (!caller.may(role, topic.value(), "")) {
      throw new BrokerException(
          Reason.FORBIDDEN,
          action + " needs the admin role for " + topic + (caller.isGuest() ? FOR_GUESTS : ""));
    }
  }

  /** Only an admin may turn ordering on, because it slows down all of the channel's consumers. */
  private CompletionStage<Void> requireOrdered(Sub sub, Caller caller) {
    return hasConfig(sub, shown -> shown.hasOrderedTopic() || isOrdered(shown, sub))
        .thenAccept(
            isOrdered -> {
              if (!isOrdered) {
                require(
                    caller, Role.ADMIN, sub.topic(), "SUB_ORDERED on a channel without order-by");
              }
            });
  }

  private static boolean isOrdered(ConfigShown shown, Sub sub) {
    return shown.settings(sub.channel()).orderBy().isSet();
  }

  /** Whether the topic exists, and its configuration meets a condition. */
  private CompletionStage<Boolean> hasConfig(Sub sub, Predicate<ConfigShown> condition) {
    return broker.config(sub.topic()).thenApply(it -> it.filter(condition).isPresent());
  }

  private CompletionStage<?> createTopic(CreateTopic create, Caller caller) {
    int count = create.partition() + 1;
    return broker
        .createTopic(create.topic(), count, false)
        .thenCompose(done -> broker.ask(create.topic(), new AwaitPartition(create.partition())))
        .thenApply(exists -> Done.getInstance())
        .exceptionallyCompose(
            failure -> {
              if (BrokerException.hasReason(failure, Reason.PARTITION_NOT_FOUND)) {
                require(caller, Role.ADMIN, create.topic(), "adding partitions");
                return broker
                    .expandTopic(create.topic(), count, false)
                    .thenApply(added -> Done.getInstance());
              }
              return CompletableFuture.failedStage(failure);
            });
  }

  /** Creates the topic and channel if necessary. Fails if the requested partition is missing. */
  private CompletionStage<Done> open(Sub sub) {
    return openTopic(sub)
        .thenCompose(
            exists -> broker.change(sub.topic(), new CreateChannel(sub.channel(), List.of())));
  }

  /**
   * Checks the start position, and creates an ephemeral channel only in the partitions that the
   * consumer reads. A partition deletes such a channel when its last consumer leaves, so in the
   * other partitions the channel would never be deleted.
   */
  private CompletionStage<Done> openEphemeral(Sub sub, SeekTarget target) {
    return openTopic(sub)
        .thenCompose(exists -> new ChannelSeek(broker).check(sub.topic(), target, partition(sub)))
        .thenCompose(
            positions ->
                broker.change(
                    sub.topic(),
                    new OpenChannels(Set.of(sub.channel()), List.of(), partition(sub))));
  }

  private CompletionStage<?> openTopic(Sub sub) {
    return broker
        .createTopic(sub.topic(), 0, false)
        .thenCompose(done -> broker.ask(sub.topic(), new AwaitPartition(partition(sub))));
  }

  private static int partition(Sub sub) {
    return sub.partition() == ClientCommand.NO_PARTITION ? PartitionRequest.ALL : sub.partition();
  }

  private CompletionStage<?> order(Sub sub) {
    // Do not create an ephemeral channel here. It has no settings, and would never be deleted
    // from partitions in which it gets no consumer.
    CompletionStage<?> opened = sub.channel().isEphemeral() ? openTopic(sub) : open(sub);
    return opened.thenCompose(done -> broker.change(sub.topic(), new OrderChannel(sub.channel())));
  }

  /**
   * Moves the channel to the consumer's start position. As in Youzan's nsqd, the position is
   * ignored if the channel already has consumers.
   */
  private CompletionStage<?> seek(Sub sub) {
    SeekTarget target;
    try {
      target = SeekTarget.ofYouzan(sub.start());
    } catch (IllegalArgumentException wrong) {
      throw new BrokerException(Reason.INVALID, wrong.getMessage());
    }
    CompletionStage<Done> opened =
        sub.channel().isEphemeral() ? openEphemeral(sub, target) : open(sub);
    return opened
        .thenCompose(
            done -> broker.ask(sub.topic(), new CountConsumers(sub.channel(), partition(sub))))
        .thenCompose(
            counts -> {
              if (counts.as(Consumers.class).values().stream().anyMatch(each -> each.count() > 0)) {
                return CompletableFuture.completedStage(counts);
              }
              // Allow the seek to discard unfinished messages. The NSQ protocol cannot ask for
              // confirmation, so naming a start position counts as consent.
              return new ChannelSeek(broker)
                  .seek(sub.topic(), sub.channel(), target, partition(sub), DiscardPolicy.CONFIRMED)
                  .thenApply(effect -> logged(sub, effect.partitions()));
            });
  }

  private static PartitionResults logged(Sub sub, PartitionResults results) {
    long skipped = ChannelSeek.skipped(results);
    String text =
        "topic {} channel {}: moved to {} for a consumer's SUB_ADVANCED,"
            + " which discarded {} unfinished messages";
    if (skipped > 0 && !sub.channel().isEphemeral()) {
      LOG.warn(text, sub.topic(), sub.channel(), sub.start(), skipped);
    } else {
      LOG.info(text, sub.topic(), sub.channel(), sub.start(), skipped);
    }
    return results;
  }

  /**
   * Sets a channel's {@code order-by} to partition order, unless it is already set. This is needed
   * even on an ordered topic: without it, a failover can redeliver older messages, which Youzan's
   * Java client rejects.
   */
  public record OrderChannel(ChannelName channel) implements Reconfiguration {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      if (channel.isEphemeral() && !topic.spec().isOrdered()) {
        throw new BrokerException(
            Reason.INVALID, "an ephemeral channel is ordered only if its topic is ordered");
      }
      if (channel.isEphemeral() || topic.settings(channel).orderBy().isSet()) {
        return List.of();
      }
      return new ConfigChange(
              Optional.of(channel), Map.of("order-by", OrderBy.PARTITION.toString()))
          .events(topic);
    }
  }

  public record CountConsumers(ChannelName channel, int partition)
      implements ChannelRequest, Retryable {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      replyTo.answer(new Consumers(access.clients().size()));
    }
  }

  /** The number of consumers of a channel in one partition. */
  public record Consumers(int count) implements PartitionResult {}
}
