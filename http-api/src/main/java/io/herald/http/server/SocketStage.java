package io.herald.http.server;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import akka.Done;
import akka.japi.function.Effect;
import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AsyncCallback;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import akka.util.ByteString;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Exposes a socket to Akka HTTP as a byte stream with backpressure in both directions: the socket
 * is read once per pull, and written to only while its output buffer is below the high-water mark.
 * The stage runs on the HTTP threads and the socket on its event loop, so they communicate only by
 * messages.
 *
 * <p>When {@code toSocket} completes, the socket is closed after all written data has been sent, or
 * after {@link #LINGER_MILLIS}. Further input is briefly read and discarded, because closing with
 * unread input resets the connection, and the client could lose the error response. When {@code
 * toSocket} fails, the socket is closed immediately.
 */
final class SocketStage extends GraphStage<FlowShape<ByteString, ByteString>> {
  /** Time for the client to read the last bytes before the socket is closed anyway. */
  private static final long LINGER_MILLIS = 10_000;

  /** Time for the client to stop sending after its last response. */
  private static final long HANG_UP_MILLIS = 500;

  /** The heap that a queued chunk of input uses in addition to its bytes. */
  private static final int CHUNK_BYTES = 128;

  private final Inlet<ByteString> toSocket = Inlet.create("toSocket");
  private final Outlet<ByteString> fromSocket = Outlet.create("fromSocket");
  private final HttpConnection connection;
  private final Channel socket;
  private final Supplier<ByteString> received;

  /**
   * Creates the stage of one socket.
   *
   * @param received called on the socket's event loop when this stage takes over: returns the input
   *     that was read from the socket before and has not been handled
   */
  SocketStage(HttpConnection connection, Supplier<ByteString> received) {
    this.connection = connection;
    this.socket = connection.socket();
    this.received = received;
  }

  @Override
  public FlowShape<ByteString, ByteString> shape() {
    return FlowShape.of(toSocket, fromSocket);
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  /** Whether this socket event means that the client will send nothing more. */
  static boolean isInputEnd(Object event) {
    return event == ChannelInputShutdownEvent.INSTANCE || event == SslCloseCompletionEvent.SUCCESS;
  }

  private static boolean isInputEnded(Channel socket) {
    SslHandler tls = socket.pipeline().get(SslHandler.class);
    return (tls != null && tls.sslCloseFuture().isSuccess())
        || (socket instanceof DuplexChannel duplex && duplex.isInputShutdown());
  }

  /** Shuts down the output and closes the socket shortly afterward. Runs on the event loop. */
  @SuppressWarnings("FutureReturnValueIgnored") // the result of closing is irrelevant
  static void hangUp(Channel socket) {
    if (isInputEnded(socket) || !(socket instanceof DuplexChannel duplex)) {
      socket.close();
      return;
    }
    SslHandler tls = socket.pipeline().get(SslHandler.class);
    if (tls == null) {
      duplex.shutdownOutput();
    } else {
      tls.closeOutbound().addListener(said -> duplex.shutdownOutput());
    }
    socket.config().setAutoRead(true);
    socket.eventLoop().schedule(() -> socket.close(), HANG_UP_MILLIS, MILLISECONDS);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
  private final class Logic extends GraphStageLogic implements InHandler, OutHandler {
    private final AtomicLong bufferedBytes = new AtomicLong();
    private final AsyncCallback<ByteString> onRead = createAsyncCallback(this::forward);
    private final AsyncCallback<Runnable> onProbe = createAsyncCallback(this::probe);
    private final AsyncCallback<Done> onInputEnd = createAsyncCallback(end -> complete(fromSocket));
    private final AsyncCallback<Done> onWritable = createAsyncCallback(end -> written(0));
    private final AsyncCallback<Done> onClosed = createAsyncCallback(end -> completeStage());
    private boolean isClosing;
    private boolean hasHungUp; // used on the event loop

    Logic() {
      super(SocketStage.this.shape());
      setHandler(toSocket, this);
      setHandler(fromSocket, this);
    }

    @Override
    public void preStart() {
      socket.eventLoop().execute(this::takeOver);
      pull(toSocket);
    }

    /** Takes over the socket. Runs on the event loop. */
    private void takeOver() {
      Bridge bridge = new Bridge();
      socket.pipeline().addLast(bridge);
      connection.watch().servedBy(bridge);
      ByteString first = received.get();
      if (!first.isEmpty()) {
        arrived(first);
      }
      if (isInputEnded(socket)) {
        connection.watch().inputEnded();
        onInputEnd.invoke(Done.getInstance());
      }
      if (!socket.isActive()) {
        onClosed.invoke(Done.getInstance());
      }
    }

    private void arrived(ByteString bytes) {
      bufferedBytes.addAndGet((long) bytes.size() + CHUNK_BYTES);
      onRead.invoke(bytes);
    }

    private void forward(ByteString bytes) {
      int size = bytes.size() + CHUNK_BYTES;
      Effect taken = () -> bufferedBytes.addAndGet(-size);
      emit(fromSocket, bytes, taken);
    }

    /** Without demand, the end of the previous response may still be on its way here. */
    private void probe(Runnable probe) {
      if (hasBeenPulled(toSocket)) {
        probe.run();
      }
    }

    private void written(long bytes) {
      connection.writes(bytes);
      if (socket.isWritable() && !hasBeenPulled(toSocket) && !isClosed(toSocket)) {
        pull(toSocket);
      }
    }

    @Override
    public void postStop() {
      if (!isClosing) {
        socket.close();
      }
    }

    @Override
    public void onPush() {
      ByteString bytes = grab(toSocket).drop(connection.watch().takeProbedBytes());
      ByteBuf output =
          socket.alloc().ioBuffer(bytes.size()); // otherwise the event loop would copy it
      bytes.getByteBuffers().forEach(output::writeBytes);
      socket.writeAndFlush(output);
      written(bytes.size());
    }

    @Override
    public void onUpstreamFinish() {
      isClosing = true;
      socket
          .writeAndFlush(Unpooled.EMPTY_BUFFER)
          .addListener(
              sent -> {
                hasHungUp = true;
                hangUp(socket);
              });
      Future<?> linger =
          socket.eventLoop().schedule(() -> socket.close(), LINGER_MILLIS, MILLISECONDS);
      socket
          .closeFuture()
          .addListener(
              closed ->
                  linger.cancel(false)); // otherwise the timer would keep this stage in memory
      completeStage();
    }

    @Override
    public void onPull() {
      socket.read();
    }

    /**
     * Does nothing, because the last response may still have to be written. The socket is closed
     * when {@code toSocket} ends.
     */
    @Override
    public void onDownstreamFinish(Throwable cause) {}

    /** Forwards socket events to the stage. Runs on the event loop. */
    private final class Bridge extends ChannelInboundHandlerAdapter
        implements RequestWatch.Transport {
      @Override
      public long bufferedBytes() {
        return bufferedBytes.get();
      }

      @Override
      public void betweenResponses(Runnable probe) {
        onProbe.invoke(probe);
      }

      @Override
      public void channelReadComplete(ChannelHandlerContext context) {
        connection.watch().readCompleted();
      }

      @Override
      public void channelRead(ChannelHandlerContext context, Object chunk) {
        if (!hasHungUp) {
          arrived(ByteString.fromArrayUnsafe(ByteBufUtil.getBytes((ByteBuf) chunk)));
        }
        ReferenceCountUtil.release(chunk);
      }

      @Override
      public void channelWritabilityChanged(ChannelHandlerContext context) {
        onWritable.invoke(Done.getInstance());
      }

      @Override
      public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (isInputEnd(event) && hasHungUp) {
          context.close();
        } else if (isInputEnd(event)) {
          connection.watch().inputEnded();
          onInputEnd.invoke(Done.getInstance());
        }
      }

      @Override
      public void channelInactive(ChannelHandlerContext context) {
        onClosed.invoke(Done.getInstance());
      }

      @Override
      public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        context.close();
      }
    }
  }
}
