/**
 * Counters that the actors on the message path write and any thread may read, so /stats needs no
 * actor. Each counter has exactly one writer.
 *
 * <p>Before the counters are read, every event loop runs its pending tasks, so the statistics
 * include everything that has been acknowledged to a client.
 */
package io.herald.broker.stats;
