package io.herald.broker;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import akka.pattern.StatusReply;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.topic.Topics;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Sends requests to {@link Topics} for callers that are not actors. If no answer comes in time, the
 * error says whether the request may still take effect.
 */
final class AskedTopics {
  private final ActorSystem<?> system;
  private final ActorRef<Topics.Command> topics;
  private final Duration questionPatience;
  private final Duration changePatience;
  private final Supplier<Optional<String>> trouble;

  /**
   * Creates an asker.
   *
   * @param changePatience longer, because a change may wait for the disk
   * @param trouble the node's known problem, for the error message; empty if there is none
   */
  AskedTopics(
      ActorSystem<?> system,
      ActorRef<Topics.Command> topics,
      Duration questionPatience,
      Duration changePatience,
      Supplier<Optional<String>> trouble) {
    this.system = system;
    this.topics = topics;
    this.questionPatience = questionPatience;
    this.changePatience = changePatience;
    this.trouble = trouble;
  }

  /** Like {@link #ask}, for a publish or a change. */
  <T> CompletionStage<T> change(Function<ActorRef<StatusReply<T>>, Topics.Command> command) {
    return ask(true, command);
  }

  /** Completes with the answer, or fails with a {@link BrokerException}. */
  <T> CompletionStage<T> ask(
      boolean isChange, Function<ActorRef<StatusReply<T>>, Topics.Command> command) {
    Duration patience = isChange ? changePatience : questionPatience;
    return AskPattern.askWithStatus(topics, command::apply, patience, system.scheduler())
        .exceptionallyAsync(
            failure -> {
              Throwable cause = BrokerException.unwrap(failure);
              if (cause instanceof TimeoutException) {
                throw late(isChange, patience);
              }
              throw cause instanceof BrokerException refusal
                  ? refusal
                  : new CompletionException(cause);
            },
            Runnable::run); // otherwise, dependent stages would run in Java's common pool
  }

  private BrokerException late(boolean isChange, Duration patience) {
    String why =
        "no answer within %d s%s"
            .formatted(
                patience.toSeconds(), trouble.get().map(reason -> " (" + reason + ")").orElse(""));
    return isChange ? BrokerException.unknown(why) : new BrokerException(Reason.NOT_AVAILABLE, why);
  }
}
