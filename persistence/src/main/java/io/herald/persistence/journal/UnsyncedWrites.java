package io.herald.persistence.journal;

import java.io.IOException;
import java.util.OptionalInt;

/**
 * The writes to a log file since its last fsync.
 *
 * <p>Linux records a failed background write in the file's inode, which it may evict once the file
 * is closed. The next fsync then succeeds. The cached pages go with the inode, however, so reading
 * the writes back reveals the loss. That is far cheaper than an fsync before each close.
 *
 * @param opening the {@link FileHandles.Lease#opening} of the first write
 * @param from the position of the first write; 0 if it includes the file's header
 */
record UnsyncedWrites(long opening, long from) {

  /** Whether the writes are known to be lost. Call this after a successful fsync of the lease. */
  boolean areLost(LogFile file, FileHandles.Lease lease, long end, int chunkBytes)
      throws IOException {
    Storage.File target = lease.file();
    if (lease.opening() == opening || target instanceof CompressedFile) {
      return false;
    } else if (from == 0
        && !LogFile.incarnationOf(target).equals(OptionalInt.of(file.incarnation()))) {
      return true;
    }
    long start = Math.max(from, LogFile.HEADER_BYTES);
    var scanner = new RecordScanner(target, file.salt(), start, end, 0, chunkBytes);
    RecordScanner.Found found = scanner.next();
    while (found == RecordScanner.Found.RECORD && scanner.isBodyIntact()) {
      found = scanner.next();
    }
    return found != RecordScanner.Found.END;
  }
}
