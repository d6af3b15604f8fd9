/** What nodes exchange besides Raft requests: statuses, link probes and the outcomes of calls. */
package io.herald.persistence.replicated.peer;
