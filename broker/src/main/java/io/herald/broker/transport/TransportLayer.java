package io.herald.broker.transport;

import io.netty.channel.ChannelPipeline;

/** A TLS or compression layer. Once it is added, all of the connection's bytes pass through it. */
public sealed interface TransportLayer permits TlsLayer, SnappyLayer, DeflateLayer {

  /** Inserts the layer between the socket and the handler {@code before}. */
  void addTo(ChannelPipeline pipeline, String before);

  /** Whether the layer buffers output until the client has responded, as in a TLS handshake. */
  default boolean awaitsClient() {
    return false;
  }
}
