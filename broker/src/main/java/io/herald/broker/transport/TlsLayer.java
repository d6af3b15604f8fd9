package io.herald.broker.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSession;

/** Server-side TLS. {@code handshakes} runs the cryptography that would block an event loop. */
public record TlsLayer(
    SSLEngine engine,
    Executor handshakes,
    Duration timeout,
    Consumer<SSLSession> onSuccess,
    Consumer<Throwable> onFailure)
    implements TransportLayer {

  /**
   * The maximum number of consecutive TLS records without application data. The JDK copies a
   * partial handshake message for each new fragment, so many tiny fragments would stall the thread.
   */
  public static final int CONTROL_RECORDS_MAX = 128;

  @Override
  public void addTo(ChannelPipeline pipeline, String before) {
    pipeline.addBefore(before, "tls", handler());
  }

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
    /** The limit for unsent replies to TLS messages; enough for about 30 key updates. */
    private static final int REPLY_BYTES_MAX = 4 << 10;

    private long replyBytes;
    private long writes;
    private int controlRecords;

    Handler(SSLEngine engine, Executor handshakes) {
      super(engine, handshakes);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) throws Exception {
      var observer =
          new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext next, Object data) {
              controlRecords = 0;
              next.fireChannelRead(data);
            }
          };
      context.pipeline().addAfter(context.name(), null, observer);
      super.handlerAdded(context);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise)
        throws Exception {
      writes++;
      super.write(context, message, promise);
    }

    /**
     * Disconnects a client that keeps requesting key updates without reading the replies. Netty
     * writes the replies regardless of backpressure, and each retains a 2 KiB buffer. Also enforces
     * {@link #CONTROL_RECORDS_MAX}.
     */
    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
        throws SSLException {
      boolean isEstablished = handshakeFuture().isSuccess();
      long writesBefore = writes;
      long unsentBefore = unsentBytes(context);
      int available = in.readableBytes();
      super.decode(context, in, out); // decodes at most one TLS record
      controlRecords += in.readableBytes() < available ? 1 : 0;
      if (isEstablished && writes == writesBefore) { // do not count application output
        replyBytes =
            (unsentBefore == 0 ? 0 : replyBytes) + Math.max(0, unsentBytes(context) - unsentBefore);
      }
      if (replyBytes > REPLY_BYTES_MAX || controlRecords > CONTROL_RECORDS_MAX) {
        in.skipBytes(in.readableBytes());
        var unused = context.close();
      }
    }

    private static long unsentBytes(ChannelHandlerContext context) {
      ChannelOutboundBuffer output = context.channel().unsafe().outboundBuffer();
      return output == null ? 0 : output.totalPendingWriteBytes();
    }

    /** Ignores a handshake task that fails after the client has disconnected. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) throws Exception {
      if (!context.isRemoved()) {
        super.exceptionCaught(context, cause);
      }
    }
  }
}
