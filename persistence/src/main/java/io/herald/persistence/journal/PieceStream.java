package io.herald.persistence.journal;

import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Queue;

/** Concatenates the buffers from several sources. A source returns null at its end. */
public final class PieceStream extends InputStream {
  private final Queue<IoCallable<ByteBuffer>> sources;
  private ByteBuffer piece;

  public PieceStream(Collection<IoCallable<ByteBuffer>> sources) {
    this.sources = new ArrayDeque<>(sources);
  }

  private boolean advance() throws IOException {
    while (!sources.isEmpty() && (piece == null || !piece.hasRemaining())) {
      piece = sources.element().run();
      if (piece == null) {
        sources.remove();
      }
    }
    return !sources.isEmpty();
  }

  @Override
  public int read() throws IOException {
    return advance() ? Byte.toUnsignedInt(piece.get()) : -1;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    if (!advance()) {
      return -1;
    }
    int count = Math.min(length, piece.remaining());
    piece.get(target, offset, count);
    return count;
  }
}
