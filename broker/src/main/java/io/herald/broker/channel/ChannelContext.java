package io.herald.broker.channel;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.cluster.leadership.Ownership;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;

/**
 * The context shared by all components of a {@link Channel}. The components and their callbacks run
 * in the channel's actor.
 *
 * @param ownership ownership of the partition; writes are valid only while it is held
 * @param history reads messages that are no longer in the partition's cache
 */
record ChannelContext(
    ActorContext<ChannelProtocol.Command> actor,
    TimerScheduler<ChannelProtocol.Command> timers,
    ChannelServices shared,
    ChannelSpec spec,
    Ownership ownership,
    ActorRef<PartitionProtocol.Command> partition,
    HistoryReader history,
    WorkSlice work) {

  Logger log() {
    return actor.getLog();
  }

  /** Logs a failed read, unless the archive caused it, which is logged once for the whole node. */
  void logUnreadable(String what, Throwable failure) {
    if (NodeArchive.causeOf(failure).isEmpty()) {
      log().error("{}: cannot read {}; retrying", spec, what, failure);
    }
  }

  /** Continues after the messages that are in the channel's mailbox. */
  void later(Runnable next) {
    actor.getSelf().tell(new Channel.Resumed(next));
  }

  void after(Duration pause, Runnable next) {
    actor.scheduleOnce(pause, actor.getSelf(), new Channel.Resumed(next));
  }

  <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
    actor.pipeToSelf(
        stage, (value, failure) -> new Channel.Resumed(() -> next.accept(value, failure)));
  }

  /** Sends {@link PartitionProtocol.Read}. */
  void read(long offset, int aheadBytes, Consumer<ReadReply> next) {
    partition.tell(
        new PartitionProtocol.Read(
            offset,
            aheadBytes,
            actor.getSelf(),
            reply -> new Channel.Resumed(() -> next.accept(reply))));
  }
}
