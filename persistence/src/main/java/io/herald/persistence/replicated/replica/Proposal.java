package io.herald.persistence.replicated.replica;

import akka.Done;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.serialization.Json;
import io.herald.persistence.serialization.Lz4;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A batch of changes that is replicated as one Raft log entry, with a future for the result of
 * each.
 *
 * <pre>
 *  0  term     8  in which the changes were made; see {@link #apply}
 *  8  number   8  of the first change, counted since the proposing node started
 * 16  changes: length 4, then a store change, a cluster map or a no-op; see {@link Lz4}
 * </pre>
 *
 * <p>The leader compresses once, for all followers and for the Raft log: large batches of messages
 * by themselves, because replicas store them that way, and other changes together. An entry without
 * changes starts a new file of the Raft log on every replica.
 */
public final class Proposal {
  static final int HEADER_BYTES = 16;

  /** The first byte of a cluster map change. The first byte of a store change is never negative. */
  private static final byte MAP = -1;

  /** The only byte of a change that does nothing. */
  private static final byte NO_OP = -2;

  private final long term;
  private final List<Change> changes;
  private final int bytes;
  private ByteBuffer content; // null until it is needed

  /**
   * A change, and the future that completes when this node has applied it.
   *
   * @param isCompressible whether it is a write for {@link StoreChange#compress}
   */
  public record Change(
      long number,
      ByteBuffer bytes,
      boolean isCompressible,
      long sinceNanos,
      CompletableFuture<Done> outcome) {
    public Change(long number, ByteBuffer bytes, long sinceNanos, CompletableFuture<Done> outcome) {
      this(number, bytes, false, sinceNanos, outcome);
    }

    int size() {
      return Integer.BYTES + bytes.remaining();
    }
  }

  public Proposal(long term, List<Change> changes) {
    this.term = term;
    this.changes = List.copyOf(changes);
    this.bytes = HEADER_BYTES + changes.stream().mapToInt(Change::size).sum();
  }

  public static long term(ByteBuffer entry) {
    return entry.getLong(0);
  }

  public long term() {
    return term;
  }

  static long number(ByteBuffer entry) {
    return entry.getLong(Long.BYTES);
  }

  long number() {
    return changes.isEmpty() ? Long.MAX_VALUE : changes.get(0).number();
  }

  static boolean isEmpty(ByteBuffer entry) {
    return entry.remaining() == HEADER_BYTES;
  }

  static List<ByteBuffer> changes(ByteBuffer entry) {
    try {
      return split(Lz4.decompress(body(entry)));
    } catch (IllegalArgumentException malformed) {
      throw new IndexOutOfBoundsException(malformed.getMessage());
    }
  }

  private static ByteBuffer body(ByteBuffer entry) {
    return entry.slice(HEADER_BYTES, entry.limit() - HEADER_BYTES);
  }

  /** The size of a Raft log entry with its changes as the store receives them. */
  public static int bytes(ByteBuffer entry) {
    return entry.limit() < HEADER_BYTES
        ? entry.limit()
        : HEADER_BYTES + Lz4.payloadBytes(body(entry));
  }

  List<Change> changes() {
    return changes;
  }

  /** Encodes a new cluster map, which reassigns replicas or splits this group, as a change. */
  public static ByteBuffer mapChange(ClusterMap map) {
    byte[] json = Json.write(map);
    return ByteBuffer.allocate(1 + json.length).put(MAP).put(json).flip();
  }

  /** An entry that changes nothing, and that is not in a {@link ProposalQueue}. */
  static Proposal noOp(long term) {
    return unqueued(term, ByteBuffer.wrap(new byte[] {NO_OP}));
  }

  /** An entry with one change that is not in a {@link ProposalQueue}. */
  static Proposal unqueued(long term, ByteBuffer change) {
    return new Proposal(
        term, List.of(new Change(Long.MAX_VALUE, change, 0, new CompletableFuture<>())));
  }

  /**
   * Applies a Raft log entry, with the same result on every replica. To fence former leaders, an
   * entry has no effect unless Raft appended it in the term in which it was proposed. Another
   * leader may have written in between, even if the same node leads again.
   *
   * @param term the term of the Raft log entry
   * @param store applies a store change
   * @param maps applies a {@link #mapChange}
   * @return the result of each change; one that is rejected or unreadable fails on all nodes
   * @throws BufferUnderflowException if the entry cannot be read; likewise {@link
   *     IndexOutOfBoundsException}
   * @throws LaterFormatException before any change is applied, if one is of an unknown kind
   */
  public static List<CompletableFuture<?>> apply(
      long term,
      ByteBuffer entry,
      Function<ByteBuffer, CompletableFuture<?>> store,
      Consumer<ClusterMap> maps)
      throws LaterFormatException {
    Function<ByteBuffer, CompletableFuture<?>> action =
        term(entry) == term ? change -> applyChange(change, store, maps) : change -> fenced();
    return knownChanges(entry).stream().map(action).toList();
  }

  /** Rejects an entry that {@link #apply} would reject as coming from a later release. */
  public static void checkIsKnown(ByteBuffer entry) throws LaterFormatException {
    try {
      var unused = knownChanges(entry);
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      // Every release skips such an entry.
    }
  }

  private static List<ByteBuffer> knownChanges(ByteBuffer entry) throws LaterFormatException {
    List<ByteBuffer> changes = changes(entry);
    for (ByteBuffer change : changes) {
      if (kind(change) != MAP && kind(change) != NO_OP) {
        StoreChange.checkIsKnown(change);
      }
    }
    return changes;
  }

  private static byte kind(ByteBuffer change) {
    return change.hasRemaining() ? change.get(0) : 0;
  }

  private static CompletableFuture<?> applyChange(
      ByteBuffer change,
      Function<ByteBuffer, CompletableFuture<?>> store,
      Consumer<ClusterMap> maps) {
    byte kind = kind(change);
    if (kind == NO_OP) {
      return CompletableFuture.completedFuture(Done.getInstance());
    } else if (kind != MAP) {
      return store.apply(change);
    }
    try {
      maps.accept(Json.read(change.position(1), ClusterMap.class));
      return CompletableFuture.completedFuture(Done.getInstance());
    } catch (IOException malformed) {
      return CompletableFuture.failedFuture(
          new UnreadableException(new UncheckedIOException(malformed)));
    }
  }

  private static CompletableFuture<?> fenced() {
    return CompletableFuture.failedFuture(
        new IOException("the change was rejected because it comes from a former leader"));
  }

  /** The persistence IDs that a Raft log entry purges; empty if the entry is unreadable. */
  public static List<String> purgedIds(ByteBuffer entry) {
    try {
      return changes(entry).stream()
          .filter(StoreChange::isPurge)
          .map(StoreChange::persistenceId)
          .toList();
    } catch (BufferUnderflowException
        | IndexOutOfBoundsException
        | IllegalArgumentException malformed) {
      return List.of();
    }
  }

  /** Splits the remaining bytes of a buffer into length-prefixed changes (4-byte lengths). */
  static List<ByteBuffer> split(ByteBuffer rest) {
    List<ByteBuffer> changes = new ArrayList<>();
    while (rest.hasRemaining()) {
      int bytes = rest.getInt();
      changes.add(rest.slice(rest.position(), bytes));
      rest.position(rest.position() + bytes);
    }
    return changes;
  }

  /** The size before compression, which is an upper bound on the size of the Raft log entry. */
  int bytes() {
    return bytes;
  }

  /** Compresses the entry lazily, so that threads that queue changes do not wait for that. */
  public synchronized ByteBuffer content() {
    if (content == null) {
      content = encode();
    }
    return content.duplicate();
  }

  private ByteBuffer encode() {
    List<ByteBuffer> stored = new ArrayList<>(changes.size());
    int entryBytes = HEADER_BYTES;
    int compressedBytes = 0;
    for (Change change : changes) {
      ByteBuffer next =
          change.isCompressible() ? StoreChange.compress(change.bytes()) : change.bytes();
      stored.add(next);
      entryBytes += Integer.BYTES + next.remaining();
      compressedBytes += next.remaining() < change.bytes().remaining() ? next.remaining() : 0;
    }
    ByteBuffer entry = ByteBuffer.allocate(entryBytes).putLong(term).putLong(number());
    stored.forEach(change -> entry.putInt(change.remaining()).put(change.duplicate()));
    entry.flip();
    return compressedBytes > entryBytes / 2
        ? entry
        : Lz4.compress(body(entry)).map(this::withHeader).orElse(entry);
  }

  private ByteBuffer withHeader(byte[] body) {
    var entry = ByteBuffer.allocate(HEADER_BYTES + body.length);
    return entry.putLong(term).putLong(number()).put(body).flip();
  }

  /** Completes a committed change's future with the result of applying it locally. */
  public void complete(int index, CompletableFuture<?> applying) {
    CompletableFuture<Done> waiting = changes.get(index).outcome();
    var unused =
        applying.whenComplete(
            (result, failure) -> {
              if (failure == null) {
                waiting.complete(Done.getInstance());
              } else {
                waiting.completeExceptionally(failure);
              }
            });
  }

  /** Fails all changes. They may or may not have been committed. */
  void failed(Throwable cause) {
    changes.forEach(change -> change.outcome().completeExceptionally(cause));
  }
}
