/**
 * {@code GET /metrics}: the node's numbers for Prometheus.
 *
 * <pre>
 * MetricsRoute ─► MetricsPage        one line for each topic or channel, from /stats' counters
 *                  └─► NodeMetrics   everything else, through Prometheus's Java client
 * </pre>
 *
 * <p>Nothing is registered or kept between two requests, so a deleted topic is gone from the next
 * answer. Reading asks no actor anything. A node may have more than a hundred thousand lines; that
 * is why {@link io.herald.http.metrics.MetricsPage} writes them itself, piece by piece. The
 * client's model, with several objects for each line, took four times as much processor time.
 *
 * <p>Names are {@code herald_topic_…}, {@code herald_channel_…} and {@code herald_…}, with base
 * units, and {@code _total} for what only grows.
 */
package io.herald.http.metrics;
