package io.herald.persistence.replicated;

import io.herald.persistence.journal.PrivateDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.ProtoUtils;

/**
 * Makes the log and the votes of a group survive a power cut. Ratis forces to the disk what it
 * writes into a file, but never the file's name: a new segment of its log would be gone with all
 * entries in it, and a vote would be forgotten, so that two nodes could lead. After a crash, Ratis
 * also takes for durable whatever it can read.
 */
final class RaftFiles implements StateMachine.DataApi {
  private static final Pattern NAME = Pattern.compile("log_(?:inprogress_(\\d+)|(\\d+)-(\\d+))");
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int SEGMENT_HEADER_BYTES = 8;

  /** Ratis's file with the last vote of this node, and Herald's backup of it. */
  private static final String VOTE = "raft-meta";

  private static final String KEPT_VOTE = "vote";

  /** Ratis's file with the last configuration of the group. */
  static final String CONFIGURATION = "raft-meta.conf";

  /** Forces the names in a directory to the disk. */
  interface Names {
    void sync(Path directory) throws IOException;
  }

  private final Path directory;
  private final Names names;
  private Optional<Path> open =
      Optional.empty(); // segment with a durable name; writing thread only

  RaftFiles(Path group, Names names) {
    this.directory = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    this.names = names;
  }

