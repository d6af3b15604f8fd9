package io.herald.broker.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.compression.DecompressionException;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/**
 * Raw deflate, using the JDK implementation. The Netty codec is unsuitable because it cannot be
 * paused during decompression, and frees native memory only when a connection closes gracefully.
 *
 * @param level from 1 (fast) to 9 (small)
 */
public record DeflateLayer(int level) implements TransportLayer {

  @Override
  public void addTo(ChannelPipeline pipeline, String before) {
    pipeline.addBefore(before, "inflate", new Input());
    pipeline.addBefore(before, "deflate", new Output(level));
  }

  private static final class Input extends PausableInput {
    private static final int PIECE_BYTES = 32 * 1024;

    private final Inflater inflater = new Inflater(true);

    /** The buffer that the inflater is reading; null if the inflater needs more input. */
    private ByteBuf current;

    /** Whether the inflater has read all of {@link #current} and has no more output for it. */
    private boolean exhausted;

    @Override
    ByteBuf next(ChannelHandlerContext context, Deque<ByteBuf> input) {
      ByteBuf piece = null;
      while (hasInput(input)) {
        if (piece == null) {
          piece = context.alloc().directBuffer(PIECE_BYTES, PIECE_BYTES);
        }
        inflateInto(piece);
        if (!piece.isWritable()) {
          return piece;
        }
      }
      if (piece != null && !piece.isReadable()) {
        piece.release();
        return null;
      }
      return piece;
    }

    private void inflateInto(ByteBuf piece) {
      ByteBuffer target = piece.nioBuffer(piece.writerIndex(), piece.writableBytes());
      try {
        int room = target.remaining();
        int count = inflater.inflate(target);
        exhausted = count < room;
        piece.writerIndex(piece.writerIndex() + count);
      } catch (DataFormatException broken) {
        piece.release();
        throw new DecompressionException("invalid deflate data: " + broken.getMessage());
      }
    }

    /** Gives the inflater its next input. Bytes after the end of the stream are dropped. */
    private boolean hasInput(Deque<ByteBuf> input) {
      if (current != null && (exhausted || inflater.finished())) {
        releaseCurrent();
      }
      while (current == null && !input.isEmpty()) {
        current = input.pollFirst();
        ByteBuffer view = current.nioBuffer();
        inflater.setInput(view);
        exhausted = false;
        if (inflater.finished() || !view.hasRemaining()) {
          releaseCurrent();
        }
      }
      return current != null;
    }

    private void releaseCurrent() {
      current.release();
      current = null;
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
      if (current != null) {
        releaseCurrent();
      }
      inflater.end();
      super.handlerRemoved(context);
    }
  }

  /** Compresses output, and flushes the compressor whenever the connection is flushed. */
  @SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
  private static final class Output extends ChannelOutboundHandlerAdapter {
    private static final int BUFFER_BYTES = 16 * 1024;

    private final Deflater deflater;

    private boolean unflushed;

    Output(int level) {
      deflater = new Deflater(level, true);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
      ByteBuf bytes = (ByteBuf) message;
      try {
        unflushed |= bytes.isReadable();
        ByteBuffer input = bytes.nioBuffer();
        deflater.setInput(input);
        while (!deflater.needsInput()) {
          deflate(context, Deflater.NO_FLUSH);
        }
      } finally {
        bytes.release();
      }
      context.write(Unpooled.EMPTY_BUFFER, promise);
    }

    @Override
    public void flush(ChannelHandlerContext context) {
      if (unflushed) {
        unflushed = false;
        while (deflate(context, Deflater.SYNC_FLUSH)) {
          // a full buffer means that there may be more
        }
      }
      context.flush();
    }

    /** Writes one buffer, and returns whether it was full. */
    private boolean deflate(ChannelHandlerContext context, int flush) {
      ByteBuf output = context.alloc().directBuffer(BUFFER_BYTES, BUFFER_BYTES);
      ByteBuffer target = output.nioBuffer(0, BUFFER_BYTES);
      int count = deflater.deflate(target, flush);
      if (count == 0) {
        output.release();
        return false;
      }
      output.writerIndex(count).capacity(count); // backpressure ignores spare capacity
      context.write(output, context.voidPromise());
      return count == BUFFER_BYTES;
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
      deflater.end();
    }
  }
}
