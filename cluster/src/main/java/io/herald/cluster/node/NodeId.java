package io.herald.cluster.node;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;

/**
 * One incarnation of a cluster node. A node that restarts at the same address gets a new {@code
 * NodeId}, so entries from its previous run are never mistaken for its own.
 *
 * @param address the node's address in the cluster, such as {@code akka://herald@10.0.0.1:25520}
 * @param incarnation a random number generated at each start
 */
public record NodeId(String address, long incarnation) implements Comparable<NodeId> {
  /** This node's ID, with its remote address if Akka remoting is enabled. */
  public static NodeId of(ActorSystem<?> system) {
    return new NodeId(
        system.address().toString(), ((ExtendedActorSystem) system.classicSystem()).uid());
  }

  @Override
  public int compareTo(NodeId other) {
    int byAddress = address.compareTo(other.address);
    return byAddress != 0 ? byAddress : Long.compare(incarnation, other.incarnation);
  }

  @Override
  public String toString() {
    return address + "#" + incarnation;
  }
}
