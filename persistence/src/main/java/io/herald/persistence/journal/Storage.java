package io.herald.persistence.journal;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.ReadOnlyFileSystemException;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * The file operations that durability depends on, excluding directory listings. Tests substitute a
 * disk that fails or fills up.
 */
interface Storage {
  /** Opens an existing file for reading and writing. */
  File open(Path path) throws IOException;

  /**
   * Creates a file, or truncates an existing one, for reading and writing. Only for content that
   * can be written again, such as an index or a temporary file.
   */
  File create(Path path) throws IOException;

  /** Creates a file for events, or throws {@link FileAlreadyExistsException} if it exists. */
  default File createNew(Path path) throws IOException {
    if (FileStatus.exists(path)) {
      throw new FileAlreadyExistsException(path.toString());
    }
    return create(path);
  }

  /**
   * Like {@link #createNew}, but memory-maps the start of the file. Once a region has been written,
   * later writes to it go through memory without a system call. Like other writes, they survive a
   * process crash.
   *
   * @return null if this storage does not support memory-mapped files
   */
  default File createMapped(Path path, long mappedBytes) throws IOException {
    return null;
  }

  void syncDirectory(Path directory) throws IOException;

  /** Creates a directory whose parent exists. */
  default void createDirectory(Path path) throws IOException {
    Files.createDirectory(path);
  }

