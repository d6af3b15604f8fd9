package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * The pieces of all logs in a point of a {@link Destination}. It is stored as the changes since the
 * previous point, or as the changes from nothing at the start of a chain. Not thread-safe.
 *
 * <pre>
 * {@link Frames#version} 4 | deflated: site ID | count 4 | deleted IDs | count 4 | {@link Entry}s
 * </pre>
 */
final class Index {
  private final NavigableMap<String, List<Entry>> logs = new TreeMap<>();

  /** What the changed logs had when the changes were last stored; empty for a new log. */
  private final Map<String, List<Entry>> before = new TreeMap<>();

  private List<DataKey> lastObjects = List.of();
  private DataFormat format = DataFormat.OLDEST;

  /**
   * A piece and where its blocks are.
   *
   * @param object empty if it has no records
   * @param isPacked whether it is a small piece in an object that it shares with others
   * @param storedMillis in epoch milliseconds
   */
  record Entry(
      Piece piece,
      Optional<DataKey> object,
      int offset,
      int bytes,
      int checksum,
      boolean isPacked,
      long storedMillis) {

    private void write(DataOutputStream out) throws IOException {
      piece.write(out);
      out.writeUTF(object.map(DataKey::key).orElse(""));
      out.writeInt(offset);
      out.writeInt(bytes);
      out.writeInt(checksum);
      out.writeBoolean(isPacked);
      out.writeLong(storedMillis);
    }

    private static Entry read(DataInputStream in, Map<String, Optional<DataKey>> objects)
        throws IOException {
      return new Entry(
          Piece.read(in),
          objects.computeIfAbsent(in.readUTF(), DataKey::parse),
          in.readInt(),
          in.readInt(),
          in.readInt(),
          in.readBoolean(),
          in.readLong());
    }
  }

  /** The entries of each log, in order. There is at least one, and only the last can be empty. */
  Map<String, List<Entry>> logs() {
    return Collections.unmodifiableMap(logs);
  }

  /** The newest format that the records of its pieces may have. */
  DataFormat format() {
    return format;
  }

  /** Raises the format. It never falls, because later points keep the earlier pieces. */
  void allow(DataFormat added) {
    format = format.isAtLeast(added) ? format : added;
  }

  Stream<Entry> entries() {
    return logs.values().stream().flatMap(List::stream);
  }

  Set<DataKey> objects() {
    return entries().flatMap(entry -> entry.object().stream()).collect(Collectors.toSet());
  }

  List<Position> positions() {
    return logs.values().stream().map(all -> all.get(all.size() - 1).piece().end()).toList();
  }

  long bytes() {
    return entries().mapToLong(Entry::bytes).sum();
  }

  /** What the node could not read, by persistence ID. */
  Map<String, String> damage() {
    Map<String, String> damage = new TreeMap<>();
    entries()
        .map(Entry::piece)
        .filter(Piece::isDamaged)
        .forEach(piece -> damage.put(piece.id(), piece.damage()));
    return damage;
  }

  /** Adds a piece in place of those that it supersedes. */
  void add(Entry entry) throws IOException {
    Piece piece = entry.piece();
    List<Entry> old = logs.getOrDefault(piece.id(), List.of());
    List<Entry> kept = new ArrayList<>(piece.after() == 0 ? List.of() : old);
    kept.removeIf(each -> each.piece().end().highest() > piece.after() || each.object().isEmpty());
    long highest = kept.isEmpty() ? 0 : kept.get(kept.size() - 1).piece().end().highest();
    if (highest != piece.after()) {
      throw new IOException(
          "a piece of %s follows event %d instead of %d"
              .formatted(piece.id(), piece.after(), highest));
    }
    kept.add(entry);
    before.putIfAbsent(piece.id(), old);
    logs.put(piece.id(), kept);
  }

  /**
   * Removes a report of damage without records that follows a position, because the node is about
   * to be asked again. If the log has been repaired and has no new events, it sends nothing.
   */
  void forgetEmptyDamage(Position at) throws IOException {
    List<Entry> log = logs.get(at.id());
    Entry last = log.get(log.size() - 1);
    if (last.object().isEmpty()
        && last.piece().isDamaged()
        && last.piece().after() == at.highest()) {
      var intact = new Piece(at, at.highest(), 0, false, false, "");
      add(new Entry(intact, Optional.empty(), 0, 0, 0, false, last.storedMillis()));
    }
  }

  void delete(String id) {
    List<Entry> old = logs.remove(id);
    if (old != null) {
      before.putIfAbsent(id, old);
    }
  }

  /** Encodes the changes since {@link #markStored}, or everything. */
  byte[] encode(String site, boolean isWhole) {
    List<String> deleted =
        isWhole ? List.of() : before.keySet().stream().filter(id -> !logs.containsKey(id)).toList();
    List<Entry> added = isWhole ? entries().toList() : added();
    return Frames.encode(
        plain -> {
          plain.writeInt(Frames.version(format));
          try (var out =
              new DataOutputStream(new BufferedOutputStream(new DeflaterOutputStream(plain)))) {
            out.writeUTF(site);
            out.writeInt(deleted.size());
            for (String id : deleted) {
              out.writeUTF(id);
            }
            out.writeInt(added.size());
            for (Entry entry : added) {
              entry.write(out);
            }
          }
        });
  }

  private List<Entry> added() {
    List<Entry> added = new ArrayList<>();
    before.forEach(
        (id, old) -> {
          List<Entry> now = logs.getOrDefault(id, List.of());
          int same = 0;
          // A log that is shorter than before must repeat its last entry, which drops the rest.
          while (same < Math.min(old.size(), now.size() - 1)
              && old.get(same).equals(now.get(same))) {
            same++;
          }
          added.addAll(now.subList(same, now.size()));
        });
    return added;
  }

  /** The objects that the last {@link #apply} has mentioned. */
  List<DataKey> lastObjects() {
    return lastObjects;
  }

  void markStored() {
    before.clear();
  }

  /** The format of what {@link #encode} has returned. */
  static DataFormat formatOf(byte[] encoded) throws IOException {
    return Frames.format(ByteBuffer.wrap(encoded).getInt(), "the index of a backup point");
  }

  /** Applies what {@link #encode} has returned for the next point, and returns its site ID. */
  String apply(byte[] encoded, boolean isWhole) throws IOException {
    format = formatOf(encoded);
    var plain = new ByteArrayInputStream(encoded, Integer.BYTES, encoded.length);
    if (isWhole) {
      logs.clear();
    }
    try (var in = new DataInputStream(new BufferedInputStream(new InflaterInputStream(plain)))) {
      String site = in.readUTF();
      for (int left = in.readInt(); left > 0; left--) {
        delete(in.readUTF());
      }
      Map<String, Optional<DataKey>> objects = new HashMap<>();
      for (int left = in.readInt(); left > 0; left--) {
        add(Entry.read(in, objects));
      }
      lastObjects = objects.values().stream().flatMap(Optional::stream).toList();
      markStored();
      return site;
    }
  }
}
