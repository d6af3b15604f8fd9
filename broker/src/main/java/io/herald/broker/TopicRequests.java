package io.herald.broker;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import akka.pattern.StatusReply;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.topic.Topics;
import io.herald.common.concurrent.Failures;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Sends requests to {@link Topics} for callers that are not actors. On a timeout, the error states
 * whether the request may still take effect.
 *
 * @param trouble supplies the node's current problem for error messages
 */
record TopicRequests(
    ActorSystem<?> system,
    ActorRef<TopicsProtocol.Command> topics,
    Duration queryTimeout,
    Duration changeTimeout,
    Supplier<Optional<String>> trouble) {

  /** Like {@link #ask}, for a publish or a change. */
  <T> CompletionStage<T> change(
      Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    return ask(true, command);
  }

  /**
   * Like {@link #change}, for a change that must not begin after its caller has stopped waiting.
   * The command is canceled when the caller disconnects, and also just before the caller gets any
   * result, including a timeout.
   */
  <T> CompletionStage<T> changeWhileAwaited(
      Cancellation ofCaller,
      BiFunction<Cancellation, ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    if (ofCaller.isCanceled()) {
      return CompletableFuture.failedStage(Cancellation.error());
    }
    Cancellation step = new Cancellation();
    CompletionStage<T> reply = change(replyTo -> command.apply(step, replyTo));
    ofCaller.during(reply, Cancellation.Signal.CLOSED, step::cancel);
    return reply.whenComplete((done, failure) -> step.cancel());
  }

  /** Completes with the reply, or fails with a {@link BrokerException}. */
  <T> CompletionStage<T> ask(
      boolean isChange, Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    Duration timeout = isChange ? changeTimeout : queryTimeout;
    return AskPattern.askWithStatus(topics, command::apply, timeout, system.scheduler())
        .exceptionallyAsync(
            failure -> {
              Throwable cause = Failures.unwrap(failure);
              if (cause instanceof TimeoutException) {
                throw timeoutError(isChange, timeout);
              }
              throw cause instanceof BrokerException error ? error : new CompletionException(cause);
            },
            Runnable::run); // otherwise, dependent stages would run in the common pool
  }

  private BrokerException timeoutError(boolean isChange, Duration timeout) {
    String why =
        "no response within %d s%s"
            .formatted(
                timeout.toSeconds(), trouble.get().map(reason -> " (" + reason + ")").orElse(""));
    return isChange ? BrokerException.unknown(why) : new BrokerException(Reason.NOT_AVAILABLE, why);
  }
}
