package io.herald.multijvm.simulation;

import io.herald.broker.loop.EventLoops;
import io.herald.config.SocketApi;
import io.herald.multijvm.simulation.Simulation.Host;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.AbstractChannel;
import io.netty.channel.AbstractServerChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import io.netty.channel.MultithreadEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.SingleThreadEventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.util.concurrent.DefaultPromise;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** A host's event loops and its TCP port. Bytes arrive in order, late and in random pieces. */
final class SimulatedSockets {
  private static final ByteBufAllocator HEAP = new UnpooledByteBufAllocator(false);
  private static final InetSocketAddress ADDRESS =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 4150);

  final EventLoops loops;
  private final Host host;
  private final Simulation simulation;
  private final List<Connection> connections = new ArrayList<>();
  private Listener listener; // null until it is bound
  private int loopCount;

  SimulatedSockets(Host host, int count) {
    this.host = host;
    this.simulation = host.simulation();
    var group =
        new MultithreadEventLoopGroup(count, (Executor) Runnable::run) {
          @Override
          protected EventLoop newChild(Executor executor, Object... arguments) {
            return new Loop(host, host.lane(EventLoops.dispatcher(loopCount++), 1));
          }
        };
    ChannelFactory<ServerChannel> listeners = Listener::new;
    loops =
        new EventLoops(
            group,
            SocketApi.NIO,
            any -> new ServerBootstrap().group(group).channelFactory(listeners).localAddress(any)) {
          /** Netty would stop them on a real thread. They end with their host. */
          @Override
          public CompletionStage<Void> shutDown() {
            return CompletableFuture.completedStage(null);
          }
        };
  }

  /** Connects the running host. */
  Socket connect() throws IOException {
    Host client = Host.running();
    client.pause(simulation.delay(200));
    if (!host.isAlive() || listener == null || !listener.isOpen()) {
      throw new ConnectException("Connection refused");
    }
    Connection connection = new Connection(client);
    connections.add(connection);
    listener.eventLoop().execute(() -> listener.accept(connection));
    return connection.socket;
  }

  /** Resets the connections of a process that has ended. */
  void reset() {
    connections.forEach(each -> each.toClient.send(() -> each.socket.end(true)));
  }

  /** One direction of a connection or link. */
  static final class Wire {
    private final Host to;
    private final Queue<Runnable> arrivals = new ArrayDeque<>(); // in order, even if time leaps
    private long lastNanos;

    Wire(Host to) {
      this.to = to;
    }

    void send(Runnable arrival) {
      send(0, arrival);
    }

    void send(long extraNanos, Runnable arrival) {
      lastNanos = Math.max(lastNanos, to.nanos() + to.simulation().delay(200) + extraNanos);
      arrivals.add(arrival);
      to.after(lastNanos - to.nanos(), () -> arrivals.remove().run());
    }
  }

  /** Runs on the same lane as its Akka dispatcher, and never starts a thread. */
  private static final class Loop extends SingleThreadEventLoop {
    private final Host host;
    private final Executor lane;

    Loop(Host host, Executor lane) {
      super(null, (Executor) Runnable::run, false);
      this.host = host;
      this.lane = lane;
    }

    @Override
    public void execute(Runnable task) {
      lane.execute(task);
    }

    /** Called for each task that is to run after the current iteration. */
    @Override
    protected void wakeup(boolean isInLoop) {
      lane.execute(this::runAllTasks);
    }

    @Override
    public boolean inEventLoop(Thread thread) {
      return true;
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
      Timer timer = new Timer(this);
      Runnable due =
          () -> {
            if (timer.trySuccess(null)) {
              task.run();
            }
          };
      host.after(unit.toNanos(delay), () -> execute(due));
      return timer;
    }

    @Override
    protected void run() {}
  }

  private static final class Timer extends DefaultPromise<Void> implements ScheduledFuture<Void> {
    Timer(EventExecutor loop) {
      super(loop);
    }

    @Override
    public long getDelay(TimeUnit unit) {
      return 0;
    }

    @Override
    public int compareTo(Delayed other) {
      return 0;
    }
  }

  /** Ignores the options of real sockets. */
  private static ChannelConfig configOf(AbstractChannel channel) {
    return new DefaultChannelConfig(channel) {
      @Override
      public <T> boolean setOption(ChannelOption<T> option, T value) {
        if (option != ChannelOption.ALLOCATOR) {
          super.setOption(option, value);
        }
        return true;
      }
    }.setAllocator(HEAP);
  }

  private final class Listener extends AbstractServerChannel {
    private final ChannelConfig config = configOf(this);
    private boolean isOpen = true;

    void accept(Connection connection) {
      if (isOpen) {
        pipeline().fireChannelRead(connection);
      } else {
        connection.doClose();
      }
    }

    @Override
    protected void doBind(SocketAddress address) {
      listener = this;
    }

    @Override
    protected void doClose() {
      isOpen = false;
    }

    @Override
    protected void doBeginRead() {}

    @Override
    protected boolean isCompatible(EventLoop loop) {
      return true;
    }

    @Override
    protected SocketAddress localAddress0() {
      return ADDRESS;
    }

    @Override
    public ChannelConfig config() {
      return config;
    }

    @Override
    public boolean isOpen() {
      return isOpen;
    }

    @Override
    public boolean isActive() {
      return isOpen && listener == this;
    }
  }

  /** The node's end of a connection. */
  private final class Connection extends AbstractChannel {
    private final ChannelConfig config = configOf(this);
    private final ByteBuf received = Unpooled.buffer();
    private final Wire toNode = new Wire(host);
    private final Wire toClient;
    private final ClientSocket socket;
    private boolean isOpen = true;
    private boolean isReading;
    private boolean hasInputEnded;

    Connection(Host client) {
      super(null);
      toClient = new Wire(client);
      socket = new ClientSocket(client, this);
    }

    @Override
    protected void doBeginRead() {
      isReading = true;
      readSoon();
    }

    private void readSoon() {
      if (isReading && (received.isReadable() || hasInputEnded)) {
        eventLoop().execute(this::readOnce);
      }
    }

    private void readOnce() {
      if (isReading && isOpen && received.isReadable()) {
        isReading = false;
        int most = Math.min(received.readableBytes(), 64 << 10);
        int bytes =
            simulation.random().nextInt(8) > 0 ? most : 1 + simulation.random().nextInt(most);
        pipeline().fireChannelRead(HEAP.buffer(bytes).writeBytes(received, bytes));
        pipeline().fireChannelReadComplete();
      } else if (isReading && isOpen && hasInputEnded) {
        hasInputEnded = false;
        pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
      }
    }

    @Override
    protected void doWrite(ChannelOutboundBuffer output) {
      for (Object next = output.current(); next != null; next = output.current()) {
        byte[] bytes = ByteBufUtil.getBytes((ByteBuf) next);
        output.remove();
        simulation.trace(bytes.length);
        toClient.send(() -> socket.arrived(bytes));
      }
    }

    @Override
    protected void doClose() {
      isOpen = false;
      toClient.send(() -> socket.end(false));
    }

    @Override
    protected AbstractUnsafe newUnsafe() {
      return new AbstractUnsafe() {
        @Override
        public void connect(SocketAddress remote, SocketAddress local, ChannelPromise promise) {
          promise.tryFailure(new ConnectException("it is connected already"));
        }
      };
    }

    @Override
    protected void doBind(SocketAddress address) {}

    @Override
    protected void doDisconnect() {}

    @Override
    protected boolean isCompatible(EventLoop loop) {
      return true;
    }

    @Override
    protected SocketAddress localAddress0() {
      return ADDRESS;
    }

    @Override
    protected SocketAddress remoteAddress0() {
      return ADDRESS;
    }

    @Override
    public ChannelConfig config() {
      return config;
    }

    @Override
    public boolean isOpen() {
      return isOpen;
    }

    @Override
    public boolean isActive() {
      return isOpen;
    }

    @Override
    public ChannelMetadata metadata() {
      return new ChannelMetadata(false);
    }
  }

  /** The client's end of a connection, which blocks in simulated time. */
  private static final class ClientSocket extends Socket {
    private final Host client;
    private final Connection connection;
    private final ByteBuf received = Unpooled.buffer();
    private CompletableFuture<Void> changed = new CompletableFuture<>();
    private Duration timeout = Duration.ofDays(1);
    private boolean hasInputEnded;
    private boolean isReset;
    private boolean isOutputShutDown;
    private boolean isClosed;

    ClientSocket(Host client, Connection connection) {
      this.client = client;
      this.connection = connection;
    }

    void arrived(byte[] bytes) {
      if (isClosed && bytes.length > 0) { // the kernel answers with RST
        connection.toNode.send(() -> connection.eventLoop().execute(connection::close));
      }
      received.writeBytes(bytes);
      changed.complete(null);
    }

    void end(boolean resets) {
      isReset |= resets && !hasInputEnded;
      hasInputEnded = true;
      changed.complete(null);
    }

    private int read(byte[] into, int offset, int length) throws IOException {
      while (!received.isReadable() && !hasInputEnded && !isClosed) {
        changed = new CompletableFuture<>();
        if (!client.await(changed, timeout)) {
          throw new SocketTimeoutException("Read timed out");
        }
      }
      if (isClosed || (isReset && !received.isReadable())) {
        throw new SocketException(isClosed ? "Socket closed" : "Connection reset");
      }
      int count = Math.min(length, received.readableBytes());
      received.readBytes(into, offset, count).discardSomeReadBytes();
      return count == 0 ? -1 : count;
    }

    private void write(byte[] from, int offset, int length) throws IOException {
      if (isOutputShutDown || isReset) {
        throw new SocketException("Broken pipe");
      }
      ByteBuf bytes = Unpooled.copiedBuffer(from, offset, length);
      connection.toNode.send(
          () -> {
            connection.received.discardSomeReadBytes().writeBytes(bytes);
            connection.readSoon();
          });
    }

    @Override
    public InputStream getInputStream() {
      return new InputStream() {
        @Override
        public int read() throws IOException {
          byte[] one = new byte[1];
          return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
          return ClientSocket.this.read(into, offset, length);
        }
      };
    }

    @Override
    public OutputStream getOutputStream() {
      return new OutputStream() {
        @Override
        public void write(int one) throws IOException {
          write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] from, int offset, int length) throws IOException {
          ClientSocket.this.write(from, offset, length);
        }
      };
    }

    @Override
    public synchronized void setSoTimeout(int millis) {
      timeout = Duration.ofMillis(millis);
    }

    @Override
    public void shutdownOutput() {
      if (!isOutputShutDown) {
        isOutputShutDown = true;
        connection.toNode.send(
            () -> {
              connection.hasInputEnded = true;
              connection.readSoon();
            });
      }
    }

    @Override
    public synchronized void close() {
      shutdownOutput();
      isClosed = true;
      changed.complete(null);
    }
  }
}
