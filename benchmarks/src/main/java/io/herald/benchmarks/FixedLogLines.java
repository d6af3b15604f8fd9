package io.herald.benchmarks;

import static io.herald.benchmarks.NumberedMessages.BODY_BYTES;

import java.nio.ByteBuffer;

/**
 * Bodies of exactly {@link NumberedMessages#BODY_BYTES}: an int64 number, and as much of the next
 * {@link LogLines} as fits. They cost a broker as much to compress as real ones, and the load
 * generator only one copy. Thread-safe.
 */
public final class FixedLogLines implements Bodies {
  private static final int TEXT_BYTES = BODY_BYTES - Long.BYTES;

  /** About 3 MB, which is too far apart for a compressor to notice that the text repeats. */
  private static final int POOL_TEXTS = 1 << 14;

  public static final FixedLogLines INSTANCE = new FixedLogLines();

  private final byte[] pool = new byte[POOL_TEXTS * TEXT_BYTES];

  private FixedLogLines() {
    var lines = new LogLines();
    long next = 0;
    for (int at = 0; at < pool.length; ) {
      byte[] line = lines.text(next++);
      int bytes = Math.min(line.length, TEXT_BYTES - at % TEXT_BYTES);
      System.arraycopy(line, 0, pool, at, bytes);
      at += bytes;
    }
  }

  @Override
  public int length(long number) {
    return BODY_BYTES;
  }

  @Override
  public void write(ByteBuffer out, long number) {
    out.putLong(number).put(pool, (int) (number % POOL_TEXTS) * TEXT_BYTES, TEXT_BYTES);
  }

  @Override
  public long numberOf(ByteBuffer in, int at, int length) {
    return in.getLong(at);
  }
}
