package io.herald.lookup.registry;

import io.herald.cluster.node.NodeId;

/**
 * Identifies a producer's connection to port 4160 by the node and a serial number that is unique on
 * that node. nsqlookupd uses the remote address instead, which is not unique across nodes.
 *
 * @param owner the only node that may write this producer's registrations
 * @param serial 0 for the node's own broker, which has no connection; others start at 1
 */
public record ProducerId(NodeId owner, long serial) implements Comparable<ProducerId> {

  public static final long OWN_BROKER = 0;

  /** The broker of a Herald node. */
  static ProducerId broker(NodeId node) {
    return new ProducerId(node, OWN_BROKER);
  }

  /** Whether this is a Herald node's broker, rather than an nsqd that has registered with it. */
  boolean isBroker() {
    return serial == OWN_BROKER;
  }

  @Override
  public int compareTo(ProducerId other) {
    int byOwner = owner.compareTo(other.owner);
    return byOwner != 0 ? byOwner : Long.compare(serial, other.serial);
  }
}
