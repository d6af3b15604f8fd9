package io.herald.persistence.replicated.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Applies a group's Raft log entries, with the same result on every replica, and holds the
 * replicated state that is not in the store: the nodes that are marked for removal. One thread at a
 * time may use it, but any thread may call {@link #leaving}.
 *
 * <pre>
 *  0  format   4  −1; earlier versions stored a lease table here ({@link LegacyLeases})
 *  4  markers  4  their number, then each node's address, then any legacy writer rows
 * </pre>
 */
public final class GroupState {
  private static final int FORMAT = -1;

  // The first byte of a marker change, which a node's address follows. Store changes start with 0
  // or more.
  private static final byte MARK = -2;
  private static final byte UNMARK = -3;

  private static final CompletableFuture<Done> DONE =
      CompletableFuture.completedFuture(Done.getInstance());

  private final Set<String> leaving = ConcurrentHashMap.newKeySet();
  private final LegacyLeases legacy = new LegacyLeases();

  /** A change that adds or deletes a node's removal marker. */
  public static ByteBuffer marker(Endpoint node, boolean isLeaving) {
    byte[] address = node.toString().getBytes(UTF_8);
    return ByteBuffer.allocate(1 + address.length)
        .put(isLeaving ? MARK : UNMARK)
        .put(address)
        .flip();
  }

  /** The nodes that are marked for removal. */
  public Set<Endpoint> leaving() {
    return leaving.stream().map(Endpoint::parse).collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Applies the changes of a {@link Proposal}. This is the fence: a proposal has no effect unless
   * Raft appended it in the term in which it was made. Otherwise another leader may have written in
   * between, even if the same node leads again.
   *
   * @param term the term of the Raft log entry
   * @param store applies a store change
   * @return the result of each change; one that is rejected or unreadable fails on all nodes
   * @throws BufferUnderflowException if the entry cannot be read; likewise {@link
   *     IndexOutOfBoundsException}
   */
  public List<CompletableFuture<?>> apply(
      long term, ByteBuffer entry, Function<ByteBuffer, CompletableFuture<?>> store) {
    List<ByteBuffer> changes = Proposal.changes(entry);
    Function<ByteBuffer, CompletableFuture<?>> action;
    if (Proposal.isLegacy(entry)) {
      action = change -> replay(change, entry.getLong(0), entry.getLong(Long.BYTES), store);
    } else {
      legacy.clear();
      action = Proposal.term(entry) == term ? change -> apply(change, store) : change -> fenced();
    }
    return changes.stream().map(action).toList();
  }

  private CompletableFuture<?> apply(
      ByteBuffer change, Function<ByteBuffer, CompletableFuture<?>> store) {
    byte kind = change.hasRemaining() ? change.get(0) : 0;
    if (kind != MARK && kind != UNMARK) {
      return store.apply(change);
    }
    String node = UTF_8.decode(change.position(1)).toString();
    var unused = kind == MARK ? leaving.add(node) : leaving.remove(node);
    return DONE;
  }

  private CompletableFuture<?> replay(
      ByteBuffer change, long run, long number, Function<ByteBuffer, CompletableFuture<?>> store) {
    try {
      if (change.get(0) == LegacyLeases.OPERATION) {
        var operation = new byte[change.remaining() - 1];
        change.get(1, operation);
        legacy.replay(stream(operation), run, number, leaving);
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
        state.leaving.add(in.readUTF());
      }
    } else {
      LegacyLeases.readTable(in, format, state.leaving);
    }
    state.legacy.readWriters(in);
    return state;
  }

  public byte[] toBytes() {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.writeInt(FORMAT);
      out.writeInt(leaving.size());
      for (String node : leaving) {
        out.writeUTF(node);
      }
      legacy.writeWriters(out);
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return bytes.toByteArray();
  }
}
