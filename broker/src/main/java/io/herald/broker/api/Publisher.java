package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.limit.Demand;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Published;
import io.herald.cluster.node.NodeActors;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/**
 * Publishes for callers without an NSQ connection, such as HTTP requests, as directly as a
 * connection does. One actor receives the replies for all of them, because an actor per publish
 * would cost more than the publish itself.
 *
 * <pre>
 *   any thread ── Append ──► TopicPartition ── AppendReply ──► answers ──► future
 * </pre>
 *
 * <p>If no open partition can accept a publish immediately, it goes through {@code Topics}, which
 * opens or creates the topic and retries; see {@link #retry}.
 */
public final class Publisher {
  /**
   * Delay before a retry, because a partition may remain listed for a moment after it has started
   * to reject appends.
   */
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private final TopicDirectory directory;
  private final ActorRef<AppendReply> answers;
  private final AtomicLong lastToken = new AtomicLong();

  /**
   * Pending appends by token. Every append gets a reply, from {@link UndeliveredResponder} if
   * necessary.
   */
  private final Map<Long, Unanswered> unanswered = new ConcurrentHashMap<>();

  private record Unanswered(
      CompletableFuture<Published> outcome, Supplier<CompletionStage<Published>> detour) {}

  private Publisher(
      ActorSystem<?> system, TopicDirectory directory, String name, String dispatcher) {
    this.directory = directory;
    this.answers =
        NodeActors.monitored(
            system,
            system.systemActorOf( // the built-in Akka supervision adds no cost per publish
                Behaviors.supervise(receiving()).onFailure(SupervisorStrategy.resume()),
                name,
                DispatcherSelector.fromConfig(dispatcher)));
  }

  /**
   * Messages in the form of frames, ready to be appended.
   *
   * @param isExcess whether they are above the topic's publish limit, and go to its overflow
   */
  public record Layout(
      byte[] frames,
      int count,
      int bodyBytes,
      Deferrals deferrals,
      PublishMetadata metadata,
      boolean isExcess) {
    public Layout(
        byte[] frames, int count, int bodyBytes, Deferrals deferrals, PublishMetadata metadata) {
      this(frames, count, bodyBytes, deferrals, metadata, false);
    }

    public Layout asExcess() {
      return new Layout(frames, count, bodyBytes, deferrals, metadata, true);
    }

    /**
     * Whether they belong in the overflow. Dead letters and redriven messages have no publisher.
     */
    public boolean isLowPriority(OpenTopic topic) {
      return isExcess
          || (!metadata.publisher().isEmpty() && topic.isLowPriority(metadata.headers(), count));
    }

    /** What these messages ask of their topic's publish limit. */
    public Demand demand() {
      return new Demand(
          metadata.publisherName(), count, bodyBytes, metadata.headers(), this::sizes);
    }

    private void sizes(IntConsumer ofBodies) {
      for (int at = 0; at < frames.length; at = MessageFrame.next(frames, at)) {
        ofBodies.accept(MessageFrame.next(frames, at) - at - MessageFrame.HEADER_BYTES);
      }
    }

    /** Creates an append for these messages; its reply carries the token. */
    Append append(OpenTopic topic, long token, ActorRef<AppendReply> replyTo) {
      boolean hasKey = metadata.key().isPresent();
      AppendTarget target =
          PartitionChoice.target(topic.spec(), hasKey, hasKey && isLowPriority(topic));
      return new Append(
          token, frames, count, bodyBytes, deferrals, metadata, target, Forwarder.NONE, replyTo);
    }
  }

  /**
   * Converts message bodies to frames.
   *
   * @param deferMillis delay of the messages; 0 = none
   */
  public static Layout layOut(List<byte[]> bodies, long deferMillis, PublishMetadata metadata) {
    int bodyBytes = 0;
    for (byte[] body : bodies) {
      bodyBytes = Math.addExact(bodyBytes, body.length);
    }
    byte[] frames = new byte[Math.addExact(bodyBytes, MessageFrame.HEADER_BYTES * bodies.size())];
    int at = 0;
    for (byte[] body : bodies) {
      at = MessageFrame.layOut(frames, at, body, 0, body.length);
    }
    return new Layout(
        frames, bodies.size(), bodyBytes, deferrals(bodies.size(), deferMillis), metadata);
  }

