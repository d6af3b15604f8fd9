package io.herald.persistence.replicated;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.leadership.TopicOrPartition;
import io.herald.persistence.partition.PartitionId;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * A batch of changes that is replicated as one Raft log entry, with a future for the result of
 * each.
 *
 * <pre>
 *  0  run      8  random ID generated when the proposing node starts
 *  8  number   8  of the proposal in this run
 * 16  changes: length 4, then a store change or a {@link LeaseRows} operation
 * </pre>
 */
final class Proposal implements Message {
  static final int HEADER_BYTES = 16;

  private final long number;
  private final List<Change> changes;
  private final ByteString content;

  /** A change, and the future that completes when this node has applied it. */
  record Change(
      String persistenceId, ByteBuffer bytes, long sinceNanos, CompletableFuture<Object> outcome) {
    Change(String persistenceId, ByteBuffer bytes) {
      this(persistenceId, bytes, System.nanoTime(), new CompletableFuture<>());
    }

    int size() {
      return Integer.BYTES + bytes.remaining();
    }
  }

  Proposal(long run, long number, List<Change> changes) {
    this.number = number;
    this.changes = List.copyOf(changes);
    int size = HEADER_BYTES + changes.stream().mapToInt(Change::size).sum();
    ByteBuffer all = ByteBuffer.allocate(size).putLong(run).putLong(number);
    for (Change change : changes) {
      all.putInt(change.bytes().remaining()).put(change.bytes().duplicate());
    }
    this.content = UnsafeByteOperations.unsafeWrap(all.flip());
  }

  /**
   * Applies the changes in a Raft log entry, with the same result on every node. A change that is
   * unreadable or comes from a former owner fails on all nodes, and only its sender sees the
   * failure.
   *
   * @throws BufferUnderflowException if the entry cannot be read; likewise {@link
   *     IndexOutOfBoundsException}
   */
  static List<CompletableFuture<?>> apply(ByteBuffer entry, EmbeddedStore store, LeaseRows leases) {
    long sender = entry.getLong(0);
    long number = entry.getLong(Long.BYTES);
    return split(entry.position(HEADER_BYTES)).stream()
        .<CompletableFuture<?>>map(change -> apply(change, sender, number, store, leases))
        .toList();
  }

  private static CompletableFuture<?> apply(
      ByteBuffer change, long sender, long number, EmbeddedStore store, LeaseRows leases) {
    try {
      if (change.get(0) == LeaseRows.MARK) {
        return CompletableFuture.completedFuture(leases.run(change.position(1), sender, number));
      }
      String id = StoreChange.persistenceId(change);
      String lease = TopicOrPartition.of(id).lease();
      boolean isPurge = StoreChange.isPurge(change);
      if (!leases.mayWrite(lease, sender, number, isPurge)) {
        throw new IllegalStateException("another node owns " + id + " or has deleted it");
      } else if (isPurge && (id.equals(lease) || PartitionId.isManifest(id))) {
        leases.deleted(lease); // these IDs are purged last
      }
    } catch (IllegalStateException | UncheckedIOException refused) {
      return CompletableFuture.failedFuture(refused);
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new StoreChange.UnreadableException(malformed));
    }
    return store.apply(change);
  }

  /** The persistence IDs that a Raft log entry purges; empty if the entry is unreadable. */
  static List<String> purgedIds(ByteBuffer entry) {
    try {
      return split(entry.position(HEADER_BYTES)).stream()
          .filter(StoreChange::isPurge)
          .map(StoreChange::persistenceId)
          .toList();
    } catch (BufferUnderflowException
        | IndexOutOfBoundsException
        | IllegalArgumentException malformed) {
      return List.of();
    }
  }

  /** Splits the rest of a buffer into parts, each prefixed with a 4-byte length. */
  static List<ByteBuffer> split(ByteBuffer rest) {
    List<ByteBuffer> changes = new ArrayList<>();
    while (rest.hasRemaining()) {
      int bytes = rest.getInt();
      changes.add(rest.slice(rest.position(), bytes));
      rest.position(rest.position() + bytes);
    }
    return changes;
  }

  long number() {
    return number;
  }

  List<Change> changes() {
    return changes;
  }

  @Override
  public ByteString getContent() {
    return content;
  }

  /** Completes a committed change's future with the result of applying it locally. */
  void complete(int index, CompletableFuture<?> applying) {
    CompletableFuture<Object> waiting = changes.get(index).outcome();
    var unused =
        applying.whenComplete(
            (result, failure) -> {
              if (failure == null) {
                waiting.complete(result);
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
