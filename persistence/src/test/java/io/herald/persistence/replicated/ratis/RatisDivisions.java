package io.herald.persistence.replicated.ratis;

import java.io.IOException;
import org.apache.ratis.server.RaftServer;

/** Exposes the objects of Ratis to the tests of the workarounds. */
public final class RatisDivisions {
  private RatisDivisions() {}

  public static RaftServer.Division any(RatisNode node) throws IOException {
    return node.server().getDivision(node.server().getGroupIds().iterator().next());
  }
}
