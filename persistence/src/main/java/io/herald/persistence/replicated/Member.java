package io.herald.persistence.replicated;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import io.herald.config.Endpoint;
import java.util.random.RandomGenerator;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;

/**
 * A member of a Raft group: a disk, and not an address. Raft relies on members that remember what
 * they have stored, so a machine that comes back without its disk is another member.
 *
 * @param disk drawn at random for each data directory
 * @param node the cluster address of the node that has the disk
 */
record Member(String disk, Endpoint node) {
  private static final char AT = '@';

  /** A member with a new disk id. */
  static Member create(Endpoint node, RandomGenerator random) {
    return new Member(Long.toHexString(random.nextLong()), node);
  }

  @JsonCreator
  static Member parse(String text) {
    int at = text.indexOf(AT);
    return new Member(text.substring(0, at), Endpoint.parse(text.substring(at + 1)));
  }

  static Member of(RaftPeer peer) {
    Endpoint raft = Endpoint.parse(peer.getAddress());
    return new Member(peer.getId().toString(), raft.withPort(raft.port() - 1));
  }

  RaftPeerId id() {
    return RaftPeerId.valueOf(disk);
  }

  RaftPeer toPeer() {
    return RaftPeer.newBuilder().setId(id()).setAddress(raftAddress(node).toString()).build();
  }

  /** Raft uses the port after a node's own. */
  static Endpoint raftAddress(Endpoint node) {
    return node.withPort(node.port() + 1);
  }

  @JsonValue
  @Override
  public String toString() {
    return disk + AT + node;
  }
}
