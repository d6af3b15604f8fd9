package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.config.ByteSize;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.lease.OtherDisks;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Keeps space on the disk free, so that channels can still store their progress when publishers
 * have filled the rest. Every partition calls {@link #roomFor} before it writes messages. {@link
 * DiskKeeper} deletes finished messages when the disk is filling up.
 *
 * <p>With copies, messages are deleted and refused for {@link OtherDisks} as well.
 *
 * <p>Thread-safe.
 */
public final class DiskReserve {
  private static final long MIB = 1L << 20;
  private static final long RESERVE_MIN = 16 * MIB;
  private static final long RESERVE_MAX = 1024 * MIB;
  private static final int RESERVE_DIVISOR = 20; // 5%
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
  private final OtherDisks others;
  private final long reserve;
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
  public DiskReserve(DiskSpace disk, OtherDisks others, long minFreeBytes) {
    this.disk = disk;
    this.others = others;
    long bySize = Math.max(RESERVE_MIN, Math.min(RESERVE_MAX, disk.totalBytes() / RESERVE_DIVISOR));
    this.reserve = minFreeBytes == 0 ? Math.min(bySize, disk.totalBytes() / 4) : minFreeBytes;
    this.segmentBytesMax = Math.max(MIB, disk.totalBytes() / SEGMENTS_MIN);
  }

  public void keptBy(ActorRef<DiskKeeper.Command> diskKeeper) {
    keeper = diskKeeper;
  }

  /** Why this disk takes no messages now; null if it does. */
  public String trouble() {
    return trouble;
  }

  /** Why publishes are refused, for this disk or another; null if other nodes take them. */
  public String refusal() {
    return refusal;
  }

  Room roomFor(long bytes) {
    if (allowance.addAndGet(-bytes) >= 0) {
      return Room.ENOUGH;
    }
    Level own = own();
    long writable = tightest(own).writableBytes() - bytes;
    long spare = Math.min(writable, own.freeBytes() - reserve - bytes);
    if (spare >= 0) {
      // Only a part, because others write too, and recent writes may still be in the page cache.
      allowance.set(spare / 8);
      return Room.ENOUGH;
    }
    return writable >= 0 ? Room.SHORT : Room.NONE;
  }

  Level own() {
    return new Level("", disk.freeBytes(), reserve);
  }

  /** Of the disks without which nothing is stored, the one that takes the least. */
  private Level tightest(Level own) {
    return least(own, others.needed(), Comparator.comparingLong(Level::writableBytes));
  }

  /** The disk for which the most is to be deleted. */
  Level fullest() {
    return least(own(), others.all(), Comparator.comparingLong(Level::missingBytes).reversed());
  }

  private static Level least(Level own, List<Level> others, Comparator<Level> order) {
    return Stream.concat(Stream.of(own), others.stream()).min(order).orElseThrow();
  }

  /** Has the next write measure the free space, which others may have taken. */
  void endAllowance() {
    allowance.set(0);
  }

  /** Makes {@link DiskKeeper} check the free space now. */
  void free() {
    keeper.tell(DiskKeeper.Check.INSTANCE);
  }

  /** The same for a partition, which gets {@link TopicPartition.DiskChecked} afterwards. */
  void freeFor(ActorRef<TopicPartition.Command> partition) {
    keeper.tell(new DiskKeeper.MakeRoom(partition));
  }

  /** Unless they are ended, what is deleted frees nothing on this disk. */
  void endBackupsIfShort() {
    if (isShort()) {
      disk.endBackups();
    }
  }

  OtherDisks others() {
    return others;
  }

  /** Whether this node's own disk lacks some of the reserve. */
  boolean isShort() {
    return disk.freeBytes() < reserve && disk.absence().isEmpty();
  }

  /** Bytes to delete; 0 if every reserve is free, or deleting would not help. */
  long missingBytes() {
    return disk.absence().isPresent() ? 0 : fullest().missingBytes();
  }

  /** Whether only the space for the progress of channels is left, or the disk is unavailable. */
  boolean isExhausted() {
    return own().isExhausted() || disk.absence().isPresent();
  }

  /** The same for a disk of another node, without which nothing can be stored. */
  boolean isExhaustedElsewhere() {
    return others.needed().stream().anyMatch(Level::isExhausted);
  }

  /** Whether every disk for which publishes can be refused has its reserve. */
  boolean isAmple() {
    return !isShort() && others.needed().stream().allMatch(other -> other.missingBytes() == 0);
  }

  /** Notes what {@link DiskKeeper} has found and decided. */
  void set(boolean isFull, boolean refuses) {
    trouble = isFull ? explanation(own()) : null;
    refusal = refuses ? explanation() : null;
  }

  /** The error for publishers, which also tells operators what they can do. */
  String explanation() {
    return explanation(tightest(own()));
  }

  private String explanation(Level full) {
    return disk.absence().orElseGet(() -> fullness(full));
  }

  private static String fullness(Level full) {
    return ("%s is full: %s free, which is kept for the progress of channels, and no finished"
            + " messages are left to delete; let consumers finish messages, delete topics or"
            + " channels, or free space on the disk")
        .formatted(name(full), free(full));
  }

  static String name(Level disk) {
    return disk.node().isEmpty() ? "the disk" : "the disk of " + disk.node();
  }

  static String free(Level disk) {
    return ByteSize.format(Math.max(0, disk.freeBytes()) / MIB * MIB);
  }

  /** Maximum size of a segment. It is lower on a small disk, so that there is one to delete. */
  long segmentBytesMax() {
    return segmentBytesMax;
  }
}
