package io.herald.tools.sink;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdInputStream;
import io.herald.common.file.LockedFile;
import io.herald.tools.pipe.Item;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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

  private final LockedFile file;
  private final FileChannel channel;
  private final Compression compression;
  private final byte[] end;
  private long size;

  private TarArchive(LockedFile file, Compression compression) throws IOException {
    this.file = file;
    this.channel = file.channel();
    this.compression = compression;
    this.end = compression.pack(new byte[END_BYTES]);
  }

  /**
   * Creates an empty archive and locks it, to show other processes that it is being written.
   *
   * @throws FileAlreadyExistsException if the file exists, or another pipe has locked it first
   */
  static TarArchive create(Path path, Compression compression) throws IOException {
    LockedFile file =
        LockedFile.tryOpen(path, StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW)
            .orElseThrow(() -> new FileAlreadyExistsException(path.toString()));
    try {
      TarArchive archive = new TarArchive(file, compression);
      archive.write(new byte[0]);
      return archive;
    } catch (IOException e) {
      file.close();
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

  /** False if the archive has been deleted, moved, replaced or truncated. */
  boolean isAt(Path path) throws IOException {
    return file.isAt(path) && channel.size() >= size + end.length;
  }

  @Override
  public void close() throws IOException {
    try (file) {
      channel.force(true);
    }
  }

  /** Completes an archive after a crash; false if another pipe is still writing it. */
  static boolean repair(Path path, Compression compression) throws IOException {
    Optional<LockedFile> locked =
        LockedFile.tryOpen(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    if (locked.isEmpty()) {
      return false;
    }
    try (LockedFile file = locked.get()) {
      if (!isWhole(file, compression)) {
        Path copy = Path.of(path + ".repaired");
        Files.deleteIfExists(copy);
        if (!copyWhole(file, copy, compression)) {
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
    }
  }

  private static boolean isWhole(LockedFile file, Compression compression) {
    try (TarArchiveInputStream tar = read(new WatchedInput(file), compression)) {
      while (tar.getNextEntry() != null) {
        tar.transferTo(OutputStream.nullOutputStream());
      }
      return true;
    } catch (IOException broken) {
      return false;
    }
  }

  /** Copies the readable entries, and returns whether only a torn end is left out. */
  private static boolean copyWhole(LockedFile from, Path to, Compression compression)
      throws IOException {
    try (TarArchive copy = create(to, compression);
        WatchedInput file = new WatchedInput(from)) {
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

  /** Reads a file from its start, and records whether more bytes were needed than there are. */
  private static final class WatchedInput extends FilterInputStream {
    private boolean isExhausted;

    WatchedInput(LockedFile file) throws IOException {
      super(Channels.newInputStream(file.channel().position(0)));
    }

    /** Leaves the file open, and so locked. */
    @Override
    public void close() {}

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

  /** Reads an archive, even if it is incomplete. */
  static TarArchiveInputStream read(InputStream file, Compression compression) throws IOException {
    return new TarArchiveInputStream(compression.unpack(new BufferedInputStream(file)));
  }
}
