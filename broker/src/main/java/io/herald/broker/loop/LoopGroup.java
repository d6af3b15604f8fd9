package io.herald.broker.loop;

import io.herald.config.SocketApi;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.uring.IoUring;
import io.netty.channel.uring.IoUringIoHandler;
import io.netty.channel.uring.IoUringIoHandlerConfig;
import io.netty.channel.uring.IoUringServerDomainSocketChannel;
import io.netty.channel.uring.IoUringServerSocketChannel;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A group of Netty event loops that use the same socket API, and the servers that run on them. */
final class LoopGroup extends MultiThreadIoEventLoopGroup {
  private static final Logger LOG = LoggerFactory.getLogger(LoopGroup.class);

  /** How long tasks may run before sockets are polled again. Netty's default, 1 s, starves I/O. */
  private static final long TASK_MILLIS_MAX = 2;

  /** Timeout for the startup check that sends one byte over loopback. */
  private static final Duration TRIAL_LIMIT = Duration.ofSeconds(10);

  private final SocketClasses sockets;

  private LoopGroup(SocketClasses sockets, int count, boolean busyPolls) {
    super(
        count,
        new DefaultThreadFactory("herald-loop", false, Thread.NORM_PRIORITY),
        sockets.handlers(),
        busyPolls);
    this.sockets = sockets;
  }

  /** Starts loops; throws IllegalStateException if {@code wanted} does not work on this machine. */
  static LoopGroup start(SocketApi wanted, int count, boolean busyPolls) {
    if (wanted != SocketApi.AUTO) {
      return tried(wanted, count, busyPolls);
    }
    try {
      return tried(SocketApi.IO_URING, count, busyPolls);
    } catch (IllegalStateException unavailable) {
      LOG.debug("Event loops use nio", unavailable);
      return tried(SocketApi.NIO, count, busyPolls);
    }
  }

