package io.herald.persistence.replicated.replica;

import akka.Done;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.replicated.replica.Proposal.Change;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The changes that this node makes as the leader of a Raft group. While entries are in flight,
 * further changes are batched for the next one. A proposal is submitted once and never resent, so
 * the log has the changes of a term in call order. Thread-safe; futures complete outside the lock.
 */
public final class ProposalQueue {
  private static final Logger LOG = LoggerFactory.getLogger(ProposalQueue.class);
  private static final int IN_FLIGHT_MAX = 4;

  /** Ratis rejects a proposal if 64 MiB more than the largest entry are in flight. */
  private static final int IN_FLIGHT_BYTES_MAX = 32 << 20;

  private final int group;
  private volatile int entryBytesMax;
  private final Queue<Change> waiting = new ArrayDeque<>();
  private final NavigableMap<Long, Proposal> inFlight = new TreeMap<>(); // by number
  private final Queue<Barrier> barriers = new ArrayDeque<>();
  private final BusyTime replicating = new BusyTime();
  private long inFlightBytes;
  private long changes; // the number of the last change
  private long term; // 0 while closed

  /** A pending {@code awaitWrites} call, which waits for the changes up to {@code number}. */
  private record Barrier(long number, CompletableFuture<Done> passed) {}

  public ProposalQueue(int group, int entryBytesMax) {
    this.group = group;
    this.entryBytesMax = entryBytesMax;
  }

  /** Accepts changes for a term. Proposals of earlier terms can no longer take effect. */
  public void open(long opened) {
    synchronized (this) {
      term = opened;
      inFlight.values().removeIf(proposal -> proposal.term() != opened);
      inFlightBytes = inFlight.values().stream().mapToLong(Proposal::bytes).sum();
      updateBusyTime();
    }
    passBarriers();
  }

  /** Fails all changes, although those in flight may still be committed, and rejects new ones. */
  public void close() {
    List<Change> failed;
    synchronized (this) {
      term = 0;
      updateBusyTime();
      failed = takeAll(change -> true);
    }
    fail(failed, "this node lost the leadership of Raft group " + group + " during the write");
  }

  /** Completes when the change is committed and this node has applied it. */
  CompletableFuture<Done> add(ByteBuffer bytes, boolean isCompressible, long nowNanos) {
    Change change;
    synchronized (this) {
      if (term == 0) {
        return CompletableFuture.failedFuture(
            new IOException("this node is not the leader of Raft group " + group));
      }
      change = new Change(++changes, bytes, isCompressible, nowNanos, new CompletableFuture<>());
      if (!isTooLarge(change)) {
        waiting.add(change);
        return change.outcome();
      }
    }
    reject(change);
    return change.outcome();
  }

  synchronized boolean hasWaiting() {
    return !waiting.isEmpty();
  }

  /**
   * Batches queued changes into one Raft entry; null if there are none or too much is in flight.
   * The caller must submit the proposals in order, and report each result with {@link #ended}.
   */
  public synchronized Proposal next() {
    var taken = new ArrayList<Change>();
    long bytes = Proposal.HEADER_BYTES;
    while (inFlight.size() < IN_FLIGHT_MAX && !waiting.isEmpty()) {
      bytes += waiting.peek().size();
      if (bytes > entryBytesMax
          || (inFlightBytes > 0 && inFlightBytes + bytes > IN_FLIGHT_BYTES_MAX)) {
        break;
      }
      taken.add(waiting.remove());
    }
    if (taken.isEmpty()) {
      return null;
    }
    var proposal = new Proposal(term, taken);
    inFlight.put(proposal.number(), proposal);
    inFlightBytes += proposal.bytes();
    updateBusyTime();
    return proposal;
  }

  /** The in-flight proposal that a Raft log entry contains; null if the entry matches none. */
  public synchronized Proposal proposalOf(ByteBuffer entry) {
    Proposal own = inFlight.get(Proposal.number(entry));
    return own != null && own.term() == Proposal.term(entry) ? own : null;
  }

  /** Records that a proposal has been applied to the store, or never will be. */
  public void ended(Proposal proposal) {
    synchronized (this) {
      if (inFlight.remove(proposal.number()) != null) {
        inFlightBytes -= proposal.bytes();
        updateBusyTime();
      }
    }
    passBarriers();
  }

  /** A former leader is idle, although it keeps its unfinished proposals until its next term. */
  private void updateBusyTime() {
    replicating.busy(term != 0 && !inFlight.isEmpty());
  }

  /** The time for which proposals have been in flight. */
  BusyTime replicating() {
    return replicating;
  }

  /** See {@link io.herald.cluster.leadership.LeaderEpoch#awaitWrites}. */
  public CompletableFuture<Done> awaitWrites() {
    var passed = new CompletableFuture<Done>();
    synchronized (this) {
      barriers.add(new Barrier(changes, passed));
    }
    passBarriers();
    return passed;
  }

  private void passBarriers() {
    for (Barrier next = passedBarrier(); next != null; next = passedBarrier()) {
      next.passed().complete(Done.getInstance());
    }
  }

  private synchronized Barrier passedBarrier() {
    long queued = waiting.isEmpty() ? Long.MAX_VALUE : waiting.peek().number();
    long oldest = inFlight.isEmpty() ? queued : inFlight.firstKey();
    return !barriers.isEmpty() && barriers.peek().number() < oldest ? barriers.remove() : null;
  }

  /**
   * Fails changes that have timed out. Ratis would wait forever if the quorum depends on a follower
   * that is reachable but accepts no entries. A timed-out proposal may still be committed, so it
   * continues to count as in flight.
   */
  public void expire(long nowNanos) {
    fail(
        takeAll(change -> nowNanos - change.sinceNanos() > Timeouts.RAFT_COMMIT.toNanos()),
        "a majority of replicas did not acknowledge the write within "
            + Timeouts.RAFT_COMMIT.toSeconds()
            + " s: nodes are unreachable, or a disk is stalled");
  }

  /** Returns the matching changes, whether in flight or queued, and removes the queued ones. */
  private synchronized List<Change> takeAll(Predicate<Change> test) {
    var taken = new ArrayList<Change>();
    inFlight.values().forEach(sent -> sent.changes().stream().filter(test).forEach(taken::add));
    waiting.stream().filter(test).forEach(taken::add);
    waiting.removeIf(test);
    return taken;
  }

  private void fail(List<Change> failed, String reason) {
    failed.forEach(change -> change.outcome().completeExceptionally(new IOException(reason)));
    passBarriers();
  }

  /** Sets the largest entry that all members accept; fails queued changes that are larger. */
  public void limitEntryBytes(int bytesMax) {
    List<Change> tooLarge;
    synchronized (this) {
      entryBytesMax = bytesMax;
      tooLarge = waiting.stream().filter(this::isTooLarge).toList();
      waiting.removeIf(this::isTooLarge);
    }
    tooLarge.forEach(this::reject);
  }

  /** The largest change that currently fits into an entry, in bytes. */
  public int changeBytesMax() {
    return entryBytesMax - Proposal.HEADER_BYTES - Integer.BYTES;
  }

  private boolean isTooLarge(Change change) {
    return Proposal.HEADER_BYTES + change.size() > entryBytesMax;
  }

  private void reject(Change change) {
    String reason =
        "a change of %d bytes is too large for a Raft entry, whose limit is %d"
            .formatted(change.size(), entryBytesMax);
    LOG.warn("Cannot write to Raft group {}: {}", group, reason);
    fail(List.of(change), reason);
  }
}
