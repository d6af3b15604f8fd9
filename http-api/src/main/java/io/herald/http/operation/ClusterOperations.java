package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Port;
import io.herald.http.operation.Operation.Section;

/** Operating a cluster and its site. */
public final class ClusterOperations {
  private static final String NODE = "node: string The node's name or cluster address.";

  public static final Operation STATUS =
      Operation.own("GET /cluster", "getCluster", Access.MONITOR_NODE, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "List the cluster's members and replicas")
          .responds("200: Cluster");
  public static final Operation DRAIN =
      Operation.own("POST /cluster/drain", "drainNode", Access.ADMIN_NODE, Reach.NAMED_REGISTRY)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Drain this node and stop it")
          .explained(
              "A drain that would leave a Raft group without a quorum, or stop the last node on Cassandra, gets 409 with the reason unless it is confirmed.")
          .takes(
              "until?: enum(empty) Wait until consumers have finished all its messages, unless other nodes can take them over.",
              "confirm?: boolean=false Proceed even if topics become unavailable.")
          .responds("409: CONFIRMATION_REQUIRED")
          .auditedAs("stop", "stopped", "a node");
  public static final Operation FREEZE =
      Operation.own("POST /cluster/freeze", "freezeSite", Access.ADMIN_NODE, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Freeze the site for a switchover")
          .explained(
              "A site is a replicated cluster, or one node with the embedded store. It rejects publishes and changes, and stops deliveries and deletions, even after a restart. The response is 200 once no message is in flight and all nodes have stored their progress. If that takes more than 4 seconds, the response is 503 `FREEZE_PENDING` with the reason, and the freeze continues. Repeat the request until it succeeds.")
          .takes(
              "superseded?: boolean=false A standby has been promoted, so unfreezing needs a confirmation. `herald backup --follow` sets this. Such a freeze starts even if the node reaches no majority.")
          .with(
              Part.HEADERS,
              "Herald-Promotion?: string 16 hexadecimal digits that identify that promotion. Once an operator has unfrozen the site, the same promotion cannot freeze it again.")
          .responds("409: CANNOT_FREEZE PROMOTION_OVERRULED", "503: FREEZE_PENDING NOT_AVAILABLE")
          .auditedAs("freeze", "froze", "the site");
  public static final Operation UNFREEZE =
      Operation.own("POST /cluster/unfreeze", "unfreezeSite", Access.ADMIN_NODE, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Resume a frozen site, or cancel its freeze")
          .explained(
              "The response is 200 once all reachable nodes, which must be a majority, have resumed. The others resume when they return. After a 503, nothing has changed. After 504 `UNFREEZE_PENDING`, some nodes may have resumed; repeat the request until it succeeds.")
          .takes("confirm?: boolean=false Proceed even if a standby has been promoted.")
          .responds(
              "409: CANNOT_FREEZE CONFIRMATION_REQUIRED",
              "503: NOT_AVAILABLE NOT_STORED",
              "504: UNFREEZE_PENDING")
          .auditedAs("unfreeze", "unfroze", "the site");
  public static final Operation REMOVE =
      Operation.own("POST /cluster/remove", "removeNode", Access.ADMIN_NODE, Reach.REGISTRY)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Remove a node from the cluster")
          .explained(
              "With the replicated store, the node may be running or dead, and its replicas move to other nodes first. `GET /cluster/removal` reports the progress. With the other stores, the node must have stopped. Once it is no longer listed, its name gets 404.")
          .takes(NODE)
          .responds(
              "200: RemovalProgress", "404: NODE_NOT_FOUND", "409: NODE_IS_REACHABLE CANNOT_LEAVE")
          .auditedAs("remove", "removed", "a node from the cluster");
  public static final Operation REMOVAL =
      Operation.own("GET /cluster/removal", "getRemoval", Access.ADMIN_NODE, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Show the progress of a node's removal")
          .explained(
              "Only with the replicated store. The removal is complete when no replicas remain. It gets 409 if it has been canceled.")
          .takes("disk: string The value that `POST /cluster/remove` has returned.")
          .responds("200: RemovalProgress", "409: CANNOT_LEAVE");
  public static final Operation CANCEL_REMOVAL =
      Operation.own(
              "POST /cluster/removal/cancel", "cancelRemoval", Access.ADMIN_NODE, Reach.REGISTRY)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Let a node that is being removed stay")
          .explained("Only with the replicated store, and only while the node is listed.")
          .takes(NODE)
          .responds("404: NODE_NOT_FOUND", "409: CANNOT_CANCEL")
          .auditedAs("cancel", "canceled", "the removal of a node");
  public static final Operation RECOVER =
      Operation.own("POST /cluster/recover", "recoverCluster", Access.ADMIN_NODE, Reach.REGISTRY)
          .on(Port.RELAYED)
          .titled(Section.CLUSTER, "Restart the Raft groups that have lost their quorum")
          .explained(
              "Each group restarts from its best surviving replica, and may lose acknowledged messages. Without `execute=true`, this is a dry run.")
          .takes(
              "lost?: string The names or cluster addresses of all unresponsive nodes, separated by commas. Their disks can never rejoin.",
              "execute?: boolean=false Carry out the recovery.")
          .responds("200: RecoveryReport", "404: NODE_NOT_FOUND", "409: CANNOT_RECOVER")
          .auditedAs("recover", "recovered", "Raft groups without a quorum");

  private ClusterOperations() {}
}
