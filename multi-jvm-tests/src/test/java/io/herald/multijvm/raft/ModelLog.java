package io.herald.multijvm.raft;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.concurrent.CompletableFuture.completedFuture;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.persistence.journal.FileTask;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftState.Configuration;
import io.herald.persistence.replicated.ratis.transport.RaftPeers;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.ProtoUtils;

/**
 * The files of a model replica, written in the format and order of Ratis, and no more durably. The
 * log changes in memory first, and one thread then repeats each change on disk.
 */
final class ModelLog implements RaftLog {
  private static final byte[] HEADER = "RaftLog1".getBytes(ISO_8859_1);
  private static final Pattern SEGMENT = Pattern.compile("log_(inprogress_)?(\\d+)(?:-(\\d+))?");
  private static final Pattern VOTE = Pattern.compile("(?s)(?=.*\nterm=(\\d+)\n).*For=(\\S*)\n.*");
  private static final int PREALLOCATED_BYTES_MAX = 4096; // far less than Ratis, for speed
  private static final int BATCH_MAX = 128;

  /** After a write has taken this long, readers wait for it, as if the queue of Ratis were full. */
  private static final long STALL_NANOS = Duration.ofSeconds(1).toNanos();

  /** An entry, and its bytes in a segment. All replicas share the instance. */
  record Entry(LogPosition position, LogEntryProto proto, ByteBuffer frame) {
    static Entry of(LogEntryProto proto) {
      int length = proto.getSerializedSize();
      byte[] frame = new byte[CodedOutputStream.computeUInt32SizeNoTag(length) + length + 4];
      try {
        CodedOutputStream.newInstance(frame).writeMessageNoTag(proto);
      } catch (IOException impossible) {
        throw new AssertionError(impossible);
      }
      var checksum = new CRC32C();
      checksum.update(frame, 0, frame.length - 4);
      ByteBuffer bytes = ByteBuffer.wrap(frame).putInt(frame.length - 4, (int) checksum.getValue());
      return new Entry(new LogPosition(proto.getTerm(), proto.getIndex()), proto, bytes);
    }

    static Entry of(long term, long index, ByteBuffer proposal) {
      var entry = LogEntryProto.newBuilder().setTerm(term).setIndex(index);
      entry
          .getStateMachineLogEntryBuilder()
          .setLogData(ByteString.copyFrom(proposal.duplicate()))
          .setClientId(ByteString.copyFrom(new byte[16]))
          .setCallId(index);
      return of(entry.build());
    }

    static Entry of(long term, Configuration members) {
      var entry = LogEntryProto.newBuilder().setTerm(term).setIndex(members.index());
      entry
          .getConfigurationEntryBuilder()
          .addAllPeers(peers(members.current()))
          .addAllOldPeers(peers(members.previous()));
      return of(entry.build());
    }

    private static List<RaftPeerProto> peers(List<RaftMember> members) {
      return members.stream().map(each -> RaftPeers.peer(each).getRaftPeerProto()).toList();
    }

    private static List<RaftMember> members(List<RaftPeerProto> peers) {
      return ProtoUtils.toRaftPeers(peers).stream().map(RaftPeers::member).toList();
    }

    long index() {
      return position.index();
    }

    Optional<ByteBuffer> proposal() {
      return proto.hasStateMachineLogEntry()
          ? Optional.of(proto.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer())
          : Optional.empty();
    }

    Optional<Configuration> configuration() {
      return Optional.of(proto.getConfigurationEntry())
          .filter(any -> proto.hasConfigurationEntry())
          .map(
              own ->
                  new Configuration(
                      members(own.getPeersList()), members(own.getOldPeersList()), index()));
    }
  }

  record Vote(long term, String candidate) {}

  private static final class Segment {
    final long first;
    long last;
    long bytes = HEADER.length;
    boolean isOpen = true;
    Path file; // its name on disk, which lags behind
    boolean isEvicted;

    Segment(long first) {
      this.first = first;
      this.last = first - 1;
    }
  }

