package io.herald.persistence.replicated.raft.transport;

import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Lets a replica block Raft requests that its state machine knows to be harmful. A check blocks a
 * request by throwing. To Raft, that looks like a lost message, which is always safe.
 */
public interface RequestFilter {
  /** Passes all requests. Ratis itself rejects them until a replica has started. */
  RequestFilter NONE = new RequestFilter() {};

  /** Implemented by a state machine that has a filter. */
  interface Owner {
    RequestFilter filter();
  }

  /** A replica's filter. If its state machine has none, all requests pass. */
  static RequestFilter of(Division own) {
    return own.getStateMachine() instanceof Owner owner ? owner.filter() : NONE;
  }

  /** Called before this replica sends a request as a leader or a candidate. */
  default void checkSend() throws IOException {}

  /** Called before this replica votes for a candidate, or asks for votes as a candidate itself. */
  default void checkCandidate(TermIndex lastEntry) throws IOException {}

  /** Called before this replica handles a leader's request. */
  default void checkAppend(AppendEntriesRequestProto request) throws IOException {}

  /** Called once this replica has accepted a leader's request, and its entries are durable. */
  default void onAppended(AppendEntriesRequestProto request) {}

  /**
   * Called on the leader when it has failed to build a request for a follower. Must not block.
   *
   * @param index the index of the request's first entry
   */
  default void onAppenderFailed(long index) {}
}
