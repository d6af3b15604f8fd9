package io.herald.broker;

import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.persistence.query.javadsl.ReadJournal;
import io.herald.cluster.leadership.Leadership;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.PersistenceIdPurge;
import io.herald.persistence.replicated.status.RaftGroups;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * A node's store, abstracted so that the broker does not depend on the implementation.
 *
 * @param plugins the persistence plugins for all stored data
 * @param eventWriter writes events without going through an actor; empty if unsupported
 * @param purge deletes all data for a persistence ID
 * @param leadership determines which node runs a topic or partition
 * @param replication the store's Raft groups; empty unless the store is replicated
 * @param restoredMillis time of the last restore from a backup, since the epoch; 0 = never. A new
 *     replica learns this time before it leads a shard
 * @param copiedMillis when this node's files were last found to be a copy; 0 = never. Partitions
 *     treat that as a restore. The archive keeps its owner, because the files may only have moved
 * @param trouble the last failure, or empty if the store is healthy
 * @param archive the object store for sealed segments; empty without {@code --archive}
 */
public record BrokerStore(
    PersistencePlugins plugins,
    Optional<EventWriter> eventWriter,
    PersistenceIdPurge purge,
    ReadJournal journal,
    DiskSpace disk,
    Leadership leadership,
    Optional<RaftGroups> replication,
    LongSupplier restoredMillis,
    long copiedMillis,
    Supplier<Optional<String>> trouble,
    Optional<SegmentArchive> archive) {

  /** Lists this node's persistence IDs, and possibly others, without waiting for other nodes. */
  CurrentPersistenceIdsQuery localIds() {
    return journal instanceof EmbeddedReadJournal embedded
        ? embedded::localPersistenceIds
        : query(CurrentPersistenceIdsQuery.class);
  }

  /** Returns the read journal, which must support the given query type. */
  <Q> Q query(Class<Q> capability) {
    return capability.cast(journal);
  }
}
