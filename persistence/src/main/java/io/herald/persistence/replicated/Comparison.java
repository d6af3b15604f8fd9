package io.herald.persistence.replicated;

import io.herald.persistence.journal.LogSum;
import io.herald.persistence.lease.StoreParts.CopyComparison;
import io.herald.persistence.lease.StoreParts.CopyDifference;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.apache.ratis.protocol.exceptions.StateMachineException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the groups that this node leads with their replicas on other nodes, a few megabytes at a
 * time, and keeps the latest result. All nodes continue to write meanwhile. So the node that is
 * asked second answers once it has applied at least as much as the first, and must have every event
 * that the first one has. Events that it lacks may have been deleted in between, so they are
 * compared again.
 */
final class Comparison {
  private static final Logger LOG = LoggerFactory.getLogger(Comparison.class);
  private static final int DIFFERENCES_MAX = 1000;
  private static final int ATTEMPTS_MAX = 3;
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Members members;
  private final Executor thread; // may be busy for hours
  private CopyComparison last = new CopyComparison(true, List.of(), List.of());

  /** The node has not applied an entry of Raft's log yet. */
  static final class BehindException extends IOException {
    private static final long serialVersionUID = 1L;

    BehindException() {
      super("this node is behind the one that asks");
    }
  }

  /**
   * A piece of a log as one node has stored it.
   *
   * @param index the last entry of Raft's log that it had applied before it read that
   */
  record Piece(long index, LogSum sum) {
    /** Whether this piece contains exactly the events of one that another node has read earlier. */
    boolean hasAllOf(Piece earlier, long from) {
      return sum.checksum() == earlier.sum.checksum()
          && sum.highest() >= earlier.sum.to()
          && Math.max(from, sum.deletedTo() + 1) == Math.max(from, earlier.sum.deletedTo() + 1);
    }
  }

  /**
   * The highest sequence number of each log on a node.
   *
   * @param index the last entry of Raft's log that it had applied before
   */
  record Lengths(long index, Map<String, Long> byId) {
    byte[] toBytes() throws IOException {
      var bytes = new ByteArrayOutputStream();
      try (var out = new DataOutputStream(bytes)) {
        out.writeLong(index);
        out.writeInt(byId.size());
        for (Map.Entry<String, Long> log : byId.entrySet()) {
          out.writeUTF(log.getKey());
          out.writeLong(log.getValue());
        }
      }
      return bytes.toByteArray();
    }

    static Lengths from(DataInputStream in) throws IOException {
      long index = in.readLong();
      Map<String, Long> byId = new HashMap<>();
      for (int left = in.readInt(); left > 0; left--) {
        byId.put(in.readUTF(), in.readLong());
      }
      return new Lengths(index, byId);
    }
  }

  Comparison(Members members, Executor thread) {
    this.members = members;
    this.thread = thread;
  }

  /** See {@link io.herald.persistence.lease.StoreParts#compareCopies}. */
  synchronized CopyComparison run(boolean isNew) {
    if (isNew && last.isComplete()) {
      last = new CopyComparison(false, List.of(), List.of());
      thread.execute(this::compareAll);
    }
    return last;
  }

  private void compareAll() {
    try {
      for (Membership group : members.groups()) {
        for (Member other : group.leads() ? group.others() : List.<Member>of()) {
          var remote = new RemoteReplica(group.group(), other);
          try {
            compare(group.machine().orElseThrow(), remote);
          } catch (IOException | RuntimeException e) {
            LOG.warn(
                "Cannot compare this node's copies with those on {}: {}",
                name(remote),
                e.toString());
            addResult(false, Optional.of(name(remote)), Optional.empty());
          }
        }
      }
    } finally { // or there would never be another comparison
      addResult(true, Optional.empty(), Optional.empty());
    }
  }

  private static String name(RemoteReplica remote) {
    return remote.member().node().toString();
  }

  private String self() {
    return members.self().node().toString();
  }

