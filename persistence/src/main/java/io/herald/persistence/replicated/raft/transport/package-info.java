/** Carries the requests of Ratis and the statuses of nodes over plain sockets (decision 37). */
package io.herald.persistence.replicated.raft.transport;
