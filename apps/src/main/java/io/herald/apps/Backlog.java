package io.herald.apps;

import akka.actor.Cancellable;
import akka.actor.typed.ActorSystem;
import io.herald.broker.LocalBroker;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits until consumers have finished all messages of a node that is to stop. The node refuses
 * publishes meanwhile, and a signal still stops it at any time.
 */
final class Backlog {
  private static final Logger LOG = LoggerFactory.getLogger(Backlog.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** Twice, because what has just been published is counted a moment later. */
  private static final int EMPTY_POLLS = 2;

  private static final int POLLS_PER_LOG = 60;
  private static final int NAMES_MAX = 5;

  private final ActorSystem<?> system;
  private final LocalBroker broker;
  private final Runnable whenFinished;
  private final AtomicBoolean isAwaited = new AtomicBoolean();
  private int polls;
  private int emptyPolls;
  private Cancellable timer;

  /** {@code whenFinished} runs once. */
  Backlog(ActorSystem<?> system, LocalBroker broker, Runnable whenFinished) {
    this.system = system;
    this.broker = broker;
    this.whenFinished = whenFinished;
  }

  /** Refuses publishes from now on, and waits for consumers. */
  void await() {
    if (isAwaited.compareAndSet(false, true)) {
      broker.refusePublishes("this node is draining and accepts no more messages");
      // Only then are all topics counted.
      CompletionStage<Void> unused = broker.recovered().thenRun(this::startTimer);
    }
  }

  /** Why publishers should not be sent here; empty unless the node waits for its consumers. */
  Optional<String> awaitedBecause() {
    return isAwaited.get()
        ? Optional.of("accepts no more messages, and stops when consumers have finished " + left())
        : Optional.empty();
  }

  private synchronized void startTimer() {
    timer =
        system
            .scheduler()
            .scheduleWithFixedDelay(
                Duration.ZERO, POLL_INTERVAL, this::poll, system.executionContext());
  }

  private synchronized void poll() {
    boolean isEmpty = broker.stats().unfinished().isEmpty();
    emptyPolls = isEmpty ? emptyPolls + 1 : 0;
    if (emptyPolls == EMPTY_POLLS) {
      timer.cancel();
      LOG.info("Consumers have finished all messages; stopping");
      whenFinished.run();
    } else if (!isEmpty && polls++ % POLLS_PER_LOG == 0) {
      LOG.info(
          "This node accepts no more messages and stops when consumers have finished {}", left());
    }
  }

  private String left() {
    List<TopicName> topics = broker.stats().unfinished();
    String names =
        String.join(", ", topics.stream().limit(NAMES_MAX).map(TopicName::value).toList());
    if (topics.isEmpty()) {
      return "all messages";
    }
    return topics.size() <= NAMES_MAX
        ? "the messages of " + names
        : "the messages of %d topics, such as %s".formatted(topics.size(), names);
  }
}
