/**
 * The Raft groups on this node: their proposals, state machines, catch-up and repair. Only this
 * package and its subpackages may use Ratis types.
 */
package io.herald.persistence.replicated.raft;
