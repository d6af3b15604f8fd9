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
 */
package io.herald.client;
