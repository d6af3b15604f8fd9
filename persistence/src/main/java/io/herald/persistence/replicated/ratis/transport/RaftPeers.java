package io.herald.persistence.replicated.ratis.transport;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import java.util.List;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.protocol.TermIndex;

/** Converts between the members and log positions of Herald and those of Ratis. */
public final class RaftPeers {
  private RaftPeers() {}

  public static RaftMember member(RaftPeer peer) {
    Endpoint raft = Endpoint.parse(peer.getAddress());
    return new RaftMember(peer.getId().toString(), raft.withPort(raft.port() - 1));
  }

  public static LogPosition position(TermIndex entry) {
    return new LogPosition(entry.getTerm(), entry.getIndex());
  }

  public static TermIndex termIndex(LogPosition entry) {
    return TermIndex.valueOf(entry.term(), entry.index());
  }

  public static List<RaftPeer> peers(List<RaftMember> members) {
    return members.stream().map(RaftPeers::peer).toList();
  }

  public static RaftPeerId id(RaftMember member) {
    return RaftPeerId.valueOf(member.disk());
  }

  public static RaftPeer peer(RaftMember member) {
    String address = RaftMember.raftAddress(member.node()).toString();
    return RaftPeer.newBuilder().setId(id(member)).setAddress(address).build();
  }
}
