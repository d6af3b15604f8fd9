package io.herald.persistence.journal;

import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * The sidecar file that stores the highest deleted sequence number of a persistence ID. It ensures
 * that deleted events stay deleted and their numbers are not reused, even if no events remain.
 *
 * <pre>
 *  0 magic 8 "HERALDDL" | 8 highest deleted sequence number 8 | 16 CRC32C of both 4
 * </pre>
 */
final class DeletionMark {
  static final String FILE = "deleted";

  private static final long MAGIC = 0x48455241_4C44444CL;
  private static final int BYTES = 20;

  private DeletionMark() {}

  /** Returned by {@link #read} for a mark that cannot be used. */
  static final long DAMAGED = -1;

  /** The highest deleted sequence number of a directory, 0 if nothing has been deleted. */
  static long read(Storage storage, Path directory) throws IOException {
    try (Storage.File file = storage.open(directory.resolve(FILE))) {
      return read(file);
    } catch (NoSuchFileException e) {
      return 0;
    }
  }

  static long read(Storage.File file) throws IOException {
    var bytes = ByteBuffer.allocate(BYTES);
    file.readFully(bytes, 0);
    var unused = FileFormat.content(file, bytes.array());
    if (bytes.getLong(0) != MAGIC || bytes.getInt(16) != checksum(bytes)) {
      return DAMAGED;
    }
    return bytes.getLong(8);
  }

  static void write(Storage storage, Path directory, long deletedTo) throws IOException {
    var bytes = ByteBuffer.allocate(BYTES).putLong(MAGIC).putLong(deletedTo);
    bytes.putInt(checksum(bytes)).flip();
    storage.replace(directory.resolve(FILE), bytes);
    storage.syncDirectory(directory);
  }

  private static int checksum(ByteBuffer bytes) {
    return LogRecord.crc32c(bytes.duplicate().position(0).limit(16));
  }
}
