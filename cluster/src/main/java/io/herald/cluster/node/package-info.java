/**
 * A node's identity, the actors that run for its entire lifetime, and the messages between nodes.
 */
package io.herald.cluster.node;
