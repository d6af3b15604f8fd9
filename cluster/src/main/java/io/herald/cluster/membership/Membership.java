package io.herald.cluster.membership;

import akka.Done;
import akka.actor.Address;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterView.Member;
import io.herald.cluster.node.NodeActors;
import io.herald.config.Endpoint;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** What heartbeats tell a node about the other nodes. Thread-safe; no method blocks. */
public interface Membership {
  /**
   * Completes when the known nodes have responded with matching settings, or after ten seconds.
   * Fails with a message for the operator if their settings differ from this node's.
   */
  CompletionStage<Done> checkSettings();

  /**
   * Limits lookups to the nodes that a replicated store has registered. This node also contacts
   * those nodes, even if no seed knows them.
   *
   * @param nodes supplies the registered nodes, or an empty set while unknown; must not block
   */
  void follow(Supplier<Set<Endpoint>> nodes);

  /**
   * Creates the damper that postpones balancing while any node is loading topics or losing shards.
   *
   * @param isLoading whether this node is starting topics after an election; must not block
   */
  TransferDamper dampTransfers(BooleanSupplier isLoading);

  /** The cluster addresses of the other nodes with which this node has two-way contact. */
  Set<Endpoint> reachable();

  /** One warning for the operator about each node of another cluster that contacts this node. */
  List<String> warnings();

  /** Whether this node is currently the only one in the cluster. */
  boolean isAlone();

  Member self();

  /** All nodes including this one, sorted by endpoint. */
  List<Member> members();

  /**
   * Makes all nodes forget the node with this name or cluster address, unless it still responds.
   */
  CompletionStage<RemovalResult> forget(String node);

  /**
   * The Akka addresses of the {@link #reachable} nodes. {@code own} is this node's Akka address.
   */
  default List<Address> others(Address own) {
    return reachable().stream().map(node -> NodeActors.address(own, node)).toList();
  }
}
