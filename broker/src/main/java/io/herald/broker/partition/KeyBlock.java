package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.part.PartitionHost;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** One call of {@link PartitionHost#accessBlock}. Part of the actor {@link TopicPartition}. */
final class KeyBlock {
  private static final PublishKeysKept NO_KEYS = new PublishKeysKept(KeyLog.EMPTY);

  private final PartitionLog log;
  private final Predicate<String> retries;
  private final Consumer<Optional<KeyLog>> ended;
  private final ActorRef<EventKeeper.Command<PublishKeysKept>> keeper;
  private final KeptState<PublishKeysKept, PublishKeysKept> kept;
  private boolean hasEnded;

  /** Starts to read the block. */
  KeyBlock(
      PartitionLog log,
      String persistenceId,
      Predicate<String> retries,
      Consumer<Optional<KeyLog>> ended) {
    this.log = log;
    this.retries = retries;
    this.ended = ended;
    Consumer<EventKeeper.Reply<PublishKeysKept>> replies =
        EventKeeper.replies(log.context, reply -> new PartitionLog.Resumed(() -> handle(reply)));
    keeper =
        log.context.spawnAnonymous(
            EventKeeper.<PublishKeysKept, PublishKeysKept>durable(
                persistenceId, log.shared.plugins(), NO_KEYS, (before, all) -> all, replies),
            DispatcherSelector.sameAsParent());
    kept = new KeptState<>(keeper, log.leaderEpoch);
  }

  private void handle(EventKeeper.Reply<PublishKeysKept> reply) {
    String reason =
        reply instanceof EventKeeper.Unreadable<PublishKeysKept> it
            ? it.reason()
            : "a write failed";
    if (hasEnded) {
      return;
    } else if (reply.isFailure() && !retries.test(reason)) {
      end(Optional.empty());
    } else if (kept.replied(reply) && !kept.isWriting()) {
      end(Optional.of(kept.state().keys()));
    }
  }

  /** Ends only after an fsync, or a power failure could keep the manifest and lose the block. */
  void write(KeyLog keys) {
    BiConsumer<Done, Throwable> synced =
        (done, failure) -> end(Optional.of(keys).filter(any -> failure == null));
    kept.persist(
        List.of(new PublishKeysKept(keys)),
        () -> log.when(log.synced(), synced),
        () -> write(keys));
  }

  private void end(Optional<KeyLog> keys) {
    if (!hasEnded) {
      hasEnded = true;
      log.context.stop(keeper);
      ended.accept(keys);
    }
  }
}
