package io.herald.persistence.replicated.raft;

import java.io.IOException;
import java.util.List;

/**
 * Lets a replica block Raft requests that it knows to be harmful. A check blocks a request by
 * throwing. To Raft, that looks like a lost message, which is always safe. Thread-safe.
 */
public interface RequestFilter {
  /** Passes all requests. */
  RequestFilter NONE = new RequestFilter() {};

  /**
   * A leader's request to append entries, or its heartbeat.
   *
   * @param positions the entries that the request shows to be in the leader's log, in order: the
   *     previous entry, if it names one, and the entries that it carries
   */
  record Append(
      long leaderTerm, long leaderCommit, List<LogPosition> positions, boolean hasEntries) {}

  /** Called before this replica sends a request as a leader or a candidate. */
  default void checkSend() throws IOException {}

  /** Called before this replica votes for a candidate, or asks for votes as a candidate itself. */
  default void checkCandidate(LogPosition lastEntry) throws IOException {}

  /** Called before this replica handles a leader's request. */
  default void checkAppend(Append request) throws IOException {}

  /** Called once this replica has accepted a leader's request, and its entries are durable. */
  default void onAppended(Append request) {}

  /**
   * Called on the leader when it has failed to build a request for a follower. Must not block.
   *
   * @param index the index of the request's first entry
   */
  default void onSenderFailed(long index) {}
}
