/** Carries the requests of Ratis and the calls of nodes over plain sockets (decision 37). */
package io.herald.persistence.replicated.ratis.transport;
