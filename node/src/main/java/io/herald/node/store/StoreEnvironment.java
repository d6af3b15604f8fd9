package io.herald.node.store;

import akka.actor.typed.ActorSystem;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.util.Optional;
import java.util.function.Supplier;

/** What a store needs outside its data directory. */
public interface StoreEnvironment {
  /** How Raft's connections are secured; empty for plaintext. */
  Optional<RaftTls> raftTls();

  /** Creates the replication on this host's implementation of Raft, without starting it. */
  ReplicationService replication(ReplicaSettings settings);

  /** Opens the archive, if there is one. It is closed when the actor system terminates. */
  Optional<SegmentArchive> archive(ActorSystem<?> system, Supplier<ArchiveOwner> owner);
}
