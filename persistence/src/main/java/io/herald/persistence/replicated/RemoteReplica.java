package io.herald.persistence.replicated;

import io.herald.persistence.journal.EmbeddedStore.Blocking;
import io.herald.persistence.replicated.Comparison.BehindException;
import io.herald.persistence.replicated.Comparison.Lengths;
import io.herald.persistence.replicated.Comparison.Piece;
import io.herald.persistence.replicated.ReplicaMachine.CopyHead;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/** A client for the replica of a group on another node. */
record RemoteReplica(ReplicaGroup group, Member member) {
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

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
    COPY,
    COPY_LOG,
    PAGE,
    PIECE,
    LENGTHS,
    LACKS,
    IDS,
    BACKUP,
    END_BACKUP
  }

  /** What a node asks another one; the numbers are what the method of the same name takes. */
  private record Question(Kind kind, String id, List<Long> numbers) {}

  /** Answers another node; with nothing if it has to ask again later. */
  static ByteBuffer answer(ByteBuffer question, ReplicaMachine machine) throws IOException {
    Question asked = Json.read(question, Question.class);
    String id = asked.id();
    List<Long> numbers = asked.numbers();
    try {
      Object answer =
          switch (asked.kind()) {
            case FITNESS -> machine.fitness();
            case COPY -> machine.beginCopy();
            case COPY_LOG -> machine.beginCopy(id, numbers.get(0), numbers.get(1));
            case PAGE -> machine.page(numbers.get(0), numbers.get(1));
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
    var question = new Question(kind, id, LongStream.of(numbers).boxed().toList());
    return group.askMachine(member, ByteBuffer.wrap(Json.write(question)));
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

  /** Begins a copy of the whole group, as {@link ReplicaMachine#beginCopy()} does. */
  CopyHead copy() throws IOException {
    return ask(CopyHead.class, Kind.COPY, "");
  }

  /**
   * Begins a copy of a log, and returns its number.
   *
   * @param highest the sequence number that the log must reach at least
   * @param index the entry of Raft's log that the node must have applied
   * @return {@link ReplicaMachine#NO_COPY} if the log is damaged there, too
   */
  long copy(String id, long highest, long index) throws IOException {
    return ask(Long.class, Kind.COPY_LOG, id, highest, index);
  }

  /** Reads a copy. */
  Copying.Pages pages(long copy) {
    return new Copying.Pages(page -> ask(Kind.PAGE, "", copy, page));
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
