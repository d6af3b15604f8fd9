/** This node's replicas: their proposals, state machines, catch-up and repair. */
package io.herald.persistence.replicated.replica;
