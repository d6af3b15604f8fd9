package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.archive.Tombstones;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.topic.TopicState;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Deletes the stored data of a partition whose writes have ended. The manifest goes last, because
 * it lists the rest. Part of the actor {@link TopicPartition}.
 */
record PartitionPurge(PartitionLog log, PartitionParts parts, ActorRef<Done> replyTo) {

  /** Closes the log, and deletes its segments, the logs of the parts, and these others. */
  void start(TopicState topic, List<String> others) {
    log.close();
    if (log.id.topic().isEphemeral()) {
      replyTo.tell(Done.getInstance());
      return;
    }
    List<String> listed = new ArrayList<>(others);
    parts.each(part -> listed.addAll(part.persistenceIds()));
    Stream.concat(log.manifest().segments().stream(), log.manifest().replaced().stream())
        .forEach(each -> listed.add(log.id.segmentPersistenceId(each.number())));
    if (log.isShared() && log.writer != null && PartitionLog.hasSiblings(topic)) {
      // Write a tombstone (deletion marker), in case the Raft groups of the topic's other
      // partitions lose the record of this deletion.
      writeTombstone(() -> log.cleaner.purge(listed, () -> purgeManifest(true)));
    } else {
      log.cleaner.purge(listed, () -> purgeManifest(false));
    }
  }

  /** Deletes the manifest. Does not wait for the archive, which may be down, to delete objects. */
  private void purgeManifest(boolean hasTombstone) {
    List<String> own = List.of(log.id.manifestPersistenceId());
    Runnable reply = () -> replyTo.tell(Done.getInstance());
    boolean mayHaveObjects =
        log.shared.archive().isConfigured()
            ? log.manifest().everSealedBytes() > 0
            : log.manifest().segments().stream().anyMatch(Segment::isArchived);
    if (log.writer == null || !mayHaveObjects) {
      log.cleaner.purge(own, reply);
    } else if (!hasTombstone) {
      writeTombstone(() -> purgeManifest(true));
    } else {
      untilStored(
          log.writer::sync, // make the tombstone durable before deleting archived objects
          () -> {
            var unused =
                Tombstones.deleteObjects(log.shared.archive(), log.id); // retried periodically
            log.cleaner.purge(own, reply);
          });
    }
  }

  private void writeTombstone(Runnable next) {
    untilStored(() -> Tombstones.write(log.id, log.writer, log.shared.purge()), next);
  }

  private void untilStored(Supplier<CompletionStage<Done>> step, Runnable next) {
    log.when(
        step.get(),
        (done, failure) -> {
          if (failure == null) {
            next.run();
          } else {
            log.cleaner.retry(
                log.id.tombstonePersistenceId(), failure, () -> untilStored(step, next));
          }
        });
  }
}
