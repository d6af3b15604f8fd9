/**
 * The Java client for Herald and nsqd. Start with {@link io.herald.client.Producer} and {@link
 * io.herald.client.Consumer}. {@link io.herald.client.ClientSettings} uses the same setting names
 * as go-nsq.
 *
 * <pre>
 *   Producer, Consumer ──► Link (reconnects automatically) ──► Connection (handshake, frames)
 *            │                   ▲
 *            └──► Discovery ─────┘ broker addresses
 * </pre>
 *
 * <p>A producer has three parts, which share one lock. {@code PublishBuffer} accounts for its
 * messages, {@code BrokerPool} assigns them to brokers, and a {@code BrokerLink} sends them.
 */
package io.herald.client;
