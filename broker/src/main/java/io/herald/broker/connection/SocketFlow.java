package io.herald.broker.connection;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AsyncCallback;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import io.herald.broker.transport.TransportLayer;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.protocol.frame.FrameEncoder;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.RecvByteBufAllocator.DelegatingHandle;
import io.netty.channel.RecvByteBufAllocator.ExtendedHandle;
import io.netty.channel.SingleThreadEventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.UncheckedBooleanSupplier;
import io.netty.util.concurrent.Future;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * A socket as a stream of bytes, with backpressure both ways: the socket is read once per pull, and
 * written to only while its output buffer is below the high-water mark. Everything written in one
 * turn of the event loop goes out in one flush at the end of the turn.
 *
 * <p>The flow runs on the event loop of its socket. When its input completes, it closes the socket
 * once everything written has gone out, or after a while; when its input fails, at once.
 */
final class SocketFlow extends GraphStage<FlowShape<SocketFlow.Output, ByteBuf>> {

  /** What a connection sends to its socket, in order. */
  sealed interface Output {}

  /** Sends bytes, through TLS and compression if the connection has them. */
  record Bytes(ByteBuf bytes) implements Output {}

  /**
   * Puts TLS or compression between the socket and the connection.
   *
   * @param layers in the order in which they are added: TLS before compression
   * @param received input that arrived behind the client's request. It has to pass the new layers
   */
  record Upgrade(List<TransportLayer> layers, byte[] received) implements Output {}

  private static final int RECEIVE_BYTES_MIN = 512;
  private static final int RECEIVE_BYTES_INITIAL = 2 * 1024;
  private static final int RECEIVE_BYTES_SHORT = 4 * 1024;

  /** The largest chunk a socket is read in. */
  static final int RECEIVE_BYTES_MAX = 64 * 1024;

  /** How long a peer may take to read the last frames. */
  private static final long LINGER_MILLIS = 5000;

  /**
   * Time for the client to switch to compression after the last uncompressed bytes. The greeting
   * waits for so long, unless the client or the connection sends something earlier.
   */
  private static final long SWITCH_MILLIS = 10;

  private static final String BRIDGE = "bridge";

  /** Sent through each new layer. */
  private static final byte[] GREETING = FrameEncoder.response("OK");

  private final Inlet<Output> toSocket = Inlet.create("toSocket");
  private final Outlet<ByteBuf> fromSocket = Outlet.create("fromSocket");
  private final Channel channel;
  private final ClientMemory memory;
  private final Bridge bridge = new Bridge();

  /** Takes a connection that is being set up, on its event loop. */
  SocketFlow(Channel channel, ClientMemory memory) {
    this.channel = channel;
    this.memory = memory;
    channel.pipeline().addLast(BRIDGE, bridge);
  }

