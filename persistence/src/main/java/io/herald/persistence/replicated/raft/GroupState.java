package io.herald.persistence.replicated.raft;

import akka.Done;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.Json;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Applies a group's Raft log entries, with the same result on every replica. It has state only
 * while it replays the entries of earlier versions. Not thread-safe.
 *
 * <pre>
 *  0  format   4  −1; earlier versions stored a lease table here ({@link LegacyLeases})
 *  4  markers  4  0; earlier versions listed the nodes that were being removed
 *  8  any legacy writer rows
 * </pre>
 */
public final class GroupState {
  private static final int FORMAT = -1;

  // The first byte of a change. Store changes start with 0 or more.
  private static final byte LEGACY_MARK = -2;
  private static final byte LEGACY_UNMARK = -3;
  private static final byte MAP = -4;

  private static final CompletableFuture<Done> DONE =
      CompletableFuture.completedFuture(Done.getInstance());

  private final LegacyLeases legacy = new LegacyLeases();

  /** A change that commits a new map: an assignment of the controller, or a split of this group. */
  public static ByteBuffer mapChange(ClusterMap map) {
    byte[] json = Json.write(map);
    return ByteBuffer.allocate(1 + json.length).put(MAP).put(json).flip();
  }

  /**
   * Applies the changes of a {@link Proposal}. This is the fence: a proposal has no effect unless
   * Raft appended it in the term in which it was made. Otherwise another leader may have written in
   * between, even if the same node leads again.
   *
   * @param term the term of the Raft log entry
   * @param store applies a store change
   * @param maps applies a {@link #mapChange}
   * @return the result of each change; one that is rejected or unreadable fails on all nodes
   * @throws BufferUnderflowException if the entry cannot be read; likewise {@link
   *     IndexOutOfBoundsException}
   */
  public List<CompletableFuture<?>> apply(
      long term,
      ByteBuffer entry,
      Function<ByteBuffer, CompletableFuture<?>> store,
      Consumer<ClusterMap> maps) {
    List<ByteBuffer> changes = Proposal.changes(entry);
    Function<ByteBuffer, CompletableFuture<?>> action;
    if (Proposal.isLegacy(entry)) {
      action = change -> replay(change, entry.getLong(0), entry.getLong(Long.BYTES), store);
    } else {
      legacy.clear();
      action =
          Proposal.term(entry) == term ? change -> apply(change, store, maps) : change -> fenced();
    }
    return changes.stream().map(action).toList();
  }

  private static CompletableFuture<?> apply(
      ByteBuffer change,
      Function<ByteBuffer, CompletableFuture<?>> store,
      Consumer<ClusterMap> maps) {
    byte kind = change.hasRemaining() ? change.get(0) : 0;
    if (kind != MAP) {
      return kind == LEGACY_MARK || kind == LEGACY_UNMARK ? DONE : store.apply(change);
    }
    try {
      maps.accept(Json.read(change.position(1), ClusterMap.class));
      return DONE;
    } catch (IOException malformed) {
      return CompletableFuture.failedFuture(
          new UnreadableException(new UncheckedIOException(malformed)));
    }
  }

  private CompletableFuture<?> replay(
      ByteBuffer change, long run, long number, Function<ByteBuffer, CompletableFuture<?>> store) {
    try {
      if (change.get(0) == LegacyLeases.OPERATION) {
        var operation = new byte[change.remaining() - 1];
        change.get(1, operation);
        legacy.replay(stream(operation), run, number);
        return DONE;
      } else if (!legacy.accepts(change, run, number)) {
        return fenced();
      }
    } catch (IOException malformed) {
      return CompletableFuture.failedFuture(malformed);
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new UnreadableException(malformed));
    }
    return store.apply(change);
  }

  private static CompletableFuture<?> fenced() {
    return CompletableFuture.failedFuture(
        new IOException("the change was rejected because it comes from a former leader"));
  }

  private static DataInputStream stream(byte[] bytes) {
    return new DataInputStream(new ByteArrayInputStream(bytes));
  }

  /** The state that {@link #toBytes} has serialized. */
  public static GroupState of(byte[] bytes) throws IOException {
    return read(stream(bytes));
  }

  static GroupState read(DataInputStream in) throws IOException {
    var state = new GroupState();
    int format = in.readInt();
    if (format == FORMAT) {
      for (int left = in.readInt(); left > 0; left--) {
        in.skipNBytes(in.readUnsignedShort());
      }
    } else {
      LegacyLeases.readTable(in, format);
    }
    state.legacy.readWriters(in);
    return state;
  }

  public byte[] toBytes() {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.writeInt(FORMAT);
      out.writeInt(0);
      legacy.writeWriters(out);
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return bytes.toByteArray();
  }
}
