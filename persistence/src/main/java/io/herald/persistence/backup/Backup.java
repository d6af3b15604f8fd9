package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.concurrent.Failures;
import io.herald.common.format.DataFormat;
import io.herald.common.retry.Backoff;
import io.herald.persistence.backup.Frames.FrameType;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * One point as a stream of {@link Frames}, for {@link BackupStream}. Nothing happens until it is
 * read, and a failure ends it with the reason. If a node fails or a group splits, it continues with
 * new parts. Another thread may close it.
 */
final class Backup extends InputStream {
  /** How much time may be lost to failed attempts. */
  private static final Duration RETRY_MAX = Duration.ofMinutes(1);

  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(50), Duration.ofSeconds(2));
  private static final int REASON_CHARS_MAX = 2000;

  private final Supplier<Capture> captures;
  private final BackupSource source;
  private final DataFormat format;
  private final Supplier<OptionalLong> freeze;
  private final BiConsumer<Long, Capture> keep;
  private Capture capture; // null until the first step
  private Phase phase = Phase.STARTING;
  private ByteBuffer chunk;
  private long chunks;
  private Capture.Cut cut;
  private boolean isFinal;
  private int retries;
  private long lostNanos;
  private volatile boolean isClosed;

  private enum Phase {
    STARTING,
    SENDING_SEALED,
    SENDING_PINNED,
    ENDED
  }

  /** Thrown if something that a point needs has been deleted, so that a new one must be pinned. */
  static final class OutdatedException extends IOException {
    private static final long serialVersionUID = 1L;

    OutdatedException() {
      super("retention has deleted an archived segment during the backup");
    }
  }

  /**
   * Creates the stream.
   *
   * @param freeze see {@link Backups.Site#completedFreeze}
   * @param keep receives the point's ID if it is complete, and takes over the capture
   */
  Backup(
      Supplier<Capture> captures,
      BackupSource source,
      String site,
      Supplier<OptionalLong> freeze,
      BiConsumer<Long, Capture> keep) {
    this.captures = captures;
    this.source = source;
    this.freeze = freeze;
    this.keep = keep;
    this.format = formatOf(source);
    this.chunks = Frames.firstChunk(format);
    ByteBuffer first = Frames.chunk(chunks++, frame(FrameType.SITE, out -> out.writeUTF(site)));
    chunk = ByteBuffer.allocate(Frames.HEADER_BYTES + first.remaining());
    chunk.put(Frames.header(Frames.version(format))).put(first).flip();
  }

  private static DataFormat formatOf(BackupSource source) {
    try {
      return source.format();
    } catch (IOException failure) {
      throw new IllegalStateException(FileErrors.describe(failure), failure);
    }
  }

  private static ByteBuffer frame(FrameType type, Frames.Content content) {
    return ByteBuffer.wrap(Frames.frame(type, content));
  }

  @Override
  public int read() {
    var one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
  }

  @Override
  public synchronized int read(byte[] target, int from, int bytes) {
    if (!chunk.hasRemaining()) {
      if (phase == Phase.ENDED) {
        return -1;
      }
      chunk = Frames.chunk(chunks++, nextOrRetry());
    }
    int count = Math.min(bytes, chunk.remaining());
    chunk.get(target, from, count);
    return count;
  }

  private ByteBuffer nextOrRetry() {
    long startNanos = NodeClock.monotonicNanos();
    try {
      return next();
    } catch (IOException | RuntimeException failure) {
      release();
      boolean isRetryable = failure instanceof OutdatedException || source.isRetryable(failure);
      if (!isRetryable || isClosed || lostNanos > RETRY_MAX.toNanos()) {
        return fail(describe(failure));
      }
      NodeRuntime.current().pause(BACKOFF.delay(retries++).toNanos());
      lostNanos += NodeClock.monotonicNanos() - startNanos;
      phase = Phase.STARTING;
      return frame(FrameType.DISCARD, out -> {});
    }
  }

  private ByteBuffer fail(String reason) {
    phase = Phase.ENDED;
    return frame(FrameType.FAILED, out -> out.writeUTF(reason));
  }

  private void release() {
    if (capture != null) {
      capture.release();
    }
  }

  private static String describe(Exception failure) {
    String reason = FileErrors.describe(Failures.unwrap(failure));
    return reason.substring(0, Math.min(reason.length(), REASON_CHARS_MAX));
  }

  private ByteBuffer next() throws IOException {
    if (phase == Phase.STARTING) {
      capture = capture == null ? captures.get() : capture;
      long bytes = capture.begin();
      phase = Phase.SENDING_SEALED;
      return frame(FrameType.EXPECT, out -> out.writeLong(bytes));
    }
    ByteBuffer page = capture.page();
    if (source.format() != format) { // checked after the read, because the format is raised first
      release();
      return fail("the data format was raised during the backup; repeat it");
    } else if (page.hasRemaining()) {
      return page;
    } else if (phase == Phase.SENDING_PINNED) {
      return end();
    }
    OptionalLong frozen = freeze.get();
    cut = capture.pin(() -> isClosed);
    isFinal = frozen.isPresent() && frozen.equals(freeze.get());
    phase = Phase.SENDING_PINNED;
    return frame(FrameType.EXPECT, out -> out.writeLong(cut.bytes()));
  }

  private ByteBuffer end() {
    long id = ThreadLocalRandom.current().nextLong();
    phase = Phase.ENDED;
    keep.accept(id, capture);
    return frame(
        FrameType.END,
        out -> {
          out.writeLong(id);
          out.writeLong(cut.beganMillis());
          out.writeLong(cut.endedMillis());
          out.writeBoolean(isFinal);
        });
  }

  @Override
  public void close() {
    isClosed = true;
    synchronized (this) {
      if (phase != Phase.ENDED) {
        phase = Phase.ENDED;
        release();
      }
    }
  }
}