  /** Starts loops and tests them, because kernels, containers and sandboxes can block io_uring. */
  @SuppressWarnings("FutureReturnValueIgnored") // the result of stopping failed loops is irrelevant
  private static LoopGroup tried(SocketApi api, int count, boolean busyPolls) {
    LoopGroup group = null;
    try {
      group = new LoopGroup(SocketClasses.of(api), count, busyPolls);
      if (api != SocketApi.NIO) {
        group.receiveOneByte();
      }
      return group;
    } catch (Exception | LinkageError failure) {
      if (group != null) {
        group.shutdownGracefully(0, 0, TimeUnit.SECONDS);
      }
      throw new IllegalStateException(
          "--transport=" + api + " is not available on this machine", failure);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // a failure to close the test server is harmless
  private void receiveOneByte() throws Exception {
    CompletableFuture<Void> received = new CompletableFuture<>();
    Channel server =
        server(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .childHandler(
                new ChannelInboundHandlerAdapter() {
                  @Override
                  public void channelRead(ChannelHandlerContext context, Object bytes) {
                    ReferenceCountUtil.release(bytes);
                    received.complete(null);
                  }
                })
            .bind()
            .sync()
            .channel();
    try (Socket client = new Socket()) {
      client.connect(server.localAddress(), (int) TRIAL_LIMIT.toMillis());
      client.getOutputStream().write(1);
      received.get(TRIAL_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
    } finally {
      server.close();
    }
  }

  SocketApi api() {
    return sockets.api();
  }

  ServerBootstrap server(SocketAddress address) {
    return new ServerBootstrap()
        .group(this)
        .channel(sockets.listening(address))
        .localAddress(sockets.converted(address));
  }

  @Override
  protected IoEventLoop newChild(
      Executor executor, IoHandlerFactory ioHandlerFactory, Object... arguments) {
    return new Loop(this, executor, ioHandlerFactory, (Boolean) arguments[0]);
  }

  /** Busy-polls before sleeping, if enabled, as long as its {@link PollBudget} allows. */
  private static final class Loop extends SingleThreadIoEventLoop {
    private final PollBudget budget = new PollBudget();
    private final boolean busyPolls;
    private boolean isPolling;

    Loop(LoopGroup group, Executor executor, IoHandlerFactory sockets, boolean busyPolls) {
      super(
          group,
          executor,
          sockets,
          Integer.MAX_VALUE,
          RejectedExecutionHandlers.reject(),
          TASK_MILLIS_MAX);
      this.busyPolls = busyPolls;
    }

    @Override
    protected int runIo() {
      if (!busyPolls || hasTasks() || hasScheduledTasks()) {
        return super.runIo();
      }
      int events = 0;
      if (budget.allowsPolling()) {
        isPolling = true;
        try {
          events = poll();
        } finally {
          isPolling = false;
        }
      }
      if (events > 0 || hasTasks()) {
        return events;
      }
      budget.slept(); // nothing arrived, so block instead of busy-polling again
      return super.runIo();
    }

    @SuppressWarnings("ThreadPriorityCheck") // the yield affects only performance
    private int poll() {
      int events = super.runIo();
      if (events == 0) { // busy-poll only if no I/O was already pending
        long began = System.nanoTime();
        long time;
        do {
          Thread.yield(); // Linux often wakes a local client on this core; let it run
          time = System.nanoTime() - began;
          events = super.runIo();
        } while (events == 0 && !super.hasTasks() && time < PollBudget.POLL_MAX);
        budget.polled(time);
      }
      return events;
    }

    /**
     * Pretends to have tasks while busy-polling, because that keeps Netty from blocking for I/O.
     */
    @Override
    protected boolean hasTasks() {
      return isPolling || super.hasTasks();
    }
  }

  /** The Netty classes for one {@link SocketApi} other than {@code AUTO}. */
  private record SocketClasses(
      SocketApi api,
      IoHandlerFactory handlers,
      Class<? extends ServerChannel> tcp,
      Class<? extends ServerChannel> unix) {

    /** Maximum number of reads and writes that an event loop submits to the kernel together. */
    private static final int SUBMISSIONS = 1024;

    /** Size of the io_uring completion queue: enough for 20,000 connections. */
    private static final int COMPLETIONS = 32 * 1024;

    /** Loads the classes; throws LinkageError if this system lacks or blocks the API. */
    static SocketClasses of(SocketApi api) {
      return switch (api) {
        case IO_URING -> ioUring();
        case NIO ->
            new SocketClasses(
                api,
                NioIoHandler.newFactory(),
                NioServerSocketChannel.class,
                NioServerDomainSocketChannel.class);
        case AUTO -> throw new IllegalArgumentException("AUTO must be resolved first");
      };
    }

    private static SocketClasses ioUring() {
      // Keep an idle node from showing up as iowait in CPU statistics (Linux 6.15 or later).
      String noWait = "io.netty.iouring.enterNoIoWaitEnabled";
      System.setProperty(noWait, System.getProperty(noWait, "true"));
      IoUring.ensureAvailability();
      IoUringIoHandlerConfig rings = new IoUringIoHandlerConfig().setRingSize(SUBMISSIONS);
      if (rings.getCqSize() > 0) { // older kernels choose the size themselves
        rings.setCqSize(COMPLETIONS);
      }
      return new SocketClasses(
          SocketApi.IO_URING,
          IoUringIoHandler.newFactory(rings),
          IoUringServerSocketChannel.class,
          IoUringServerDomainSocketChannel.class);
    }

    Class<? extends ServerChannel> listening(SocketAddress address) {
      return address instanceof UnixDomainSocketAddress ? unix : tcp;
    }

    /** Converts a Unix socket address to the type that Netty's io_uring transport expects. */
    SocketAddress converted(SocketAddress address) {
      return api != SocketApi.NIO && address instanceof UnixDomainSocketAddress path
          ? new DomainSocketAddress(path.getPath().toString())
          : address;
    }
  }
}