  /** Renames a file or directory atomically. An existing file at the target is replaced. */
  default void move(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Deletes a file or an empty directory, if it exists. */
  default void delete(Path path) throws IOException {
    Files.deleteIfExists(path);
  }

  /** Deletes a file or a directory tree, if it exists. */
  default void deleteTree(Path root) throws IOException {
    if (FileStatus.exists(root, LinkOption.NOFOLLOW_LINKS)) {
      try (Stream<Path> all = Files.walk(root)) {
        for (Path each : all.sorted(Comparator.reverseOrder()).toList()) {
          delete(each);
        }
      } catch (UncheckedIOException unreadable) {
        throw unreadable.getCause();
      }
    }
  }

  /** Replaces a file atomically. The replacement is durable once the directory has been fsynced. */
  default void replace(Path path, ByteBuffer content) throws IOException {
    Path temporary = DurableFile.temporary(path);
    try (File file = create(temporary)) {
      file.writeFully(content, 0);
      file.force();
    }
    move(temporary, path);
  }

  /** One open file. All positions are absolute, so that many threads can use one handle. */
  interface File extends AutoCloseable {
    /** Reads at least one byte, or returns -1 at the end of the file. */
    int read(ByteBuffer target, long position) throws IOException;

    /** Writes at least one byte of the source; the caller loops until everything is written. */
    int write(ByteBuffer source, long position) throws IOException;

    /** Makes the content and the length durable (fdatasync). */
    void force() throws IOException;

    void truncate(long bytes) throws IOException;

    long bytes() throws IOException;

    @Override
    void close() throws IOException;

    /** Reads until the target is full or the file ends, and returns the number of bytes read. */
    default int readFully(ByteBuffer target, long position) throws IOException {
      int start = target.position();
      while (target.hasRemaining()) {
        int count = read(target, position + target.position() - start);
        if (count < 0) {
          break;
        }
      }
      return target.position() - start;
    }

    /** Writes all remaining bytes of the source and returns the position after them. */
    default long writeFully(ByteBuffer source, long position) throws IOException {
      long end = position;
      while (source.hasRemaining()) {
        end += write(source, end);
      }
      return end;
    }

    /** Starts a gathering write at a position. Complete it with {@link WriteBuffer#finish}. */
    default WriteBuffer writeAt(long position) {
      return WriteBuffer.PER_THREAD.get().start(this, position);
    }
  }

  /**
   * Gathers the parts of a batch in one direct buffer, so that a single call writes them, unless
   * the batch is larger than the buffer. Heap arrays must be copied to native memory in any case,
   * so this adds no copy. There is one per writing thread.
   */
  static final class WriteBuffer {
    static final int BYTES = 512 * 1024;

    private static final int UNCHECKED = -1;

    private static final ThreadLocal<WriteBuffer> PER_THREAD =
        ThreadLocal.withInitial(WriteBuffer::new);

    private final ByteBuffer buffer = ByteBuffer.allocateDirect(BYTES);
    private final CRC32C checksum = new CRC32C();
    private File file;
    private long position;
    private int checkedTo = UNCHECKED; // buffer position up to which bytes are checksummed

    private WriteBuffer() {}

    private WriteBuffer start(File target, long at) {
      buffer.clear();
      file = target;
      position = at;
      checkedTo = UNCHECKED;
      return this;
    }

    void startChecksum() {
      checksum.reset();
      checkedTo = buffer.position();
    }

    /** Returns the CRC32C of everything put since {@link #startChecksum}. */
    int finishChecksum() {
      check(buffer.position());
      checkedTo = UNCHECKED;
      return (int) checksum.getValue();
    }

    private void check(int to) {
      if (checkedTo != UNCHECKED) {
        checksum.update(buffer.duplicate().position(checkedTo).limit(to));
        checkedTo = to;
      }
    }

    /** Returns the buffer with this many bytes free (up to {@link #BYTES}), flushing if needed. */
    ByteBuffer room(int bytes) throws IOException {
      if (buffer.remaining() < bytes) {
        flush();
      }
      return buffer;
    }

    void put(byte[] bytes) throws IOException {
      if (bytes.length > 0) {
        put(ByteBuffer.wrap(bytes));
      }
    }

    void put(ByteBuffer source) throws IOException {
      if (source.isDirect() && source.remaining() >= BYTES) {
        flush();
        if (checkedTo != UNCHECKED) {
          checksum.update(source.duplicate());
        }
        position = file.writeFully(source, position);
        return;
      }
      while (source.hasRemaining()) {
        if (!buffer.hasRemaining()) {
          flush();
        }
        int count = Math.min(buffer.remaining(), source.remaining());
        buffer.put(buffer.position(), source, source.position(), count);
        buffer.position(buffer.position() + count);
        source.position(source.position() + count);
      }
    }

    /** Flushes the buffer and returns the position after the batch. */
    long finish() throws IOException {
      flush();
      file = null;
      return position;
    }

    private void flush() throws IOException {
      check(buffer.position());
      checkedTo = checkedTo == UNCHECKED ? UNCHECKED : 0;
      buffer.flip();
      position = file.writeFully(buffer, position);
      buffer.clear();
    }
  }

  static final class Disk implements Storage {
    /**
     * The file systems on which memory mapping is safe, because they overwrite data in place.
     * Others may need to allocate space for an overwrite, which fails if the disk is full.
     */
    private static final Set<String> MAPPED_FILE_SYSTEMS = Set.of("ext3", "ext4", "xfs", "tmpfs");

    @Override
    public File open(Path path) throws IOException {
      return channel(path, READ, WRITE);
    }

    @Override
    public File create(Path path) throws IOException {
      return channel(path, CREATE, TRUNCATE_EXISTING, READ, WRITE);
    }

    @Override
    public File createNew(Path path) throws IOException {
      return channel(path, CREATE_NEW, READ, WRITE);
    }

    @Override
    public File createMapped(Path path, long mappedBytes) throws IOException {
      if (!MAPPED_FILE_SYSTEMS.contains(Files.getFileStore(path.getParent()).type())) {
        return null;
      }
      ChannelFile file = channel(path, CREATE_NEW, READ, WRITE);
      try {
        return new MappedFile(
            file, file.channel().map(FileChannel.MapMode.READ_WRITE, 0, mappedBytes));
      } catch (IOException | RuntimeException e) {
        file.close();
        throw e;
      }
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
      FileSupport.syncDirectory(directory);
    }

    static File openToRead(Path path) throws IOException {
      return channel(path, READ);
    }

    private static ChannelFile channel(Path path, OpenOption... options) throws IOException {
      return new ChannelFile(FileChannel.open(path, options), path);
    }

    private record ChannelFile(FileChannel channel, Path path) implements File {
      /** Error messages name a file by this. */
      @Override
      public String toString() {
        return path.toString();
      }

      @Override
      public int read(ByteBuffer target, long position) throws IOException {
        return channel.read(target, position);
      }

      @Override
      public int write(ByteBuffer source, long position) throws IOException {
        return channel.write(source, position);
      }

      @Override
      public void force() throws IOException {
        FileSupport.sync(channel, path);
      }

      @Override
      public void truncate(long bytes) throws IOException {
        channel.truncate(bytes);
      }

      @Override
      public long bytes() throws IOException {
        return channel.size();
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }
    }
  }

  /**
   * A file whose start is memory-mapped. Small overwrites of existing data go through the mapping.
   * New data is written through the file, because on a full disk that throws an exception, whereas
   * a mapped write would raise a signal. One thread writes at a time.
   */
  static final class MappedFile implements File {
    /** The largest write to mapped memory. For larger writes, a system call is faster. */
    private static final int COPIED_BYTES_MAX = 8192;

    private final File file;
    private final ByteBuffer memory;
    private long onDisk; // length of the prefix that is allocated on disk

    MappedFile(File file, ByteBuffer memory) {
      this.file = file;
      this.memory = memory;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      return file.read(target, position);
    }

    @Override
    public int write(ByteBuffer source, long position) throws IOException {
      int count = source.remaining();
      if (count > COPIED_BYTES_MAX || position + count > Math.min(onDisk, memory.capacity())) {
        int written = file.write(source, position);
        if (position <= onDisk) {
          onDisk = Math.max(onDisk, position + written);
        }
        return written;
      }
      try {
        memory.put((int) position, source, source.position(), count);
      } catch (InternalError e) {
        throw new IOException("disk error while writing to a memory-mapped file", e);
      }
      source.position(source.limit());
      return count;
    }

    @Override
    public void force() throws IOException {
      file.force(); // includes writes to mapped memory
    }

    @Override
    public void truncate(long bytes) throws IOException {
      throw new IOException("a memory-mapped file cannot be truncated");
    }

    @Override
    public long bytes() throws IOException {
      return file.bytes();
    }

    @Override
    public void close() throws IOException {
      file.close(); // the garbage collector unmaps the memory
    }
  }

  static final class ReadOnlyDisk implements Storage {
    @Override
    public File open(Path path) throws IOException {
      return Disk.openToRead(path);
    }

    @Override
    public File create(Path path) {
      throw new ReadOnlyFileSystemException();
    }

    @Override
    public void syncDirectory(Path directory) {
      throw new ReadOnlyFileSystemException();
    }
  }
}