  /** Compares all logs, pausing for half of the time. */
  private void compare(ReplicaMachine local, RemoteReplica remote) throws IOException {
    Map<String, Long> missing = missing(local, remote);
    if (!missing.isEmpty()) { // or deleted meanwhile
      missing.keySet().retainAll(missing(local, remote).keySet());
    }
    for (Map.Entry<String, Long> log : missing.entrySet()) {
      long from = local.highest(log.getKey()) + 1;
      LogSum theirs = remote.piece(log.getKey(), from, Long.MAX_VALUE, 0).sum();
      report(difference(self(), log.getKey(), from, theirs, "missing"));
      local.lacks(log.getKey(), log.getValue());
    }
    for (String id : local.lengths().byId().keySet()) {
      for (long from = 1; from > 0; ) {
        long begun = System.nanoTime();
        from = compare(local, remote, id, from);
        LockSupport.parkNanos(System.nanoTime() - begun);
      }
    }
  }

  /** The logs that are longer on the other node, with their highest sequence numbers. */
  private static Map<String, Long> missing(ReplicaMachine local, RemoteReplica remote)
      throws IOException {
    Lengths theirs = remote.lengths();
    awaitApplied(local, theirs.index());
    Map<String, Long> missing = new TreeMap<>(theirs.byId());
    missing
        .entrySet()
        .removeIf(
            log -> {
              long own = local.highest(log.getKey());
              return own < 0 || own >= log.getValue(); // damaged ones are being copied already
            });
    return missing;
  }

  private static void awaitApplied(ReplicaMachine local, long index) throws IOException {
    var unused =
        RemoteReplica.withRetries(
            () -> local.appliedTo(index), PATIENCE_NANOS, BehindException.class::isInstance);
  }

  /** Compares a piece, and returns where the next one begins; 0 at the end. */
  private long compare(ReplicaMachine local, RemoteReplica remote, String id, long from)
      throws IOException {
    Piece mine = null;
    Piece theirs = null;
    for (int attempt = 0;
        attempt < ATTEMPTS_MAX && (attempt == 0 || !theirs.hasAllOf(mine, from));
        attempt++) {
      long index = attempt == 0 ? 0 : theirs.index();
      awaitApplied(local, index);
      Piece first;
      try {
        first = local.piece(id, from, Long.MAX_VALUE, index);
      } catch (IOException damaged) {
        report(new CopyDifference(self(), id, from, 0, -1, -1, damaged.getMessage()));
        return 0;
      }
      mine = first;
      try {
        theirs =
            RemoteReplica.withRetries(
                () -> remote.piece(id, from, first.sum().to(), first.index()),
                PATIENCE_NANOS,
                BehindException.class::isInstance);
      } catch (StateMachineException damaged) {
        report(new CopyDifference(name(remote), id, from, 0, -1, -1, damaged.getMessage()));
        return 0;
      }
    }
    LogSum sum = mine.sum();
    if (theirs.sum().highest() < sum.to()) {
      report(difference(name(remote), id, theirs.sum().highest() + 1, sum, "missing"));
      remote.lacks(id, sum.highest());
      return 0;
    } else if (!theirs.hasAllOf(mine, from)) {
      report(difference(name(remote), id, from, sum, "not the same as on " + self()));
    }
    return sum.to() < sum.highest() ? sum.to() + 1 : 0;
  }

  /** A segment's events begin with the offset of their first message and the number of messages. */
  private static CopyDifference difference(
      String node, String id, long from, LogSum events, String what) {
    boolean hasOffsets = id.startsWith("segment|");
    long first = hasOffsets ? events.begin().getLong(0) : -1;
    long last = hasOffsets ? events.end().getLong(0) + events.end().getInt(Long.BYTES) - 1 : -1;
    return new CopyDifference(node, id, from, events.to(), first, last, what);
  }

  private void report(CopyDifference difference) {
    LOG.error(
        "Copies differ: {} on {}, from event {}: {}. herald verify --copies lists all differences",
        difference.persistenceId(),
        difference.node(),
        difference.fromEvent(),
        difference.what());
    addResult(false, Optional.empty(), Optional.of(difference));
  }

  private synchronized void addResult(
      boolean isComplete, Optional<String> silent, Optional<CopyDifference> difference) {
    last =
        new CopyComparison(
            isComplete,
            Stream.concat(last.silent().stream(), silent.stream()).distinct().toList(),
            Stream.concat(last.differences().stream(), difference.stream())
                .distinct() // this node is compared with each of the others
                .limit(DIFFERENCES_MAX)
                .toList());
  }
}
