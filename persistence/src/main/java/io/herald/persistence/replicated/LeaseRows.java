package io.herald.persistence.replicated;

import akka.Done;
import io.herald.persistence.lease.LeaseTable;
import io.herald.persistence.lease.LeaseTable.Owner;
import io.herald.persistence.lease.LeaseTable.Renewal;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Each node's replica of the tables of {@link LeaseTable}. A node catches up with the leader before
 * it serves a query, so reads are linearizable.
 */
final class LeaseRows {
  /** The first byte of a lease operation. Store changes start with a different byte. */
  static final byte MARK = -1;

  private enum Kind {
    BEGIN,
    RENEW,
    SESSIONS,
    END,
    OWNER,
    CHANGE,
    FORGET,
    WRITER
  }

  private final Map<String, Long> sessions = new HashMap<>();
  private final Map<String, Owner> owners = new HashMap<>();
  private final Map<String, Writer> writers = new HashMap<>();

  /**
   * The only process that may write to a topic or partition.
   *
   * @param epoch the epoch of its lease
   * @param run identifies the node's process
   * @param since the number of the proposal that made this process the writer; its earlier
   *     proposals are stale
   */
  private record Writer(long epoch, long run, long since) {}

  private interface Fields {
    void write(DataOutputStream to) throws IOException;
  }