  private final ModelReplica replica;
  private final ModelNode node;
  private final RaftListener listener;
  private final Path current;
  private final LogShare share;
  private final long segmentBytes;
  private final Executor writer;
  private final List<Entry> entries = new ArrayList<>();
  private final List<Segment> segments = new ArrayList<>();
  final RaftFiles files;
  Vote vote; // the last one that was written
  long committed = -1;
  long flushed = -1;
  long snapshotIndex = -1;
  boolean isOpen;
  private long purged = -1;
  private List<Entry> batch; // null unless the last queued task is a write that has not begun
  private CompletableFuture<Void> queued = completedFuture(null);
  private CompletableFuture<Void> running = completedFuture(null);
  private long runningSince;
  private IOException failure;
  private FileChannel out; // null unless a segment is open on disk

  /** Formats the directory if it is new, and makes its files durable. */
  ModelLog(ModelReplica replica, Path directory, LogShare share) throws IOException {
    this.replica = replica;
    this.node = replica.node;
    this.listener = replica.listener;
    this.current = directory.resolve("current");
    this.share = share;
    this.segmentBytes = share.segmentBytes();
    this.writer = node.host.pool("raft-log", 1);
    Files.createDirectories(current);
    Files.deleteIfExists(current.resolve("raft-meta.tmp"));
    if (FileStatus.listIfExists(current).isEmpty()) {
      store(new Vote(node.network.firstTerm() - 1, ""));
    }
    Matcher stored = VOTE.matcher(Files.readString(current.resolve("raft-meta"), ISO_8859_1));
    if (!stored.matches()) {
      throw new IOException("the vote in " + current + " is corrupt");
    }
    vote = new Vote(Long.parseLong(stored.group(1)), stored.group(2));
    files =
        new RaftFiles(
            directory, FileSupport::syncDirectory, listener.diskTimer(), listener.fsyncing());
  }

  void store(Vote next) throws IOException {
    if (!next.equals(vote)) {
      String text = "#\nterm=" + next.term() + "\nvotedFor=" + next.candidate() + "\n";
      replace("raft-meta", text.getBytes(ISO_8859_1));
      vote = next;
    }
  }

  void store(Entry configuration) throws IOException {
    replace("raft-meta.conf", configuration.proto().toByteArray());
    Files.deleteIfExists(current.resolve("raft-meta.bootstrap"));
  }

  void storeFounders(Configuration founders) throws IOException {
    if (!founders.current().isEmpty() && storedConfiguration().isEmpty()) {
      var members = Entry.of(0, founders).proto().getConfigurationEntry();
      replace("raft-meta.bootstrap", members.toByteArray());
    }
  }

  /** Ratis renames the file even if the write has failed. */
  private void replace(String name, byte[] content) throws IOException {
    Path temporary = current.resolve(name + ".tmp");
    try (FileChannel file = FileChannel.open(temporary, CREATE, TRUNCATE_EXISTING, WRITE)) {
      try {
        writeFully(file, ByteBuffer.wrap(content));
      } finally {
        file.force(true);
        Files.move(temporary, current.resolve(name), ATOMIC_MOVE);
      }
    }
  }

