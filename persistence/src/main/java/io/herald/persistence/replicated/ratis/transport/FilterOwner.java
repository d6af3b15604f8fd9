package io.herald.persistence.replicated.ratis.transport;

import io.herald.persistence.replicated.raft.RequestFilter;
import org.apache.ratis.server.RaftServer.Division;

/** A state machine of Ratis that has a {@link RequestFilter}. */
public interface FilterOwner {
  RequestFilter filter();

  /** A replica's filter. If its state machine has none, all requests pass. */
  static RequestFilter filterOf(Division own) {
    return own.getStateMachine() instanceof FilterOwner owner ? owner.filter() : RequestFilter.NONE;
  }
}