  /**
   * Runs an operation of {@link Table}, whose first byte has been read.
   *
   * @param sender the run ID of the sending process
   * @param number the sequence number of its proposal
   */
  synchronized Object run(ByteBuffer operation, long sender, long number) {
    var bytes = new byte[operation.remaining()];
    operation.get(bytes);
    try (var in = new DataInputStream(new ByteArrayInputStream(bytes))) {
      Kind kind = Kind.valueOf(in.readUTF());
      String key = in.readUTF();
      return switch (kind) {
        case BEGIN -> {
          sessions.putIfAbsent(key, 0L);
          yield Done.getInstance();
        }
        case RENEW -> {
          long renewals = in.readLong();
          boolean isApplied = sessions.replace(key, renewals, renewals + 1);
          yield new Renewal(isApplied, sessions.getOrDefault(key, -1L));
        }
        case SESSIONS -> Map.copyOf(sessions);
        case END -> sessions.remove(key, in.readLong()) || !sessions.containsKey(key);
        case OWNER -> Optional.ofNullable(owners.get(key));
        case CHANGE -> {
          Optional<Owner> from = in.readBoolean() ? Optional.of(owner(in)) : Optional.empty();
          Owner to = owner(in);
          yield from.isPresent()
              ? owners.replace(key, from.get(), to)
              : owners.putIfAbsent(key, to) == null;
        }
        case FORGET -> owners.remove(key, owner(in));
        case WRITER -> {
          long epoch = in.available() > 0 ? in.readLong() : 0; // 0 in old entries
          yield writers
              .merge(
                  key,
                  new Writer(epoch, sender, number),
                  (last, next) ->
                      last.epoch() > epoch
                          ? last
                          : next) // ignore a late operation from an older epoch
              .epoch();
        }
      };
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  /**
   * Whether a change comes from the owner of its topic or partition. A former owner may be unaware
   * that it lost the lease, because its clock may have been paused. The current owner's changes can
   * also arrive late, after the data they delete has been re-created. A deleted topic or partition
   * has no owner.
   *
   * @param key the name of the lease
   * @param number the sequence number of the proposal
   * @param isPurge whether the change is a purge, which may be retried
   */
  synchronized boolean mayWrite(String key, long sender, long number, boolean isPurge) {
    Writer writer = writers.get(key);
    return writer == null ? isPurge : writer.run() == sender && writer.since() < number;
  }

  /**
   * An operation that makes its sender the only writer of a topic or partition, unless the lease
   * already has a later owner. Its result is the epoch of the current writer.
   */
  static ByteBuffer writerOf(String key, long epoch) {
    return operation(Kind.WRITER, key, out -> out.writeLong(epoch));
  }

  /** Removes the writer of a deleted topic or partition. */
  synchronized void deleted(String key) {
    writers.remove(key);
  }

  private static ByteBuffer operation(Kind kind, String key, Fields fields) {
    return ByteBuffer.wrap(
        bytes(
            out -> {
              out.writeByte(MARK);
              out.writeUTF(kind.name());
              out.writeUTF(key);
              fields.write(out);
            }));
  }

  /**
   * The keys owned by the matching sessions.
   *
   * @param mustLive whether to exclude sessions that have ended
   */
  synchronized Set<String> keysOf(Predicate<String> session, boolean mustLive) {
    return owners.entrySet().stream()
        .filter(owned -> !mustLive || sessions.containsKey(owned.getValue().session()))
        .filter(owned -> session.test(owned.getValue().session()))
        .map(Map.Entry::getKey)
        .collect(Collectors.toUnmodifiableSet());
  }

  private static Owner owner(DataInputStream in) throws IOException {
    return new Owner(in.readLong(), in.readUTF());
  }

  private static void write(Owner owner, DataOutputStream out) throws IOException {
    out.writeLong(owner.epoch());
    out.writeUTF(owner.session());
  }

  /** All rows, for {@link #read}. */
  synchronized byte[] toBytes() {
    return bytes(
        out -> {
          out.writeInt(sessions.size());
          for (Map.Entry<String, Long> session : sessions.entrySet()) {
            out.writeUTF(session.getKey());
            out.writeLong(session.getValue());
          }
          out.writeInt(owners.size());
          for (Map.Entry<String, Owner> owned : owners.entrySet()) {
            out.writeUTF(owned.getKey());
            write(owned.getValue(), out);
          }
          out.writeInt(Integer.MIN_VALUE + writers.size()); // see read
          for (Map.Entry<String, Writer> writer : writers.entrySet()) {
            out.writeUTF(writer.getKey());
            out.writeLong(writer.getValue().epoch());
            out.writeLong(writer.getValue().run());
            out.writeLong(writer.getValue().since());
          }
        });
  }

  /** The rows that {@link #toBytes} has serialized. */
  static LeaseRows of(byte[] bytes) throws IOException {
    var rows = new LeaseRows();
    rows.read(bytes);
    return rows;
  }

  /** Replaces all rows with those that {@link #toBytes} has serialized. */
  void read(byte[] bytes) throws IOException {
    read(new DataInputStream(new ByteArrayInputStream(bytes)));
  }

  /** Replaces all rows. */
  synchronized void read(DataInputStream in) throws IOException {
    sessions.clear();
    owners.clear();
    writers.clear();
    for (int left = in.readInt(); left > 0; left--) {
      sessions.put(in.readUTF(), in.readLong());
    }
    for (int left = in.readInt(); left > 0; left--) {
      owners.put(in.readUTF(), owner(in));
    }
    int form = in.readInt(); // the oldest format has a plain count and no epochs; the next has the
    // inverted count
    boolean isNew = form < Integer.MIN_VALUE / 2;
    for (int left = isNew ? form - Integer.MIN_VALUE : Math.max(form, ~form); left > 0; left--) {
      String key = in.readUTF();
      long epoch = form < 0 ? in.readLong() : 0;
      writers.put(key, new Writer(epoch, in.readLong(), isNew ? in.readLong() : 0));
    }
  }

  private static byte[] bytes(Fields fields) {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      fields.write(out);
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return bytes.toByteArray();
  }

  /** Sends the operations of a {@link LeaseTable} through Raft. */
  record Table(
      Function<ByteBuffer, CompletableFuture<?>> change,
      Function<ByteBuffer, CompletableFuture<?>> query,
      Function<ByteBuffer, CompletableFuture<?>> memory)
      implements LeaseTable {
    private <T> CompletionStage<T> ask(Kind kind, String key, Fields fields) {
      boolean isQuery = kind == Kind.OWNER || kind == Kind.SESSIONS;
      return ask(isQuery ? query : change, kind, key, fields);
    }

    @SuppressWarnings("unchecked") // run returns this type for this kind of operation
    private static <T> CompletionStage<T> ask(
        Function<ByteBuffer, CompletableFuture<?>> route, Kind kind, String key, Fields fields) {
      return route.apply(operation(kind, key, fields)).thenApply(answer -> (T) answer);
    }

    @Override
    public CompletionStage<Done> begin(String session, String node) {
      return ask(Kind.BEGIN, session, out -> {});
    }

    @Override
    public CompletionStage<Renewal> renew(String session, long renewals) {
      return ask(Kind.RENEW, session, out -> out.writeLong(renewals));
    }

    @Override
    public CompletionStage<Map<String, Long>> sessions() {
      return ask(Kind.SESSIONS, "", out -> {});
    }

    @Override
    public CompletionStage<Map<String, Long>> recentSessions() {
      return ask(memory, Kind.SESSIONS, "", out -> {});
    }

    @Override
    public CompletionStage<OptionalLong> renewals(String session) {
      return sessions()
          .thenApply(
              all ->
                  all.containsKey(session)
                      ? OptionalLong.of(all.get(session))
                      : OptionalLong.empty());
    }

    @Override
    public CompletionStage<Boolean> end(String session, long renewals) {
      return ask(Kind.END, session, out -> out.writeLong(renewals));
    }

    @Override
    public CompletionStage<Optional<Owner>> owner(String key) {
      return ask(Kind.OWNER, key, out -> {});
    }

    @Override
    public CompletionStage<Boolean> change(String key, Optional<Owner> from, Owner to) {
      return ask(
          Kind.CHANGE,
          key,
          out -> {
            out.writeBoolean(from.isPresent());
            if (from.isPresent()) {
              write(from.get(), out);
            }
            write(to, out);
          });
    }

    @Override
    public CompletionStage<Boolean> forget(String key, Owner owner) {
      return ask(Kind.FORGET, key, out -> write(owner, out));
    }
  }
}
