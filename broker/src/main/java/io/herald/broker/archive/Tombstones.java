package io.herald.broker.archive;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;

import akka.Done;
import io.herald.persistence.fencing.FencedEvents;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.PersistenceIdPurge;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.TopicName;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Deletes the archive objects of deleted partitions in the background, so that deleting a topic
 * does not depend on the archive. A deleted partition leaves a tombstone in the store. A missing
 * manifest would not be enough proof of deletion, because the manifest may be damaged or on other
 * nodes.
 *
 * <p>With the replicated store, every partition of a multi-partition topic also leaves a tombstone.
 * A recovered Raft group may have lost the event that deleted the topic. The tombstone then proves
 * that this incarnation of the topic was deleted.
 */
public final class Tombstones {
  private final NodeArchive archive;
  private final PersistenceIdPurge purge;
  private Set<String> seen = Set.of(); // the IDs that the previous sweep saw

  public Tombstones(NodeArchive archive, PersistenceIdPurge purge) {
    this.archive = archive;
    this.purge = purge;
  }

  /** Records that a partition is permanently deleted. Can be repeated after a failure. */
  public static CompletionStage<Done> write(
      PartitionId id, EventWriter writer, PersistenceIdPurge purge) {
    String tombstone = id.tombstonePersistenceId();
    return purge
        .purge(tombstone)
        .thenCompose(done -> writer.write(tombstone, 1, FencedEvents.NoOpEvent.INSTANCE));
  }

  /** The incarnations of each topic that have a tombstone among these persistence IDs. */
  public static Map<TopicName, Set<Long>> incarnations(List<String> persistenceIds) {
    return persistenceIds.stream()
        .filter(PartitionId::isTombstone)
        .map(PartitionId::of)
        .collect(groupingBy(PartitionId::topic, mapping(PartitionId::incarnation, toSet())));
  }

  /** Deletes all objects that were archived under this node's owner ID for a deleted partition. */
  public static CompletionStage<Done> deleteObjects(NodeArchive archive, PartitionId id) {
    if (!archive.isConfigured()) {
      return CompletableFuture.completedStage(Done.getInstance());
    }
    return archive
        .list(id, Set.of(archive.owner()))
        .thenCompose(listed -> archive.delete(id, List.copyOf(listed.keySet())));
  }

  /**
   * Deletes the objects of all partitions that have a tombstone and no manifest. A tombstone is
   * removed only by the second sweep that sees it, because an upload may have been in progress
   * during the first. Calls must not overlap.
   *
   * @param persistenceIds the tombstones to sweep, and all manifests of their shards
   * @return a stage that fails if an archive request fails
   */
  public CompletionStage<Done> sweep(List<String> persistenceIds) {
    Set<String> all = new HashSet<>(persistenceIds);
    Set<String> before = seen;
    Set<String> now = new HashSet<>();
    seen = now;
    CompletionStage<Done> swept = CompletableFuture.completedStage(Done.getInstance());
    for (String each : persistenceIds) {
      PartitionId id = PartitionId.isTombstone(each) ? PartitionId.of(each) : null;
      if (id != null && all.contains(id.manifestPersistenceId())) {
        String manifest = id.manifestPersistenceId();
        swept =
            swept
                .thenRun(() -> now.add(manifest))
                .thenCompose(done -> removeIf(before.contains(manifest), each));
      } else if (id != null) {
        swept =
            swept
                .thenCompose(done -> deleteObjects(archive, id))
                .thenRun(() -> now.add(each))
                .thenCompose(done -> removeIf(before.contains(each), each));
      }
    }
    return swept;
  }

  /** Ignores a failed removal, because the next sweep retries it. */
  private CompletionStage<Done> removeIf(boolean isDue, String tombstone) {
    return isDue
        ? purge.purge(tombstone).exceptionally(failure -> Done.getInstance())
        : CompletableFuture.completedStage(Done.getInstance());
  }
}
