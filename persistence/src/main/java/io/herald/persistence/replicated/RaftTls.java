package io.herald.persistence.replicated;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import org.apache.ratis.grpc.GrpcTlsConfig;
import org.apache.ratis.thirdparty.io.grpc.netty.GrpcHttp2ConnectionHandler;
import org.apache.ratis.thirdparty.io.grpc.netty.GrpcSslContexts;
import org.apache.ratis.thirdparty.io.grpc.netty.InternalProtocolNegotiator.ProtocolNegotiator;
import org.apache.ratis.thirdparty.io.grpc.netty.InternalProtocolNegotiators;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelPipeline;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.ClientAuth;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContextBuilder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.thirdparty.io.netty.util.AsciiString;
import org.apache.ratis.thirdparty.io.netty.util.concurrent.Future;

/**
 * Mutual TLS between the nodes that keep copies.
 *
 * @param shown is asked for the key in each handshake, so that it can change; likewise {@code
 *     accepted}
 * @param refused told why an incoming connection failed, which Raft does not log
 */
public record RaftTls(KeyManager shown, TrustManager accepted, Consumer<Throwable> refused) {
  private static final int CROWDED_MILLIS = 2000;

  /** What a connection takes before its handshake. */
  private static final int CONNECTION_BYTES = 64 << 10;

  /** The share of the heap that such connections may have, 1/16, before they get less time. */
  private static final int HEAP_SHARE = 16;

  /** For both directions. */
  GrpcTlsConfig config() {
    return new GrpcTlsConfig(shown, accepted, true);
  }

  /** The same for the server, which reports failures. */
  void protect(NettyServerBuilder server) {
    protect(server, Runtime.getRuntime().maxMemory() / HEAP_SHARE / CONNECTION_BYTES);
  }

  /** With more than {@code unfinishedMax} handshakes at once, each gets little time. */
  void protect(NettyServerBuilder server, long unfinishedMax) {
    try {
      server.protocolNegotiator(
          new Negotiator(
              InternalProtocolNegotiators.serverTls(
                  GrpcSslContexts.configure(SslContextBuilder.forServer(shown))
                      .trustManager(accepted)
                      .clientAuth(ClientAuth.REQUIRE)
                      .build()),
              unfinishedMax));
    } catch (SSLException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /** Watches the handshakes of gRPC's own, which limits them to Netty's 10 s and says nothing. */
  private final class Negotiator implements ProtocolNegotiator {
    private final ProtocolNegotiator tls;
    private final long unfinishedMax;
    private final AtomicLong unfinished = new AtomicLong();

    Negotiator(ProtocolNegotiator tls, long unfinishedMax) {
      this.tls = tls;
      this.unfinishedMax = unfinishedMax;
    }

    @Override
    public AsciiString scheme() {
      return tls.scheme();
    }

    @Override
    public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
      return new ChannelInboundHandlerAdapter() {
        @Override
        public void handlerAdded(ChannelHandlerContext context) {
          ChannelPipeline pipeline = context.pipeline();
          pipeline.addAfter(context.name(), null, tls.newHandler(grpc));
          // gRPC adds the handler of TLS when the connection is active, which is next.
          context.executor().execute(() -> watch(pipeline));
        }
      };
    }

    private void watch(ChannelPipeline pipeline) {
      SslHandler tlsHandler = pipeline.get(SslHandler.class);
      if (tlsHandler == null) { // closed already
        return;
      }
      Future<Channel> handshake = tlsHandler.handshakeFuture();
      long others = unfinished.getAndIncrement();
      unused(
          handshake.addListener(
              ended -> {
                unfinished.decrementAndGet();
                report(ended.cause());
              }));
      if (others >= unfinishedMax) {
        Runnable hangUp = // TLS would say goodbye first, and wait
            () -> unused(handshake.isDone() ? null : pipeline.firstContext().close());
        long millis = others < 4 * unfinishedMax ? CROWDED_MILLIS : 0;
        unused(pipeline.channel().eventLoop().schedule(hangUp, millis, TimeUnit.MILLISECONDS));
      }
    }

    @Override
    public void close() {
      tls.close();
    }
  }

  /** Error Prone wants the answer of each future to be used. */
  private static void unused(Future<?> ignored) {}

  /** Reports TLS failures only, so that port checks are not logged. */
  private void report(Throwable failure) {
    if (failure instanceof SSLException) {
      refused.accept(failure);
    }
  }
}
