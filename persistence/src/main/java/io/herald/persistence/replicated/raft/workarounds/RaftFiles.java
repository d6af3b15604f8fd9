package io.herald.persistence.replicated.raft.workarounds;

import io.herald.common.file.FileStatus;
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
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.ProtoUtils;

/**
 * Makes a group's log and votes survive a power failure. Ratis fsyncs file contents but not
 * directory entries, so a new log segment could vanish with all its entries, and a lost vote could
 * result in two leaders. After a crash, Ratis also assumes that anything it can read is durable.
 */
public final class RaftFiles implements StateMachine.DataApi {
  private static final Pattern NAME = Pattern.compile("log_(?:inprogress_(\\d+)|(\\d+)-(\\d+))");
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int SEGMENT_HEADER_BYTES = 8;
  private static final int LENGTH_BYTES_MAX = 5;

  /** The first byte of every entry, which is the Protobuf tag of its term. */
  private static final byte TERM_TAG = 8;

  /** The Ratis file that stores this node's last vote, and Herald's backup of it. */
  private static final String VOTE = "raft-meta";

  private static final String KEPT_VOTE = "vote";

  /** The Ratis file that stores the group's latest configuration. */
  private static final String CONFIGURATION = "raft-meta.conf";

  /** Fsyncs a directory. */
  public interface Names {
    void sync(Path directory) throws IOException;
  }

  private final Path directory;
  private final Names names;
  private final FileInfo placeholder;
  private Optional<Path> open =
      Optional.empty(); // the segment with a durable directory entry; writer thread only

  public RaftFiles(Path group, Names names) {
    this.directory = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    this.names = names;
    this.placeholder =
        new FileInfo(directory.resolve(VOTE), null) {
          @Override
          public long getFileSize() {
            return 0;
          }
        };
  }

  /**
   * Describes a snapshot that has no files. The default Ratis log appender fails unless it can open
   * at least one file, so the result names a placeholder that always exists and is never read.
   */
  public SnapshotInfo snapshot(TermIndex last) {
    return new FileListSnapshotInfo(List.of(placeholder), last);
  }

  /**
   * Fsyncs the group's files before Ratis reads its log, because the previous process's writes may
   * be only in the page cache. The open segment is first rewritten in place, because Linux does not
   * write pages again after an fsync has failed.
   */
  public void makeDurable() throws IOException {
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
   * Stores a group's initial members before it starts. Ratis does so only after the first election,
   * so a replica that stopped before that election could never rejoin.
   */
  public void begin(List<RaftPeer> founders) throws IOException {
    Path file = directory.resolve(CONFIGURATION);
    if (!founders.isEmpty() && !FileStatus.exists(file)) {
      PrivateDirectory.replace(
          file,
          LogEntryProto.newBuilder()
              .setConfigurationEntry(
                  RaftConfigurationProto.newBuilder()
                      .addAllPeers(ProtoUtils.toRaftPeerProtos(founders)))
              .build()
              .toByteArray());
      names.sync(directory);
    }
  }

  /** The configuration that Ratis keeps outside a group's log; empty if there is none. */
  public static Optional<LogEntryProto> configuration(Path group) throws IOException {
    Path file = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME).resolve(CONFIGURATION);
    return FileStatus.exists(file)
        ? Optional.of(LogEntryProto.parseFrom(Files.readAllBytes(file)))
        : Optional.empty();
  }

  /** Whether Ratis has created a group's directory but has never started the group. */
  public static boolean hasNeverStarted(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    return FileStatus.exists(group)
        && !FileStatus.exists(current.resolve(CONFIGURATION))
        && hasNoEntries(group);
  }

  /** The directory for the files of a damaged replica. Ratis does not start groups from it. */
  public static Path quarantine(Path group) {
    return group.resolveSibling(group.getFileName() + ".damaged");
  }

  public static boolean hasNoEntries(Path group) throws IOException {
    return segments(group).isEmpty();
  }

  /** A segment file of the Raft log; {@code last} is {@link Long#MAX_VALUE} while it is open. */
  private record Segment(Path file, long first, long last) {
    /** Parses names like {@code log_1-17} or {@code log_inprogress_18}; empty for other names. */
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

  /** The files of a group's log, in order. */
  private static List<Segment> segments(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    return FileStatus.listIfExists(current).stream()
        .flatMap(Segment::of)
        .sorted(Comparator.comparingLong(Segment::first))
        .toList();
  }

