package io.herald.http.operation;

/** The nodes that get a request with {@code cluster=true}, or from the console. */
public enum Reach {
  /** The operation is only for the node that receives it. */
  NONE,
  /** All nodes that have the topic. A query without a topic goes to each store once. */
  TOPIC,
  /** One node that has the topic, preferably this one. */
  ONE_OF_TOPIC,
  /** Like {@link #TOPIC}, but only if the request names a message by its ID. */
  MESSAGE,
  /** Like {@link #TOPIC}, after the registry has stopped sending consumers there. */
  DELETION,
  /** Like {@link #TOPIC}, after a dry run has shown that no node needs a confirmation. */
  SETTINGS,
  /** Like {@link #SETTINGS}, for a {@code Position} that may precede a node's oldest message. */
  SEEK,
  /** All nodes that can receive publishes for the topic. */
  RECEIVERS,
  /** All nodes of the cluster. */
  MEMBERS,
  /** All nodes of the cluster, and the registered nsqds. */
  EVERY_NODE,
  /** Any node that may have a connection. */
  CLIENTS,
  /** This node's lookup port, which applies the change for all nodes. */
  REGISTRY,
  /** The lookup port of the node that {@code node} names. */
  NAMED_REGISTRY
}
