package io.herald.persistence.replicated.raft;

import io.herald.persistence.replicated.membership.RaftMember;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;

/**
 * This node's Raft implementation, which runs its replicas of all groups. Each replica has a
 * directory, named after the group's ID, in {@code ReplicaSettings.directory()}. Thread-safe; the
 * methods that declare an IOException block.
 */
public interface RaftNode extends Closeable {
  /** Outgoing calls work from the creation of this object until {@link #close}. */
  PeerCalls peers();

  RaftLogFiles files();

  /**
   * Restarts the replicas that have a directory, and starts to accept calls. Call this once.
   *
   * @param entryBytesMax the size of the largest entry that the logs must accept
   * @param listeners creates the listener for a group ID whenever a replica starts
   */
  void start(
      RaftMember self,
      int entryBytesMax,
      Function<UUID, RaftListener> listeners,
      PeerCalls.Service service)
      throws IOException;

  /** Whether a replica has been added and not removed, even if it is loading or has closed. */
  boolean has(UUID group);

  /**
   * Starts a replica from its directory, which is created if necessary. The requests of other
   * members fail until it has started. Calls for one group must not overlap.
   *
   * @param founders the group's initial members, or an empty list to restart a replica or to join
   *     an existing group. A joining replica receives entries, but is no candidate until the
   *     configuration includes it
   */
  void add(UUID group, List<RaftMember> founders) throws IOException;

  /** Stops a replica, and keeps its files. */
  void remove(UUID group) throws IOException;

  /**
   * Asks a group's leader to change the members, unless they differ from {@code from} or another
   * change is in progress. New members catch up first. This node needs no replica. Waits for up to
   * {@code Timeouts.RAFT_CALL}; the change continues even if this call fails. The leader must be
   * one of the new members.
   */
  void changeMembers(UUID group, RaftMember leader, List<RaftMember> from, List<RaftMember> to)
      throws IOException;

  /** Stops all replicas, and accepts no more calls. Does nothing before {@link #start}. */
  void stop() throws IOException;

  /** Stops, and ends all outgoing calls. */
  @Override
  void close() throws IOException;
}
