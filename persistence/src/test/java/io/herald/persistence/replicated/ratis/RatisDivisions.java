package io.herald.persistence.replicated.ratis;

import java.io.IOException;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;

/** Exposes the objects of Ratis to the tests of the workarounds. */
public final class RatisDivisions {
  private RatisDivisions() {}

  public static RaftServer.Division any(RatisNode node) throws IOException {
    return node.server().getDivision(node.server().getGroupIds().iterator().next());
  }

  /** The number of entries in the longest log of a node. */
  public static long longestLog(RatisNode node) throws IOException {
    long longest = 0;
    for (RaftGroupId id : node.server().getGroupIds()) {
      RaftLog log = node.server().getDivision(id).getRaftLog();
      long first = log.getStartIndex();
      longest = Math.max(longest, first < 0 ? 0 : log.getNextIndex() - first);
    }
    return longest;
  }
}
