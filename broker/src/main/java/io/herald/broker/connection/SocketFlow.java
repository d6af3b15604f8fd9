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
import io.herald.broker.connection.ClientWatch.Input;
import io.herald.broker.transport.TransportLayer;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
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
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.UncheckedBooleanSupplier;
import io.netty.util.concurrent.Future;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * A socket as a stream of bytes, with backpressure in both directions. The socket is read once per
 * pull, and written only while its output buffer is below the high-water mark. All writes in one
 * event loop iteration are flushed together at the end of it.
 *
 * <p>The flow runs on its socket's event loop. When its input completes, it closes the socket after
 * all output has been sent or a timeout expires. When its input fails, it closes the socket
 * immediately.
 */
final class SocketFlow extends GraphStage<FlowShape<SocketFlow.Output, ByteBuf>> {

  /** What a connection sends to its socket, in order. */
  sealed interface Output {}

  /** Sends bytes, through TLS and compression if the connection has them. */
  record Bytes(ByteBuf bytes) implements Output {}

  /**
   * Inserts TLS or compression between the socket and the connection.
   *
   * @param layers in the order in which they are added: TLS before compression
   * @param received input that arrived after the client's request and must pass through the new
   *     layers
   */
  record Upgrade(List<TransportLayer> layers, byte[] received) implements Output {}

  private static final int RECEIVE_BYTES_MIN = 512;
  private static final int RECEIVE_BYTES_INITIAL = 2 * 1024;
  private static final int RECEIVE_BYTES_SHORT = 4 * 1024;

  static final int RECEIVE_BYTES_MAX = 256 * 1024;

  /** How long a closing connection waits for the client to read the remaining output. */
  private static final long LINGER_MILLIS = 5000;

  /**
   * How long to delay the OK that confirms compression, so that the client can enable
   * decompression. Any other output ends the delay.
   */
  private static final long SWITCH_MILLIS = 10;

  private static final String BRIDGE = "bridge";

  /** The OK that is sent through each new TLS or compression layer. */
  private static final byte[] GREETING = FrameEncoder.response("OK");

  private final Inlet<Output> toSocket = Inlet.create("toSocket");
  private final Outlet<ByteBuf> fromSocket = Outlet.create("fromSocket");
  private final Channel channel;
  private final ClientMemory memory;
  private final Bridge bridge = new Bridge();

  /** Wraps a connection during its setup. Call this on its event loop. */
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

  /** Keeps reading until the next pull, to detect the end of the input. Call on the event loop. */
  Input readAhead() {
    Input input = Input.of(bridge.inputEnded || !channel.isActive(), bridge.arrivedBytes, memory);
    bridge.isReadingAhead = input == Input.OPEN && !bridge.isStopped;
    if (bridge.isReadingAhead) {
      channel.read();
    }
    return input;
  }

  /** Sizes the buffer for each socket read. Also used for HTTP ports. */
  static AdaptiveRecvByteBufAllocator receiveBuffers(int bytesMax) {
    AdaptiveRecvByteBufAllocator buffers =
        new AdaptiveRecvByteBufAllocator(RECEIVE_BYTES_MIN, RECEIVE_BYTES_INITIAL, bytesMax) {
          @Override
          @SuppressWarnings("deprecation") // the allocator API still uses the deprecated type
          public Handle newHandle() {
            return new LowMemoryHandle((ExtendedHandle) super.newHandle());
          }
        };
    buffers.maxMessagesPerRead(1);
    return buffers;
  }

  /**
   * Limits the size of read buffers. Buffers are small while at least half of the client memory is
   * in use, because many clients may then have to wait. Buffers also shrink as connections use up
   * their memory budget, because with io_uring even an idle connection pins a read buffer.
   */
  private static final class LowMemoryHandle extends DelegatingHandle implements ExtendedHandle {
    private final ExtendedHandle usual;

