package io.herald.persistence.replicated.raft;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.ByteThrottle;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.util.List;

/**
 * The heap, disk space and catch-up bandwidth that a node's Raft replicas share. Thread-safe.
 *
 * <p>Ratis sizes a log's memory once, when the replica starts, and small segments cost extra
 * fsyncs. A node's first four replicas, which are all that a three-node cluster has, therefore get
 * a full share of the heap each. Every further replica gets a quarter of a share. After a restart,
 * the total is divided evenly.
 */
public final class RaftBudget {
  private static final int FULL_SHARES = 4;
  private static final double SMALL_SHARE = 0.25;

  /** A full share is the heap size divided by this. */
  private static final int SHARES_PER_HEAP = 32;

  /** The heap size divided by this limits the total size of all catch-up responses in progress. */
  private static final int HEAP_PER_PAGES = 16;

  /** Limits a catch-up response to far less than the maximum response size on the Raft port. */
  private static final long PAGE_BYTES_MAX = 16L << 20;

  private final ReplicaSettings settings;
  private final ByteThrottle received;
  private final ByteThrottle served;
  private volatile List<String> listed = List.of();

  public RaftBudget(ReplicaSettings settings) {
    this.settings = settings;
    this.received = new ByteThrottle(settings.catchUpRate(), NodeClock.monotonicNanos());
    this.served = new ByteThrottle(settings.catchUpRate(), NodeClock.monotonicNanos());
  }

  public ByteThrottle received() {
    return received;
  }

  public ByteThrottle served() {
    return served;
  }

  /** The memory share of each replica that starts with the node, from 0.25 to 1 (a full share). */
  public static double shareAtStart(int replicas) {
    return replicas <= FULL_SHARES
        ? 1
        : (FULL_SHARES + SMALL_SHARE * (replicas - FULL_SHARES)) / replicas;
  }

  /** The memory share of a replica that starts while {@code others} replicas are running. */
  public static double shareBeside(int others) {
    return others < FULL_SHARES ? 1 : SMALL_SHARE;
  }

  /** The limits of a log with a share from 0.25 to 1 of a heap. */
  public static LogShare logShare(double share, long heapBytes, long keptLogBytes) {
    return LogShare.of((long) (share * heapBytes / SHARES_PER_HEAP), (long) (share * keptLogBytes));
  }

  /** How many decompressed bytes may wait for the store before a replica stops applying entries. */
  public static long expandedBytesMax(long heapBytes) {
    return (long) (SMALL_SHARE * heapBytes / SHARES_PER_HEAP);
  }

  /** The most bytes that a replica may send or request in one response of a catch-up. */
  public int pageBytesMax() {
    long all = NodeRuntime.current().heapBytes() / HEAP_PER_PAGES;
    long share = all / Math.max(FULL_SHARES, listed.size());
    return (int) Math.max(StoreCopy.PAGE_BYTES, Math.min(PAGE_BYTES_MAX, share));
  }

  /** How much of its Raft log each replica may retain now, in bytes. */
  public long keptLogBytes() {
    return settings.keptLogBytes() / Math.max(FULL_SHARES, replicas().size()) * FULL_SHARES;
  }

  /**
   * The groups that have a Raft log on this node, by UUID. Lists the directory, because Ratis
   * cannot be queried while it is starting.
   */
  public List<String> replicas() {
    try {
      listed =
          FileStatus.listIfExists(settings.directory()).stream()
              .map(entry -> entry.getFileName().toString())
              .filter(name -> name.matches("[-0-9a-f]{36}"))
              .toList();
    } catch (IOException unreadable) {
      // The previous listing is good enough to divide a budget.
    }
    return listed;
  }
}