  /**
   * Before Ratis reads its log: what the last process has written may be in the page cache only.
   * Nobody knows whether an fsync has failed, after which the next one does nothing. So the segment
   * that was not closed is written over itself.
   */
  void makeDurable() throws IOException {
    for (Path segment : openSegment().stream().toList()) {
      try (FileChannel file =
          FileChannel.open(segment, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
        for (long position = 0; file.read(chunk.clear(), position) > 0; ) {
          for (chunk.flip(); chunk.hasRemaining(); ) {
            position += file.write(chunk, position);
          }
        }
        file.force(true);
      }
    }
    var unused = keepVote(directory);
    Path group = directory.getParent();
    for (Path changed : List.of(directory, group, group.getParent())) {
      names.sync(changed);
    }
  }

  /**
   * Stores the first members of a group before it starts. Ratis does that only when the members
   * have elected a leader; a disk that stops before would never take part again.
   */
  void begin(List<Member> founders) throws IOException {
    Path file = directory.resolve(CONFIGURATION);
    if (!founders.isEmpty() && Files.notExists(file)) {
      List<RaftPeer> members = founders.stream().map(Member::toPeer).toList();
      PrivateDirectory.replace(
          file,
          LogEntryProto.newBuilder()
              .setConfigurationEntry(
                  RaftConfigurationProto.newBuilder()
                      .addAllPeers(ProtoUtils.toRaftPeerProtos(members)))
              .build()
              .toByteArray());
      names.sync(directory);
    }
  }

  /** Whether a group has never run on this disk, although Ratis has made its directory. */
  static boolean isUnbegun(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    return Files.exists(group)
        && Files.notExists(current.resolve(CONFIGURATION))
        && hasNoEntries(group);
  }

  /** Where the files of a damaged replica are kept. Ratis does not start a group from there. */
  static Path quarantine(Path group) {
    return group.resolveSibling(group.getFileName() + ".damaged");
  }

  static boolean hasNoEntries(Path group) throws IOException {
    return segments(group).isEmpty();
  }

  /**
   * A file of Raft's log.
   *
   * @param last its last entry; {@link Long#MAX_VALUE} while it is being written
   */
  private record Segment(Path file, long first, long last) {
    /** From {@code log_1-17} or {@code log_inprogress_18}; nothing from any other name. */
    static Stream<Segment> of(Path file) {
      Matcher name = NAME.matcher(file.getFileName().toString());
      return name.matches()
          ? Stream.of(
              new Segment(
                  file,
                  Long.parseLong(name.group(2) == null ? name.group(1) : name.group(2)),
                  name.group(2) == null ? Long.MAX_VALUE : Long.parseLong(name.group(3))))
          : Stream.empty();
    }

    boolean isOpen() {
      return last == Long.MAX_VALUE;
    }
  }

  /** The files of a group's log, in their order. */
  private static List<Segment> segments(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    if (Files.notExists(current)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(current)) {
      return files.flatMap(Segment::of).sorted(Comparator.comparingLong(Segment::first)).toList();
    }
  }

  /** Ratis deletes old files from the newest on, and cannot read what is left after a crash. */
  private static List<Segment> withoutRemains(List<Segment> all, long durable) throws IOException {
    for (int i = all.size() - 1; i > 0; i--) {
      long first = all.get(i).first();
      if (first - 1 != all.get(i - 1).last() && first <= durable + 1) {
        for (Segment old : all.subList(0, i)) {
          Files.delete(old.file());
        }
        return all.subList(i, all.size());
      }
    }
    return all;
  }

  /**
   * Reads the log of a group that does not run.
   *
   * @param applied names the last entry that had surely been forced to the disk
   * @param entries gets the index and the bytes of each entry that can be read
   * @return the last entry that there is; −1 if there has been none
   * @throws DamagedException if an entry is missing on which the others may count. What a power cut
   *     has left half written at the end does not matter: nobody has relied on it
   */
  static long read(Path group, AppliedState applied, BiConsumer<Long, ByteBuffer> entries)
      throws IOException {
    long durable = applied.index();
    long next = -1;
    for (Segment segment : withoutRemains(segments(group), durable)) {
      if (next < 0 ? segment.first() > durable + 1 : segment.first() != next) {
        throw new DamagedException(group, Math.max(next, durable + 1));
      }
      next = segment.first();
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment.file()));
      bytes.position(Math.min(SEGMENT_HEADER_BYTES, bytes.limit()));
      for (ByteBuffer entry = entry(bytes); entry != null; entry = entry(bytes)) {
        entries.accept(next++, entry);
      }
      if (!segment.isOpen() && next <= segment.last()) {
        throw new DamagedException(group, next);
      }
    }
    if (next >= 0 && next <= durable) {
      if (!applied.isFromCatchUp()) {
        throw new DamagedException(group, next);
      }
      // The node stopped before Ratis had dropped the log that the catch-up replaces.
      for (Segment obsolete : segments(group)) {
        Files.delete(obsolete.file());
      }
    }
    return Math.max(next - 1, durable);
  }

  /** Parses an entry that {@link #read} has found. */
  static LogEntryProto parse(ByteBuffer entry) {
    try {
      return LogEntryProto.parseFrom(entry);
    } catch (InvalidProtocolBufferException impossible) { // its checksum is right
      throw new UncheckedIOException(impossible);
    }
  }

  /** The next entry: its length in as few bytes as it needs, the entry, and a checksum of both. */
  private static ByteBuffer entry(ByteBuffer segment) {
    int begin = segment.position();
    int length = 0;
    for (int shift = 0; shift < Integer.SIZE && segment.hasRemaining(); shift += 7) {
      byte next = segment.get();
      length |= (next & 0x7f) << shift;
      if (next >= 0) {
        break;
      }
    }
    if (length <= 0 || length > segment.remaining() - Integer.BYTES) {
      return null;
    }
    ByteBuffer entry = segment.slice(segment.position(), length);
    segment.position(segment.position() + length);
    var checksum = new CRC32C();
    checksum.update(segment.duplicate().flip().position(begin));
    return segment.getInt() == (int) checksum.getValue() ? entry : null;
  }

  /** A group's files lack data that had been forced to the disk. */
  static final class DamagedException extends IOException {
    private static final long serialVersionUID = 1L;

    DamagedException(String reason) {
      super(reason);
    }

    DamagedException(Path group, long entry) {
      this("the Raft log in %s is damaged: entry %d cannot be read".formatted(group, entry));
    }
  }

  private Optional<Path> openSegment() throws IOException {
    return segments(directory.getParent()).stream()
        .filter(Segment::isOpen)
        .map(Segment::file)
        .findFirst();
  }

  /**
   * Ratis calls this before it forces entries. A new segment begins when the last one is closed.
   */
  @Override
  public CompletableFuture<Void> flush(long index) {
    try {
      if (open.isEmpty() || Files.notExists(open.get())) {
        names.sync(directory);
        open = openSegment();
      }
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Ratis drops entries that are not those of the leader. The next segment may have the name of one
   * that has been deleted.
   *
   * @return Ratis waits for this when it has deleted the files, on the thread that writes
   */
  @Override
  public CompletableFuture<Void> truncate(long index) {
    return new CompletableFuture<>() {
      @Override
      public Void get() {
        open = Optional.empty();
        return null;
      }
    };
  }

  /** Makes this node's last vote durable, whether for itself or for another node. */
  void syncVote() throws IOException {
    if (!keepVote(directory)) {
      throw new IOException("the vote could not be written");
    }
    names.sync(directory);
  }

  /**
   * Restores the last vote that was durable. On a full disk, Ratis replaces it by an empty file,
   * and cannot start again. Must be called before Ratis reads the file.
   */
  static void restoreVote(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    Path kept = current.resolve(KEPT_VOTE);
    if (Files.exists(kept) && intactVote(current).isEmpty()) {
      PrivateDirectory.replace(current.resolve(VOTE), Files.readAllBytes(kept));
    }
  }

  /**
   * Deletes a directory with all that is in it, if it exists. After a crash, Ratis finds all of it
   * or nothing: it cannot start with a part.
   */
  static void deleteAll(Path directory) throws IOException {
    Path gone = directory.resolveSibling(directory.getFileName() + ".gone");
    PrivateDirectory.delete(gone); // from an earlier time
    if (Files.exists(directory)) {
      PrivateDirectory.delete(Files.move(directory, gone, StandardCopyOption.ATOMIC_MOVE));
    }
  }

  private static Optional<String> intactVote(Path current) throws IOException {
    Path vote = current.resolve(VOTE);
    return Optional.of(Files.exists(vote) ? Files.readString(vote) : "")
        .filter(lines -> lines.contains("\nterm=") && lines.endsWith("\n"));
  }

  /**
   * Copies the vote and returns true, if it is intact. One at a time, because a node may vote for
   * another one just when it becomes the leader.
   */
  private static synchronized boolean keepVote(Path current) throws IOException {
    Optional<String> vote = intactVote(current);
    if (vote.isPresent()) {
      PrivateDirectory.replace(
          current.resolve(KEPT_VOTE), vote.get().getBytes(StandardCharsets.UTF_8));
    }
    return vote.isPresent();
  }
}
