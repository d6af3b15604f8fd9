package io.herald.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.broker.transport.TlsLayer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslHandler;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;

/**
 * Sits in front of the TLS handler until the handshake completes, because some clients start with
 * plain HTTP. Those get an error, or are served if the port accepts both HTTP and HTTPS.
 *
 * <pre>
 *   socket ─► HttpsStart ─► SslHandler ─► FastPathConnection or SocketStage
 * </pre>
 */
@SuppressWarnings("FutureReturnValueIgnored") // the result of closing is irrelevant
final class HttpsStart extends ByteToMessageDecoder {
  /**
   * The number of bytes examined to detect plain HTTP. The shortest methods, GET and PUT, have
   * three letters.
   */
  private static final int METHOD_LETTERS = 3;

  /** The same response as nsqd's, byte for byte. */
  private static final String NOT_HTTPS =
      "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

  private final HttpConnection connection;
  private final SSLEngine engine;
  private final boolean mayBePlain;
  private boolean isTls; // both are false until the first bytes arrive
  private boolean isPlain;

  private HttpsStart(HttpConnection connection, SSLEngine engine, boolean mayBePlain) {
    this.connection = connection;
    this.engine = engine;
    this.mayBePlain = mayBePlain;
  }

  /**
   * Adds TLS to a connection that was just accepted.
   *
   * @param mayBePlain whether clients may also speak plain HTTP
   */
  static void addTo(
      HttpConnection connection,
      SSLEngine engine,
      boolean mayBePlain,
      Executor handshakes,
      Duration timeout) {
    HttpsStart start = new HttpsStart(connection, engine, mayBePlain);
    TlsLayer tls =
        new TlsLayer(
            engine,
            handshakes,
            timeout,
            session -> connection.socket().pipeline().remove(start),
            start::failed);
    connection.socket().pipeline().addLast(start, tls.handler());
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    if (!isTls && !isPlain) {
      if (in.readableBytes() < METHOD_LETTERS) {
        return;
      }
      isPlain = beginsLikeHttp(in);
      isTls = !isPlain;
      if (isPlain) {
        context.pipeline().remove(SslHandler.class);
        servePlain(context);
      }
    }
    if (isTls) {
      out.add(in.readRetainedSlice(in.readableBytes()));
    } else if (!mayBePlain) {
      in.skipBytes(in.readableBytes());
    }
  }

  /** Whether the first bytes are letters, as in an HTTP method but not in a TLS record. */
  private static boolean beginsLikeHttp(ByteBuf in) {
    for (int i = in.readerIndex(); i < in.readerIndex() + METHOD_LETTERS; i++) {
      if (in.getByte(i) < 'A' || in.getByte(i) > 'Z') {
        return false;
      }
    }
    return true;
  }

  private void servePlain(ChannelHandlerContext context) {
    if (mayBePlain) {
      context.pipeline().remove(this); // this forwards the buffered bytes
      return;
    }
    connection.handshakeFailed(new NotSslRecordException());
    context
        .writeAndFlush(Unpooled.copiedBuffer(NOT_HTTPS, US_ASCII))
        .addListener(sent -> SocketStage.hangUp(context.channel()));
  }

  /** A client that only probes the port does not count as a failure. */
  private void failed(Throwable cause) {
    if (!isPlain && !(cause instanceof ClosedChannelException)) {
      connection.handshakeFailed(cause);
    }
  }

  /** Closes the connection if the client hangs up before the handshake completes. */
  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
    if (event != ChannelInputShutdownEvent.INSTANCE) {
      super.userEventTriggered(context, event);
    } else if (engine.getHandshakeStatus() != HandshakeStatus.NEED_TASK) {
      context.close();
    }
  }
}
