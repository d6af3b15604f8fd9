package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.file.FileStatus;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/** Restores a data directory from a {@link Backup}. */
public final class Restore {
  private static final String DAMAGED = "the backup is damaged";

  /** The directory that exists at the mount point of an otherwise empty disk. */
  private static final String LOST_FOUND = "lost+found";

  private static final Storage DISK = new Storage.Disk();

  private final Path directory;

  private Restore(Path directory) {
    this.directory = directory;
  }

  public interface Progress {
    void read(long bytes, long total);
  }

  private interface Pieces {
    void take(String name, byte[] content) throws IOException;
  }

  /** Copies a backup, and fails with a message for the operator if it is damaged or incomplete. */
  public static void copy(InputStream backup, OutputStream copy, Progress progress)
      throws IOException {
    read(
        new FilterInputStream(backup) {
          @Override
          public int read() throws IOException {
            int one = super.read();
            if (one >= 0) {
              copy.write(one);
            }
            return one;
          }

          @Override
          public int read(byte[] target, int from, int bytes) throws IOException {
            int count = super.read(target, from, bytes);
            copy.write(target, from, Math.max(0, count));
            return count;
          }
        },
        (name, content) -> {},
        progress);
  }

  /**
   * Creates a data directory from a backup. On failure, the directory is left empty. If the process
   * is killed, no node can start on the directory, and the restore can be retried.
   *
   * @param directory created if it does not exist
   * @throws IOException with a message for the operator if the directory is not empty, or the
   *     backup is damaged or incomplete
   */
  public static void run(InputStream backup, Path directory, Progress progress) throws IOException {
    checkUnused(directory); // before creating a lock file in it
    try (DataDirectory data = DataDirectory.openToRestore(directory)) {
      checkUnused(directory); // another restore may have completed meanwhile
      Path mark = data.path().resolve(DataDirectory.RESTORING);
      try {
        Files.write(mark, new byte[0]);
        DISK.syncDirectory(data.path());
        deleteData(data);
        data.allowCompressedFiles(DISK);
        new Restore(data.path()).run(backup, progress);
        RestoreMark.write(data.path());
        Files.delete(mark);
        DISK.syncDirectory(data.path());
      } catch (IOException | RuntimeException failure) {
        deleteData(data);
        // Delete these files last and in this order, so that a crash during the cleanup leaves
        // the directory either empty or marked as an incomplete restore.
        for (Path last :
            List.of(mark, data.path().resolve(DataDirectory.LOCK), data.formatFile())) {
          DISK.syncDirectory(data.path());
          Files.deleteIfExists(last);
        }
        throw failure;
      }
    }
  }

  /**
   * Fails unless the directory is empty. Accepts the leftovers of an interrupted restore, because
   * no node has used them; {@link DataDirectory} checks that they are Herald's.
   */
  private static void checkUnused(Path directory) throws IOException {
    List<String> names =
        FileStatus.listIfExists(directory).stream()
            .map(file -> file.getFileName().toString())
            .toList();
    if (!names.contains(DataDirectory.RESTORING)
        && !Set.of(LOST_FOUND, DataDirectory.FORMAT_FILE, DataDirectory.LOCK).containsAll(names)) {
      throw new IOException(
          directory + " is not empty: specify a new directory or move its contents elsewhere");
    }
  }

  /** Deletes only what a restore writes. */
  private static void deleteData(DataDirectory data) throws IOException {
    for (String name :
        List.of("journal", "snapshots", RestoreMark.FILE, RestoreMark.FILE + ".tmp")) {
      PrivateDirectory.delete(data.path().resolve(name));
    }
  }

  private void run(InputStream backup, Progress progress) throws IOException {
    List<Path> roots = List.of(directory.resolve("journal"), directory.resolve("snapshots"));
    for (Path root : roots) {
      PrivateDirectory.create(root);
    }
    read(backup, this::write, progress);
    for (Path root : roots) {
      try (Stream<Path> files = Files.walk(root)) {
        for (Path each : (Iterable<Path>) files::iterator) {
          DISK.syncDirectory(each); // also works for a file
        }
      }
    }
  }

  private void write(String name, byte[] content) throws IOException {
    if (!name.matches("(journal|snapshots)/[^/\\x00]+/[^/\\x00]+") || name.contains("/..")) {
      throw new IOException(DAMAGED);
    }
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    Files.write(file, content, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  private static void read(InputStream backup, Pieces pieces, Progress progress)
      throws IOException {
    var checked = new CheckedInputStream(backup, new CRC32C());
    var in = new DataInputStream(checked);
    try {
      long total = readHeader(in);
      long bytes = 0;
      for (int name = in.readUnsignedShort(); name > 0; name = in.readUnsignedShort()) {
        if (name == (Backup.FAILED & 0xFFFF)) {
          in.skipNBytes(Long.BYTES - Short.BYTES);
          throw failed(in);
        }
        String file = new String(in.readNBytes(name), US_ASCII);
        int size = in.readInt();
        if (size < 0 || size > Checkpoint.PAGE_BYTES) {
          throw new IOException(DAMAGED);
        }
        pieces.take(file, in.readNBytes(size));
        bytes += size;
        progress.read(bytes, total);
      }
      long checksum = checked.getChecksum().getValue();
      if (in.readLong() != checksum || bytes != total) {
        throw new IOException(DAMAGED);
      }
    } catch (EOFException truncated) {
      throw new IOException("the backup is incomplete: it is truncated", truncated);
    }
  }

  /** Checks the start of a backup and returns the total size of its files. */
  private static long readHeader(DataInputStream in) throws IOException {
    if (in.readLong() != Backup.MAGIC) {
      throw new IOException("this is not a Herald backup");
    }
    int format = in.readInt();
    if (format != DataDirectory.FORMAT) {
      throw new IOException(
          "the backup has data format %d, but this release reads %d: use the release that created it"
              .formatted(format, DataDirectory.FORMAT));
    }
    long total = in.readLong();
    if (total == Backup.FAILED) {
      throw failed(in);
    }
    return total;
  }

  private static IOException failed(InputStream reason) throws IOException {
    return new IOException(
        "the node aborted the backup: " + new String(reason.readAllBytes(), UTF_8));
  }
}
