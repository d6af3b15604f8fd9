package io.herald.broker.loop;

import io.herald.cluster.runtime.BusyTime;
import io.herald.config.SocketApi;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerContext;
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
import java.util.ArrayList;
import java.util.List;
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

  List<BusyTime> busyTimes() {
    List<BusyTime> all = new ArrayList<>();
    forEach(loop -> all.add(((Loop) loop).time));
    return all;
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

  /**
   * Busy-polls before sleeping, if enabled, as long as its {@link PollBudget} allows. Both count as
   * idle time, so a loop's CPU time does not show how busy it is.
   */
  private static final class Loop extends SingleThreadIoEventLoop {
    private final PollBudget budget = new PollBudget();
    private final boolean busyPolls;
    private final BusyTime time = new BusyTime();
    private final Waiting checking = new Waiting(false, false);
    private final Waiting polling = new Waiting(false, true);
    private final Waiting sleeping = new Waiting(true, true);
    private long activeNanos; // how long the last poll or sleep spent on the events that ended it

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
    protected void run() {
      time.busy(true);
      super.run();
    }

    @Override
    protected int runIo() {
      if (hasDueTasks()) {
        return super.runIo();
      }
      boolean mayPoll = busyPolls && budget.allowsPolling();
      if (!mayPoll) {
        budget.slept();
      }
      // Do not block yet. With io_uring, this system call also performs the pending writes, which
      // are work.
      int events = ioHandler().run(checking);
      if (events > 0 || hasTasks()) {
        return events;
      }
      time.busy(false);
      activeNanos = 0;
      try {
        events = mayPoll ? poll() : 0;
        return events > 0 || hasTasks() ? events : ioHandler().run(sleeping);
      } finally {
        time.add(activeNanos);
        time.busy(true);
      }
    }

    private boolean hasDueTasks() {
      return hasTasks() || hasScheduledTasks();
    }

    @SuppressWarnings("ThreadPriorityCheck") // the yield affects only performance
    private int poll() {
      long began = System.nanoTime();
      long nanos;
      int events;
      do {
        Thread.yield(); // Linux often wakes a local client on this core; let it run
        nanos = System.nanoTime() - began;
        events = ioHandler().run(polling);
      } while (events == 0 && !hasTasks() && nanos < PollBudget.POLL_MAX);
      budget.polled(nanos);
      return events;
    }

    /** Tells Netty how to wait for the sockets, and receives the time that it spent on them. */
    private final class Waiting implements IoHandlerContext {
      private final boolean mayBlock;
      private final boolean isIdle;

      Waiting(boolean mayBlock, boolean isIdle) {
        this.mayBlock = mayBlock;
        this.isIdle = isIdle;
      }

      @Override
      public boolean canBlock() {
        return mayBlock && !hasDueTasks();
      }

      @Override
      public long delayNanos(long nowNanos) {
        return Loop.this.delayNanos(nowNanos);
      }

      @Override
      public long deadlineNanos() {
        return Loop.this.deadlineNanos();
      }

      @Override
      public boolean shouldReportActiveIoTime() {
        return isIdle;
      }

      @Override
      public void reportActiveIoTime(long nanos) {
        activeNanos = nanos;
      }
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
