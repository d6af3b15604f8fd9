package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * One read or write of a block: a log whose last event has deduplication keys or markers. Failures
 * are retried until {@link #end}. Part of the actor {@link TopicPartition}.
 */
final class KeyBlock {
  private static final PublishKeysKept NO_KEYS = new PublishKeysKept(KeyLog.EMPTY);

  private final PartitionLog log;
  private final ActorRef<EventKeeper.Command<PublishKeysKept>> keeper;
  private final KeptState<PublishKeysKept, PublishKeysKept> kept;
  private final BooleanSupplier isStopped;
  private final Runnable ended;
  private boolean hasEnded;

  /**
   * Starts to read the block.
   *
   * @param isStopped whether to give up after a failure, because the partition is being deleted
   * @param replied gets the keys, or each failure to read them
   */
  KeyBlock(
      PartitionLog log,
      String persistenceId,
      BooleanSupplier isStopped,
      Runnable ended,
      BiConsumer<KeyBlock, EventKeeper.Reply<PublishKeysKept>> replied) {
    this.log = log;
    this.isStopped = isStopped;
    this.ended = ended;
    Consumer<EventKeeper.Reply<PublishKeysKept>> replies =
        EventKeeper.replies(
            log.context, reply -> new PartitionLog.Resumed(() -> handle(reply, replied)));
    keeper =
        log.context.spawnAnonymous(
            EventKeeper.<PublishKeysKept, PublishKeysKept>durable(
                persistenceId, log.shared.plugins(), NO_KEYS, (before, all) -> all, replies),
            DispatcherSelector.sameAsParent());
    kept = new KeptState<>(keeper, log.leaderEpoch);
  }

  private void handle(
      EventKeeper.Reply<PublishKeysKept> reply,
      BiConsumer<KeyBlock, EventKeeper.Reply<PublishKeysKept>> replied) {
    if (hasEnded) {
      return;
    } else if (isStopped.getAsBoolean() && reply.isFailure()) {
      end();
      return;
    }
    kept.replied(reply);
    replied.accept(this, reply);
  }

  /**
   * Replaces the block's keys, and then ends. Runs {@code written} only after an fsync, because a
   * power failure could otherwise keep the manifest's event and lose the block. If the fsync fails,
   * the caller's next step writes the block again.
   */
  void write(KeyLog keys, Runnable written) {
    kept.persist(
        List.of(new PublishKeysKept(keys)),
        () ->
            log.when(
                log.synced(),
                (done, failure) -> {
                  end();
                  if (failure == null) {
                    written.run();
                  }
                }),
        () -> write(keys, written));
  }

  void end() {
    hasEnded = true;
    ended.run();
    log.context.stop(keeper);
  }
}
