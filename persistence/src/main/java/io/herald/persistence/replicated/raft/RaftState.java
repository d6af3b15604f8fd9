package io.herald.persistence.replicated.raft;

import java.io.IOException;
import java.util.Locale;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;

/** The state of a replica as Ratis reports it. */
public record RaftState(String role, long term, boolean isLed, long applied) {
  public static final RaftState NONE = new RaftState("follower", 0, false, -1);

  public static RaftState of(LocalReplica group) {
    try {
      DivisionInfo info = group.division().getInfo();
      RaftPeerRole role = info.getCurrentRole();
      if (role == null) { // Ratis has created the replica, but not yet started it
        return NONE;
      }
      RaftPeerId leader = info.getLeaderId(); // read once, because an election clears it
      return new RaftState(
          role.name().toLowerCase(Locale.ROOT),
          info.getCurrentTerm(),
          leader != null && leader.toString().equals(group.group().leader()),
          info.getLastAppliedIndex());
    } catch (IOException | IllegalStateException notRunning) {
      return NONE;
    }
  }
}
