package io.herald.persistence.backup;

import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;

/**
 * Describes consecutive records of one log. It replaces whatever a backup has of that log after the
 * event {@code after}.
 *
 * @param end the position after its last record
 * @param after the sequence number that it continues from; 0 if it starts the log
 * @param deletedTo if it starts the log, the highest sequence number before its first event
 * @param hasSnapshot whether its first record is a snapshot
 * @param isCompressible whether the log is a sealed segment whose topic allows compression
 * @param damage describes the records that the node could not read; empty if there were none
 */
public record Piece(
    Position end,
    long after,
    long deletedTo,
    boolean hasSnapshot,
    boolean isCompressible,
    String damage) {

  public String id() {
    return end.id();
  }

  boolean isDamaged() {
    return !damage.isEmpty();
  }

  void write(DataOutput out) throws IOException {
    end.write(out);
    out.writeLong(after);
    out.writeLong(deletedTo);
    out.writeBoolean(hasSnapshot);
    out.writeBoolean(isCompressible);
    out.writeUTF(damage);
  }

  static Piece read(DataInput in) throws IOException {
    return new Piece(
        Position.read(in),
        in.readLong(),
        in.readLong(),
        in.readBoolean(),
        in.readBoolean(),
        in.readUTF());
  }
}
