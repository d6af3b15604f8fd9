package io.herald.persistence.replicated;

import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.replicated.Comparison.Lengths;
import io.herald.persistence.replicated.RaftFiles.DamagedException;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32C;
import org.apache.ratis.server.storage.RaftStorageDirectory;

/**
 * How much of a group's Raft log is durable in the store. After a crash, the log is applied again
 * from there.
 *
 * <pre>
 *  0  checksum  8  CRC32C of the rest
 *  8  term      8
 * 16  index     8
 * 24  {@link LeaseRows}, {@link Lengths}, and the catch-up index (8; absent in older files)
 * </pre>
 *
 * @param term of the last entry that is durable in the store
 * @param index of that entry; −1 if there is none
 * @param leases the lease rows after that entry
 * @param lengths the lowest sequence number at which each log may end, by persistence id
 * @param catchUpIndex the index that the latest {@link CatchUp} was to reach; −1 if there was none
 */
record AppliedState(
    long term, long index, LeaseRows leases, Map<String, Long> lengths, long catchUpIndex) {
  private static final String FILE = "applied";

  /** Earlier versions deleted their data before a catch-up, and left this file until its end. */
  private static final String LEGACY_CATCH_UP = "copying";

  static AppliedState initial() {
    return new AppliedState(0, -1, new LeaseRows(), Map.of(), -1);
  }

  /**
   * Reads the state in a group's directory; the initial one if none has been written.
   *
   * @throws DamagedException if the file is corrupt
   */
  static AppliedState read(Path group) throws IOException {
    Path file = file(group);
    if (Files.exists(file.resolveSibling(LEGACY_CATCH_UP))) {
      throw new DamagedException("an earlier version was stopped while it replaced " + group);
    } else if (Files.notExists(file)) {
      return initial();
    }
    byte[] content = Files.readAllBytes(file);
    if (content.length < Long.BYTES || ByteBuffer.wrap(content).getLong() != checksum(content)) {
      throw new DamagedException(file + " is corrupt");
    }
    try (var in = new DataInputStream(new ByteArrayInputStream(content))) {
      in.skipNBytes(Long.BYTES);
      long term = in.readLong();
      long index = in.readLong();
      var leases = new LeaseRows();
      leases.read(in);
      Map<String, Long> lengths = Lengths.from(in).byId();
      return new AppliedState(
          term, index, leases, lengths, in.available() > 0 ? in.readLong() : -1);
    }
  }

  /** Replaces the state in a group's directory, atomically and durably. */
  void write(Path group) throws IOException {
    byte[] rows = leases.toBytes();
    byte[] logs = new Lengths(index, lengths).toBytes();
    ByteBuffer content = ByteBuffer.allocate(4 * Long.BYTES + rows.length + logs.length);
    content.putLong(0).putLong(term).putLong(index).put(rows).put(logs).putLong(catchUpIndex);
    content.putLong(0, checksum(content.array()));
    Path file = file(group);
    Files.createDirectories(file.getParent());
    PrivateDirectory.replace(file, content.array());
    PrivateDirectory.sync(file.getParent());
  }

  private static Path file(Path group) {
    return group.resolve(RaftStorageDirectory.STATE_MACHINE_DIR_NAME).resolve(FILE);
  }

  private static long checksum(byte[] content) {
    var checksum = new CRC32C();
    checksum.update(content, Long.BYTES, content.length - Long.BYTES);
    return checksum.getValue();
  }

  /**
   * The state at the start of a catch-up.
   *
   * @param obsolete logs that are about to be deleted, and must not count as lost after a crash
   */
  AppliedState catchingUp(long toIndex, Collection<String> obsolete) {
    Map<String, Long> kept = new HashMap<>(lengths);
    obsolete.forEach(kept::remove);
    return new AppliedState(term, index, leases, kept, toIndex);
  }

  /** Whether some logs may be ahead of others, so that the store cannot be used without Raft. */
  boolean isCatchingUp() {
    return index < catchUpIndex;
  }

  /** Whether a catch-up has reached this index, so that the Raft log need not reach it. */
  boolean isFromCatchUp() {
    return index >= 0 && index == catchUpIndex;
  }
}