  private static void writeFully(FileChannel file, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      file.write(bytes);
    }
  }

  private static void ignoringErrors(FileTask task) {
    try {
      task.run();
    } catch (IOException ignored) {
      // Ratis only logs it.
    }
  }

  Optional<Configuration> storedConfiguration() throws IOException {
    return RaftFiles.configuration(current.getParent()).flatMap(c -> Entry.of(c).configuration());
  }

  /** Reads the segments, and returns their entries. */
  List<Entry> load() throws IOException {
    List<Matcher> names =
        FileStatus.listIfExists(current).stream()
            .map(file -> SEGMENT.matcher(file.getFileName().toString()))
            .filter(Matcher::matches)
            .sorted(Comparator.comparing(name -> Long.parseLong(name.group(2))))
            .toList();
    for (Matcher name : names) {
      var segment = new Segment(Long.parseLong(name.group(2)));
      segment.file = current.resolve(name.group());
      segment.isOpen = name.group(1) != null;
      segment.isEvicted = name != names.get(names.size() - 1);
      List<Entry> read = parse(segment.file);
      if (read.isEmpty()) {
        Files.delete(segment.file);
        continue;
      }
      segment.last += read.size();
      if (read.get(0).index() != (entries.isEmpty() ? segment.first : next())
          || out != null
          || (!segment.isOpen && segment.last != Long.parseLong(name.group(3)))) {
        throw new IOException(segment.file + " has the wrong entries");
      }
      segment.bytes += bytes(read);
      entries.addAll(read);
      segments.add(segment);
      if (segment.isOpen) {
        out = FileChannel.open(segment.file, WRITE).truncate(segment.bytes).position(segment.bytes);
      }
    }
    List<Entry> all = List.copyOf(entries);
    isOpen = true;
    raiseSnapshotIndex();
    flushed = next() - 1;
    if (flushed < snapshotIndex) {
      onCaughtUp(snapshotIndex);
    }
    return all;
  }

  /** Accepts a partial entry or zeros at the end of a segment, and no other damage. */
  private static List<Entry> parse(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    List<Entry> read = new ArrayList<>();
    int at = Arrays.mismatch(HEADER, Arrays.copyOf(bytes, HEADER.length));
    if (at < 0) {
      for (at = HEADER.length; at < bytes.length && bytes[at] != 0; ) {
        var in = CodedInputStream.newInstance(Arrays.copyOfRange(bytes, at, at + 10));
        int length = in.readRawVarint32();
        int start = at + in.getTotalBytesRead();
        if (length < 0 || length > bytes.length - start - 4) {
          return read;
        }
        Entry entry = Entry.of(LogEntryProto.parseFrom(ByteBuffer.wrap(bytes, start, length)));
        if (!entry.frame().equals(ByteBuffer.wrap(bytes, at, start + length + 4 - at))) {
          throw new IOException("wrong checksum in " + file);
        }
        read.add(entry);
        at += entry.frame().limit();
      }
    }
    for (; at < bytes.length; at++) {
      if (bytes[at] != 0) {
        throw new IOException("extra bytes in " + file);
      }
    }
    return read;
  }

  static int bytes(List<Entry> entries) {
    return entries.stream().mapToInt(each -> each.frame().limit()).sum();
  }

  long first() {
    return entries.isEmpty() ? -1 : entries.get(0).index();
  }

  long next() {
    return entries.isEmpty() ? committed + 1 : first() + entries.size();
  }

  /** An entry from memory; null if there is none. */
  Entry get(long index) {
    return entries.isEmpty() || index < first() || index >= next()
        ? null
        : entries.get((int) (index - first()));
  }

  /** The position at an index, from the log or the store's durable state. */
  Optional<LogPosition> position(long index) {
    return Optional.ofNullable(get(index))
        .map(Entry::position)
        .or(() -> listener.durable().filter(durable -> durable.index() == index));
  }

  boolean has(LogPosition position) {
    return position(position.index()).equals(Optional.of(position))
        || listener.durable().equals(Optional.of(position));
  }

  /** Blocks to read the evicted segments among these entries. Returns fewer at the log's end. */
  List<Entry> read(long from, int countMax) throws IOException {
    List<Entry> read = new ArrayList<>();
    long bytes = 0;
    for (Entry next; read.size() < countMax && (next = get(from + read.size())) != null; ) {
      bytes += next.frame().limit();
      if (bytes > node.requestBytesMax && !read.isEmpty()) {
        break;
      }
      read.add(next);
    }
    for (Segment each : segments.toArray(Segment[]::new)) {
      if (each.isEvicted && each.last >= from && each.first < from + read.size()) {
        if (parse(each.file).size() <= each.last - each.first) {
          throw new IOException(each.file + " is too short");
        }
        each.isEvicted = false;
      }
    }
    return read;
  }

  /** Returns a future that completes when the entry is durable. */
  CompletableFuture<Void> append(Entry entry) {
    int size = entry.frame().limit();
    Segment open = openSegment();
    if (open != null
        && (get(open.last).position().term() != entry.position().term()
            || open.bytes + (size <= segmentBytes ? size : 1) > segmentBytes
            || entry
                .proposal()
                .filter(
                    bytes -> listener.startsSegment(bytes) || share.startsSegment(entry.index()))
                .isPresent())) {
      closeSegment(open);
    }
    if (openSegment() == null) {
      Segment created = new Segment(entry.index());
      open = created;
      segments.add(created);
      enqueue(() -> create(created));
    }
    entries.add(entry);
    open.last++;
    open.bytes += size;
    if (batch == null || batch.size() == BATCH_MAX) {
      List<Entry> taken = new ArrayList<>();
      enqueue(() -> write(taken));
      batch = taken;
    }
    batch.add(entry);
    return queued;
  }

  private Segment openSegment() {
    Segment last = segments.isEmpty() ? null : segments.get(segments.size() - 1);
    return last != null && last.isOpen ? last : null;
  }

  private void enqueue(FileTask task) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    batch = null;
    queued = done;
    writer.execute(
        () -> {
          running = done;
          runningSince = node.host.nanos();
          try {
            if (failure == null) {
              task.run();
            }
          } catch (IOException e) {
            failure = e;
            files.onLogFailed();
            listener.onDiskError(e);
          }
          ModelNode.complete(done, null, failure);
        });
  }

  private void create(Segment segment) throws IOException {
    segment.file = current.resolve("log_inprogress_" + segment.first);
    out = FileChannel.open(segment.file, CREATE, TRUNCATE_EXISTING, WRITE);
    writePreallocated(ByteBuffer.wrap(HEADER));
    out.force(false);
  }

  private void writePreallocated(ByteBuffer bytes) throws IOException {
    if (out.position() + bytes.remaining() > out.size()) {
      long ahead = Math.min(PREALLOCATED_BYTES_MAX, segmentBytes / 8);
      ByteBuffer zeros = ByteBuffer.allocate((int) Math.max(ahead, bytes.remaining()));
      while (zeros.hasRemaining()) {
        out.write(zeros, out.size());
      }
    }
    writeFully(out, bytes);
  }

  @SuppressWarnings("ReferenceEquality") // the batch itself, not an equal one
  private void write(List<Entry> taken) throws IOException {
    batch = batch == taken ? null : batch;
    if (taken.get(0).index() != flushed + 1) { // after a catch-up that ended within the log
      failure = new IOException("the log has a gap");
      replica.close();
      return;
    }
    long last = taken.get(taken.size() - 1).index();
    ByteBuffer bytes = ByteBuffer.allocate(bytes(taken));
    taken.forEach(entry -> bytes.put(entry.frame().duplicate()));
    CompletableFuture<Void> afterFsync = files.flush(last);
    writePreallocated(bytes.flip());
    out.force(false);
    IOUtils.getFromFuture(afterFsync, () -> "flush");
    flushed = last;
    replica.onFlushed();
  }

  private void closeSegment(Segment segment) {
    segment.isOpen = false;
    long last = segment.last;
    enqueue(
        () -> {
          closeFile();
          rename(segment, last);
          segments.forEach(each -> each.isEvicted |= each.last < segment.first);
        });
  }

  private void closeFile() {
    FileChannel open = out;
    out = null;
    if (open != null) {
      ignoringErrors(() -> open.truncate(open.position()));
      ignoringErrors(open::close);
    }
  }

  private void rename(Segment segment, long last) throws IOException {
    Path closed = current.resolve("log_" + segment.first + "-" + last);
    segment.file = Files.move(segment.file, closed, ATOMIC_MOVE);
  }

  /** Discards the entries from an index on. Blocks for an fsync. */
  void truncate(long index) {
    CompletableFuture<Void> afterward = files.truncate(index);
    List<Segment> changed = segments.stream().filter(each -> each.last >= index).toList();
    segments.removeIf(each -> each.first >= index);
    Segment cut = changed.get(0);
    List<Entry> tail = entries.subList((int) (index - first()), entries.size());
    cut.bytes -= bytes(tail.subList(0, (int) (cut.last - index + 1)));
    cut.last = index - 1;
    cut.isOpen = false;
    tail.clear();
    long length = cut.bytes;
    enqueue(
        () -> {
          closeFile();
          for (int i = changed.size() - 1; i >= 0 && changed.get(i).first >= index; i--) {
            Files.delete(changed.get(i).file);
          }
          if (cut.first < index) {
            try (FileChannel file = FileChannel.open(cut.file, WRITE)) {
              file.truncate(length);
            }
            rename(cut, index - 1);
          }
          IOUtils.getFromFuture(afterward, () -> "truncate");
          flushed = index - 1;
        });
  }

  void onCaughtUp(long index) {
    flushed = index;
    Segment open = openSegment();
    if (open != null && open.last <= index) {
      closeSegment(open);
    }
    deleteThrough(index);
  }

  private void raiseSnapshotIndex() {
    snapshotIndex = Math.max(snapshotIndex, listener.durable().orElse(LogPosition.NONE).index());
    committed = Math.max(committed, snapshotIndex);
  }

  private void deleteThrough(long index) {
    raiseSnapshotIndex();
    List<Segment> old = new ArrayList<>(); // newest first, as in Ratis
    while (!segments.isEmpty() && !segments.get(0).isOpen && segments.get(0).last <= index) {
      old.add(0, segments.remove(0));
    }
    purged = Math.max(purged, old.isEmpty() ? index : old.get(0).last);
    if (!old.isEmpty()) {
      entries.subList(0, (int) (old.get(0).last - first() + 1)).clear();
      enqueue(() -> ignoringErrors(() -> delete(old)));
    }
  }

  private static void delete(List<Segment> old) throws IOException {
    for (Segment each : old) {
      Files.delete(each.file);
    }
  }

  /** Drops the queued writes. Ratis waits only briefly for one that is running. */
  void close() {
    isOpen = false;
    failure = new IOException("the log is closed");
    CompletableFuture<Void> closed = CompletableFuture.runAsync(this::closeFile, writer);
    var unused = node.host.await(closed, Duration.ofSeconds(3));
  }

  void checkOpen() throws IOException {
    if (!isOpen) {
      throw new NotRunningException("the Raft log in " + current + " is closed");
    }
  }

  private void awaitReadable() throws IOException {
    if (!running.isDone() && node.host.nanos() - runningSince > STALL_NANOS) {
      var unused = node.host.await(running.exceptionally(failed -> null));
    }
    checkOpen();
  }

  Optional<LogPosition> lastEntry() {
    return Optional.ofNullable(get(next() - 1)).map(Entry::position);
  }

  @Override
  public long firstIndex() throws IOException {
    awaitReadable();
    return first();
  }

  @Override
  public long nextIndex() throws IOException {
    awaitReadable();
    return next();
  }

  @Override
  public Optional<LogPosition> last() throws IOException {
    awaitReadable();
    return lastEntry();
  }

  @Override
  public boolean isReadable(long fromIndex) throws IOException {
    awaitReadable();
    try {
      var unused = read(fromIndex, Integer.MAX_VALUE);
      return true;
    } catch (IOException damaged) {
      return false;
    }
  }

  @Override
  public void purge(long index) throws IOException {
    awaitReadable();
    if (index > purged && index >= first()) {
      deleteThrough(index);
    }
  }

  @Override
  public LongStream segmentEnds(long index) throws IOException {
    return files.segmentEnds(index);
  }

  @Override
  public LogShare share() {
    return share;
  }

  @Override
  public long cachedBytes() throws IOException {
    return files.newestBytes();
  }

  @Override
  public void deleteBefore(long index) throws IOException {
    files.deleteBefore(index);
  }

  @Override
  public long syncedIndex() {
    return files.progress().syncedIndex();
  }

  @Override
  public LogPosition everApplied() {
    return RaftPeers.position(files.progress().applied());
  }

  @Override
  public long eraseIndex() {
    return files.progress().eraseIndex();
  }

  @Override
  public void mustErase(long index) throws IOException {
    files.progress().mustErase(index);
  }

  @Override
  public boolean hasSuspectTail() {
    return files.hasSuspectTail();
  }

  @Override
  public void trustTail() {
    files.trustTail();
  }
}
