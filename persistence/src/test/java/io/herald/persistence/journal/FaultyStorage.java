package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** The real disk, with injectable faults: a full disk, failed or skipped fsyncs, and stalls. */
public final class FaultyStorage implements Storage {
  private final Storage.Disk disk = new Storage.Disk();
  private final AtomicInteger forces = new AtomicInteger();
  private volatile long bytesFree = Long.MAX_VALUE;
  private volatile BooleanSupplier stalls = () -> false;
  private volatile boolean failsForce;
  private volatile boolean lacksMemory;
  private volatile boolean failsTruncate;
  private volatile boolean failsClose;
  private volatile boolean skipsForce;
  private volatile CountDownLatch resume = new CountDownLatch(0);

  /** For tests whose subject is not durability: thousands of fsyncs take minutes. */
  static FaultyStorage withoutForce() {
    var storage = new FaultyStorage();
    storage.skipsForce = true;
    return storage;
  }

  /** Lets a replicated store of another package use this disk. */
  public EmbeddedStoreSetup setup(DataDirectory data, Replication replication) {
    return new EmbeddedStoreSetup(data, this, Optional.of(replication));
  }

  /** Allows only this many more bytes to be written. */
  public void fullAfter(long bytes) {
    bytesFree = bytes;
  }

  void failForce(boolean fails) {
    failsForce = fails;
  }

  /** Sets whether each fsync throws a JVM error. */
  void lackMemory(boolean lacks) {
    lacksMemory = lacks;
  }

  void failTruncate(boolean fails) {
    failsTruncate = fails;
  }

  /** As on Linux, the file is closed even if closing reports an error. */
  void failClose(boolean fails) {
    failsClose = fails;
  }

  /** From now on, writes and fsyncs wait until {@link #resume}. */
  public void stall() {
    stallWhile(() -> true);
  }

  /** Like {@link #stall}, for the writes and fsyncs that begin while the condition holds. */
  public void stallWhile(BooleanSupplier condition) {
    stalls = condition;
    resume = new CountDownLatch(1);
  }

  public void resume() {
    resume.countDown();
  }

  private void awaitAnswer() throws IOException {
    if (resume.getCount() == 0 || !stalls.getAsBoolean()) {
      return;
    }
    try {
      resume.await();
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  int forces() {
    return forces.get();
  }

  @Override
  public Storage.File open(Path path) throws IOException {
    return new FaultyFile(disk.open(path));
  }

  @Override
  public Storage.File create(Path path) throws IOException {
    return new FaultyFile(disk.create(path));
  }

  @Override
  public Storage.File createMapped(Path path, long mappedBytes) throws IOException {
    return create(path);
  }

  @Override
  public void syncDirectory(Path directory) throws IOException {
    if (!skipsForce) {
      disk.syncDirectory(directory);
    }
  }

  private final class FaultyFile implements Storage.File {
    private final Storage.File file;

    FaultyFile(Storage.File file) {
      this.file = file;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      return file.read(target, position);
    }

    @Override
    public int write(ByteBuffer source, long position) throws IOException {
      awaitAnswer();
      long free = bytesFree;
      if (free <= 0) {
        throw new IOException("No space left on device");
      }
      ByteBuffer fitting = source.duplicate();
      fitting.limit(source.position() + (int) Math.min(free, source.remaining()));
      int count = file.write(fitting, position);
      source.position(source.position() + count);
      bytesFree = free - count;
      return count;
    }

    @Override
    public void force() throws IOException {
      awaitAnswer();
      forces.incrementAndGet();
      if (lacksMemory) {
        throw new OutOfMemoryError("for a test");
      }
      if (failsForce) {
        throw new IOException("Input/output error");
      }
      if (!skipsForce) {
        file.force();
      }
    }

    @Override
    public void truncate(long bytes) throws IOException {
      if (failsTruncate) {
        throw new IOException("Input/output error");
      }
      file.truncate(bytes);
    }

    @Override
    public long bytes() throws IOException {
      return file.bytes();
    }

    @Override
    public void close() throws IOException {
      file.close();
      if (failsClose) {
        throw new IOException("Input/output error");
      }
    }
  }
}
