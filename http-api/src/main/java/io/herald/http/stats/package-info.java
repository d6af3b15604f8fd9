/**
 * The only place that sums the nodes' statistics and computes rates, for the command line, {@code
 * nsq_stat}, the nsqadmin API and the console. It is plain Java without clocks or I/O; callers
 * collect the nodes' responses.
 */
package io.herald.http.stats;
