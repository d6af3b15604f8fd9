package io.herald.broker.publish;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.limit.PublishLimitException;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.limit.Verdict;
import io.herald.broker.limit.Waiting;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.cluster.node.NodeActors;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Publishes for callers without an NSQ connection, such as HTTP requests. Like a connection, it
 * sends appends directly to the partition. One actor receives the replies for all callers, because
 * an actor per publish would cost more than the publish itself.
 *
 * <pre>
 *   any thread ── Append ──► TopicPartition ── AppendReply ──► answers ──► future
 * </pre>
 *
 * <p>If no open partition accepts a publish immediately, the publish becomes a {@link
 * WaitingPublish}.
 */
public final class Publisher {

  /** Sends a {@link TopicsProtocol.Publish} to the node's topics, with a timeout. */
  @FunctionalInterface
  public interface Detour {
    CompletionStage<Published> ask(
        Function<ActorRef<StatusReply<Published>>, TopicsProtocol.Command> command);
  }

  private final TopicDirectory directory;
  private final PublishTraffic traffic;
  private final Detour detour;
  private final ActorRef<AppendReply> answers;
  private final AtomicLong lastToken = new AtomicLong();

  /** Pending appends by token. {@link UndeliveredResponder} replies if an append is lost. */
  private final Map<Long, Unanswered> unanswered = new ConcurrentHashMap<>();

  private record Unanswered(
      CompletableFuture<Published> outcome, Supplier<CompletionStage<Published>> detour) {}

  private Publisher(
      ActorSystem<?> system,
      TopicDirectory directory,
      PublishTraffic traffic,
      Detour detour,
      String name,
      String dispatcher) {
    this.directory = directory;
    this.traffic = traffic;
    this.detour = detour;
    this.answers =
        NodeActors.monitored(
            system,
            system.systemActorOf( // the built-in Akka supervision adds no cost per publish
                Behaviors.supervise(receiving()).onFailure(SupervisorStrategy.resume()),
                name,
                DispatcherSelector.fromConfig(dispatcher)));
  }

  /** Creates a publisher that completes its futures off the event loops, for slow callbacks. */
  public static Publisher start(
      ActorSystem<?> system, TopicDirectory directory, PublishTraffic traffic, Detour detour) {
    String streams = system.settings().config().getString("akka.stream.materializer.dispatcher");
    return new Publisher(system, directory, traffic, detour, "herald-publish-answers", streams);
  }

  /** Creates a publisher that completes its futures on an event loop, for very fast callbacks. */
  public static Publisher onLoop(
      ActorSystem<?> system, TopicDirectory directory, PublishTraffic traffic, Detour detour) {
    return new Publisher(
        system,
        directory,
        traffic,
        detour,
        "herald-publish-answers-on-loop",
        EventLoops.dispatcher(0));
  }

  /**
   * Applies the rate limit and publishes messages. Redriven messages have no publisher, and are
   * exempt from the limit.
   *
   * @param partition takes precedence over the key; see {@link TopicsProtocol.Publish}
   * @param waiting what to do if the rate limit is exceeded; must not be {@code POSSIBLE} or {@code
   *     BEGUN}, because this method cannot delay a publish
   * @return completes on the thread that receives the replies, or on the {@link Detour}'s thread;
   *     fails with a {@link PublishLimitException} or a {@link BrokerException}
   */
  public CompletionStage<Published> publish(
      TopicName topic,
      String key,
      int partition,
      FramedMessages messages,
      Waiting waiting,
      Cancellation cancellation) {
    PublishAdmission admission = new PublishAdmission(traffic, directory, messages.metadata());
    if (admission.publisher().isEmpty() || messages.count() == 0) {
      return send(topic, key, partition, messages, cancellation);
    }
    Verdict verdict = admission.admit(topic, messages.demand(), waiting);
    if (verdict.kind() == Verdict.Kind.REJECT) {
      return CompletableFuture.failedFuture(new PublishLimitException(verdict));
    }
    boolean isLow = verdict.kind() == Verdict.Kind.OVERFLOW;
    Runnable count =
        () ->
            admission.sent(
                topic, messages.metadata().headers(), messages.count(), messages.bodyBytes());
    FramedMessages sent = isLow ? messages.forOverflow() : messages;
    if (traffic.find(topic) == null) { // the topic is not open yet, so count afterward
      return send(topic, key, partition, sent, cancellation)
          .whenComplete((published, failure) -> count.run());
    }
    count.run();
    return send(topic, key, partition, sent, cancellation);
  }

  private CompletionStage<Published> send(
      TopicName topic,
      String key,
      int partition,
      FramedMessages messages,
      Cancellation cancellation) {
    Supplier<CompletionStage<Published>> later =
        () ->
            detour.ask(
                replyTo ->
                    new TopicsProtocol.Publish(
                        topic, key, partition, messages, cancellation, replyTo));
    long token = lastToken.incrementAndGet();
    OpenTopic open = directory.isDraining() ? null : directory.find(topic);
    PartitionRef target =
        open == null ? null : open.partition(partition(open, key, partition, messages), token);
    if (target == null) {
      return later.get();
    }
    CompletableFuture<Published> outcome = new CompletableFuture<>();
    unanswered.put(token, new Unanswered(outcome, later));
    target.actor().tell(messages.append(open, token, answers));
    return outcome;
  }

  /** The index of the messages' partition, or {@link PartitionChoice#ANY}. */
  static int partition(OpenTopic topic, String key, int wanted, FramedMessages messages) {
    PublishOptions options = new PublishOptions(key, messages.metadata().key());
    // Only a redrive (which has no publisher name) may select the overflow partition
    // explicitly, to return messages that came from that partition.
    boolean isAllowed =
        wanted != MessageId.OVERFLOW_PARTITION || messages.metadata().publisher().isEmpty();
    int normal =
        PartitionChoice.forRequest(topic.spec(), options, isAllowed ? wanted : PartitionChoice.ANY);
    boolean hasKey = options.once().isPresent();
    return PartitionChoice.withPriority(
        topic.spec(), normal, hasKey, messages.isLowPriority(topic));
  }

  private Behavior<AppendReply> receiving() {
    return Behaviors.receiveMessage(
        reply -> {
          Unanswered answered = unanswered.remove(reply.token());
          if (answered != null) {
            settle(answered, reply);
          }
          return Behaviors.same();
        });
  }

  private static void settle(Unanswered answered, AppendReply reply) {
    CompletableFuture<Published> outcome = answered.outcome;
    if (reply instanceof AppendReply.Appended appended) {
      outcome.complete(new Published(appended.firstId(), appended.isDuplicate()));
    } else if (reply instanceof AppendReply.Failed failed) {
      outcome.completeExceptionally(failed.error());
    } else { // the partition is moving or the topic was deleted, so nothing was stored
      answered
          .detour
          .get()
          .whenComplete(
              (published, failure) -> {
                if (failure == null) {
                  outcome.complete(published);
                } else {
                  outcome.completeExceptionally(failure);
                }
              });
    }
  }
}
