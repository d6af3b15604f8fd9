package io.herald.broker.transport;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandler;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/**
 * Server-side TLS.
 *
 * @param handshakes runs the handshake cryptography, which would block an event loop
 * @param onSuccess receives the session after the handshake
 * @param onFailure receives the reason if the handshake fails
 */
public record TlsLayer(
    SSLEngine engine,
    Executor handshakes,
    Duration timeout,
    Consumer<SSLSession> onSuccess,
    Consumer<Throwable> onFailure)
    implements TransportLayer {

  @Override
  public void addTo(ChannelPipeline pipeline, String before) {
    pipeline.addBefore(before, "tls", handler());
  }

  /** Creates the Netty handler. */
  @SuppressWarnings("FutureReturnValueIgnored") // addListener returns the same future
  public SslHandler handler() {
    SslHandler handler = new Handler(engine, handshakes);
    handler.setHandshakeTimeoutMillis(timeout.toMillis());
    handler
        .handshakeFuture()
        .addListener(
            done -> {
              if (done.isSuccess()) {
                onSuccess.accept(engine.getSession());
              } else {
                onFailure.accept(done.cause());
              }
            });
    return handler;
  }

  @Override
  public boolean awaitsClient() {
    return true;
  }

  private static final class Handler extends SslHandler {
    Handler(SSLEngine engine, Executor handshakes) {
      super(engine, handshakes);
    }

    /**
     * Handles an exception. A handshake can still fail on its own thread after the client has
     * disconnected, which is not an error.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) throws Exception {
      if (!context.isRemoved()) {
        super.exceptionCaught(context, cause);
      }
    }
  }
}
