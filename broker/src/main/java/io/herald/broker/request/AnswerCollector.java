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
import io.herald.broker.request.PartitionReply.Refused;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Collects the replies of a topic's partitions into one answer, and names the partitions that do
 * not reply in time. If any of them refuses, the refusal of the lowest partition is the answer; but
 * a missing channel counts as a refusal only if no partition has it, because an ephemeral channel
 * need not exist in every one.
 *
 * <p>If a change fails, the answer says whether nothing is stored, or whether that is unknown:
 * because an answer is missing, or because the topic or another partition has done its part.
 */
public final class AnswerCollector extends AbstractOnMessageBehavior<Object> {
  private enum Timer {
    TOO_LATE,
    ASK_AGAIN
  }

  /**
   * Asks again while replies are missing, because a partition that is just moving may lose a
   * request.
   *
   * @param mayMove whether a partition that cannot answer now may be moving to a node where it will
   * @param asking sends the request, with the collector as the recipient of the answers
   */
  public record Again(Duration every, boolean mayMove, Consumer<ActorRef<PartitionReply>> asking) {}

  private final ActorRef<StatusReply<PartitionAnswers>> replyTo;
  private final boolean isChange;
  private final Duration patience;
  private final Optional<Again> again; // empty: it asks once
  private final SortedMap<Integer, PartitionAnswer> answers = new TreeMap<>();
  private final SortedMap<Integer, BrokerException> refusals = new TreeMap<>();
  private Expected expected; // null until the topic has forwarded the request
  private boolean hasTopicStored;

  private AnswerCollector(
      ActorContext<Object> context,
      boolean isChange,
      Duration patience,
      Optional<Again> again,
      ActorRef<StatusReply<PartitionAnswers>> replyTo) {
    super(context);
    this.isChange = isChange;
    this.patience = patience;
    this.again = again;
    this.replyTo = replyTo;
  }

  /**
   * Creates a collector for one request.
   *
   * @param again empty if the request must not be repeated
   */
  public static Behavior<PartitionReply> create(
      boolean isChange,
      Duration patience,
      Optional<Again> again,
      ActorRef<StatusReply<PartitionAnswers>> replyTo) {
    return Behaviors.<Object>setup(
            context ->
                Behaviors.withTimers(
                    timers -> {
                      timers.startSingleTimer(Timer.TOO_LATE, patience);
                      again.ifPresent(
                          it -> timers.startTimerWithFixedDelay(Timer.ASK_AGAIN, it.every()));
                      return new AnswerCollector(context, isChange, patience, again, replyTo);
                    }))
        .narrow();
  }

  /** The same for a request that is not repeated. */
  public static Behavior<PartitionReply> create(
      boolean isChange, Duration patience, ActorRef<StatusReply<PartitionAnswers>> replyTo) {
    return create(isChange, patience, Optional.empty(), replyTo);
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message == Timer.TOO_LATE) {
      return end(hasAllReplies() ? outcome() : StatusReply.error(late()));
    } else if (message == Timer.ASK_AGAIN) {
      again.orElseThrow().asking().accept(getContext().getSelf().narrow());
    } else if (message instanceof Expected told) {
      expected = told;
      hasTopicStored |= told.isStored(); // when asked again, it has nothing more to store
    } else if (message instanceof Answered answered) {
      answers.putIfAbsent(answered.partition(), answered.answer());
      refusals.remove(answered.partition()); // it succeeded when repeated
    } else if (message instanceof Refused refused) {
      if (refused.partition() == PartitionReply.TOPIC) {
        boolean mayPass = again.isPresent() && refused.reason().reason() == Reason.NOT_AVAILABLE;
        return mayPass ? this : end(refusal(refused.reason()));
      }
      if (!answers.containsKey(refused.partition())) {
        refusals.merge(
            refused.partition(),
            refused.reason(),
            (old, next) -> old.reason() == Reason.OUTCOME_UNKNOWN ? old : next);
      }
    }
    return hasAllReplies() && !isAnyMoving() ? end(outcome()) : this;
  }

  private boolean hasAllReplies() {
    return expected != null && answers.size() + refusals.size() >= expected.to() - expected.from();
  }

  /** Whether one that refuses may be on its way to another node, where it will answer. */
  private boolean isAnyMoving() {
    return again.filter(Again::mayMove).isPresent()
        && refusals.values().stream()
            .map(BrokerException::reason)
            .anyMatch(Set.of(Reason.NOT_AVAILABLE, Reason.OUTCOME_UNKNOWN)::contains);
  }

  private Behavior<Object> end(StatusReply<PartitionAnswers> outcome) {
    replyTo.tell(outcome);
    return Behaviors.stopped();
  }

  private StatusReply<PartitionAnswers> outcome() {
    for (BrokerException refusal : refusals.values()) {
      if (refusal.reason() != Reason.CHANNEL_NOT_FOUND) {
        return refusal(refusal);
      }
    }
    return answers.isEmpty() && !refusals.isEmpty()
        ? StatusReply.error(refusals.get(refusals.lastKey()))
        : StatusReply.success(new PartitionAnswers(answers));
  }

  private StatusReply<PartitionAnswers> refusal(BrokerException reason) {
    boolean mayBeStored =
        hasTopicStored
            || !answers.isEmpty()
            || refusals.values().stream().anyMatch(each -> each.reason() == Reason.OUTCOME_UNKNOWN);
    return StatusReply.error(isChange && mayBeStored ? reason.afterStoring() : reason);
  }

  private BrokerException late() {
    return isChange
        ? BrokerException.unknown(lateness())
        : new BrokerException(Reason.NOT_AVAILABLE, lateness());
  }

  private String lateness() {
    if (expected == null) {
      return "the topic did not answer within " + patience.toSeconds() + " s";
    }
    List<String> missing = new ArrayList<>();
    for (int partition = expected.from(); partition < expected.to(); partition++) {
      if (!answers.containsKey(partition) && !refusals.containsKey(partition)) {
        missing.add(Integer.toString(partition));
      }
    }
    return "partition %s did not answer within %d s"
        .formatted(String.join(", ", missing), patience.toSeconds());
  }
}
