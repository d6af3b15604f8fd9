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
 * Delays a shutdown until consumers have finished all of the node's messages. Meanwhile the node
 * rejects publishes, and a signal can still stop it.
 */
final class Backlog {
  private static final Logger LOG = LoggerFactory.getLogger(Backlog.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /**
   * The number of consecutive polls that must find no messages. One is not enough, because new
   * messages are counted with a short delay.
   */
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

  /** Creates a backlog that runs {@code whenFinished} once, when no messages are left. */
  Backlog(ActorSystem<?> system, LocalBroker broker, Runnable whenFinished) {
    this.system = system;
    this.broker = broker;
    this.whenFinished = whenFinished;
  }

  /** Starts rejecting publishes and waits for consumers. */
  void await() {
    if (isAwaited.compareAndSet(false, true)) {
      broker.rejectPublishes("this node is draining and accepts no more messages");
      // Topics are fully counted only after recovery.
      CompletionStage<Void> unused = broker.recovered().thenRun(this::startTimer);
    }
  }

  /**
   * The reason not to route publishers to this node; empty unless the node is waiting for consumers
   * to drain its backlog.
   */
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
          "This node accepts no more messages and stops when consumers have finished" + " {}",
          left());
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