    LowMemoryHandle(ExtendedHandle usual) {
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
      HeapBudget all = HeapBudget.CONNECTIONS;
      long shares = Math.max(1, all.bytesMax() / Math.max(1, all.bytes()));
      return (int) Math.min(shares * ConnectionMemory.CONNECTION_BYTES, usual.guess());
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier mayBeMore) {
      return usual.continueReading(mayBeMore);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
  private final class Logic extends GraphStageLogic implements InHandler, OutHandler {
    private AsyncCallback<Boolean> onArrival;
    private AsyncCallback<Boolean> onWritable;
    private boolean flushPlanned;
    private boolean closing;
    private boolean arrivalAnnounced;

    /**
     * Whether the OK that confirms compression is being delayed. If it directly followed the
     * uncompressed IDENTIFY reply, some clients would read it before they enable decompression.
     */
    private boolean isGreetingDelayed;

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

    /** Pushes input downstream. Like a socket, it reports end of input only on a read. */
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
          isGreetingDelayed = true;
        }
      }
      if (isGreetingDelayed) {
        before.addListener(
            sent -> channel.eventLoop().schedule(this::greet, SWITCH_MILLIS, MILLISECONDS));
      }
      bridge.receiveAgain(Unpooled.wrappedBuffer(upgrade.received()));
      if (isAvailable(fromSocket)) {
        channel.read(); // read again, so that the new layers see the demand for input
      }
    }

    private void greet() {
      if (isGreetingDelayed) {
        isGreetingDelayed = false;
        channel.write(Unpooled.wrappedBuffer(GREETING), channel.voidPromise());
        planFlush();
      }
    }

    /**
     * Pulls output if the socket is writable. A closed socket discards output, so that the
     * connection does not block on a write while it still has unread input.
     */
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
        completeStage(); // closed before TLS or compression was set up; drop the input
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
          .addListener(closed -> linger.cancel(false)); // so the timer does not retain the flow
      completeStage();
    }

    @Override
    public void onPull() {
      bridge.isReadingAhead = false;
      if (bridge.arrived.isEmpty() && !bridge.inputEnded && channel.isActive()) {
        channel.read();
      } else {
        pushInput();
      }
    }

    /**
     * Ignored, because a closing connection cancels its input while its last frames are still in
     * transit. The completion of {@code toSocket} closes the socket.
     */
    @Override
    public void onDownstreamFinish(Throwable cause) {}
  }

  /**
   * Receives Netty callbacks and passes them to the stream stage through its mailbox. Buffers input
   * that arrives before the stage has started or asked for it. One read can return several TLS
   * records, and io_uring reads all remaining input when a client disconnects.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the result of closing does not matter
  private final class Bridge extends ChannelInboundHandlerAdapter {
    private final Deque<ByteBuf> arrived = new ArrayDeque<>();
    private long arrivedBytes;
    private long countedBytes; // bytes currently charged to ClientMemory

    /** The client has closed its output. */
    private boolean inputEnded;

    private boolean isStopped;
    private boolean isReadingAhead;

    /** Null until the stage runs. */
    private Logic logic;

    /**
     * Replays input through layers that were added after it arrived. Otherwise, plaintext commands
     * that an attacker injected after IDENTIFY would be treated as received over TLS.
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
     * Shuts down the output, and closes the socket once the client has closed its side. Closing a
     * socket with unread input immediately would reset it, and the client might never see the final
     * error frame.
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

    /** Merges small chunks that are read ahead, or each byte could occupy a whole buffer. */
    private void enqueue(ByteBuf chunk) {
      boolean isMerged =
          isReadingAhead
              && !arrived.isEmpty()
              && arrived.getLast().readableBytes() + chunk.readableBytes() <= RECEIVE_BYTES_SHORT;
      arrived.addLast(
          isMerged
              ? ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(
                  channel.alloc(), arrived.removeLast(), chunk)
              : chunk);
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
        int newBytes = chunk.readableBytes();
        enqueue(chunk);
        long waitingBytes = arrivedBytes;
        count(newBytes);
        if (memory.rejectsUnrequested(waitingBytes, newBytes)) {
          stop();
          context.close();
        }
        announce();
      } else {
        ReferenceCountUtil.release(message);
      }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
      if (isReadingAhead) {
        var unused = readAhead();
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
      if (event == ChannelInputShutdownEvent.INSTANCE && isHandshaking(context)) {
        // The client closed its output during the TLS handshake. Close the socket directly, because
        // the TLS handler would wait for a handshake that can never complete.
        context.pipeline().firstContext().close();
      } else if (event == ChannelInputShutdownEvent.INSTANCE
          || event instanceof SslCloseCompletionEvent) {
        inputEnded = true;
        announce();
      }
    }

    private boolean isHandshaking(ChannelHandlerContext context) {
      SslHandler tls = context.pipeline().get(SslHandler.class);
      return tls != null && !tls.handshakeFuture().isDone();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      context.close();
    }
  }

  /** Discards what a client sends after the last response, until it closes the connection. */
  @SuppressWarnings("FutureReturnValueIgnored") // the result of closing does not matter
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
