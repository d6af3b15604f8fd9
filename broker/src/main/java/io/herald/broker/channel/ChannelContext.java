package io.herald.broker.channel;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.read.ChannelReader;
import io.herald.broker.request.BrokerException;
import io.herald.broker.stats.Discards;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.concurrent.Failures;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;

/**
 * What the components of a {@link Channel} share. They and their callbacks run in its actor.
 *
 * @param history reads messages that are no longer in the partition's cache
 * @param pending the number of asynchronous callbacks that have yet to run
 */
record ChannelContext(
    ActorContext<ChannelProtocol.Command> actor,
    TimerScheduler<ChannelProtocol.Command> timers,
    ChannelServices shared,
    ChannelSpec spec,
    LeaderEpoch leaderEpoch,
    ActorRef<PartitionProtocol.Command> partition,
    HistoryReader history,
    WorkSlice work,
    AtomicInteger pending)
    implements ChannelReader.Host {

  Logger log() {
    return actor.getLog();
  }

  /**
   * Counts messages that leave the channel unprocessed. An ephemeral channel (as used by {@code
   * herald tail}) is expected to skip messages, so its filtered and removed messages are not
   * counted.
   */
  void discarded(Discards.Reason reason, long count) {
    boolean isChosen = reason == Discards.Reason.FILTERED || reason == Discards.Reason.REMOVED;
    if (count > 0 && !(isChosen && spec.name().isEphemeral())) {
      shared
          .stats()
          .discards()
          .add(reason, spec.partition().topic().value(), spec.name().value(), count);
    }
  }

  /** Counts and logs missing messages; only at debug level if an ephemeral topic dropped them. */
  void reportMissing(long count, long fromOffset) {
    if (spec.partition().topic().isEphemeral()) {
      discarded(Discards.Reason.EPHEMERAL, count);
      log().debug("{}: the topic has dropped {} messages from offset {}", spec, count, fromOffset);
    } else {
      discarded(Discards.Reason.LOST, count);
      log()
          .warn(
              "{}: skipped {} messages from offset {}, which are missing from the log",
              spec,
              count,
              fromOffset);
    }
  }

  /** Logs a failed read, except during a shutdown or if {@link NodeArchive} has logged it. */
  @Override
  public void logUnreadable(Throwable failure) {
    if (NodeArchive.causeOf(failure).isPresent() || shared.directory().isDraining()) {
      return;
    } else if (BrokerException.decodingProblem(failure).isPresent()) {
      hasRead(failure);
    } else if (Failures.unwrap(failure) instanceof IOException unreadable) {
      StoreErrorLog.report(
          spec.toString(), "cannot read stored messages: " + FileErrors.describe(unreadable));
    } else {
      log().error("{}: cannot read stored messages; retrying", spec, failure);
    }
  }

  /** Reports whether the channel's next messages cannot be decoded; null means a good read. */
  void hasRead(Throwable failure) {
    Optional<String> problem = BrokerException.decodingProblem(failure);
    problem.ifPresent(it -> StoreErrorLog.report(spec.toString(), "cannot read messages: " + it));
    shared.stats().undecodable().set(spec.partition(), spec.name(), problem);
  }

  /** Runs {@code next} in the channel's actor, after the messages already in its mailbox. */
  void later(Runnable next) {
    pending.incrementAndGet();
    actor.getSelf().tell(resumed(next));
  }

  /** Makes the channel deliver again after the messages in its mailbox, without its timer. */
  void wake() {
    if (!work.isWaking) {
      work.isWaking = true;
      later(() -> work.isWaking = false);
    }
  }

  @Override
  public void after(Duration pause, Runnable next) {
    pending.incrementAndGet();
    actor.scheduleOnce(pause, actor.getSelf(), resumed(next));
  }

  @Override
  public <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
    pending.incrementAndGet();
    actor.pipeToSelf(stage, (value, failure) -> resumed(() -> next.accept(value, failure)));
  }

  @Override
  public void locate(long offset, int aheadBytes, Consumer<ReadReply> next) {
    pending.incrementAndGet();
    partition.tell(
        new PartitionProtocol.Read(
            offset, aheadBytes, actor.getSelf(), reply -> resumed(() -> next.accept(reply))));
  }

  <T> CompletionStage<T> askTopics(
      Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> message) {
    return AskPattern.askWithStatus(
        shared.directory().topics(),
        message::apply,
        Timeouts.BROKER_REQUEST,
        actor.getSystem().scheduler());
  }

  /** Runs {@code next} once the partition retains the messages from an offset on for an undo. */
  void keepDiscarded(long from, Runnable next) {
    pending.incrementAndGet();
    ActorRef<ChannelProtocol.Command> self = actor.getSelf();
    partition.tell(new PartitionProtocol.KeepDiscarded(from, () -> self.tell(resumed(next))));
  }

  private Channel.Resumed resumed(Runnable next) {
    return new Channel.Resumed(
        () -> {
          pending.decrementAndGet();
          next.run();
        });
  }
}
