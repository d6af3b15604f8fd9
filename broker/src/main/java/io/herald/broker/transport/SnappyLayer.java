package io.herald.broker.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.compression.DecompressionException;
import io.netty.handler.codec.compression.SnappyFrameDecoder;
import io.netty.handler.codec.compression.SnappyFrameEncoder;
import java.util.Deque;
import java.util.List;

/** Snappy in its framing format, with checksums verified. */
public record SnappyLayer() implements TransportLayer {

  @Override
  public void addTo(ChannelPipeline pipeline, String before) {
    pipeline.addBefore(before, "slices", new Slices());
    pipeline.addBefore(before, "snappy-in", new Chunks());
    pipeline.addBefore(before, "snappy-out", new SnappyFrameEncoder());
  }

  /**
   * Splits the input into small slices. Netty decompresses all the input that it receives at once,
   * and Snappy data can expand 21-fold.
   */
  private static final class Slices extends PausableInput {
    private static final int SLICE_BYTES = 4 * 1024;

    @Override
    ByteBuf next(ChannelHandlerContext context, Deque<ByteBuf> input) {
      ByteBuf first = input.peekFirst();
      if (first == null) {
        return null;
      }
      return first.readableBytes() <= SLICE_BYTES
          ? input.pollFirst()
          : first.readRetainedSlice(SLICE_BYTES);
    }
  }

  /** Rejects chunks with over 64 KiB of data, the format's limit. Netty would buffer 16 MiB. */
  private static final class Chunks extends SnappyFrameDecoder {
    private static final int DATA_BYTES = 64 * 1024;

    /** The header, the checksum, and Snappy's worst-case encoding of incompressible data. */
    private static final int CHUNK_BYTES_MAX = 4 + 4 + 32 + DATA_BYTES + DATA_BYTES / 6;

    Chunks() {
      super(true);
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
        throws Exception {
      int before = in.readableBytes();
      super.decode(context, in, out);
      boolean waits = in.readableBytes() == before;
      if (waits && before > CHUNK_BYTES_MAX) {
        throw new DecompressionException("snappy chunk exceeds " + CHUNK_BYTES_MAX + " bytes");
      }
    }
  }
}
