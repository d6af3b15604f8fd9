package io.herald.persistence.replicated.raft.transport;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.RaftMember;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;

/** Converts between members and the peers of Ratis. */
public final class RaftPeers {
  private RaftPeers() {}

  public static RaftMember member(RaftPeer peer) {
    Endpoint raft = Endpoint.parse(peer.getAddress());
    return new RaftMember(peer.getId().toString(), raft.withPort(raft.port() - 1));
  }

  public static RaftPeerId id(RaftMember member) {
    return RaftPeerId.valueOf(member.disk());
  }

  public static RaftPeer peer(RaftMember member) {
    String address = RaftMember.raftAddress(member.node()).toString();
    return RaftPeer.newBuilder().setId(id(member)).setAddress(address).build();
  }
}