  /**
   * Deletes and omits the segments left over from an interrupted purge. Ratis deletes old segments
   * newest first, and cannot read the remaining ones if a crash interrupts the deletion.
   */
  private static List<Segment> withoutLeftovers(List<Segment> all, long durable)
      throws IOException {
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
   * Reads the log of a group that is not running, and redoes truncations that a power failure has
   * undone.
   *
   * @param durable the index of the last entry known to have been fsynced
   * @param isFromCatchUp whether the replica reached {@code durable} by copying data from another
   *     replica. In that case, its log may end before that index
   * @param entries receives the index and bytes of each readable entry
   * @return the index of the last entry; −1 if there has never been one
   * @throws DamagedException if an entry that other members may rely on is missing. A torn tail
   *     after a power failure is ignored, because it was never acknowledged
   */
  public static long read(
      Path group, long durable, boolean isFromCatchUp, BiConsumer<Long, ByteBuffer> entries)
      throws IOException {
    long next = -1;
    for (Segment segment : withoutLeftovers(segments(group), durable)) {
      if (next < 0 ? segment.first() > durable + 1 : segment.first() != next) {
        throw new DamagedException(group, Math.max(next, durable + 1));
      }
      next = segment.first();
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment.file()));
      bytes.position(Math.min(SEGMENT_HEADER_BYTES, bytes.limit()));
      while (next <= segment.last()) {
        ByteBuffer entry = entry(bytes);
        if (entry == null) {
          break;
        }
        entries.accept(next++, entry);
      }
      if (!segment.isOpen() && next <= segment.last()) {
        throw new DamagedException(group, next);
      }
      if (!segment.isOpen() && bytes.hasRemaining()) {
        truncateAgain(segment, bytes.position());
      }
    }
    if (next >= 0 && next <= durable) {
      if (!isFromCatchUp) {
        throw new DamagedException(group, next);
      }
      // Delete the old log that a catch-up has superseded. The node stopped before Ratis did so.
      for (Segment obsolete : segments(group)) {
        Files.delete(obsolete.file());
      }
    }
    return Math.max(next - 1, durable);
  }

  /**
   * Fails if an intact entry follows what {@link #read} treats as a torn tail, which suggests
   * corruption. A power failure can leave the same pattern harmlessly, so call this only if no
   * other replica of the log remains.
   */
  public static void checkTail(Path group) throws IOException {
    for (Segment open : segments(group).stream().filter(Segment::isOpen).toList()) {
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(open.file()));
      long next = open.first();
      int end = Math.min(SEGMENT_HEADER_BYTES, bytes.limit());
      for (; entry(bytes.position(end)) != null; next++) {
        end = bytes.position();
      }
      for (int tag = end; tag < bytes.limit(); tag++) {
        if (bytes.get(tag) == TERM_TAG) { // avoids computing a checksum at every position
          for (int begin = Math.max(end, tag - LENGTH_BYTES_MAX); begin < tag; begin++) {
            if (entry(bytes.position(begin)) != null) {
              throw new DamagedException(group, next);
            }
          }
        }
      }
    }
  }

  /**
   * Repeats a truncation that a power failure has undone. Ratis truncates and renames a segment
   * that conflicts with the leader's log without an fsync, so the discarded entries may reappear.
   */
  private static void truncateAgain(Segment segment, long length) throws IOException {
    try (FileChannel file = FileChannel.open(segment.file(), StandardOpenOption.WRITE)) {
      file.truncate(length);
    }
  }

  /** Parses an entry that {@link #read} has found. */
  public static LogEntryProto parse(ByteBuffer entry) {
    try {
      return LogEntryProto.parseFrom(entry);
    } catch (InvalidProtocolBufferException impossible) { // its checksum is valid
      throw new UncheckedIOException(impossible);
    }
  }

  /** Reads the next entry: a varint length, the entry, and a checksum of both. */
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

  /** Thrown when a group's files are missing data that had been fsynced. */
  public static final class DamagedException extends IOException {
    private static final long serialVersionUID = 1L;

    public DamagedException(String reason) {
      super(reason);
    }

    public DamagedException(Path group, long entry) {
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
   * Called by Ratis before it fsyncs entries. If the previous segment has been closed, this fsyncs
   * the directory so that the new segment's name is durable.
   */
  @Override
  public CompletableFuture<Void> flush(long index) {
    try {
      if (open.isEmpty() || !FileStatus.exists(open.get())) {
        names.sync(directory);
        open = openSegment();
      }
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Called when Ratis truncates entries that conflict with the leader's log. Makes the next flush
   * fsync the directory again, because the next segment may reuse the name of a deleted one.
   *
   * @return a future that Ratis waits for on the writer thread after deleting the files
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
  public void syncVote() throws IOException {
    if (!keepVote(directory)) {
      throw new IOException("the vote could not be written");
    }
    names.sync(directory);
  }

  /**
   * Restores the last durable vote. On a full disk, Ratis replaces the vote with an empty file and
   * then fails to restart. Must be called before Ratis reads the file.
   */
  public static void restoreVote(Path group) throws IOException {
    Path current = group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
    Path kept = current.resolve(KEPT_VOTE);
    if (FileStatus.exists(kept) && intactVote(current).isEmpty()) {
      PrivateDirectory.replace(current.resolve(VOTE), Files.readAllBytes(kept));
    }
  }

  /** Deletes a directory tree atomically, because Ratis cannot start from a partly deleted one. */
  public static void deleteAll(Path directory) throws IOException {
    Path gone = directory.resolveSibling(directory.getFileName() + ".gone");
    PrivateDirectory.delete(gone); // left over from an earlier run
    if (FileStatus.exists(directory)) {
      PrivateDirectory.delete(Files.move(directory, gone, StandardCopyOption.ATOMIC_MOVE));
    }
  }

  private static Optional<String> intactVote(Path current) throws IOException {
    Path vote = current.resolve(VOTE);
    return Optional.of(FileStatus.exists(vote) ? Files.readString(vote) : "")
        .filter(lines -> lines.contains("\nterm=") && lines.endsWith("\n"));
  }

  /**
   * Backs up the vote file if it is intact, and returns whether it was. Synchronized, because this
   * node may be voting for another node at the same moment that it becomes leader.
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
