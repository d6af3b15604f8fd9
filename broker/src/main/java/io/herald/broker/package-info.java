/**
 * The equivalent of nsqd: connections, topics, channels and delivery. {@link
 * io.herald.broker.Broker} is the interface for all callers other than TCP clients.
 *
 * <p>The packages are layered, from the bottom up: rules without Akka or clocks ({@code delivery},
 * {@code schedule}); infrastructure ({@code keeper}, {@code history}, {@code loop}, {@code wire},
 * {@code stats}); security ({@code tls}, {@code transport}, {@code auth}); requests ({@code
 * request}); the messages between actors ({@code api}); {@code publish}; the actors ({@code
 * connection}, and {@code channel} below {@code partition} below {@code topic}); and {@code shard}.
 */
package io.herald.broker;
