package io.herald.persistence.replicated.raft;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.partition.PartitionId;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;

/**
 * Reads what earlier versions stored. They kept a lease table in Raft, and fenced each topic and
 * partition with a writer row. Their log entries must have the same effect on a replica that
 * replays them now as on one that applied them then, so the writer rows are kept until the log has
 * an entry in the current format. The lease table is ignored. Not thread-safe.
 */
final class LegacyLeases {
  /** The first byte of a lease operation. */
  static final byte OPERATION = -1;

  private final Map<String, Writer> writers = new HashMap<>();

  /**
   * The only process that could write to a topic or partition.
   *
   * @param run identifies the process
   * @param since the number of the proposal that made it the writer
   */
  private record Writer(long epoch, long run, long since) {}

  /** Replays a lease operation, whose first byte has been read, from a proposal of a process. */
  void replay(DataInputStream in, long run, long number) throws IOException {
    String kind = in.readUTF();
    String key = in.readUTF();
    if (kind.equals("WRITER")) {
      var writer = new Writer(in.available() > 0 ? in.readLong() : 0, run, number);
      writers.merge(key, writer, (last, next) -> last.epoch() > next.epoch() ? last : next);
    }
  }

  /** Replays the check of a store change, and returns whether the change was accepted. */
  boolean accepts(ByteBuffer change, long run, long number) {
    String id = StoreChange.persistenceId(change);
    TopicOrPartition owner = TopicOrPartition.of(id);
    String key =
        owner.isTopic()
            ? "topic|" + owner.topic()
            : "partition|" + owner.topic() + "/" + owner.partition();
    boolean isPurge = StoreChange.isPurge(change);
    Writer writer = writers.get(key);
    boolean isAccepted = writer == null ? isPurge : writer.run() == run && writer.since() < number;
    if (isAccepted && isPurge && (id.equals(key) || PartitionId.isManifest(id))) {
      writers.remove(key); // these IDs are purged last
    }
    return isAccepted;
  }

  void clear() {
    writers.clear();
  }

  /** Skips the lease table, which starts with the given number of sessions. */
  static void readTable(DataInputStream in, int sessions) throws IOException {
    for (int left = sessions; left > 0; left--) {
      in.skipNBytes(in.readUnsignedShort() + (long) Long.BYTES);
    }
    for (int left = in.readInt(); left > 0; left--) {
      in.skipNBytes(in.readUnsignedShort() + (long) Long.BYTES);
      in.skipNBytes(in.readUnsignedShort());
    }
  }

  /** The oldest format has a plain count and no epochs, and the next has the inverted count. */
  void readWriters(DataInputStream in) throws IOException {
    writers.clear();
    int form = in.readInt();
    boolean isLast = form < Integer.MIN_VALUE / 2;
    for (int left = isLast ? form - Integer.MIN_VALUE : Math.max(form, ~form); left > 0; left--) {
      String key = in.readUTF();
      long epoch = form < 0 ? in.readLong() : 0;
      writers.put(key, new Writer(epoch, in.readLong(), isLast ? in.readLong() : 0));
    }
  }

  void writeWriters(DataOutputStream out) throws IOException {
    out.writeInt(Integer.MIN_VALUE + writers.size());
    for (Map.Entry<String, Writer> writer : writers.entrySet()) {
      out.writeUTF(writer.getKey());
      out.writeLong(writer.getValue().epoch());
      out.writeLong(writer.getValue().run());
      out.writeLong(writer.getValue().since());
    }
  }
}
