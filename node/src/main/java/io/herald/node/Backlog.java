package io.herald.node;

import akka.actor.typed.ActorSystem;
import io.herald.broker.LocalBroker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionRequest.AwaitChannels;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays a shutdown until consumers have finished all of the node's messages. Meanwhile the node
 * rejects publishes, and a signal can still stop it.
 */
final class Backlog {
  private static final Logger LOG = LoggerFactory.getLogger(Backlog.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** This many polls in a row must find no messages, because the stats lag behind publishes. */
  private static final int EMPTY_POLLS = 2;

  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);
  private static final int NAMES_MAX = 5;

  private final ActorSystem<?> system;
  private final LocalBroker broker;
  private final BooleanSupplier hasSuccessor;
  private final BooleanSupplier isNeededForQuorum;
  private final BooleanSupplier isStopping;
  private final Runnable whenFinished;
  private final AtomicBoolean isAwaited = new AtomicBoolean();
  private final LogLimit waitingLog = new LogLimit(LOG_INTERVAL);
  private int emptyPolls;

  /** Runs {@code whenFinished} when no messages are left, or another node can take them over. */
  Backlog(
      ActorSystem<?> system,
      LocalBroker broker,
      BooleanSupplier hasSuccessor,
      BooleanSupplier isNeededForQuorum,
      BooleanSupplier isStopping,
      Runnable whenFinished) {
    this.system = system;
    this.broker = broker;
    this.hasSuccessor = hasSuccessor;
    this.isNeededForQuorum = isNeededForQuorum;
    this.isStopping = isStopping;
    this.whenFinished = whenFinished;
  }

  /** Starts rejecting publishes and waits for consumers. */
  void await() {
    if (hasSuccessor.getAsBoolean()) {
      whenFinished.run();
    } else if (isAwaited.compareAndSet(false, true)) {
      broker.rejectPublishes("this node is draining and accepts no more messages");
      // Poll only after recovery, because until then the stats can miss unfinished messages.
      CompletionStage<Void> unused = broker.recovered().thenRun(this::poll);
    }
  }

  /** Why publishers should avoid this node; empty unless it is draining its backlog. */
  Optional<String> awaitedBecause() {
    return isAwaited.get()
        ? Optional.of("accepts no more messages, and stops when consumers have finished " + left())
        : Optional.empty();
  }

  private void poll() {
    if (hasSuccessor.getAsBoolean() && isNeededForQuorum.getAsBoolean()) {
      polled(false); // stopping now would take the quorum that a returning node has restored
    } else if (hasSuccessor.getAsBoolean()) {
      whenFinished.run();
    } else if (broker.stats().unfinished().isEmpty()) {
      var unused = awaitTopics().whenComplete((done, failure) -> polled(failure == null));
    } else {
      polled(false);
    }
  }

  /**
   * Completes once every topic is running or idle, and fails otherwise. The stats omit a topic that
   * cannot start, for example without a quorum, so its messages would be overlooked.
   */
  private CompletionStage<?> awaitTopics() {
    return broker
        .topics()
        .thenCompose(
            topics -> {
              CompletionStage<Void> all = CompletableFuture.completedFuture(null);
              for (TopicName topic : topics) {
                TopicStats stats = broker.stats().topics().get(topic);
                if (stats == null || !stats.isIdle()) {
                  all = all.thenCompose(previous -> awaitTopic(topic));
                }
              }
              return all;
            });
  }

  private CompletionStage<Void> awaitTopic(TopicName topic) {
    return broker
        .ask(topic, new AwaitChannels())
        .handleAsync(
            (results, failure) -> {
              boolean isDeleted = BrokerException.hasReason(failure, Reason.TOPIC_NOT_FOUND);
              if (failure != null && !isDeleted) {
                throw new CompletionException(failure);
              }
              return null;
            },
            system.executionContext());
  }

  private synchronized void polled(boolean areTopicsRunning) {
    if (isStopping.getAsBoolean()) {
      return; // another drain or a signal has ended the wait, and timers may no longer start
    }
    boolean isEmpty = areTopicsRunning && broker.stats().unfinished().isEmpty();
    emptyPolls = isEmpty ? emptyPolls + 1 : 0;
    if (emptyPolls == EMPTY_POLLS) {
      LOG.info("Consumers have finished all messages; stopping");
      whenFinished.run();
      return;
    }
    if (!isEmpty && waitingLog.allows(NodeClock.monotonicNanos())) {
      LOG.info(
          "This node accepts no more messages and stops when consumers have finished {}", left());
    }
    var unused =
        system.scheduler().scheduleOnce(POLL_INTERVAL, this::poll, system.executionContext());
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
