/**
 * TLS, snappy and deflate between a client's commands and its socket, as Netty pipeline handlers.
 *
 * <pre>
 *   socket ──► TLS ──► snappy or deflate ──► connection
 *   socket ◄── TLS ◄── snappy or deflate ◄── connection
 * </pre>
 *
 * <p>The OK for compression is delayed by 10 ms, or until the client sends something, because
 * clients that read packet by packet need time to switch. Input that followed IDENTIFY also passes
 * through the new layers, so injected plaintext commands are never executed.
 */
package io.herald.broker.transport;
