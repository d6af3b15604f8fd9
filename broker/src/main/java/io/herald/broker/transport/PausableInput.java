package io.herald.broker.transport;

import io.herald.cluster.runtime.ClientMemory;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.compression.DecompressionException;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A handler that decompresses only a small piece of input per read, because compressed input can
 * expand a thousandfold. It reads from the socket only after decompressing all buffered input.
 */
abstract class PausableInput extends ChannelDuplexHandler {
  private final Deque<ByteBuf> waiting = new ArrayDeque<>();
  private final ClientMemory memory = ClientMemory.ofThisProcess();
  private boolean isRejected; // never reset: after a dropped chunk, the stream has a gap
  private long waitingBytes;
  private long countedBytes; // the bytes currently charged to ClientMemory
  private boolean wanted;

  /** The end-of-input event, which is forwarded after all buffered input; null until it arrives. */
  private Object end;

  /** Decompresses the next piece of buffered input. Returns null if more input is needed. */
  abstract ByteBuf next(ChannelHandlerContext context, Deque<ByteBuf> input);

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    ByteBuf chunk = (ByteBuf) message;
    isRejected = isRejected || memory.rejectsUnrequested(waitingBytes, chunk.readableBytes());
    if (isRejected) {
      chunk.release();
      var unused = context.close();
    } else {
      waiting.addLast(chunk);
      count(waitingBytes + chunk.readableBytes());
    }
  }

  private void count(long bytes) {
    waitingBytes = bytes;
    countedBytes = memory.recount(countedBytes, bytes);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    if (wanted) {
      serve(context);
    }
  }

  /** Decompresses each piece in a separate task, so that one client cannot monopolize the loop. */
  @Override
  public void read(ChannelHandlerContext context) {
    wanted = true;
    context.executor().execute(() -> serveIfWanted(context));
  }

  private void serveIfWanted(ChannelHandlerContext context) {
    try {
      if (wanted && !context.isRemoved()) {
        serve(context);
      }
    } catch (DecompressionException broken) {
      context.fireExceptionCaught(broken);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event != ChannelInputShutdownEvent.INSTANCE) {
      context.fireUserEventTriggered(event);
      return;
    }
    end = event;
    if (wanted) {
      serve(context);
    }
  }

  private void serve(ChannelHandlerContext context) {
    ByteBuf piece = next(context, waiting);
    count(waiting.stream().mapToLong(ByteBuf::readableBytes).sum());
    if (piece != null) {
      wanted = false; // cleared first, because the next handler may call read() again
      context.fireChannelRead(piece);
      context.fireChannelReadComplete();
    } else if (end != null) {
      Object event = end;
      end = null;
      context.fireUserEventTriggered(event);
    } else {
      context.read();
    }
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext context) {
    waiting.forEach(ByteBuf::release);
    waiting.clear();
    count(0);
  }
}
