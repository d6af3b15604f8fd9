package io.herald.broker.request;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply.Answered;
import io.herald.broker.request.PartitionReply.Expected;
import io.herald.broker.request.PartitionReply.Rejected;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Combines the replies from a topic's partitions into one result, and reports the partitions that
 * time out. If any partition rejects the request, the result is the error from the lowest-numbered
 * such partition. A missing channel is an error only if no partition has it, because an ephemeral
 * channel need not exist in every partition.
 *
 * <p>If a change fails, the error states whether nothing was stored or the outcome is unknown. It
 * is unknown if a reply is missing, or if the topic or another partition has already applied its
 * part.
 *
 * <p>A {@linkplain TopicRequest#isConditional conditional} request is resent whenever the topic
 * reports a different version. The first attempt carries no version, so it only serves to learn the
 * current version.
 */
public final class ReplyCollector extends AbstractOnMessageBehavior<Object> {
  private enum Timer {
    TOO_LATE,
    ASK_AGAIN,
    CHECK
  }

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /**
   * The policy for resending a request. Replies can get lost while a partition changes leaders.
   *
   * @param mayMove whether to keep retrying after a partition has replied that it is unavailable
   */
  public record Retry(Duration every, boolean mayMove) {}

  /** Sends the request. It is never called after the collector has answered. */
  public interface Sender {
    /** Sends one attempt; {@code version} is the latest version that the topic has reported. */
    void send(ActorRef<PartitionReply> collector, TopicVersion version);
  }

  private final ActorRef<StatusReply<PartitionResults>> replyTo;
  private final boolean isChange;
  private final Duration timeout;
  private final Sender sender;
  private final Optional<Retry> retry; // empty = no retries
  private final Supplier<Optional<String>> unavailable;
  private final SortedMap<Integer, PartitionResult> answers = new TreeMap<>();
  private final SortedMap<Integer, BrokerException> rejections = new TreeMap<>();
  private Expected expected; // null until the topic has forwarded the request
  private TopicVersion version = TopicVersion.UNKNOWN;
  private boolean mayTopicHaveStored;

  private ReplyCollector(
      ActorContext<Object> context,
      boolean isChange,
      Duration timeout,
      Sender sender,
      Optional<Retry> retry,
      Supplier<Optional<String>> unavailable,
      ActorRef<StatusReply<PartitionResults>> replyTo) {
    super(context);
    this.isChange = isChange;
    this.timeout = timeout;
    this.retry = retry;
    this.unavailable = unavailable;
    this.replyTo = replyTo;
    this.sender = sender;
    send();
  }

  /**
   * Creates a collector, which sends one request.
   *
   * @param retry empty if the request must not be repeated
   * @param unavailable supplies a reason to stop waiting; empty while a reply is still possible
   */
  public static Behavior<PartitionReply> create(
      boolean isChange,
      Duration timeout,
      Sender sender,
      Optional<Retry> retry,
      Supplier<Optional<String>> unavailable,
      ActorRef<StatusReply<PartitionResults>> replyTo) {
    return Behaviors.<Object>setup(
            context ->
                Behaviors.withTimers(
                    timers -> {
                      timers.startSingleTimer(Timer.TOO_LATE, timeout);
                      timers.startTimerWithFixedDelay(Timer.CHECK, CHECK_INTERVAL);
                      retry.ifPresent(
                          it -> timers.startTimerWithFixedDelay(Timer.ASK_AGAIN, it.every()));
                      return new ReplyCollector(
                          context, isChange, timeout, sender, retry, unavailable, replyTo);
                    }))
        .narrow();
  }

  /** Creates a collector that only waits for replies. The caller sends the request itself. */
  public static Behavior<PartitionReply> create(
      boolean isChange, Duration timeout, ActorRef<StatusReply<PartitionResults>> replyTo) {
    return create(
        isChange, timeout, (collector, version) -> {}, Optional.empty(), Optional::empty, replyTo);
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message == Timer.TOO_LATE) {
      return end(hasAllReplies() ? outcome() : StatusReply.error(late()));
    } else if (message == Timer.CHECK) {
      return unavailable
          .get()
          .map(why -> isChange ? BrokerException.unknown(why) : BrokerException.notStored(why))
          .map(error -> end(StatusReply.error(error)))
          .orElse(this);
    } else if (message == Timer.ASK_AGAIN) {
      mayTopicHaveStored = true; // the reply to the last attempt may have been lost
      send();
    } else if (message instanceof PartitionReply.Outdated outdated) {
      version = outdated.current();
      send();
    } else if (message instanceof Expected told) {
      expected = told;
      mayTopicHaveStored |= told.isStored(); // stays true even if a retry stores nothing
    } else if (message instanceof Answered answered) {
      answers.putIfAbsent(answered.partition(), answered.answer());
      rejections.remove(answered.partition()); // it succeeded on retry
    } else if (message instanceof Rejected rejected) {
      if (rejected.partition() == PartitionReply.TOPIC) {
        return onRejectedByTopic(rejected.reason());
      }
      if (!answers.containsKey(rejected.partition())) {
        rejections.merge(
            rejected.partition(),
            rejected.reason(),
            (old, next) -> old.reason() == Reason.OUTCOME_UNKNOWN ? old : next);
      }
    }
    return hasAllReplies() && !isAnyMoving() ? end(outcome()) : this;
  }

  private void send() {
    sender.send(getContext().getSelf().narrow(), version);
  }

  /**
   * Handles a rejection by the topic. NOT_AVAILABLE can also mean that one partition is unreachable
   * while the others apply the change, so the change may have been stored.
   */
  private Behavior<Object> onRejectedByTopic(BrokerException reason) {
    boolean isUndelivered = reason.reason() == Reason.NOT_AVAILABLE;
    mayTopicHaveStored |= isUndelivered && !version.equals(TopicVersion.UNKNOWN);
    return isUndelivered && retry.isPresent() ? this : end(rejection(reason));
  }

  private boolean hasAllReplies() {
    return expected != null && answers.size() + rejections.size() >= expected.partitions().size();
  }

  /** Whether to ask again, because a partition that failed may be moving to another node. */
  private boolean isAnyMoving() {
    return retry.filter(Retry::mayMove).isPresent()
        && rejections.values().stream()
            .map(BrokerException::reason)
            .anyMatch(Set.of(Reason.NOT_AVAILABLE, Reason.OUTCOME_UNKNOWN)::contains);
  }

  private Behavior<Object> end(StatusReply<PartitionResults> outcome) {
    replyTo.tell(outcome);
    return Behaviors.stopped();
  }

  private StatusReply<PartitionResults> outcome() {
    for (BrokerException rejection : rejections.values()) {
      if (rejection.reason() != Reason.CHANNEL_NOT_FOUND) {
        return rejection(rejection);
      }
    }
    return answers.isEmpty() && !rejections.isEmpty()
        ? StatusReply.error(rejections.get(rejections.lastKey()))
        : StatusReply.success(new PartitionResults(answers));
  }

  private StatusReply<PartitionResults> rejection(BrokerException reason) {
    boolean mayBeStored =
        mayTopicHaveStored
            || !answers.isEmpty()
            || rejections.values().stream()
                .anyMatch(each -> each.reason() == Reason.OUTCOME_UNKNOWN);
    return StatusReply.error(isChange && mayBeStored ? reason.afterStoring() : reason);
  }

  private BrokerException late() {
    return isChange
        ? BrokerException.unknown(timeoutMessage())
        : new BrokerException(Reason.NOT_AVAILABLE, timeoutMessage());
  }

  private String timeoutMessage() {
    if (expected == null) {
      return "the topic did not respond within " + timeout.toSeconds() + " s";
    }
    List<String> missing = new ArrayList<>();
    for (int partition : expected.partitions()) {
      if (!answers.containsKey(partition) && !rejections.containsKey(partition)) {
        missing.add(Integer.toString(partition));
      }
    }
    return "partition %s did not respond within %d s"
        .formatted(String.join(", ", missing), timeout.toSeconds());
  }
}
