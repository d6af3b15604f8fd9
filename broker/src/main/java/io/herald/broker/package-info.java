/**
 * The equivalent of nsqd: connections, topics, channels and delivery. {@link
 * io.herald.broker.Broker} is the interface for all callers other than TCP clients.
 *
 * <p>The packages are layered, from the bottom up: rules without Akka or clocks ({@code delivery},
 * {@code placement}); infrastructure ({@code keeper}, {@code history}, {@code loop}, {@code wire},
 * {@code stats}); security ({@code tls}, {@code transport}, {@code auth}); requests ({@code
 * request}, {@code inspect}); the mutually dependent core ({@code topic}, {@code partition}, {@code
 * channel}, {@code connection}); and {@code cluster}.
 */
package io.herald.broker;
