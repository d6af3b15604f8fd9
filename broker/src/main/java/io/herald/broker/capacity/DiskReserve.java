package io.herald.broker.capacity;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.PartitionProtocol;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.ByteSize;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.status.PeerDisks;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * Reserves disk space, so that channels can still store their progress and dead letters when
 * publishers have filled the rest. Every partition calls {@link #roomFor} before it writes
 * messages, and {@link DiskKeeper} frees space. Thread-safe.
 *
 * <p>With replication, low space on {@link PeerDisks} also causes deletions and rejections, but
 * only in the partitions with a replica on that disk. Every {@code key} parameter identifies a
 * topic or partition that runs on this node, and is therefore stored on the local disk.
 */
public final class DiskReserve {
  private static final long MIB = 1L << 20;
  private static final long RESERVE_MIN = 16 * MIB;
  private static final long RESERVE_MAX = 1024 * MIB;
  private static final int RESERVE_DIVISOR = 20; // 5%
  private static final int SEGMENTS_MIN = 32;
  private static final int MANY_PARTITIONS = 1_000;

  /** How long a disk counts as recently low on space, and so as likely to run low again. */
  private static final long RECENT_NANOS = Duration.ofHours(1).toNanos();

  /** Whether a partition's messages fit on the disk. */
  public enum Room {
    ENOUGH,
    /** The messages fit, but {@link DiskKeeper} should delete finished ones. */
    SHORT,
    /** The messages must wait, because compression or an upload is about to free space. */
    SOON,
    /** The messages do not fit until others have been deleted. */
    NONE
  }

  private final DiskSpace disk;
  private final PeerDisks others;
  private final long reserve;
  private final long segmentBytesMax; // calculated once, because every batch needs it

  /** Bytes that may be written before the free space is measured again. */
  private final AtomicLong allowance = new AtomicLong();

  private volatile ActorRef<DiskKeeper.Command> keeper;
  private volatile BooleanSupplier idleSpace = () -> false;
  private final Map<String, Long> lowNanos = new ConcurrentHashMap<>(); // last low space, by node
  private volatile boolean delaysWrites;
  private volatile String trouble;
  private volatile Map<String, String> rejections = Map.of(); // errors by node, local node first

  /** {@code minFreeBytes} is {@code --min-free-space}; 0 derives the reserve from the disk size. */
  public DiskReserve(DiskSpace disk, PeerDisks others, long minFreeBytes) {
    this.disk = disk;
    this.others = others;
    this.reserve = bytesOn(disk.totalBytes(), minFreeBytes);
    this.segmentBytesMax = Math.max(MIB, disk.totalBytes() / SEGMENTS_MIN);
  }

  /** The reserve on a disk of this size, for a value of {@code --min-free-space}. */
  public static long bytesOn(long totalBytes, long minFreeBytes) {
    long bySize = Math.max(RESERVE_MIN, Math.min(RESERVE_MAX, totalBytes / RESERVE_DIVISOR));
    return minFreeBytes == 0 ? Math.min(bySize, totalBytes / 4) : minFreeBytes;
  }

  public void keptBy(ActorRef<DiskKeeper.Command> diskKeeper) {
    keeper = diskKeeper;
  }

  /** Sets the callback that tells whether a passivated partition will soon start and free space. */
  public void idleSpace(BooleanSupplier isAvailable) {
    idleSpace = isAvailable;
  }

  /**
   * The size below which a passivated partition is not worth starting to free disk space. Thousands
   * of such partitions would fill the heap, but together free less than a quarter of the reserve.
   */
  public long negligibleBytes(int partitions) {
    return partitions < MANY_PARTITIONS ? 0 : reserve / 4 / partitions;
  }

  boolean hasIdleSpace() {
    return idleSpace.getAsBoolean();
  }

  void markLow() {
    long now = NodeClock.monotonicNanos();
    lowNanos.values().removeIf(nanos -> now - nanos >= RECENT_NANOS);
    low().forEach(each -> lowNanos.put(each.node(), now));
  }

  /** Whether any disk has been low on space within the last hour. */
  public boolean wasLowRecently() {
    return recentlyLow().findAny().isPresent();
  }

  /** Whether a disk with a replica of this partition has been low on space within the last hour. */
  public boolean wasLowRecently(TopicOrPartition key) {
    return recentlyLow().anyMatch(node -> stores(node, key));
  }

  private Stream<String> recentlyLow() {
    return lowNanos.entrySet().stream()
        .filter(each -> NodeClock.monotonicNanos() - each.getValue() < RECENT_NANOS)
        .map(Map.Entry::getKey);
  }

  /** Whether the given node has a replica of a partition. An empty name means the local node. */
  boolean stores(String node, TopicOrPartition key) {
    return node.isEmpty() || others.stores(node, key);
  }

  private boolean needs(String node, TopicOrPartition key) {
    return node.isEmpty() || others.needs(node, key);
  }

  /** The disks that some partition's writes must reach to be committed; the local disk is first. */
  private List<Level> needed() {
    return Stream.concat(Stream.of(own()), others.needed().stream()).toList();
  }

  private Stream<Level> neededBy(TopicOrPartition key, List<Level> disks) {
    return disks.stream().filter(each -> needs(each.node(), key));
  }

  /** Why this disk currently cannot accept messages; null if it can. */
  public String trouble() {
    return trouble;
  }

  /** Why a topic or partition rejects publishes because of a full disk; null if it accepts them. */
  public String rejection(TopicOrPartition key) {
    Map<String, String> all = rejections;
    return all.isEmpty()
        ? null
        : all.keySet().stream()
            .filter(node -> needs(node, key))
            .findFirst()
            .map(all::get)
            .orElse(null);
  }

  /** The errors for publishers, by the {@link Level#node} of each full disk. */
  public Map<String, String> rejections() {
    return rejections;
  }

  public Room roomFor(TopicOrPartition key, long bytes) {
    if (delaysWrites && neededBy(key, needed()).anyMatch(each -> each.missingBytes() > 0)) {
      return Room.SOON;
    }
    if (allowance.addAndGet(-bytes) >= 0) {
      return Room.ENOUGH;
    }
    List<Level> disks = needed();
    long aboveReserve = disks.get(0).freeBytes() - reserve - bytes;
    long spare = Math.min(aboveReserve, tightest(disks.stream()).writableBytes() - bytes);
    // Measure the free space again after an eighth of the spare space has been written,
    // because other writers share the disk and recent writes may still be in the page cache.
    // All partitions share this allowance, so it is based on the fullest disk.
    allowance.set(Math.max(0, spare / 8));
    if (tightest(neededBy(key, disks)).writableBytes() < bytes) {
      return Room.NONE;
    }
    return aboveReserve >= 0 ? Room.ENOUGH : Room.SHORT;
  }

  /**
   * Whether an append may be written into the disk reserve. It must be an internal append, such as
   * a dead letter, and its batch of {@code bytes} must fit.
   */
  public boolean hasRoomForProgress(
      TopicOrPartition key, PartitionProtocol.Append append, long bytes) {
    return append.isInternal()
        && disk.absence().isEmpty()
        && lowest(key, append.isRedriven() ? Level::redriveBytes : Level::deadLetterBytes) >= bytes;
  }

  private long lowest(TopicOrPartition key, ToLongFunction<Level> bytes) {
    return neededBy(key, needed()).mapToLong(bytes).min().orElseThrow();
  }

  /**
   * How many bytes a compaction may write: a quarter of the free space. With replication, its
   * output is briefly stored twice, and the other half of the free space must remain for the
   * channels.
   */
  public long copyBytesMax(TopicOrPartition key) {
    return lowest(key, Level::freeBytes) / 4;
  }

  /** Sets whether {@link #roomFor} returns {@link Room#SOON} for partitions on a low disk. */
  void delayWrites(boolean delays) {
    delaysWrites = delays;
  }

  /** Whether compression may soon free space on a disk that is low. */
  boolean isCompressing() {
    // Ignore compression on a full replica if publishes can be committed without that replica.
    Stream<Level> withRoom = others.all().stream().filter(other -> !other.isExhausted());
    return (isLow() && disk.compression().isPending())
        || Stream.concat(others.needed().stream(), withRoom)
            .anyMatch(other -> other.isCompressing() && other.missingBytes() > 0);
  }

  public DiskSpace disk() {
    return disk;
  }

  Level own() {
    return new Level("", disk.freeBytes(), reserve);
  }

  /** Of the disks that a partition's writes must reach, the one with the least available space. */
  Level tightest(TopicOrPartition key) {
    return tightest(neededBy(key, needed()));
  }

  private static Level tightest(Stream<Level> disks) {
    return disks.min(Comparator.comparingLong(Level::writableBytes)).orElseThrow();
  }

  /** The disks on which space must be freed, the fullest first; none if deleting would not help. */
  List<Level> low() {
    return disk.absence().isPresent()
        ? List.of()
        : Stream.concat(Stream.of(own()), others.all().stream())
            .filter(each -> each.missingBytes() > 0)
            .sorted(Comparator.comparingLong(Level::missingBytes).reversed())
            .toList();
  }

  /** Forces the next write to measure the free space, which other writers may have used. */
  void endAllowance() {
    allowance.set(0);
  }

  /** Makes {@link DiskKeeper} check the free space now. */
  public void free() {
    keeper.tell(DiskKeeper.Check.INSTANCE);
  }

  /** Like {@link #free}, and then sends {@link DiskKeeper.DiskChecked} to the partition. */
  public void freeFor(ActorRef<PartitionProtocol.Command> partition, TopicOrPartition key) {
    keeper.tell(new DiskKeeper.FreeSpace(partition, key));
  }

  /**
   * If space is low, starts compression without its usual delay. Also aborts running backups,
   * because neither compression nor deletion frees any space on this disk during a backup.
   */
  void prepareIfLow() {
    if (isLow()) {
      disk.abortBackups();
      disk.compression().hurry();
    }
  }

  PeerDisks others() {
    return others;
  }

  /** Whether this node's own disk has less free space than the reserve. */
  boolean isLow() {
    return disk.freeBytes() < reserve && disk.absence().isEmpty();
  }

  /** Whether the local disk has almost no room left for new messages, or is unavailable. */
  boolean isExhausted() {
    return own().isExhausted() || disk.absence().isPresent();
  }

  /** The disks that writes must reach to be committed, and that have no room for new messages. */
  Stream<Level> exhausted() {
    return Stream.concat(
        isExhausted() ? Stream.of(own()) : Stream.empty(),
        others.needed().stream().filter(Level::isExhausted));
  }

  /** Whether the full reserve is free on every disk that can cause publishes to be rejected. */
  boolean isAmple() {
    return !isLow() && others.needed().stream().allMatch(other -> other.missingBytes() == 0);
  }

  /** Records whether the local disk is full, and whether publishes are rejected because of it. */
  void set(boolean isFull, boolean rejects) {
    trouble = isFull ? explanation(own()) : null;
    Map<String, String> reasons = new TreeMap<>();
    exhausted()
        .filter(each -> rejects || !each.node().isEmpty())
        .forEach(each -> reasons.put(each.node(), explanation(each)));
    rejections = reasons;
  }

  /** The error for publishers, which also tells operators what they can do. */
  public String explanation(TopicOrPartition key) {
    return explanation(tightest(key));
  }

  private String explanation(Level full) {
    return disk.absence().orElseGet(() -> fullness(full));
  }

  private static String fullness(Level full) {
    return ("%s is full: %s free, which is reserved for channel progress,"
            + " and no finished messages are left to delete;"
            + " let consumers finish messages, delete topics or channels, or free space on the disk")
        .formatted(name(full), free(full));
  }

  static String name(Level disk) {
    return disk.node().isEmpty() ? "the disk" : "the disk of " + disk.node();
  }

  static String free(Level disk) {
    return ByteSize.format(Math.max(0, disk.freeBytes()) / MIB * MIB);
  }

  /**
   * The maximum segment size. It is lower on a small disk, so that a segment can always be deleted.
   */
  public long segmentBytesMax() {
    return segmentBytesMax;
  }
}
