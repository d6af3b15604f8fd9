package io.herald.persistence.replicated.replica;

import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.raft.DamagedException;
import io.herald.persistence.replicated.raft.GroupDirectory;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.StoredEntry;
import io.herald.persistence.replicated.replica.RemoteReplica.Lengths;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * How much of a group's Raft log is durable in the store. After a crash, the log is replayed from
 * this point.
 *
 * <pre>
 *  0  checksum  8  CRC32C of the rest
 *  8  term      8
 * 16  index     8
 * 24  {@link Lengths}, and the catch-up index (8)
 *     then to the end of the file: a term (8) and its first index (8)
 * </pre>
 *
 * @param term the term of the last entry that is durable in the store
 * @param index the index of that entry; −1 if there is none
 * @param lengths the minimum expected highest sequence number of each log, by persistence ID
 * @param catchUpIndex the target index of the latest {@link CatchUp}; −1 if there was none
 * @param termStarts the index of the first entry of each recent term, which outlives the Raft log
 */
public record AppliedState(
    long term,
    long index,
    Map<String, Long> lengths,
    long catchUpIndex,
    Map<Long, Long> termStarts) {
  /** The subdirectory that Raft reserves for the state machine. */
  private static final String DIRECTORY = "sm";

  private static final String FILE = "applied";

  public static AppliedState initial() {
    return new AppliedState(0, -1, Map.of(), -1, Map.of());
  }

  /**
   * Reads a group's state, if it has one. Throws {@link DamagedException} if the file is corrupt.
   */
  public static AppliedState read(Path group) throws IOException {
    return readFile(file(group));
  }

  /**
   * The lengths that a group's logs had when it was split off, if this node has yet to start it.
   * Empty otherwise, and if they are unreadable.
   *
   * @param directory contains the Raft logs of all groups
   */
  public static Map<String, Long> inherited(DiskIdentity own, Path directory, int group)
      throws IOException {
    List<Path> all = own.directories(directory);
    OptionalInt parent = own.map().orElseThrow().keys().parent(group);
    try {
      return own.founds(group) && parent.isPresent() && read(all.get(group)).index() < 0
          ? readFile(splitFile(all.get(parent.getAsInt()), own.claim(group).orElseThrow().id()))
              .lengths()
          : Map.of();
    } catch (DamagedException unknown) {
      return Map.of();
    }
  }

  /** Durably records what {@link #inherited} returns, in the directory of the parent group. */
  static void writeSplit(Path parent, UUID child, Map<String, Long> lengths) throws IOException {
    new AppliedState(0, 0, lengths, -1, Map.of()).writeFile(splitFile(parent, child));
  }

  private static Path splitFile(Path parent, UUID child) {
    return file(parent).resolveSibling("split-" + child);
  }

  private static AppliedState readFile(Path file) throws IOException {
    if (!FileStatus.exists(file)) {
      return initial();
    }
    byte[] content = FileFormat.content(file, GroupDirectory.readAll(file));
    if (content.length < Long.BYTES || ByteBuffer.wrap(content).getLong() != checksum(content)) {
      throw new DamagedException(file + " is corrupt");
    }
    try (var in = new DataInputStream(new ByteArrayInputStream(content))) {
      in.skipNBytes(Long.BYTES);
      long term = in.readLong();
      long index = in.readLong();
      Map<String, Long> lengths = Lengths.from(in).byId();
      long catchUpIndex = in.readLong();
      Map<Long, Long> termStarts = new HashMap<>();
      while (in.available() > 0) {
        termStarts.put(in.readLong(), in.readLong());
      }
      return new AppliedState(term, index, lengths, catchUpIndex, termStarts);
    }
  }

  /**
   * Checks a stopped replica's whole Raft log against this state; see {@link RaftLogFiles#read}.
   *
   * @param entries receives the entries whose index is above {@code after}
   */
  public long readLog(RaftLogFiles files, Path group, long after, Consumer<StoredEntry> entries)
      throws IOException {
    return files.read(group, index, isFromCatchUp(), after, entries);
  }

  /** Replaces the state in a group's directory, atomically and durably. */
  public void write(Path group) throws IOException {
    writeFile(file(group));
  }

  private void writeFile(Path file) throws IOException {
    byte[] logs = new Lengths(index, lengths).toBytes();
    ByteBuffer content =
        ByteBuffer.allocate((4 + 2 * termStarts.size()) * Long.BYTES + logs.length);
    content.putLong(0).putLong(term).putLong(index).put(logs).putLong(catchUpIndex);
    termStarts.forEach((each, first) -> content.putLong(each).putLong(first));
    content.putLong(0, checksum(content.array()));
    Files.createDirectories(file.getParent());
    DurableFile.replace(file, content.array());
  }

  private static Path file(Path group) {
    return group.resolve(DIRECTORY).resolve(FILE);
  }

  private static long checksum(byte[] content) {
    var checksum = new CRC32C();
    checksum.update(content, Long.BYTES, content.length - Long.BYTES);
    return checksum.getValue();
  }

  /**
   * The state at the start of a catch-up. It omits the {@code obsolete} logs, which are about to be
   * deleted and must not count as lost after a crash.
   */
  AppliedState catchingUp(long toIndex, Collection<String> obsolete) {
    Map<String, Long> kept = new HashMap<>(lengths);
    obsolete.forEach(kept::remove);
    return new AppliedState(term, index, kept, toIndex, termStarts);
  }

  /**
   * Whether a catch-up is incomplete. Some logs may then be ahead of others, so the store cannot be
   * used without Raft.
   */
  public boolean isCatchingUp() {
    return index < catchUpIndex;
  }

  /**
   * Whether the replica reached {@code index} by copying another replica's store, in which case its
   * Raft log may not contain that entry.
   */
  public boolean isFromCatchUp() {
    return index >= 0 && index == catchUpIndex;
  }
}
