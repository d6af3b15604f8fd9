package io.herald.persistence.replicated;

import io.herald.persistence.journal.EmbeddedStore.Blocking;
import io.herald.persistence.journal.LogSum;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.persistence.journal.StoreCopy.Progress;
import io.herald.persistence.replicated.Comparison.BehindException;
import io.herald.persistence.replicated.Comparison.Lengths;
import io.herald.persistence.replicated.Comparison.Piece;
import io.herald.persistence.replicated.ReplicaMachine.Snapshot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * A client for the replica of a group on another node.
 *
 * @param isWorthWaiting is checked while a response is late; if false, the request fails
 */
record RemoteReplica(ReplicaGroup group, Member member, BooleanSupplier isWorthWaiting) {
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  RemoteReplica(ReplicaGroup group, Member member) {
    this(group, member, () -> true);
  }

  /** What a replica is good for. */
  enum Fitness {
    FIT,
    /** Its node is about to stop, and moves its topics itself. */
    STOPPING,
    /** Its disk is slow. */
    SLOW,
    /** It is damaged or incomplete, or its disk is full, fails or hangs; or slow and stopping. */
    UNFIT;

    boolean mayKeepTopics() {
      return this == FIT || this == STOPPING;
    }

    boolean countsAsCopy() {
      return this == FIT || this == SLOW;
    }
  }

  private enum Kind {
    FITNESS,
    SNAPSHOT,
    HAS_LOG,
    PAGE,
    PIECE,
    LENGTHS,
    LACKS,
    IDS,
    BACKUP,
    END_BACKUP
  }

  /** What a node asks another one; the numbers are what the method of the same name takes. */
  private record Query(Kind kind, String id, List<Long> numbers, List<Position> positions) {}

  /** Answers another node; with nothing if it has to ask again later. */
  static ByteBuffer answer(ByteBuffer query, ReplicaMachine machine) throws IOException {
    Query asked = Json.read(query, Query.class);
    String id = asked.id();
    List<Long> numbers = asked.numbers();
    try {
      Object answer =
          switch (asked.kind()) {
            case FITNESS -> machine.fitness();
            case SNAPSHOT -> machine.snapshot();
            case HAS_LOG -> machine.hasLog(id, numbers.get(0), numbers.get(1));
            case PAGE -> encode(machine.page(asked.positions(), numbers.get(0)));
            case PIECE -> machine.piece(id, numbers.get(0), numbers.get(1), numbers.get(2));
            case LENGTHS -> machine.lengths();
            case LACKS -> machine.lacks(id, numbers.get(0));
            case IDS -> machine.ids();
            case BACKUP -> machine.backups().answer(numbers.get(0), numbers.get(1), id);
            case END_BACKUP -> machine.backups().end(numbers.get(0));
          };
      return answer instanceof ByteBuffer page ? page : ByteBuffer.wrap(Json.write(answer));
    } catch (BehindException behind) {
      return ByteBuffer.allocate(0);
    }
  }

  /**
   * Repeats a question until it is answered.
   *
   * @param isRetryable whether another attempt can help after this failure
   */
  static <T> T withRetries(
      Blocking<T> question, long patienceNanos, Predicate<Exception> isRetryable)
      throws IOException {
    long begun = System.nanoTime();
    while (true) {
      try {
        return question.run();
      } catch (IOException | RuntimeException failure) {
        boolean isLate = System.nanoTime() - begun > patienceNanos;
        if (!isRetryable.test(failure)
            || Thread.currentThread().isInterrupted()
            || (isLate && failure instanceof BehindException)) {
          throw failure;
        } else if (isLate) {
          throw new IOException("cannot use another node's copy: " + failure.getMessage(), failure);
        }
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
  }

  private ByteBuffer ask(Kind kind, String id, long... numbers) throws IOException {
    return ask(new Query(kind, id, LongStream.of(numbers).boxed().toList(), List.of()));
  }

  private ByteBuffer ask(Query query) throws IOException {
    return group.askMachine(member, ByteBuffer.wrap(Json.write(query)), isWorthWaiting);
  }

  private <T> T ask(Class<T> type, Kind kind, String id, long... numbers) throws IOException {
    ByteBuffer answer = ask(kind, id, numbers);
    if (!answer.hasRemaining()) {
      throw new BehindException();
    }
    return Json.read(answer, type);
  }

  Fitness fitness() throws IOException {
    return ask(Fitness.class, Kind.FITNESS, "");
  }

  /** The same as {@link ReplicaMachine#snapshot} there. */
  Snapshot snapshot() throws IOException {
    return ask(Snapshot.class, Kind.SNAPSHOT, "");
  }

  /** The same as {@link ReplicaMachine#hasLog} there. */
  boolean hasLog(String id, long highest, long index) throws IOException {
    return ask(Boolean.class, Kind.HAS_LOG, id, highest, index);
  }

  /** The same as {@link ReplicaMachine#page} there. */
  Page page(List<Position> positions, long index) throws IOException {
    List<ByteBuffer> parts =
        Proposal.split(ask(new Query(Kind.PAGE, "", List.of(index), positions)));
    if (parts.isEmpty()) {
      throw new BehindException();
    }
    return new Page(parts.subList(1, parts.size()), Json.read(parts.get(0), Progress.class));
  }

  /** The progress as JSON, and then the changes; each after its length of 4 bytes. */
  private static ByteBuffer encode(Page page) {
    List<ByteBuffer> parts = new ArrayList<>(page.changes());
    parts.add(0, ByteBuffer.wrap(Json.write(page.progress())));
    var all =
        ByteBuffer.allocate(
            parts.stream().mapToInt(part -> Integer.BYTES + part.remaining()).sum());
    parts.forEach(part -> all.putInt(part.remaining()).put(part));
    return all.flip();
  }

  /** Fails unless the other replica can read all of a log. */
  void verify(String id) throws IOException {
    LogSum read = piece(id, 1, Long.MAX_VALUE, 0).sum();
    while (read.to() < read.highest()) {
      read = piece(id, read.to() + 1, Long.MAX_VALUE, 0).sum();
    }
  }

  /** The same as {@link ReplicaMachine#piece} there. */
  Piece piece(String id, long from, long to, long index) throws IOException {
    return ask(Piece.class, Kind.PIECE, id, from, to, index);
  }

  /** The same as {@link ReplicaMachine#lengths} there. */
  Lengths lengths() throws IOException {
    return ask(Lengths.class, Kind.LENGTHS, "");
  }

  /** The same as {@link ReplicaMachine#ids} there. */
  List<String> ids() throws IOException {
    return List.of(ask(String[].class, Kind.IDS, ""));
  }

  /** Tells the node that it lacks the end of a log. */
  void lacks(String id, long highest) throws IOException {
    var unused = ask(Boolean.class, Kind.LACKS, id, highest);
  }

  /** See {@link RemotePart}. */
  ByteBuffer backup(long backup, long request, String topics) throws IOException {
    return ask(Kind.BACKUP, topics, backup, request);
  }

  /** Asks the node to delete the checkpoints of a backup. */
  void endBackup(long backup) throws IOException {
    var unused = ask(Boolean.class, Kind.END_BACKUP, "", backup);
  }
}
