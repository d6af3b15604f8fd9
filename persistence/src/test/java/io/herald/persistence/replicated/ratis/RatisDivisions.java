package io.herald.persistence.replicated.ratis;

import java.io.IOException;
import org.apache.ratis.server.RaftServer;

/** Gives tests of the workarounds access to Ratis's own objects. */
public final class RatisDivisions {
  private RatisDivisions() {}

  public static RaftServer.Division any(RatisNode node) throws IOException {
    return node.server().getDivision(node.server().getGroupIds().iterator().next());
  }
}
