/**
 * The web console (4171): pages for operators, and the nsqadmin API for scripts.
 *
 * <pre>
 * browser ─► ConsoleSite ─┬─► Assets     the page and its scripts
 *                         ├─► Views ─────┬─► ClusterCounters, Graphs, HealthMonitor
 *                         │  (once, or   │
 *                         │  as a stream)└─► Nodes ─┬─► this node's own endpoints, without a socket
 *                         ├─► Changes ──────────────┤
 *                         └─► NsqadminApi ──────────┴─► HTTP of the other nodes, nsqds included
 * </pre>
 *
 * <p>{@code Nodes}, {@code Changes} and the counters are in {@link io.herald.http.cluster}.
 *
 * <p>The console itself has no permissions. Every query and change is sent with the user's
 * credentials to the nodes' endpoints, which authorize it and write the audit log.
 */
package io.herald.console;