  @Override
  public FlowShape<Output, ByteBuf> shape() {
    return FlowShape.of(toSocket, fromSocket);
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  /** Sizes the chunks in which a socket is read, one for each read. HTTP ports use it, too. */
  static AdaptiveRecvByteBufAllocator receiveBuffers() {
    AdaptiveRecvByteBufAllocator buffers =
        new AdaptiveRecvByteBufAllocator(
            RECEIVE_BYTES_MIN, RECEIVE_BYTES_INITIAL, RECEIVE_BYTES_MAX) {
          @Override
          @SuppressWarnings("deprecation") // the allocator still returns it
          public Handle newHandle() {
            return new SparingHandle((ExtendedHandle) super.newHandle());
          }
        };
    buffers.maxMessagesPerRead(1);
    return buffers;
  }

  /**
   * Reads small chunks while client memory is half full, because many clients may have to wait. The
   * same with very many connections: with io_uring, even an idle one holds a buffer for its read.
   */
  private static final class SparingHandle extends DelegatingHandle implements ExtendedHandle {
    private final ExtendedHandle usual;

    SparingHandle(ExtendedHandle usual) {
      super(usual);
      this.usual = usual;
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator buffers) {
      return buffers.ioBuffer(guess());
    }

    @Override
    public int guess() {
      if (ClientMemory.ofThisProcess().isHalfFull()) {
        return Math.min(RECEIVE_BYTES_SHORT, usual.guess());
      }
      return HeapBudget.CONNECTIONS.borrowedBytes() > 0
          ? Math.min(ConnectionMemory.CONNECTION_BYTES, usual.guess())
          : usual.guess();
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier mayBeMore) {
      return usual.continueReading(mayBeMore);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // a write that fails closes the channel
  private final class Logic extends GraphStageLogic implements InHandler, OutHandler {
    private AsyncCallback<Boolean> onArrival;
    private AsyncCallback<Boolean> onWritable;
    private boolean flushPlanned;
    private boolean closing;
    private boolean arrivalAnnounced;

    /**
     * Whether a greeting waits for the client to switch to compression. Some clients would read it
     * together with the uncompressed reply.
     */
    private boolean isGreetingHeld;

    Logic() {
      super(shape());
      setHandler(toSocket, this);
      setHandler(fromSocket, this);
    }

    @Override
    public void preStart() {
      onArrival = createAsyncCallback(any -> pushInput());
      onWritable = createAsyncCallback(writable -> pullIfWritable());
      bridge.logic = this;
      pull(toSocket);
      if (!channel.isActive()) {
        announce();
      }
    }

    private void announce() {
      if (!arrivalAnnounced) {
        arrivalAnnounced = true;
        onArrival.invoke(true);
      }
    }

    /** Passes input on. Like a socket, it reports the end of the input only to a reader. */
    private void pushInput() {
      arrivalAnnounced = false;
      if (!channel.isActive()) {
        pullIfWritable();
      }
      if (bridge.arrived.isEmpty() && !channel.isActive()) {
        completeStage();
      } else if (isAvailable(fromSocket)) {
        if (!bridge.arrived.isEmpty()) {
          push(fromSocket, bridge.next());
        } else if (bridge.inputEnded) {
          complete(fromSocket);
        }
      }
    }

    private void upgrade(Upgrade upgrade) {
      ChannelFuture before = channel.write(Unpooled.EMPTY_BUFFER);
      for (TransportLayer layer : upgrade.layers()) {
        layer.addTo(channel.pipeline(), BRIDGE);
        if (layer.awaitsClient()) {
          before = channel.write(Unpooled.wrappedBuffer(GREETING));
        } else {
          isGreetingHeld = true;
        }
      }
      if (isGreetingHeld) {
        before.addListener(
            sent -> channel.eventLoop().schedule(this::greet, SWITCH_MILLIS, MILLISECONDS));
      }
      bridge.receiveAgain(Unpooled.wrappedBuffer(upgrade.received()));
      if (isAvailable(fromSocket)) {
        channel.read(); // the pending read did not go through the new layers
      }
    }

    private void greet() {
      if (isGreetingHeld) {
        isGreetingHeld = false;
        channel.write(Unpooled.wrappedBuffer(GREETING), channel.voidPromise());
        planFlush();
      }
    }

    /** A closed socket drops its output, or the connection would wait for it with unread input. */
    private void pullIfWritable() {
      boolean takesOutput = channel.isWritable() || !channel.isActive();
      if (!closing && takesOutput && !hasBeenPulled(toSocket) && !isClosed(toSocket)) {
        pull(toSocket);
      }
    }

    private void planFlush() {
      if (!flushPlanned) {
        flushPlanned = true;
        ((SingleThreadEventLoop) channel.eventLoop()).executeAfterEventLoopIteration(this::flush);
      }
    }

    private void flush() {
      flushPlanned = false;
      channel.flush();
    }

    @Override
    public void postStop() {
      bridge.stop();
      if (!closing) {
        channel.close();
      }
    }

    @Override
    public void onPush() {
      Output write = grab(toSocket);
      if (!channel.isActive() && write instanceof Bytes dropped) {
        dropped.bytes().release();
        pullIfWritable();
        return;
      } else if (!channel.isActive()) {
        completeStage(); // the rest of the input needs layers that cannot be added any more
        return;
      } else if (write instanceof Bytes output) {
        greet();
        channel.write(output.bytes(), channel.voidPromise());
      } else {
        upgrade((Upgrade) write);
      }
      planFlush();
      pullIfWritable();
    }

    @Override
    public void onUpstreamFinish() {
      closing = true;
      greet();
      channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> bridge.hangUp());
      Future<?> linger =
          channel.eventLoop().schedule(() -> channel.close(), LINGER_MILLIS, MILLISECONDS);
      channel
          .closeFuture()
          .addListener(closed -> linger.cancel(false)); // or it would keep this in memory
      completeStage();
    }

    @Override
    public void onPull() {
      if (bridge.arrived.isEmpty() && !bridge.inputEnded && channel.isActive()) {
        channel.read();
      } else {
        pushInput();
      }
    }

    /**
     * Ignored: a connection that ends cancels its input first, while its last frames are still on
     * their way here. The completion of {@code toSocket} closes the socket.
     */
    @Override
    public void onDownstreamFinish(Throwable cause) {}
  }

  /**
   * Receives Netty's callbacks, which may enter the stage only through its mailbox. Input can
   * arrive before the stage runs, and without having been requested: one read can return several
   * TLS records, and when a client hangs up, io_uring and epoll read everything that it has sent.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // closing needs no answer
  private final class Bridge extends ChannelInboundHandlerAdapter {
    private final Deque<ByteBuf> arrived = new ArrayDeque<>();
    private long arrivedBytes;
    private long countedBytes; // see ClientMemory.recount

    /** The client has sent everything it will send. */
    private boolean inputEnded;

    private boolean isStopped;

    /** Null until the stage runs. */
    private Logic logic;

    /**
     * Sends input through layers that have been added since it arrived. Otherwise, commands that an
     * attacker has put behind IDENTIFY in the clear would count as received through TLS.
     */
    void receiveAgain(ByteBuf received) {
      List<ByteBuf> behind = List.copyOf(arrived);
      arrived.clear();
      count(-arrivedBytes);
      if (received.isReadable()) {
        channel.pipeline().fireChannelRead(received);
      }
      behind.forEach(channel.pipeline()::fireChannelRead);
      if (received.isReadable() || !behind.isEmpty()) {
        channel.pipeline().fireChannelReadComplete();
      }
      if (inputEnded) {
        inputEnded = false;
        channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
      }
    }

    /**
     * Ends the output, and closes the socket when the client has closed it, too. Closed at once, a
     * socket with unread input would be reset, and the client might never see the last frames:
     * those with the error.
     */
    void hangUp() {
      if (inputEnded || !(channel instanceof DuplexChannel socket)) {
        channel.close();
        return;
      }
      SslHandler tls = channel.pipeline().get(SslHandler.class);
      if (tls == null) {
        socket.shutdownOutput();
      } else {
        tls.closeOutbound().addListener(said -> socket.shutdownOutput());
      }
      channel.pipeline().addFirst(new Discarding());
      channel.config().setAutoRead(true);
    }

    ByteBuf next() {
      ByteBuf chunk = arrived.removeFirst();
      count(-chunk.readableBytes());
      return chunk;
    }

    private void count(long more) {
      arrivedBytes += more;
      countedBytes = memory.recount(countedBytes, arrivedBytes);
    }

    void stop() {
      isStopped = true;
      arrived.forEach(ByteBuf::release);
      arrived.clear();
      count(-arrivedBytes);
    }

    private void announce() {
      if (logic != null) {
        logic.announce();
      }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      if (message instanceof ByteBuf chunk && chunk.isReadable() && !isStopped) {
        if (logic != null) {
          logic.greet();
        }
        arrived.addLast(chunk);
        long waitingBytes = arrivedBytes;
        count(chunk.readableBytes());
        if (memory.refusesUnrequested(waitingBytes, chunk.readableBytes())) {
          stop();
          context.close();
        }
        announce();
      } else {
        ReferenceCountUtil.release(message);
      }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
      if (context.channel().isWritable() && logic != null) {
        logic.onWritable.invoke(true);
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      announce();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (event == ChannelInputShutdownEvent.INSTANCE && isShakingHands(context)) {
        // The handshake can never complete, and closing through TLS would wait for it.
        context.pipeline().firstContext().close();
      } else if (event == ChannelInputShutdownEvent.INSTANCE
          || event instanceof SslCloseCompletionEvent) {
        inputEnded = true;
        announce();
      }
    }

    private boolean isShakingHands(ChannelHandlerContext context) {
      SslHandler tls = context.pipeline().get(SslHandler.class);
      return tls != null && !tls.handshakeFuture().isDone();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      context.close();
    }
  }

  /** Reads what a client still sends after its last answer, until it closes the connection. */
  @SuppressWarnings("FutureReturnValueIgnored") // closing needs no answer
  private static final class Discarding extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      ReferenceCountUtil.release(message);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (event == ChannelInputShutdownEvent.INSTANCE) {
        context.channel().close();
      }
    }
  }
}
