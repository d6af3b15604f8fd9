package io.herald.broker.transport;

import io.herald.config.ClientMemory;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.compression.DecompressionException;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Decompresses input in small pieces, one for each read of the connection, because the whole may be
 * a thousand times larger than its compressed form. Compressed input waits here, and the socket is
 * not read until all of it has been decompressed.
 */
abstract class PausableInput extends ChannelDuplexHandler {
  private final Deque<ByteBuf> waiting = new ArrayDeque<>();
  private final ClientMemory memory = ClientMemory.ofThisProcess();
  private boolean isRefused; // for good, because later input would follow a gap
  private long waitingBytes;
  private long countedBytes; // see ClientMemory.recount
  private boolean wanted;

  /** The event for the end of the input, which is passed on after all waiting input; else null. */
  private Object end;

  /** Decompresses the next piece of the waiting input; null if it needs more input. */
  abstract ByteBuf next(ChannelHandlerContext context, Deque<ByteBuf> input);

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    ByteBuf chunk = (ByteBuf) message;
    isRefused = isRefused || memory.refusesUnrequested(waitingBytes, chunk.readableBytes());
    if (isRefused) {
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

  /** Each piece is a task of its own, so that highly compressed input does not hold the loop. */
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
      wanted = false; // before the call, because it may request the next read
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
