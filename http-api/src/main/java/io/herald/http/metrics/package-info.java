/**
 * {@code GET /metrics}: the node's metrics for Prometheus.
 *
 * <pre>
 * MetricsRoute ─► MetricsPage        one line per topic or channel, from the /stats counters
 *                  └─► NodeMetrics   everything else, through the Prometheus Java client
 * </pre>
 *
 * <p>Nothing is registered or retained between requests, so a deleted topic disappears from the
 * next scrape. A scrape sends no messages to actors. A node can have more than 100,000 series, so
 * {@link io.herald.http.metrics.MetricsPage} writes them directly, in chunks. The Prometheus
 * client's model, with several objects per series, used four times as much CPU.
 *
 * <p>Names start with {@code herald_topic_}, {@code herald_channel_} or {@code herald_} and use
 * base units. Counters end in {@code _total}.
 */
package io.herald.http.metrics;
