package io.herald.broker;

import akka.persistence.query.javadsl.ReadJournal;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.PersistenceIdPurge;
import io.herald.persistence.lease.Leases;
import io.herald.persistence.lease.StoreParts;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The store of a node. The broker uses it without knowing which one it is.
 *
 * @param plugins for everything that is stored
 * @param eventWriter writes events for the plugins without an actor; empty if the store cannot
 * @param purge deletes all data of a persistence id
 * @param leases determine which node owns a partition
 * @param parts of the store, if some are nearer to this node than others
 * @param restoredMillis when it was last restored from a backup, since 1970; 0 = never
 * @param trouble the last failure if the store is unhealthy; else empty
 */
public record BrokerStore(
    PersistencePlugins plugins,
    Optional<EventWriter> eventWriter,
    PersistenceIdPurge purge,
    ReadJournal journal,
    DiskSpace disk,
    Leases leases,
    Optional<StoreParts> parts,
    long restoredMillis,
    Supplier<Optional<String>> trouble) {

  /** The read journal, which must have this capability. */
  <Q> Q query(Class<Q> capability) {
    return capability.cast(journal);
  }

  Optional<String> unhealthyBecause() {
    return trouble.get();
  }
}
