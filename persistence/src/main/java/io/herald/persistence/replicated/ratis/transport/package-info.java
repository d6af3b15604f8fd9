/**
 * Carries the requests of Ratis and the calls of nodes over plain sockets
 * (docs/design/replication.md).
 */
package io.herald.persistence.replicated.ratis.transport;
