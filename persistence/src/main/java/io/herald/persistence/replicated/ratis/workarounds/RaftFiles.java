package io.herald.persistence.replicated.ratis.workarounds;

import io.herald.cluster.runtime.BusyTime;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.format.FileFormat;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.journal.FileTask;
import io.herald.persistence.journal.VersionField;
import io.herald.persistence.replicated.raft.DamagedException;
import io.herald.persistence.replicated.raft.GroupDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a group's log and votes survive a power failure. Ratis fsyncs file contents but not
 * directory entries, so a new log segment could vanish with all its entries, and a lost vote could
 * result in two leaders. After a crash, Ratis also assumes that anything it can read is durable.
 */
public final class RaftFiles implements StateMachine.DataApi, Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(RaftFiles.class);
  private static final Pattern NAME = Pattern.compile("log_(?:inprogress_(\\d+)|(\\d+)-(\\d+))");
  private static final int CHUNK_BYTES = 1 << 20;
  private static final byte[] SEGMENT_HEADER = "RaftLog1".getBytes(StandardCharsets.US_ASCII);
  private static final int LENGTH_BYTES_MAX = 5;

  /** The first byte of every entry, which is the Protobuf tag of its term. */
  private static final byte TERM_TAG = 8;

  /** The Ratis file that stores this node's last vote, and Herald's backup of it. */
  private static final String VOTE = "raft-meta";

  private static final String KEPT_VOTE = "vote";

  private static final Pattern TERM = Pattern.compile("\nterm=(\\d{1,18})\n");
  private static final Pattern VOTED_FOR = Pattern.compile("\nvotedFor=[-\\w]*\n");

  /** An empty file that marks a replica as having a {@linkplain #hasSuspectTail suspect tail}. */
  private static final String SUSPECT_TAIL = "suspect-tail";

  private static final String SEGMENT_COPY = "segment.tmp";

  /** The Ratis file that stores the group's latest configuration. */
  private static final String CONFIGURATION = "raft-meta.conf";

  /** The Ratis file that stores a group's initial members, until it has a configuration. */
  private static final String FOUNDERS = "raft-meta.bootstrap";

  /** Fsyncs a directory. */
  public interface Names {
    void sync(Path directory) throws IOException;
  }

  private final Path directory;
  private final Names names;
  private final FileInfo placeholder;
  private final DiskTimer timer;
  private final BusyTime fsyncing;
  private final LogProgress progress;
  private volatile boolean hasSuspectTail;
  private volatile Optional<DiskTimer.Operation> flushing = Optional.empty();
  private Optional<Path> open =
      Optional.empty(); // the segment with a durable directory entry; writer thread only

  /** Opens the files of a replica that is starting. */
  public RaftFiles(Path group, Names names, DiskTimer timer, BusyTime fsyncing) throws IOException {
    this.timer = timer;
    this.fsyncing = fsyncing;
    this.hasSuspectTail = FileStatus.exists(suspectMarker(group));
    this.directory = current(group);
    this.names = names;
    this.placeholder =
        new FileInfo(directory.resolve(VOTE), null) {
          @Override
          public long getFileSize() {
            return 0;
          }
        };
    this.progress = new LogProgress(group, progressContent(group), timer);
  }

  public LogProgress progress() {
    return progress;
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
    Path applied = LogProgress.path(group).getParent(); // the log may begin after that checkpoint
    for (Path changed : List.of(directory, applied, group, group.getParent())) {
      names.sync(changed);
    }
    progress.onSynced(lastIndex(group)); // Ratis acknowledges these entries without another fsync
  }

  /** The index of the last readable entry in a group's log; −1 if the log has no segment. */
  private static long lastIndex(Path group) throws IOException {
    List<Segment> all = segments(group);
    if (all.isEmpty()) {
      return -1;
    }
    Segment newest = all.get(all.size() - 1);
    return newest.isOpen() ? newest.skipTo(Long.MAX_VALUE, newest.content()) : newest.last();
  }

  /**
   * The last index of each closed segment that has entries up to an index, in order. Ratis purges
   * only whole segments, but does not tell where they end.
   */
  public LongStream segmentEnds(long index) throws IOException {
    return segments(directory.getParent()).stream()
        .filter(segment -> !segment.isOpen() && segment.first() <= index)
        .mapToLong(Segment::last);
  }

  /** The size of the newest two segments. One that Ratis renames meanwhile counts as empty. */
  public long newestBytes() throws IOException {
    List<Segment> all = segments(directory.getParent());
    long bytes = 0;
    for (Segment each : all.subList(Math.max(0, all.size() - 2), all.size())) {
      try {
        bytes += Files.size(each.file());
      } catch (NoSuchFileException renamed) {
        LOG.debug("{} has just been closed or deleted", each.file());
      }
    }
    return bytes;
  }

  /**
   * Deletes the segments that end before an index, oldest first. That includes one that Ratis has
   * failed to rename, which ends where the next one begins.
   */
  public void deleteBefore(long index) throws IOException {
    List<Segment> all = segments(directory.getParent());
    for (int i = 0; i < all.size(); i++) {
      Segment each = all.get(i);
      if (each.last() < index || (i + 1 < all.size() && all.get(i + 1).first() <= index)) {
        timer.run("deleting", each.file(), () -> Files.deleteIfExists(each.file()));
      }
    }
  }

  /**
   * Fsyncs the name of the configuration that Ratis has stored during a catch-up. A replica without
   * one rejects every candidate, although its leader may already have made it a member.
   */
  public static void syncConfiguration(Path group) throws IOException {
    FileSupport.syncDirectory(current(group));
  }

  /** The configuration that Ratis keeps outside a group's log; empty if there is none. */
  public static Optional<LogEntryProto> configuration(Path group) throws IOException {
    Path latest = current(group).resolve(CONFIGURATION);
    Path file = hasContent(latest) ? latest : current(group).resolve(FOUNDERS);
    if (!hasContent(file)) {
      return Optional.empty();
    }
    try {
      byte[] content = GroupDirectory.readAll(file);
      return Optional.of(
          file.equals(latest)
              ? LogEntryProto.parseFrom(content)
              : LogEntryProto.newBuilder()
                  .setConfigurationEntry(RaftConfigurationProto.parseFrom(content))
                  .build());
    } catch (InvalidProtocolBufferException corrupt) {
      throw new DamagedException(file + " is corrupt");
    }
  }

  private static boolean hasContent(Path file) throws IOException {
    return FileStatus.exists(file) && Files.size(file) > 0;
  }

  /** Whether Ratis has created a group's directory but has never started the group. */
  public static boolean hasNeverStarted(Path group) throws IOException {
    return FileStatus.exists(group) && hasNoEntries(group) && configuration(group).isEmpty();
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

    ByteBuffer content() throws IOException {
      byte[] bytes = GroupDirectory.readAll(file);
      int digit = SEGMENT_HEADER.length - 1; // the header ends with the version
      if (bytes.length > digit && Arrays.equals(bytes, 0, digit, SEGMENT_HEADER, 0, digit)) {
        VersionField.check(file, bytes[digit] - '0', SEGMENT_HEADER[digit] - '0', false);
      }
      return ByteBuffer.wrap(bytes);
    }

    /**
     * Reads the entries up to an index, or up to the first unreadable one. Leaves {@code content}
     * at the end of the last entry that was read, or at 0 if the header is unreadable.
     *
     * @return the index of that entry; {@code first} − 1 if there is none
     */
    long read(long toIndex, ByteBuffer content, BiConsumer<Long, ByteBuffer> entries) {
      long index = first - 1;
      if (content
          .slice(0, Math.min(SEGMENT_HEADER.length, content.limit()))
          .equals(ByteBuffer.wrap(SEGMENT_HEADER))) {
        int end = SEGMENT_HEADER.length;
        for (ByteBuffer entry;
            index < toIndex && (entry = entry(content.position(end))) != null; ) {
          end = content.position();
          entries.accept(++index, entry);
        }
        content.position(end);
      }
      return index;
    }

    long skipTo(long toIndex, ByteBuffer content) {
      return read(toIndex, content, (index, entry) -> {});
    }

    void truncate(long length) throws IOException {
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
        channel.truncate(length);
      }
    }
  }

  /** The files of a group's log, in order. */
  private static List<Segment> segments(Path group) throws IOException {
    return FileStatus.listIfExists(current(group)).stream()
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
   * @throws DamagedException if an entry that is known to have been fsynced is missing. See {@link
   *     #checkTail} for the later entries
   */
  public static long read(
      Path group, long durable, boolean isFromCatchUp, BiConsumer<Long, ByteBuffer> entries)
      throws IOException {
    long next = -1;
    boolean isAfterOpen = false;
    for (Segment segment : withoutLeftovers(segments(group), durable)) {
      if (isAfterOpen && segment.isOpen()) {
        discardSecondOpen(group, segment);
        continue;
      }
      isAfterOpen = segment.isOpen();
      if (next < 0 ? segment.first() > durable + 1 : segment.first() != next) {
        throw new DamagedException(group, Math.max(next, durable + 1));
      }
      ByteBuffer bytes = segment.content();
      next = segment.read(segment.last(), bytes, entries) + 1;
      if (!segment.isOpen() && next <= segment.last()) {
        throw new DamagedException(group, next);
      }
      if (!segment.isOpen() && bytes.hasRemaining()) {
        // Ratis truncates and renames a segment that conflicts with the leader's log without an
        // fsync, so the discarded entries may reappear after a power failure.
        segment.truncate(bytes.position());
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
    long last = Math.max(next - 1, durable);
    if (last < syncedIndex(group)) {
      throw new DamagedException(group, last + 1);
    }
    return last;
  }

  /**
   * Ratis cannot load two open segments. The rename of the first was lost, so the directory was not
   * fsynced since, and no entry of the second was acknowledged.
   */
  private static void discardSecondOpen(Path group, Segment segment) throws IOException {
    if (segment.first() <= syncedIndex(group)) { // not after a power cut
      throw new DamagedException(group, segment.first());
    }
    Files.delete(segment.file());
  }

  /**
   * Fails unless the bytes after the log's last readable entry are clearly an interrupted write:
   * the start of one entry, followed only by zeros. Anything else is either corruption of entries
   * that were acknowledged, or a write whose sectors reached the disk out of order.
   */
  public static void checkTail(Path group) throws IOException {
    for (Segment open : segments(group).stream().filter(Segment::isOpen).toList()) {
      ByteBuffer bytes = open.content();
      long last = open.skipTo(Long.MAX_VALUE, bytes);
      if (!isInterruptedWrite(bytes)) {
        throw new DamagedException(group, last + 1);
      }
    }
    if (FileStatus.exists(suspectMarker(group))) { // an earlier start has cut off such a tail
      throw new DamagedException(group, lastIndex(group) + 1);
    }
  }

  private static boolean isInterruptedWrite(ByteBuffer tail) {
    int begin = tail.position();
    int end = tail.limit();
    while (end > begin && tail.get(end - 1) == 0) {
      end--;
    }
    if (begin == 0) {
      return end <= SEGMENT_HEADER.length;
    }
    long length = length(tail);
    if (end > tail.position() + length) { // the entry's checksum, or something after it, is there
      return false;
    }
    for (int tag = begin; tag < end; tag++) { // a corrupt length may hide intact entries
      if (tail.get(tag) == TERM_TAG) { // avoids computing a checksum at every position
        for (int at = Math.max(begin, tag - LENGTH_BYTES_MAX); at < tag; at++) {
          if (length(tail.position(at)) > 0
              && tail.position() == tag
              && entry(tail.position(at)) != null) {
            return false;
          }
        }
      }
    }
    return true;
  }

  /** Cuts the open segment of a stopped replica at its first unreadable entry. */
  public static void discardTail(Path group) throws IOException {
    for (Segment open : segments(group).stream().filter(Segment::isOpen).toList()) {
      ByteBuffer bytes = open.content();
      var unused = open.skipTo(Long.MAX_VALUE, bytes);
      open.truncate(bytes.position());
    }
  }

  /**
   * Prepares the files of a replica that has stopped after an error, by replacing the open segment
   * with a copy of its fsynced entries. A new file is needed because Ratis may still flush and
   * truncate the old one, seconds after it has stopped. Fails quickly if the disk still cannot
   * write.
   *
   * @param syncedIndex the last entry of the last successful fsync
   */
  public static void prepareRestart(Path group, long syncedIndex) throws IOException {
    repairMetadata(group);
    if (intactVote(current(group), VOTE).isEmpty()) {
      throw new DamagedException("the files in " + group + " have disappeared");
    }
    syncVote(group);
    Path copy = current(group).resolve(SEGMENT_COPY);
    for (Segment open : segments(group).stream().filter(Segment::isOpen).toList()) {
      ByteBuffer bytes = open.content();
      var unused = open.skipTo(Math.max(syncedIndex, syncedIndex(group)), bytes);
      try (FileChannel file =
          FileChannel.open(
              copy,
              StandardOpenOption.CREATE,
              StandardOpenOption.TRUNCATE_EXISTING,
              StandardOpenOption.WRITE)) {
        for (bytes.flip(); bytes.hasRemaining(); ) {
          file.write(bytes);
        }
        file.force(true);
        Files.move(copy, open.file(), StandardCopyOption.ATOMIC_MOVE);
      } finally {
        Files.deleteIfExists(copy);
      }
    }
  }

  private static Path current(Path group) {
    return group.resolve(RaftStorageDirectory.CURRENT_DIR_NAME);
  }

  private static byte[] progressContent(Path group) throws IOException {
    Path file = LogProgress.path(group);
    return FileStatus.exists(file)
        ? FileFormat.content(file, GroupDirectory.readAll(file))
        : new byte[0];
  }

  /** The index up to which a replica is known to have fsynced its log; −1 if that is unknown. */
  static long syncedIndex(Path group) throws IOException {
    return LogProgress.syncedIndex(progressContent(group));
  }

  private static Path suspectMarker(Path group) {
    return current(group).resolve(SUSPECT_TAIL);
  }

  /** Durably marks a stopped replica's tail as suspect. Do this before the tail is discarded. */
  public static void suspectTail(Path group) throws IOException {
    DurableFile.replace(suspectMarker(group), new byte[0]);
  }

  /** Whether {@link #checkTail} has failed, and no leader has confirmed the log since. */
  public boolean hasSuspectTail() {
    return hasSuspectTail;
  }

  /** Records that the log has all entries that this replica has ever acknowledged, if committed. */
  public void trustTail() {
    if (hasSuspectTail) {
      hasSuspectTail = false;
      Path marker = suspectMarker(directory.getParent());
      try {
        timer.run("deleting", marker, () -> Files.deleteIfExists(marker));
      } catch (IOException e) { // the replica is then cautious again after its next start
        LOG.debug("Cannot delete {}", marker, e);
      }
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
    int length = length(segment);
    if (length <= 0 || length > segment.remaining() - Integer.BYTES) {
      return null;
    }
    ByteBuffer entry = segment.slice(segment.position(), length);
    segment.position(segment.position() + length);
    var checksum = new CRC32C();
    checksum.update(segment.duplicate().flip().position(begin));
    return segment.getInt() == (int) checksum.getValue() ? entry : null;
  }

  private static int length(ByteBuffer segment) {
    int length = 0;
    for (int shift = 0; shift < Integer.SIZE && segment.hasRemaining(); shift += 7) {
      byte next = segment.get();
      length |= (next & 0x7f) << shift;
      if (next >= 0) {
        break;
      }
    }
    return length;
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
   *
   * @return a future that Ratis waits for on the writer thread after a successful fsync, and before
   *     the entries count as durable. That requires {@code statemachine.data.sync=false}
   */
  @Override
  public CompletableFuture<Void> flush(long index) {
    DiskTimer.Operation fsync = timer.begin("fsync of the Raft log in", directory);
    flushing = Optional.of(fsync);
    fsyncing.busy(true);
    try {
      if (open.isEmpty() || !FileStatus.exists(open.get())) {
        names.sync(directory);
        open = openSegment();
      }
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    return whenAwaited(
        () -> {
          fsync.close();
          fsyncing.busy(false);
          progress.onSynced(index);
        });
  }

  /**
   * Called before Ratis truncates entries that conflict with the leader's log. Makes the next flush
   * fsync the directory again, because the next segment may reuse the name of a deleted one.
   *
   * @return a future that Ratis waits for on the writer thread after deleting the files
   */
  @Override
  public CompletableFuture<Void> truncate(long index) {
    try {
      progress.beforeTruncation(index);
    } catch (IOException e) { // at worst, a crash now makes the log look damaged
      LOG.debug("Cannot record the truncation of the Raft log in {}", directory, e);
    }
    return whenAwaited(
        () -> {
          open = Optional.empty();
          progress.afterTruncation();
        });
  }

  /** A future that runs a task on the thread that waits for it. */
  private static CompletableFuture<Void> whenAwaited(FileTask task) {
    return new CompletableFuture<>() {
      @Override
      public Void get() throws ExecutionException {
        try {
          task.run();
          return null;
        } catch (IOException e) {
          throw new ExecutionException(e);
        }
      }
    };
  }

  /** Ends the timing of an fsync that has failed, because Ratis then skips the flush's future. */
  public void onLogFailed() {
    flushing.ifPresent(DiskTimer.Operation::close);
    fsyncing.busy(false);
  }

  /** Call this once Ratis has stopped writing the log. */
  @Override
  public void close() throws IOException {
    onLogFailed();
    progress.close();
  }

  /** Makes this node's last vote durable, whether for itself or for another node. */
  public static void syncVote(Path group) throws IOException {
    if (!keepVote(current(group))) {
      throw new IOException("the vote could not be written");
    }
    FileSupport.syncDirectory(current(group));
  }

  /**
   * Like {@link #syncVote(Path)}, but fails unless the durable vote rules out another one in this
   * term. A candidate's own election can overwrite the vote that it has just granted with an older
   * state, because Ratis stores the two under different locks.
   */
  public static void syncVote(Path group, long term) throws IOException {
    syncVote(group);
    Optional<String> kept = intactVote(current(group), KEPT_VOTE);
    if (term(kept) < term || (term(kept) == term && kept.orElseThrow().contains("\nvotedFor=\n"))) {
      throw new IOException("the vote was overwritten");
    }
  }

  /**
   * Restores the last durable vote if the vote file is corrupt, and deletes empty configurations.
   * On a full disk, Ratis replaces each of these files with an empty one, and then cannot start.
   *
   * @throws DamagedException if the group has entries, but no readable vote
   */
  public static void repairMetadata(Path group) throws IOException {
    for (String name : List.of(CONFIGURATION, FOUNDERS)) {
      if (!hasContent(current(group).resolve(name))) {
        Files.deleteIfExists(current(group).resolve(name));
      }
    }
    Optional<String> vote = intactVote(current(group), VOTE);
    Optional<String> kept = intactVote(current(group), KEPT_VOTE);
    if (term(kept) > term(vote)) {
      DurableFile.replaceWithoutDirectorySync(
          current(group).resolve(VOTE), kept.orElseThrow().getBytes(StandardCharsets.ISO_8859_1));
    } else if (vote.isEmpty() && !hasNoEntries(group)) {
      throw new DamagedException("the last vote in " + group + " cannot be read");
    }
  }

  /** The term in the content of a vote file; −1 if there is none. */
  private static long term(Optional<String> vote) {
    return vote.map(TERM::matcher)
        .filter(Matcher::find)
        .map(term -> Long.parseLong(term.group(1)))
        .orElse(-1L);
  }

  private static Optional<String> intactVote(Path current, String name) throws IOException {
    Path vote = current.resolve(name);
    try {
      return Optional.of(
              FileStatus.exists(vote)
                  ? new String(GroupDirectory.readAll(vote), StandardCharsets.ISO_8859_1)
                  : "")
          .filter(lines -> TERM.matcher(lines).find() && VOTED_FOR.matcher(lines).find());
    } catch (DamagedException unreadable) {
      return Optional.empty();
    }
  }

  /**
   * Backs up the vote file if it is intact, and returns whether it was. Synchronized, because this
   * node may be voting for another node at the same moment that it becomes leader.
   */
  private static synchronized boolean keepVote(Path current) throws IOException {
    Optional<String> vote = intactVote(current, VOTE);
    if (vote.isPresent()) {
      DurableFile.replaceWithoutDirectorySync(
          current.resolve(KEPT_VOTE), vote.get().getBytes(StandardCharsets.ISO_8859_1));
    }
    return vote.isPresent();
  }
}
