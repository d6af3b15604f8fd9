package io.herald.persistence.replicated.membership;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import io.herald.config.Endpoint;
import java.util.random.RandomGenerator;

/**
 * A member of a Raft group, identified by its disk rather than its address. Raft relies on members
 * retaining what they stored, so a node that restarts with an empty disk is a different member.
 *
 * @param disk a random ID generated for each data directory
 * @param node the cluster address of the member's node
 */
public record RaftMember(String disk, Endpoint node) {
  private static final char AT = '@';

  public static RaftMember create(Endpoint node, RandomGenerator random) {
    return new RaftMember(Long.toHexString(random.nextLong()), node);
  }

  @JsonCreator
  public static RaftMember parse(String text) {
    int at = text.indexOf(AT);
    return new RaftMember(text.substring(0, at), Endpoint.parse(text.substring(at + 1)));
  }

  public static Endpoint raftAddress(Endpoint node) {
    return node.withPort(node.port() + 1);
  }

  @JsonValue
  @Override
  public String toString() {
    return disk + AT + node;
  }
}