  private static Deferrals deferrals(int count, long deferMillis) {
    if (deferMillis == 0) {
      return Deferrals.NONE;
    }
    long[] indexes = new long[count];
    long[] delays = new long[count];
    Arrays.setAll(indexes, index -> index);
    Arrays.fill(delays, deferMillis);
    return new Deferrals(indexes, delays);
  }

  /**
   * Creates a publisher for callers whose continuations may be slow. The continuations run on a
   * streams thread.
   */
  public static Publisher start(ActorSystem<?> system, TopicDirectory directory) {
    String streams = system.settings().config().getString("akka.stream.materializer.dispatcher");
    return new Publisher(system, directory, "herald-publish-answers", streams);
  }

  /**
   * Creates a publisher for callers that only pass the result on to their own thread. They receive
   * it on an event loop, which saves a thread switch.
   */
  public static Publisher onLoop(ActorSystem<?> system, TopicDirectory directory) {
    return new Publisher(
        system, directory, "herald-publish-answers-on-loop", EventLoops.dispatcher(0));
  }

  /**
   * Makes one publish attempt.
   *
   * @param partition takes precedence over the key; see {@link TopicsProtocol.Publish}
   * @param detour publishes through {@code Topics}
   * @return completes on the thread that receives the replies, or as {@code detour} does
   */
  public CompletionStage<Published> publish(
      TopicName topic,
      String key,
      int partition,
      Layout layout,
      Supplier<CompletionStage<Published>> detour) {
    long token = lastToken.incrementAndGet();
    OpenTopic open = directory.isDraining() ? null : directory.find(topic);
    PartitionRef target = open == null ? null : partition(open, key, partition, layout, token);
    if (target == null) {
      return detour.get();
    }
    CompletableFuture<Published> outcome = new CompletableFuture<>();
    unanswered.put(token, new Unanswered(outcome, detour));
    target.actor().tell(layout.append(open, token, answers));
    return outcome;
  }

  /** The partition, or null if it cannot be used now. */
  static PartitionRef partition(
      OpenTopic topic, String key, int wanted, Layout layout, long publisher) {
    PublishOptions options = new PublishOptions(key, layout.metadata().key());
    // Only a redrive may name the overflow, to return messages to where they were.
    boolean isAllowed =
        wanted != MessageId.OVERFLOW_PARTITION || layout.metadata().publisher().isEmpty();
    int normal =
        PartitionChoice.forRequest(topic.spec(), options, isAllowed ? wanted : PartitionChoice.ANY);
    boolean hasKey = options.once().isPresent();
    return topic.partition(
        PartitionChoice.withPriority(topic.spec(), normal, hasKey, layout.isLowPriority(topic)),
        publisher);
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
      outcome.completeExceptionally(failed.refusal());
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

  /**
   * Makes one publish attempt on behalf of {@code Topics}, after the partition could not accept the
   * messages immediately because its topic was moving or not yet open. If that is still the case,
   * the publish is resent to {@code topics} after a short delay.
   *
   * @param publisher a number that selects the partition if any partition is acceptable
   */
  public static Behavior<AppendReply> retry(
      TopicDirectory directory,
      TopicsProtocol.Publish publish,
      long publisher,
      ActorRef<TopicsProtocol.Command> topics) {
    return Behaviors.setup(
        context -> {
          OpenTopic topic = directory.find(publish.topic()); // null if it has just been closed
          Layout layout = publish.layout();
          PartitionRef partition =
              topic == null
                  ? null
                  : partition(topic, publish.key(), publish.partition(), layout, publisher);
          if (partition == null) {
            context.scheduleOnce(RETRY_DELAY, topics, publish);
            return Behaviors.stopped();
          }
          partition.actor().tell(layout.append(topic, 1, context.getSelf()));
          return Countdown.one(
              reply -> {
                if (reply instanceof AppendReply.TopicGone) {
                  context.scheduleOnce(RETRY_DELAY, topics, publish);
                } else if (reply instanceof AppendReply.Appended appended) {
                  Published stored = new Published(appended.firstId(), appended.isDuplicate());
                  publish.replyTo().tell(StatusReply.success(stored));
                } else {
                  BrokerException refusal = ((AppendReply.Failed) reply).refusal();
                  publish.replyTo().tell(StatusReply.error(refusal));
                }
              });
        });
  }
}
