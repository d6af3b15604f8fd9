package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.config.ByteSize;
import io.herald.persistence.journal.DiskSpace;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Keeps space on the disk free, so that channels can still store their progress when publishers
 * have filled the rest. Every partition calls {@link #roomFor} before it writes messages. {@link
 * DiskKeeper} deletes finished messages when the disk is filling up.
 *
 * <pre>
 * free:   all ─────────────── reserve ───────────────────────── last ─────────────── 0
 *         messages are stored │ finished ones are deleted early │ only progress is stored
 * </pre>
 *
 * <p>Thread-safe.
 */
public final class DiskReserve {
  private static final long MIB = 1L << 20;
  private static final long RESERVE_MIN = 16 * MIB;
  private static final long RESERVE_MAX = 1024 * MIB;
  private static final int RESERVE_DIVISOR = 20; // 5%
  private static final long LAST_MAX = 64 * MIB;
  private static final int SEGMENTS_MIN = 32;

  /** The answer to a partition that wants to write messages. */
  enum Room {
    ENOUGH,
    /** They fit, but {@link DiskKeeper} should delete finished ones. */
    SHORT,
    /** They do not fit until other messages have been deleted. */
    NONE
  }

  private final DiskSpace disk;
  private final long reserve;
  private final long last;
  private final long segmentBytesMax; // calculated once, because every batch needs it

  /** Bytes that may be written before the free space is measured again. */
  private final AtomicLong allowance = new AtomicLong();

  private volatile ActorRef<DiskKeeper.Command> keeper;
  private volatile String trouble;
  private volatile String refusal;

  /**
   * Creates the reserve of a disk.
   *
   * @param minFreeBytes the setting {@code --min-free-space}; 0 = by the size of the disk
   */
  public DiskReserve(DiskSpace disk, long minFreeBytes) {
    this.disk = disk;
    long bySize = Math.max(RESERVE_MIN, Math.min(RESERVE_MAX, disk.totalBytes() / RESERVE_DIVISOR));
    this.reserve = minFreeBytes == 0 ? Math.min(bySize, disk.totalBytes() / 4) : minFreeBytes;
    this.last = Math.min(reserve / 2, LAST_MAX);
    this.segmentBytesMax = Math.max(MIB, disk.totalBytes() / SEGMENTS_MIN);
  }

  public void keptBy(ActorRef<DiskKeeper.Command> diskKeeper) {
    keeper = diskKeeper;
  }

  /** Why this disk takes no messages now; null if it does. */
  public String trouble() {
    return trouble;
  }

  /** The same, but null as well if other nodes take the messages instead. */
  public String refusal() {
    return refusal;
  }

  Room roomFor(long bytes) {
    if (allowance.addAndGet(-bytes) >= 0) {
      return Room.ENOUGH;
    }
    long left = disk.freeBytes() - bytes;
    if (left >= reserve) {
      // Only a part, because others write too, and recent writes may still be in the page cache.
      allowance.set((left - reserve) / 8);
      return Room.ENOUGH;
    }
    return left >= last ? Room.SHORT : Room.NONE;
  }

  /** Makes {@link DiskKeeper} check the free space now. */
  void free() {
    keeper.tell(DiskKeeper.Check.INSTANCE);
  }

  /** The same for a partition, which gets {@link TopicPartition.DiskChecked} afterwards. */
  void freeFor(ActorRef<TopicPartition.Command> partition) {
    keeper.tell(new DiskKeeper.MakeRoom(partition));
  }

  void endBackups() {
    disk.endBackups();
  }

  /**
   * Bytes to delete; 0 if the reserve is free. Once it is not, twice the reserve is to be free
   * again, so that this is not needed all the time.
   */
  long missingBytes() {
    if (disk.absence().isPresent()) {
      return 0; // deleting would not help
    }
    long free = disk.freeBytes();
    return free >= reserve ? 0 : 2 * reserve - free;
  }

  /** Whether only the space for the progress of channels is left, or the disk is unavailable. */
  boolean isExhausted() {
    return disk.freeBytes() < last + last / 4 || disk.absence().isPresent();
  }

  /** Notes what {@link DiskKeeper} has found and decided. */
  void set(boolean isFull, boolean refuses) {
    trouble = isFull ? explanation() : null;
    refusal = refuses ? trouble : null;
  }

  /** The error for publishers, which also tells operators what they can do. */
  String explanation() {
    return disk.absence().orElseGet(this::fullness);
  }

  private String fullness() {
    return ("the disk is full: %s free, which is kept for the progress of channels, and no finished"
            + " messages are left to delete; let consumers finish messages, delete topics or"
            + " channels, or free space on the disk")
        .formatted(ByteSize.format(disk.freeBytes() / MIB * MIB));
  }

  long freeBytes() {
    return disk.freeBytes();
  }

  long reserveBytes() {
    return reserve;
  }

  /** Maximum size of a segment. It is lower on a small disk, so that there is one to delete. */
  long segmentBytesMax() {
    return segmentBytesMax;
  }
}
