package io.herald.broker.connection;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import io.herald.common.net.KeepAlive;
import io.herald.common.retry.LogLimit;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.uring.IoUringChannelOption;
import io.netty.channel.uring.IoUringSocketChannel;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Listens for NSQ protocol and HTTP clients. */
public final class Listening {
  private static final int FILE_TYPE = 0170000; // stat.h: S_IFMT
  private static final int SOCKET = 0140000; // S_IFSOCK

  private static final ChannelOption<Integer> NIO_KEEP_IDLE =
      NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE);
  private static final ChannelOption<Integer> NIO_KEEP_INTERVAL =
      NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL);

  private Listening() {}

  /**
   * Starts listening, and replaces a stale Unix socket. Fails if the address cannot be bound.
   *
   * @param readBytesMax the maximum size of one socket read
   * @param accept receives each connection on its event loop. Auto-read is disabled
   */
  public static CompletionStage<Channel> start(
      ServerBootstrap server,
      SocketAddress address,
      int backlog,
      int readBytesMax,
      Consumer<Channel> accept) {
    server
        .option(ChannelOption.SO_BACKLOG, backlog)
        .childOption(ChannelOption.AUTO_READ, false)
        .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
        .childOption(ChannelOption.RECVBUF_ALLOCATOR, SocketFlow.receiveBuffers(readBytesMax))
        .childHandler(
            new ChannelInitializer<Channel>() {
              @Override
              protected void initChannel(Channel socket) {
                setKeepAliveTimes(socket);
                accept.accept(socket);
              }
            });
    if (address instanceof UnixDomainSocketAddress unix) {
      try {
        removeIfAbandoned(unix);
      } catch (IOException taken) {
        return CompletableFuture.failedFuture(taken);
      }
    } else {
      server
          .option(ChannelOption.SO_REUSEADDR, true)
          .childOption(ChannelOption.TCP_NODELAY, true)
          .childOption(ChannelOption.SO_KEEPALIVE, true)
          .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    }
    CompletableFuture<Channel> bound = new CompletableFuture<>();
    ChannelFuture binding = server.bind();
    binding.addListener(
        done -> {
          if (done.isSuccess()) {
            binding.channel().pipeline().addLast(new AcceptErrorHandler());
            bound.complete(binding.channel());
          } else {
            bound.completeExceptionally(done.cause());
          }
        });
    return bound;
  }

  /** NIO and io_uring use different options for TCP keepalive, and Unix sockets have none. */
  private static void setKeepAliveTimes(Channel socket) {
    if (socket instanceof NioSocketChannel) {
      socket.config().setOption(NIO_KEEP_IDLE, KeepAlive.SECONDS);
      socket.config().setOption(NIO_KEEP_INTERVAL, KeepAlive.SECONDS);
    } else if (socket instanceof IoUringSocketChannel) {
      socket.config().setOption(IoUringChannelOption.TCP_KEEPIDLE, KeepAlive.SECONDS);
      socket.config().setOption(IoUringChannelOption.TCP_KEEPINTVL, KeepAlive.SECONDS);
    }
  }

  /** The port of a listening channel, even if port 0 was requested; -1 for a Unix socket. */
  public static int port(Channel listening) {
    return listening.localAddress() instanceof InetSocketAddress bound ? bound.getPort() : -1;
  }

  /**
   * Closes a connection immediately. TLS would first send close_notify, which a client may never
   * read.
   */
  public static void abort(Channel socket) {
    ChannelHandlerContext first = socket.pipeline().firstContext();
    var unused = first == null ? socket.close() : first.close();
  }

  /** A client's address. Unix socket clients have none and are treated as local. */
  public static InetSocketAddress peer(Channel socket) {
    return socket.remoteAddress() instanceof InetSocketAddress remote
        ? remote
        : new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  /** Logs a failure to accept, usually because too many files are open. Netty then retries. */
  private static final class AcceptErrorHandler extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(Listening.class);
    private static final LogLimit LIMIT = new LogLimit(Duration.ofSeconds(10));

    @Override
    public void exceptionCaught(ChannelHandlerContext listener, Throwable trouble) {
      String ending = LIMIT.suffix(NodeClock.monotonicNanos());
      if (ending != null) {
        LOG.warn(
            "cannot accept new connections on {}: {};"
                + " if this persists, raise the open file limit (ulimit -n){}",
            listener.channel().localAddress(),
            trouble.getMessage(),
            ending);
      }
    }
  }

  /**
   * Deletes a stale socket file left behind by a killed process. Any other file causes an error
   * here, because the native Netty transports would overwrite it.
   *
   * @throws BindException if the path is in use
   */
  private static void removeIfAbandoned(UnixDomainSocketAddress address) throws IOException {
    Path path = address.getPath();
    if (isSocket(path) && !answers(address)) {
      Files.delete(path);
    }
    if (FileStatus.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      throw new BindException("Address already in use");
    }
  }

  private static boolean isSocket(Path path) throws IOException {
    if (!FileStatus.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return false;
    }
    int mode = (Integer) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
    return (mode & FILE_TYPE) == SOCKET;
  }

  private static boolean answers(UnixDomainSocketAddress address) {
    try (SocketChannel probe = SocketChannel.open(address)) {
      return probe.isConnected();
    } catch (IOException refused) {
      return false;
    }
  }
}
