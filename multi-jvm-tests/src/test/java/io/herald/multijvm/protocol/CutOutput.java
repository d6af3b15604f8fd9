package io.herald.multijvm.protocol;

import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Random;

/**
 * Splits its output into pieces of random length: a few bytes, up to 1 KiB or up to 32 KiB. With
 * Nagle's algorithm disabled, each piece is a separate packet unless a buffer coalesces them.
 */
public final class CutOutput extends FilterOutputStream {
  private final Random random;

  public CutOutput(OutputStream out, long seed) {
    super(out);
    this.random = new Random(seed);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    int end = offset + length;
    int at = offset;
    while (at < end) {
      int piece = Math.min(end - at, pieceLength());
      out.write(bytes, at, piece);
      at += piece;
    }
  }

  private int pieceLength() {
    return 1
        + switch (random.nextInt(3)) {
          case 0 -> random.nextInt(16);
          case 1 -> random.nextInt(1 << 10);
          default -> random.nextInt(32 << 10);
        };
  }
}
