package io.herald.multijvm.simulation;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.DSYNC;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.multijvm.simulation.FileTree.File;
import io.herald.multijvm.simulation.FileTree.Node;
import io.herald.multijvm.simulation.SimulatedDisk.Call;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.Set;

/** An open file or directory on a {@link SimulatedDisk}. */
final class DiskChannel extends FileChannel {
  /** Whether the process that has mounted the disk has opened it. */
  final boolean isOfProcess;

  private final SimulatedDisk disk;
  private final Path path;
  private final Node node;
  private final boolean appends;
  private final boolean writes;
  private final boolean reads;
  private final boolean syncsWrites;
  private long position;
  private int reportedFailures;
  private boolean isMapped;
  private FileLock lock; // null unless it has one

  DiskChannel(SimulatedDisk disk, Path path, Node node, Set<? extends OpenOption> options) {
    this.isOfProcess = disk.isCalledByProcess();
    this.disk = disk;
    this.path = path;
    this.node = node;
    this.appends = options.contains(APPEND);
    this.writes = appends || options.contains(WRITE);
    this.reads = !writes || options.contains(READ);
    this.syncsWrites = options.contains(SYNC) || options.contains(DSYNC);
    if (node instanceof File file) {
      file.addReferences(1);
      reportedFailures = file.failures;
    }
    disk.channels.add(this);
  }

  private void checkOpen() throws IOException {
    if (!isOpen()) {
      throw new ClosedChannelException();
    }
  }

  private File begin(Call call) throws IOException {
    checkOpen();
    if (call == Call.WRITE && !writes) {
      throw new NonWritableChannelException();
    } else if (call == Call.READ && !reads) {
      throw new NonReadableChannelException();
    }
    disk.before(call, path);
    checkOpen(); // another task may have closed it meanwhile
    if (!(node instanceof File file)) {
      throw new IOException("Is a directory");
    }
    return file;
  }

  @Override
  public int read(ByteBuffer target, long from) throws IOException {
    File file = begin(Call.READ);
    if (from >= file.length()) {
      return target.hasRemaining() ? -1 : 0;
    }
    int count = (int) Math.min(target.remaining(), file.length() - from);
    file.read((int) from, target, count);
    return count;
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    int count = read(target, position);
    position += Math.max(0, count);
    return count;
  }

  @Override
  public long read(ByteBuffer[] targets, int from, int count) throws IOException {
    for (int n = from; n < from + count; n++) {
      if (targets[n].hasRemaining()) {
        return read(targets[n]);
      }
    }
    return 0;
  }

  @Override
  public int write(ByteBuffer source, long at) throws IOException {
    File file = begin(Call.WRITE);
    int start = Math.toIntExact(appends ? file.length() : at);
    byte[] bytes = new byte[source.remaining()];
    if (bytes.length > 0) {
      disk.checkSpace(file.growthTo((long) start + bytes.length));
      source.get(bytes);
      file.write(start, bytes);
      file.modifiedMillis = disk.millis();
    }
    if (syncsWrites) {
      force(false);
    }
    return bytes.length;
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    int count = write(source, position);
    position = appends ? ((File) node).length() : position + count;
    return count;
  }

  @Override
  public long write(ByteBuffer[] sources, int from, int count) throws IOException {
    long written = 0;
    for (int n = from; n < from + count; n++) {
      written += write(sources[n]);
    }
    return written;
  }

  @Override
  public long position() throws IOException {
    checkOpen();
    return position;
  }

  @Override
  public FileChannel position(long next) throws IOException {
    checkOpen();
    position = next;
    return this;
  }

  @Override
  public long size() throws IOException {
    return begin(Call.STAT).length();
  }

  @Override
  public FileChannel truncate(long length) throws IOException {
    File file = begin(Call.WRITE);
    if (length < file.length()) {
      file.setLength((int) length);
      file.modifiedMillis = disk.millis();
    }
    position = Math.min(position, length);
    return this;
  }

  /**
   * Covers the changes before its start. As on Linux, each channel that is open when an fsync of
   * its file fails reports that once.
   */
  @Override
  public void force(boolean withMetadata) throws IOException {
    checkOpen();
    long through = disk.tree.beginSync(node);
    try {
      disk.before(Call.FSYNC, path);
    } catch (IOException failure) {
      if (node instanceof File file && disk.isCalledByProcess()) {
        file.failSync(disk.dropsCacheNow());
        reportedFailures = file.failures;
      }
      throw failure;
    }
    checkOpen();
    disk.tree.sync(node, through);
    if (node instanceof File file && reportedFailures != file.failures) {
      reportedFailures = file.failures;
      throw SimulatedDisk.Errno.EIO.of(path);
    }
  }

  @Override
  public long transferTo(long from, long count, WritableByteChannel target) throws IOException {
    ByteBuffer part = ByteBuffer.allocate((int) Math.min(count, 1 << 16));
    return read(part, from) < 0 ? 0 : target.write(part.flip());
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long at, long count) throws IOException {
    ByteBuffer part = ByteBuffer.allocate((int) Math.min(count, 1 << 16));
    return source.read(part) < 0 ? 0 : write(part.flip(), at);
  }

  /** Maps only the start of a file, once, and until the channel is closed. */
  @Override
  public MappedByteBuffer map(MapMode mode, long from, long bytes) throws IOException {
    if (mode != MapMode.READ_WRITE || from != 0 || isMapped) {
      throw new UnsupportedOperationException();
    }
    File file = begin(Call.WRITE);
    isMapped = true;
    return (MappedByteBuffer) file.map(Math.toIntExact(bytes)); // as is every direct buffer
  }

  /** Locks the whole file. Every channel counts as another process. */
  @Override
  public FileLock tryLock(long from, long bytes, boolean isShared) throws IOException {
    checkOpen();
    for (DiskChannel other : disk.channels) {
      if (other.lock != null && other.node.equals(node) && !(isShared && other.lock.isShared())) {
        return null;
      }
    }
    lock =
        new FileLock(this, from, bytes, isShared) {
          @Override
          public boolean isValid() {
            return lock == this;
          }

          @Override
          public void release() {
            lock = null;
          }
        };
    return lock;
  }

  @Override
  public FileLock lock(long from, long bytes, boolean isShared) {
    throw new UnsupportedOperationException();
  }

  @Override
  protected void implCloseChannel() {
    lock = null;
    disk.channels.remove(this);
    if (node instanceof File file) {
      if (isMapped) {
        file.unmap();
      }
      file.addReferences(-1);
    }
  }
}
