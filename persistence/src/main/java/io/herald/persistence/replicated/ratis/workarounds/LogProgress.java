package io.herald.persistence.replicated.ratis.workarounds;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.persistence.journal.DiskTimer;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorageDirectory;

/**
 * Records, outside a Raft log, the last entry that was fsynced and the last one that was applied.
 * The log alone cannot show whether an unreadable entry at its end was ever acknowledged. This is
 * the "persist record" of <i>Protocol-Aware Recovery for Consensus-Based Storage</i> (FAST 2018).
 *
 * <p>The file is not fsynced, so that a write still needs only one fsync. It is therefore exact
 * after a process crash, and may be behind after a power failure. It is never ahead. Thread-safe.
 *
 * <pre>
 *  0  last fsynced entry:  0 (8), index (8), CRC32C of both (4)
 * 20  last applied entry:  term (8), index (8), CRC32C of both (4)
 * 40  last entry to erase: 0 (8), index (8), CRC32C of both (4); this one is fsynced
 * </pre>
 */
public final class LogProgress implements Closeable {
  private static final String FILE = "progress";
  private static final int RECORD_BYTES = 2 * Long.BYTES + Integer.BYTES;
  private static final int SYNCED_AT = 0;
  private static final int APPLIED_AT = RECORD_BYTES;
  private static final int ERASE_AT = 2 * RECORD_BYTES;

  private final Path path;
  private final FileChannel file;
  private final DiskTimer timer;
  private volatile TermIndex applied;
  private volatile long syncedIndex;
  private volatile long eraseIndex;
  private long syncedIndexMax = Long.MAX_VALUE; // lower during a truncation; guarded by this

  /** Opens or creates the file in a group's directory. {@code content} is empty if it is new. */
  LogProgress(Path group, byte[] content, DiskTimer timer) throws IOException {
    this.path = path(group);
    this.timer = timer;
    this.applied = read(content, APPLIED_AT);
    this.syncedIndex = syncedIndex(content);
    this.eraseIndex = read(content, ERASE_AT).getIndex();
    Files.createDirectories(path.getParent());
    this.file = FileChannel.open(path, CREATE, WRITE);
  }

  static Path path(Path group) {
    return group.resolve(RaftStorageDirectory.STATE_MACHINE_DIR_NAME).resolve(FILE);
  }

  static long syncedIndex(byte[] content) {
    return read(content, SYNCED_AT).getIndex();
  }

  /** The index of the last entry that was fsynced, and so may have been acknowledged. */
  public long syncedIndex() {
    return syncedIndex;
  }

  /** The last entry that was applied, even before a restart. Its index is −1 if there is none. */
  public TermIndex applied() {
    return applied;
  }

  /** Call this after the log has been fsynced up to an index, and before that is acknowledged. */
  synchronized void onSynced(long index) throws IOException {
    syncedIndex = Math.min(index, syncedIndexMax);
    write(SYNCED_AT, 0, syncedIndex);
  }

  /** Durably lowers the record before the log loses its entries from {@code index} on. */
  synchronized void beforeTruncation(long index) throws IOException {
    syncedIndexMax = index - 1;
    onSynced(syncedIndex);
    timer.run("fsync of", path, () -> file.force(false));
  }

  synchronized void afterTruncation() {
    syncedIndexMax = Long.MAX_VALUE;
  }

  /** Call this, on one thread, before an entry changes the store. Replayed entries are ignored. */
  public void onApplying(long term, long index) throws IOException {
    if (index > applied.getIndex()) {
      applied = TermIndex.valueOf(term, index);
      write(APPLIED_AT, term, index);
    }
  }

  /** The last entry that must be purged because it has deleted messages; −1 if there is none. */
  public long eraseIndex() {
    return eraseIndex;
  }

  /** Durably raises {@link #eraseIndex}. Calls must not overlap. */
  public void mustErase(long index) throws IOException {
    if (index > eraseIndex) {
      write(ERASE_AT, 0, index);
      timer.run("fsync of", path, () -> file.force(false));
      eraseIndex = index;
    }
  }

  private void write(int position, long term, long index) throws IOException {
    ByteBuffer record = encode(term, index);
    while (record.hasRemaining()) {
      timer.run("writing", path, () -> file.write(record, position + record.position()));
    }
  }

  private static ByteBuffer encode(long term, long index) {
    ByteBuffer record = ByteBuffer.allocate(RECORD_BYTES).putLong(term).putLong(index);
    var checksum = new CRC32C();
    checksum.update(record.array(), 0, record.position());
    return record.putInt((int) checksum.getValue()).flip();
  }

  /** A record that is missing or corrupt reads as index −1, like one that was never written. */
  private static TermIndex read(byte[] content, int position) {
    ByteBuffer record =
        ByteBuffer.wrap(Arrays.copyOf(content, position + RECORD_BYTES))
            .slice(position, RECORD_BYTES);
    long term = record.getLong(0);
    long index = record.getLong(Long.BYTES);
    return record.equals(encode(term, index))
        ? TermIndex.valueOf(term, index)
        : TermIndex.valueOf(0, -1);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
