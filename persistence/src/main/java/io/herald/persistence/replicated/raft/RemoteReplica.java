package io.herald.persistence.replicated.raft;

import io.herald.common.retry.Backoff;
import io.herald.persistence.journal.EmbeddedStore.Blocking;
import io.herald.persistence.journal.LogChecksum;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.persistence.journal.StoreCopy.Progress;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.ReplicaComparison.BehindException;
import io.herald.persistence.replicated.raft.ReplicaComparison.Lengths;
import io.herald.persistence.replicated.raft.ReplicaComparison.Piece;
import io.herald.persistence.replicated.raft.ReplicaStateMachine.Snapshot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * A client for the replica of a group on another node.
 *
 * @param isWorthWaiting polled while waiting for a response; if false, the request fails
 */
public record RemoteReplica(ReplicaGroup group, RaftMember member, BooleanSupplier isWorthWaiting) {
  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(1));

  public RemoteReplica(ReplicaGroup group, RaftMember member) {
    this(group, member, () -> true);
  }

  /** The health of a replica. */
  public enum Fitness {
    FIT,
    /** The replica's disk is full, or its node is starting or cannot read the archive. */
    SLOW,
    /**
     * The replica is damaged or incomplete, its disk is failing or stalled, or its node is shutting
     * down.
     */
    UNFIT;

    public boolean countsAsReplica() {
      return this != UNFIT;
    }
  }

  private enum Kind {
    FITNESS,
    SNAPSHOT,
    HAS_LOG,
    PAGE,
    FILE,
    CHARGE,
    PIECE,
    LENGTHS,
    LACKS,
    IDS
  }

  /**
   * A query to another node's replica. {@code numbers} contains the numeric arguments of the state
   * machine method that {@code kind} selects.
   *
   * @param groups the sender's {@link GroupKeys#groups}
   */
  private record Query(
      Kind kind, String id, List<Long> numbers, List<Position> positions, int groups) {
    /**
     * The response size that a page or file query requests, or the default if it specifies none.
     */
    long pageBytes() {
      return numbers.size() > 2 ? numbers.get(2) : StoreCopy.PAGE_BYTES;
    }

    /**
     * Fails if this replica has applied a split that the sender has not. The logs that moved to the
     * new group would otherwise look missing to the sender.
     */
    void check(GroupKeys keys) throws IOException {
      if (kind != Kind.FITNESS && kind != Kind.SNAPSHOT) {
        keys.checkHasKeysOf(groups);
      }
    }
  }

  /**
   * The response to {@link RemoteReplica#charge}.
   *
   * @param pauseNanos how long the receiver must pause to keep the source within its rate
   * @param appliedBytes see {@link ReplicaStateMachine#appliedBytes}
   */
  record Charged(long pauseNanos, long appliedBytes) {}

  /** Serves a query from another node. An empty response tells that node to retry later. */
  static ByteBuffer answer(ByteBuffer query, ReplicaStateMachine machine) throws IOException {
    Query asked = Json.read(query, Query.class);
    String id = asked.id();
    List<Long> numbers = asked.numbers();
    asked.check(machine.keys());
    try {
      Object answer =
          switch (asked.kind()) {
            case FITNESS -> machine.fitness();
            case SNAPSHOT -> machine.snapshot();
            case HAS_LOG -> machine.hasLog(id, numbers.get(0), numbers.get(1));
            case PAGE ->
                encode(
                    machine.page(
                        asked.positions(), numbers.get(0), numbers.get(1) == 1, asked.pageBytes()));
            case FILE ->
                machine.file(
                    numbers.get(0), asked.positions().get(0), numbers.get(1), asked.pageBytes());
            case CHARGE -> machine.charge(numbers.get(0));
            case PIECE -> machine.piece(id, numbers.get(0), numbers.get(1), numbers.get(2));
            case LENGTHS -> machine.lengths();
            case LACKS -> machine.lacks(id, numbers.get(0));
            case IDS -> {
              List<String> ids = machine.ids();
              machine.checkHasAll(asked.groups());
              yield ids;
            }
          };
      asked.check(machine.keys());
      return answer instanceof ByteBuffer page ? page : ByteBuffer.wrap(Json.write(answer));
    } catch (BehindException behind) {
      return ByteBuffer.allocate(0);
    }
  }

  /**
   * Retries a query until it succeeds.
   *
   * @param isRetryable selects the failures to retry
   */
  public static <T> T withRetries(
      Blocking<T> attempt, long timeoutNanos, Predicate<Exception> isRetryable) throws IOException {
    long begun = System.nanoTime();
    for (int retries = 0; ; retries++) {
      try {
        return attempt.run();
      } catch (IOException | RuntimeException failure) {
        boolean isLate = System.nanoTime() - begun > timeoutNanos;
        if (!isRetryable.test(failure)
            || Thread.currentThread().isInterrupted()
            || (isLate && failure instanceof BehindException)) {
          throw failure;
        } else if (isLate) {
          throw new IOException(
              "cannot use another node's replica: " + failure.getMessage(), failure);
        }
        LockSupport.parkNanos(BACKOFF.delay(retries).toNanos());
      }
    }
  }

  private ByteBuffer ask(Kind kind, String id, long... numbers) throws IOException {
    return ask(
        new Query(
            kind, id, LongStream.of(numbers).boxed().toList(), List.of(), group.keys().groups()));
  }

  private ByteBuffer ask(Query query) throws IOException {
    return group.queryStateMachine(member, ByteBuffer.wrap(Json.write(query)), isWorthWaiting);
  }

  private <T> T ask(Class<T> type, Kind kind, String id, long... numbers) throws IOException {
    ByteBuffer answer = ask(kind, id, numbers);
    if (!answer.hasRemaining()) {
      throw new BehindException();
    }
    return Json.read(answer, type);
  }

  public Fitness fitness() throws IOException {
    return ask(Fitness.class, Kind.FITNESS, "");
  }

  /** Calls {@link ReplicaStateMachine#snapshot} remotely. */
  Snapshot snapshot() throws IOException {
    return ask(Snapshot.class, Kind.SNAPSHOT, "");
  }

  /** Calls {@link ReplicaStateMachine#hasLog} remotely. */
  boolean hasLog(String id, long highest, long index) throws IOException {
    return ask(Boolean.class, Kind.HAS_LOG, id, highest, index);
  }

  /** Calls {@link ReplicaStateMachine#page} remotely. */
  Page page(List<Position> positions, long index, boolean takesFiles, long bytes)
      throws IOException {
    List<ByteBuffer> parts =
        Proposal.split(
            ask(
                new Query(
                    Kind.PAGE,
                    "",
                    List.of(index, takesFiles ? 1L : 0L, bytes),
                    positions,
                    group.keys().groups())));
    if (parts.isEmpty()) {
      throw new BehindException();
    }
    return new Page(parts.subList(1, parts.size()), Json.read(parts.get(0), Progress.class));
  }

  /** Calls {@link ReplicaStateMachine#file} remotely. */
  ByteBuffer file(StoreCopy.FileOffer file, long offset, long bytes) throws IOException {
    return ask(
        new Query(
            Kind.FILE,
            "",
            List.of(file.first(), offset, bytes),
            List.of(file.end()),
            group.keys().groups()));
  }

  /** Calls {@link ReplicaStateMachine#charge} remotely. */
  Charged charge(long bytes) throws IOException {
    return ask(Charged.class, Kind.CHARGE, "", bytes);
  }

  /** Encodes the progress as JSON, followed by the changes, each prefixed with a 4-byte length. */
  private static ByteBuffer encode(Page page) {
    List<ByteBuffer> parts = new ArrayList<>(page.changes());
    parts.add(0, ByteBuffer.wrap(Json.write(page.progress())));
    var all =
        ByteBuffer.allocate(
            parts.stream().mapToInt(part -> Integer.BYTES + part.remaining()).sum());
    parts.forEach(part -> all.putInt(part.remaining()).put(part));
    return all.flip();
  }

  /** Fails unless the other replica can read the entire log. */
  void verify(String id) throws IOException {
    LogChecksum read = piece(id, 1, Long.MAX_VALUE, 0).sum();
    while (read.to() < read.highest()) {
      read = piece(id, read.to() + 1, Long.MAX_VALUE, 0).sum();
    }
  }

  /** Calls {@link ReplicaStateMachine#piece} remotely. */
  Piece piece(String id, long from, long to, long index) throws IOException {
    return ask(Piece.class, Kind.PIECE, id, from, to, index);
  }

  /** Calls {@link ReplicaStateMachine#lengths} remotely. */
  Lengths lengths() throws IOException {
    Lengths theirs = ask(Lengths.class, Kind.LENGTHS, "");
    theirs.byId().keySet().removeIf(group.keys().negate()); // the peer may not have split yet
    return theirs;
  }

  /** Calls {@link ReplicaStateMachine#ids} remotely. */
  public List<String> ids() throws IOException {
    return Stream.of(ask(String[].class, Kind.IDS, "")).filter(group.keys()).toList();
  }

  /** Notifies the node that it is missing the end of a log. */
  void lacks(String id, long highest) throws IOException {
    var unused = ask(Boolean.class, Kind.LACKS, id, highest);
  }
}
