package io.herald.persistence.backup;

import java.io.ByteArrayInputStream;
import java.io.DataInput;
import java.io.DataInputStream;
import java.io.DataOutput;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * How much of a log a backup has.
 *
 * @param id the persistence ID
 * @param highest the sequence number of the last event; 0 if there is none
 * @param fingerprint identifies that event, because a log can be purged and written again
 * @param seal if the backup has all of a sealed segment, a hash of its entry in the manifest, so
 *     that its files need not be opened again; otherwise 0
 */
public record Position(String id, long highest, long fingerprint, long seal) {
  static Position start(String id) {
    return new Position(id, 0, 0, 0);
  }

  boolean isSealed() {
    return seal != 0;
  }

  void write(DataOutput out) throws IOException {
    out.writeUTF(id);
    out.writeLong(highest);
    out.writeLong(fingerprint);
    out.writeLong(seal);
  }

  static Position read(DataInput in) throws IOException {
    return new Position(in.readUTF(), in.readLong(), in.readLong(), in.readLong());
  }

  /** Encodes the body of a request for a point. */
  public static byte[] encode(Collection<Position> positions) {
    return Frames.encode(
        out -> {
          for (Position each : positions) {
            each.write(out);
          }
        });
  }

  /**
   * The reverse of {@link #encode}.
   *
   * @throws IllegalArgumentException if the bytes are not positions
   */
  public static List<Position> decode(byte[] body) {
    var in = new DataInputStream(new ByteArrayInputStream(body));
    List<Position> positions = new ArrayList<>();
    try {
      while (in.available() > 0) {
        Position next = read(in);
        if (LogKind.of(next.id()).isEmpty() || next.highest() < 0) {
          throw new IOException("invalid position");
        }
        positions.add(next);
      }
    } catch (IOException malformed) {
      throw new IllegalArgumentException("not a list of positions", malformed);
    }
    return positions;
  }
}
