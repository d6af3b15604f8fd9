/**
 * Load generators for benchmarking brokers manually. {@link io.herald.benchmarks.Bench} compares
 * the throughput of brokers under each {@link io.herald.benchmarks.Workload}. Messages are numbered
 * to detect losses and duplicates. {@link io.herald.benchmarks.Report} turns the results into the
 * performance page.
 *
 * <pre>
 *   Workload ─► LoadGenerator ─► LoadLoop, a thread ─► LoadPublisher ◄─ NumberedMessages
 *                    │      └──► LoadLoop, a thread ─► ChannelConsumers ─► Receipts
 *                    ▼
 *               Measurement
 * </pre>
 */
package io.herald.benchmarks;
