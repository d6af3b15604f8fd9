package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.file.IoCallable;
import io.herald.common.retry.Backoff;
import io.herald.persistence.journal.LogChecksum;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.persistence.journal.StoreCopy.Progress;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.peer.Responses;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.serialization.Json;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * A client for the replica of a group on another node. Most methods call the method of the same
 * name in that node's {@link ReplicaQueries}.
 *
 * @param isWorthWaiting polled while waiting for a response; if false, the request fails
 */
public record RemoteReplica(ReplicaGroup group, RaftMember member, BooleanSupplier isWorthWaiting) {
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(1));

  public RemoteReplica(ReplicaGroup group, RaftMember member) {
    this(group, member, () -> true);
  }

  enum Kind {
    SNAPSHOT,
    HAS_LOG,
    PAGE,
    FILE,
    CHARGE,
    PIECE,
    LENGTHS,
    MARK_INCOMPLETE,
    IDS
  }

  /** Addresses a query to the replica of one group on one disk. */
  private record Request(String disk, UUID group, Query query) {}

  /**
   * A query to another node's replica. {@code numbers} contains the numeric arguments of the method
   * that {@code kind} selects.
   *
   * @param groups the number of Raft groups as of the last split that the sender has applied
   */
  record Query(Kind kind, String id, List<Long> numbers, List<Position> positions, int groups) {
    /** The requested response size of a page or file query, or else the default. */
    long pageBytes() {
      return numbers.size() > 2 ? numbers.get(2) : StoreCopy.PAGE_BYTES;
    }

    /**
     * Fails if this replica has applied a split that the sender has not. The logs that moved to the
     * new group would otherwise look missing to the sender.
     */
    void check(GroupKeys keys) throws IOException {
      if (kind != Kind.SNAPSHOT) {
        keys.checkHasKeysOf(groups);
      }
    }
  }

  /**
   * The source replica's response when a replica that is catching up reports how many bytes it has
   * fetched. The source uses it to limit the catch-up rate.
   *
   * @param pauseNanos how long the fetching node must pause
   * @param appliedBytes the total size of the entries that the source has applied
   */
  record Charged(long pauseNanos, long appliedBytes) {}

  /**
   * The state that a replica reaches by copying another replica's store. It then replays the Raft
   * entries that were committed in the meantime.
   *
   * @param term the term of the last entry known to be in the store
   * @param index the index of that entry
   * @param bytes the approximate size of the group's logs before compression
   * @param ids the persistence IDs of the group
   * @param groups the number of Raft groups as of the last split that the source has applied
   * @param map the cluster map, including all changes up to that entry
   * @param termStarts see {@link AppliedState#termStarts}
   */
  public record Snapshot(
      long term,
      long index,
      long bytes,
      List<String> ids,
      int groups,
      ClusterMap map,
      Map<Long, Long> termStarts) {
    Snapshot only(Predicate<String> keys) {
      return new Snapshot(
          term, index, bytes, ids.stream().filter(keys).toList(), groups, map, termStarts);
    }
  }

  /** Thrown when the node has not yet applied a required Raft log entry. */
  public static final class BehindException extends IOException {
    private static final long serialVersionUID = 1L;

    BehindException() {
      super("this node is behind the requesting node");
    }
  }

  /**
   * A chunk of a log as stored on one node.
   *
   * @param index the last Raft log entry that the node had applied before reading the chunk
   */
  record Piece(long index, LogChecksum sum) {
    /** Whether this chunk has exactly the same events as a chunk read earlier on another node. */
    boolean hasAllOf(Piece earlier, long from) {
      return sum.checksum() == earlier.sum.checksum()
          && sum.highest() >= earlier.sum.to()
          && Math.max(from, sum.deletedTo() + 1) == Math.max(from, earlier.sum.deletedTo() + 1);
    }
  }

  /**
   * The highest sequence number of each log on a node.
   *
   * @param index the last Raft log entry that the node had applied before reading these numbers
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

  /** Retries a call until it succeeds, the timeout passes or a failure is not retryable. */
  public static <T> T withRetries(
      IoCallable<T> attempt, long timeoutNanos, Predicate<Exception> isRetryable)
      throws IOException {
    long begun = NodeClock.monotonicNanos();
    for (int retries = 0; ; retries++) {
      try {
        return attempt.run();
      } catch (IOException | RuntimeException failure) {
        boolean isLate = NodeClock.monotonicNanos() - begun > timeoutNanos;
        if (!isRetryable.test(failure)
            || Thread.currentThread().isInterrupted()
            || (isLate && failure instanceof BehindException)) {
          throw failure;
        } else if (isLate) {
          throw new IOException(
              "cannot use another node's replica: " + failure.getMessage(), failure);
        }
        NodeRuntime.current().pause(BACKOFF.delay(retries).toNanos());
      }
    }
  }

  private ByteBuffer ask(Kind kind, String id, long... numbers) throws IOException {
    return ask(
        new Query(
            kind, id, LongStream.of(numbers).boxed().toList(), List.of(), group.keys().groups()));
  }

  private ByteBuffer ask(Query query) throws IOException {
    byte[] request = Json.write(new Request(member.disk(), group.definition().id(), query));
    ByteBuffer response =
        withRetries(
            () ->
                group
                    .peers()
                    .call(
                        member.node(),
                        PeerCalls.Kind.REPLICA,
                        ByteBuffer.wrap(request),
                        Timeouts.RAFT_SLOW_CALL,
                        isWorthWaiting),
            RETRY_NANOS,
            failure -> failure instanceof IOException && isWorthWaiting.getAsBoolean());
    return Responses.decode(member.node(), response);
  }

  /**
   * Handles another node's request.
   *
   * @throws IOException unless the replica that it names is running among {@code groups}
   */
  public static ByteBuffer answer(List<LocalReplica> groups, ByteBuffer json) throws IOException {
    Request request = Json.read(json, Request.class);
    ReplicaStateMachine machine =
        groups.stream()
            .filter(each -> each.group().definition().id().equals(request.group()))
            .filter(
                each ->
                    each.group().keys().identity().current().self().disk().equals(request.disk()))
            .flatMap(each -> each.machine().stream())
            .filter(each -> each.replica().state().phase() == RaftState.Phase.RUNNING)
            .findFirst()
            .orElseThrow(() -> new IOException("that replica is not running on this node"));
    return Responses.encode(() -> machine.queries().answer(request.query()));
  }

  private <T> T ask(Class<T> type, Kind kind, String id, long... numbers) throws IOException {
    ByteBuffer answer = ask(kind, id, numbers);
    if (!answer.hasRemaining()) {
      throw new BehindException();
    }
    return Json.read(answer, type);
  }

  Snapshot snapshot() throws IOException {
    return ask(Snapshot.class, Kind.SNAPSHOT, "");
  }

  boolean hasLog(String id, long highest, long index) throws IOException {
    return ask(Boolean.class, Kind.HAS_LOG, id, highest, index);
  }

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

  ByteBuffer file(StoreCopy.FileOffer file, long offset, long bytes) throws IOException {
    return ask(
        new Query(
            Kind.FILE,
            "",
            List.of(file.first(), offset, bytes),
            List.of(file.end()),
            group.keys().groups()));
  }

  Charged charge(long bytes) throws IOException {
    return ask(Charged.class, Kind.CHARGE, "", bytes);
  }

  /** Encodes the progress as JSON, followed by the changes, each prefixed with a 4-byte length. */
  static ByteBuffer encode(Page page) {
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

  Piece piece(String id, long from, long to, long index) throws IOException {
    return ask(Piece.class, Kind.PIECE, id, from, to, index);
  }

  Lengths lengths() throws IOException {
    Lengths theirs = ask(Lengths.class, Kind.LENGTHS, "");
    theirs.byId().keySet().removeIf(group.keys().negate()); // the peer may not have split yet
    return theirs;
  }

  public List<String> ids() throws IOException {
    return Stream.of(ask(String[].class, Kind.IDS, "")).filter(group.keys()).toList();
  }

  /** Notifies the node that it is missing the end of a log. */
  void markIncomplete(String id, long highest) throws IOException {
    var unused = ask(Boolean.class, Kind.MARK_INCOMPLETE, id, highest);
  }
}
