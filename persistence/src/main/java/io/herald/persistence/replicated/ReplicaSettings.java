package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The nodes that keep copies, and how they communicate.
 *
 * @param cluster its name; nodes with another one are refused
 * @param self one of the members
 * @param listen where this node listens; others may reach it by another address, its own
 * @param members the cluster addresses of all nodes that have a copy. Raft uses the port after
 *     each, and after {@code listen}
 * @param directory for Raft's log
 * @param failureAfter how long a leader may be silent before the others elect another one
 * @param changeBytesMax the largest change of the store
 * @param keptLogBytes how much of Raft's log is retained for nodes that are offline for a while;
 *     each group has a log of this size to twice as much, or as large as a store that is being
 *     copied
 * @param tls empty for connections in the clear
 */
public record ReplicaSettings(
    String cluster,
    Endpoint self,
    Endpoint listen,
    List<Endpoint> members,
    Path directory,
    Duration failureAfter,
    int changeBytesMax,
    long keptLogBytes,
    Optional<RaftTls> tls) {
  public ReplicaSettings {
    members = List.copyOf(members);
  }
}
