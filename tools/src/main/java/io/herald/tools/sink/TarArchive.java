package io.herald.tools.sink;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdInputStream;
import io.herald.common.file.PrivateFiles;
import io.herald.tools.pipe.Item;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A tar archive that any tar can read at any time, even while it is being written. Each write ends
 * with an end-of-archive marker, which the next write overwrites:
 *
 * <pre>
 *   | entries | entries | end |              compressed: each part is a gzip member or zstd frame
 *   | entries | entries | entries | end |
 * </pre>
 *
 * A crash during a write can leave half an entry, which {@link #repair} removes.
 */
final class TarArchive implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TarArchive.class);
  private static final int END_BYTES = 1_024;

  /** The size of a part, which is buffered entirely in memory. */
  private static final int PART_BYTES = 4 << 20;

  enum Compression {
    NONE(""),
    GZIP(".gz"),
    ZSTD(".zst");

    private final String suffix;

    Compression(String suffix) {
      this.suffix = suffix;
    }

    /** The suffix after {@code .tar}. */
    String suffix() {
      return suffix;
    }

    private byte[] pack(byte[] part) throws IOException {
      if (this == ZSTD) {
        return Zstd.compress(part);
      }
      if (this == NONE) {
        return part;
      }
      ByteArrayOutputStream packed = new ByteArrayOutputStream();
      try (OutputStream out = new GZIPOutputStream(packed)) {
        out.write(part);
      }
      return packed.toByteArray();
    }

    private InputStream unpack(InputStream in) throws IOException {
      if (this == ZSTD) {
        return new ZstdInputStream(in);
      }
      return this == NONE
          ? in
          : GzipCompressorInputStream.builder()
              .setInputStream(in)
              .setDecompressConcatenated(true)
              .get();
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Entry(String name, Instant modified, byte[] body) {
    /**
     * Names the entry so that it sorts by publish time: {@code
     * orders/1766181662123456789-0d3a5e1f2b3c4d5e}.
     */
    static Entry of(Item item) {
      String file = item.timestampNanos() + "-" + item.id();
      String name = PathPart.of(item.topic()) + "/" + PathPart.of(file);
      return new Entry(name, item.at(), item.body());
    }
  }

  private final FileChannel channel;
  private final Compression compression;
  private final byte[] end;
  private long size;

  private TarArchive(FileChannel channel, Compression compression) throws IOException {
    this.channel = channel;
    this.compression = compression;
    this.end = compression.pack(new byte[END_BYTES]);
  }

  /**
   * Creates an empty archive and locks it, to show other processes that it is being written.
   *
   * @throws java.nio.file.FileAlreadyExistsException if the file exists
   */
  static TarArchive create(Path path, Compression compression) throws IOException {
    FileChannel channel =
        PrivateFiles.open(path, StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW);
    try {
      channel.tryLock();
      TarArchive archive = new TarArchive(channel, compression);
      archive.write(new byte[0]);
      return archive;
    } catch (IOException e) {
      channel.close();
      Files.delete(path); // otherwise each attempt on a full disk leaves another file
      throw e;
    }
  }

  /**
   * Appends entries; returns when they are on disk. If it fails, none of them is considered stored.
   */
  void append(List<Entry> entries) throws IOException {
    long before = size;
    try {
      int from = 0;
      while (from < entries.size()) {
        int to = from;
        for (long bytes = 0; to < entries.size() && bytes < PART_BYTES; to++) {
          bytes += entries.get(to).body().length;
        }
        write(compression.pack(tar(entries.subList(from, to))));
        from = to;
      }
      channel.force(false);
    } catch (IOException e) {
      size = before;
      channel.truncate(size);
      write(new byte[0]);
      throw e;
    }
  }

  private static byte[] tar(List<Entry> entries) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    TarArchiveOutputStream tar =
        new TarArchiveOutputStream(bytes); // closing it would add an end marker
    tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
    for (Entry each : entries) {
      TarArchiveEntry entry = new TarArchiveEntry(each.name());
      entry.setModTime(each.modified().toEpochMilli());
      entry.setSize(each.body().length);
      tar.putArchiveEntry(entry);
      tar.write(each.body());
      tar.closeArchiveEntry();
    }
    tar.flush();
    return bytes.toByteArray();
  }

  private void write(byte[] part) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(part.length + end.length).put(part).put(end).flip();
    long at = size;
    while (bytes.hasRemaining()) {
      at += channel.write(bytes, at);
    }
    size += part.length;
  }

  /** The file size, excluding the end marker. */
  long size() {
    return size;
  }

  @Override
  public void close() throws IOException {
    channel.force(true);
    channel.close();
  }

  /** Completes an archive after a crash; false if another process is still writing it. */
  static boolean repair(Path path, Compression compression) throws IOException {
    try (FileChannel lock =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      if (lock.tryLock() == null) {
        return false;
      }
      if (!isWhole(path, compression)) {
        Path copy = Path.of(path + ".repaired");
        Files.deleteIfExists(copy);
        if (!copyWhole(path, copy, compression)) {
          Path kept =
              Files.move(path, Path.of(path + "." + System.currentTimeMillis() + ".damaged"));
          LOG.warn(
              "{} is damaged. It now contains only the entries before the damage;"
                  + " the original is kept as {}",
              path,
              kept);
        }
        Files.move(copy, path, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
      }
      return true;
    } catch (OverlappingFileLockException e) {
      return false; // another pipe in this process
    }
  }

  private static boolean isWhole(Path path, Compression compression) throws IOException {
    try (TarArchiveInputStream tar = read(path, compression)) {
      while (tar.getNextEntry() != null) {
        tar.transferTo(OutputStream.nullOutputStream());
      }
      return true;
    } catch (IOException broken) {
      return false;
    }
  }

  /** Copies the readable entries, and returns whether only a torn end is left out. */
  private static boolean copyWhole(Path from, Path to, Compression compression) throws IOException {
    try (TarArchive copy = create(to, compression);
        WatchedInput file = new WatchedInput(Files.newInputStream(from))) {
      List<Entry> entries = new ArrayList<>();
      long bytes = 0;
      try (TarArchiveInputStream tar = read(file, compression)) {
        for (TarArchiveEntry next = tar.getNextEntry(); next != null; next = tar.getNextEntry()) {
          if (!next.isCheckSumOK()) { // a wrong size would look like a torn end
            copy.append(entries);
            return false;
          }
          byte[] body = tar.readAllBytes();
          entries.add(new Entry(next.getName(), next.getLastModifiedTime().toInstant(), body));
          bytes += body.length;
          if (bytes > PART_BYTES) {
            copy.append(entries);
            entries.clear();
            bytes = 0;
          }
        }
      } catch (IOException unreadable) {
        // At the end of the file, this is a partial entry, whose message was never acknowledged.
      }
      copy.append(entries);
      return file.isExhausted;
    }
  }

  /** Records whether its reader has needed more bytes than there are. */
  private static final class WatchedInput extends FilterInputStream {
    private boolean isExhausted;

    WatchedInput(InputStream in) {
      super(in);
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
      int count = super.read(target, offset, length);
      isExhausted |= count < 0;
      return count;
    }

    @Override
    public long skip(long bytes) throws IOException {
      long skipped = super.skip(bytes);
      isExhausted |= skipped < bytes;
      return skipped;
    }
  }

  /** Opens an archive for reading, even if it is incomplete. */
  static TarArchiveInputStream read(Path path, Compression compression) throws IOException {
    return read(Files.newInputStream(path), compression);
  }

  private static TarArchiveInputStream read(InputStream file, Compression compression)
      throws IOException {
    return new TarArchiveInputStream(compression.unpack(new BufferedInputStream(file)));
  }
}
