/**
 * Registers this node with external nsqlookupds ({@code --lookupd-tcp-address}), as nsqd does.
 * {@link io.herald.lookup.announce.Nsqlookupds} has one connection to each of them, and each
 * connection sends the difference between the node's state and what is registered there.
 */
package io.herald.lookup.announce;
