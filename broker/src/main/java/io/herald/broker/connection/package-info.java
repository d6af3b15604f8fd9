/**
 * Client connections: socket I/O and protocol handling. A Netty event loop is also the executor of
 * an Akka dispatcher, so a chunk from a socket is decoded, appended and stored on one thread,
 * without a handoff.
 *
 * <p>{@link io.herald.broker.connection.TcpListener} accepts connections. {@link
 * io.herald.broker.connection.SocketFlow} exposes the socket as a stream, which feeds {@link
 * io.herald.broker.connection.ConnectionStage}. {@link
 * io.herald.broker.connection.ConnectionSession} implements the protocol; start reading there.
 * {@link io.herald.broker.connection.Publishing} and {@link
 * io.herald.broker.connection.Subscription} are its two independent halves. {@link
 * io.herald.broker.connection.PolledConsumer} fetches messages for HTTP clients, which have no
 * persistent connection.
 */
package io.herald.broker.connection;
