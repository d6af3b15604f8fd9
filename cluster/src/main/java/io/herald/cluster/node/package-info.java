/** A node's identity, its long-lived actors, and the messages between nodes. */
package io.herald.cluster.node;
