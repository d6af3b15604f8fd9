package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Durability;
import io.herald.persistence.journal.Storage.WriteBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The node's write-ahead log, which lets one fsync make the batches of many persistence IDs
 * durable. Each batch also has a reserved position in the log file of its persistence ID and is
 * written there no later than when the commit file fills up. The log files are then fsynced and the
 * commit file is reused. After a crash, {@link CommitReplay} copies any missing batches from the
 * commit log to the log files.
 *
 * <p>With {@link Durability#POWER}, a single thread commits using {@link #append}, {@link #force}
 * and {@link #repair}. With {@link Durability#PROCESS}, any thread may {@link #offer} a batch. A
 * store uses only one of the two modes.
 *
 * <p>A commit file that has batches of a deleted log is flushed early and overwritten with zeros;
 * see {@link #onDeleted}.
 */
final class CommitLog {
  static final String SUFFIX = ".commit";

  /** The size of both a file header and a group header. Each ends with a checksum. */
  private static final int HEADER_BYTES = 28;

  private static final int CHECKED_BYTES = 24;
  private static final long RETRY_NANOS = 1_000_000_000;

  /** The deletions within this time share one erasure, which fsyncs all changed log files. */
  private static final long ERASE_DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** Larger batches bypass the commit log, because writing to their log file is just as cheap. */
  private static final int OFFERED_BYTES_MAX = 4096;

  private final Storage storage;
  private final Path directory;
  private final long fileBytesMax;
  private final long unwrittenBytesMax;
  private final StoreMonitor monitor;
  private final FsyncThreads fsync;
  private final ExecutorService flusher = NodeRuntime.current().pool("herald-store-flush", 1);

  /** The only thread that may call {@link #append}, {@link #force} and {@link #repair}. */
  private final ExecutorService committer = NodeRuntime.current().pool("herald-store-commit", 1);

  private final Set<String> deleted = new HashSet<>(); // since the last erasure; guarded by itself
  private final ReentrantLock offering = new ReentrantLock();
  private volatile boolean offersEnded;
  private volatile CommitFile active; // if null, the next append creates a file
  private CompletableFuture<CommitFile> flushing = CompletableFuture.completedFuture(null);
  private volatile boolean flushFails;
  private volatile boolean closing;
  private long nextGroup = 1;
  private int nextFile = 1;
  private final AtomicLong unwrittenBytes = new AtomicLong();
  private final AtomicBoolean isWritingBack = new AtomicBoolean();
  private boolean broken;

  CommitLog(Storage storage, Path directory, EmbeddedStoreSettings settings, StoreMonitor monitor) {
    this.storage = storage;
    this.directory = directory;
    this.fileBytesMax = settings.commitLogBytes();
    this.unwrittenBytesMax = settings.commitLogBufferBytes();
    this.monitor = monitor;
    this.fsync = new FsyncThreads("herald-store-flush", settings.fsyncThreads());
  }

  ExecutorService committer() {
    return committer;
  }

  /**
   * Writes batches into the page cache as one group.
   *
   * @throws IOException if the write failed; no batch in the group is stored, and {@link #repair}
   *     must succeed before the next group
   */
  void append(List<PlacedBatch> placements) throws IOException {
    var group = new Group(nextGroup, placements);
    if (active == null) {
      CommitFile spare = takeSpare();
      active = spare == null ? create() : spare;
    } else if (active.end + group.bytes() > fileBytesMax && active.end > 0) {
      roll();
    }
    try {
      active.append(group, fileBytesMax);
    } catch (Throwable e) {
      broken = true;
      throw e;
    }
    nextGroup++;
    if (unwrittenBytes.addAndGet(group.bytes()) > unwrittenBytesMax) {
      writeBack();
    }
  }

  /**
   * Copies one batch into a memory-mapped file so that it survives a process crash. This avoids a
   * write system call, which would dominate the cost. Never waits for the disk or another thread.
   *
   * @return the new end of the log, or null if the batch is too large or the commit log is
   *     currently full; the caller must then write the batch to its log file
   */
  EventLog.Mark offer(EventLog log, LogRecord.Batch batch) {
    long bytes = batch.recordBytes();
    if (offersEnded || bytes > OFFERED_BYTES_MAX || !offering.tryLock()) {
      return null;
    }
    try {
      if (offersEnded || !hasSpace() || !log.canReserve(bytes, Durability.PROCESS)) {
        return null;
      }
      PlacedBatch placed = log.reserve(batch);
      var group = new Group(nextGroup++, List.of(placed));
      try {
        active.append(group, fileBytesMax);
      } catch (Throwable e) {
        monitor.failed("write to the commit log", e);
        log.rollBack(e);
        replaceActive();
        return null;
      }
      unwrittenBytes.addAndGet(group.bytes());
      log.context().sync().written(log, placed.file());
      return placed.mark();
    } finally {
      offering.unlock();
    }
  }

  /** Whether the active file has space for another batch. If not, starts freeing space. */
  private boolean hasSpace() {
    if (unwrittenBytes.get() > unwrittenBytesMax) {
      if (isWritingBack.compareAndSet(false, true)) {
        fsync.execute(this::writeBack);
      }
      return false;
    }
    if (active != null && active.end + 2 * OFFERED_BYTES_MAX <= fileBytesMax) {
      return true;
    }
    if (!flushing.isDone()) {
      return false;
    }
    CommitFile full = active;
    active = flushing.join();
    flushing =
        CompletableFuture.supplyAsync(
            () -> full == null ? createMapped() : flushWithRetries(full), flusher);
    return active != null;
  }

  private CommitFile createMapped() {
    try {
      CommitFile created =
          CommitFile.createMapped(storage, directory.resolve(nextFile++ + SUFFIX), fileBytesMax);
      offersEnded |= created == null;
      return created;
    } catch (IOException e) {
      monitor.failed("creating a commit log file", e);
      // From now on, batches go directly to the log files, which is slower but safe.
      offersEnded = true;
      return null;
    }
  }

  /** Stops using the commit file after a failed write, and deletes it once it has been flushed. */
  private void replaceActive() {
    CommitFile damaged = active;
    active = null;
    flushing =
        flushing.thenApplyAsync(
            other -> {
              try {
                flushWithRetries(damaged).delete();
              } catch (IOException e) {
                monitor.failed("removing a commit log file", e);
              }
              return other;
            },
            flusher);
  }

  void force() throws IOException {
    try {
      active.force();
    } catch (Throwable e) {
      broken = true; // it is unknown which pages have reached the disk
      throw e;
    }
  }

  /** Takes the file that is ready for reuse, without waiting; null if there is none. */
  private CommitFile takeSpare() {
    if (!flushing.isDone()) {
      return null;
    }
    CommitFile spare = flushing.join();
    flushing = CompletableFuture.completedFuture(null);
    return spare;
  }

  private CommitFile create() throws IOException {
    return CommitFile.create(storage, directory.resolve(nextFile++ + SUFFIX));
  }

  /**
   * Switches from the full commit file to the other of the two commit files. Waits until the
   * batches in that other file are durable in their log files, so that it can be overwritten.
   */
  private void roll() throws IOException {
    if (flushFails) {
      throw new IOException(
          "the commit log is full because its batches cannot be written to their log files");
    }
    CommitFile full = active;
    CommitFile flushed = NodeRuntime.current().await(flushing);
    active = flushed == null ? create() : flushed;
    flushing = CompletableFuture.supplyAsync(() -> flushWithRetries(full), flusher);
  }

  /** Schedules the erasure of a purged log's batches from the commit files and from the heap. */
  void onDeleted(String persistenceId) {
    synchronized (deleted) {
      if (deleted.isEmpty()) {
        var unused = NodeRuntime.current().schedule(ERASE_DELAY_NANOS, this::eraseDeleted);
      }
      deleted.add(persistenceId);
    }
  }

  /** Starts to erase the commit files that have batches of deleted logs. Does not block. */
  void eraseDeleted() {
    Set<String> ids;
    synchronized (deleted) {
      ids = Set.copyOf(deleted);
      deleted.clear();
    }
    betweenCommits(() -> erase(ids));
  }

  /** Erases one file at a time, so that commits can continue in the other one. */
  private void erase(Set<String> ids) {
    boolean isInActive = active != null && active.markIfHas(ids);
    if (flushing.isDone()) {
      CommitFile spare = flushing.join();
      if (spare != null && spare.markIfHas(ids)) {
        flushing = CompletableFuture.supplyAsync(() -> flushWithRetries(spare), flusher);
      } else {
        if (isInActive) {
          flushActive(spare);
        }
        return;
      }
    }
    var unused = flushing.thenRun(() -> betweenCommits(() -> erase(ids)));
  }

  private void flushActive(CommitFile spare) {
    try {
      repair(); // deletes the active file if a write to it has failed
    } catch (IOException e) { // the next commit tries again
      monitor.failed("emptying the commit log", e);
      return;
    }
    CommitFile used = active;
    if (used != null) {
      flushing = CompletableFuture.supplyAsync(() -> flushWithRetries(used), flusher);
      active = spare;
    }
  }

  /** Runs a task while no batch is being committed or offered, unless the store is closing. */
  private void betweenCommits(Runnable task) {
    try {
      committer.execute(
          () -> {
            offering.lock();
            try {
              if (!closing) {
                task.run();
              }
            } finally {
              offering.unlock();
            }
          });
    } catch (RejectedExecutionException closed) {
      // Closing the store deletes the commit files.
    }
  }

  /**
   * Retries {@link #flush} until it succeeds or the store closes. Until then, the commit file may
   * contain the only durable copy of its batches, so it cannot be reused.
   */
  private CommitFile flushWithRetries(CommitFile full) {
    while (true) {
      try {
        CommitFile flushed = flush(full);
        flushFails = false;
        return flushed;
      } catch (IOException e) {
        flushFails = true;
        monitor.failed("emptying the commit log", e);
        if (closing) {
          throw new CompletionException(e);
        }
        NodeRuntime.current().pause(RETRY_NANOS);
      }
    }
  }

  /** Makes the batches of a commit file durable in their log files, so that it can be reused. */
  private CommitFile flush(CommitFile full) throws IOException {
    var failures = new AtomicInteger();
    List<Runnable> tasks =
        full.dirtyFiles.entrySet().stream()
            .<Runnable>map(entry -> () -> flush(entry.getKey(), entry.getValue(), failures))
            .toList();
    fsync.runAll(tasks);
    if (failures.get() > 0) {
      throw new IOException("cannot write " + failures + " log files");
    }
    full.clear();
    return full;
  }

  private void flush(LogFile file, EventLog log, AtomicInteger failures) {
    try {
      log.sync(file);
    } catch (Throwable e) { // even after an OutOfMemoryError, retain the commit file
      failures.incrementAndGet();
      monitor.failed("fsync of " + file.path(), e);
    }
  }

  /** Writes buffered batches to their log files without an fsync, to release their memory. */
  void writeBack() {
    unwrittenBytes.set(0);
    isWritingBack.set(false);
    CommitFile current = active;
    if (current == null) {
      return;
    }
    for (EventLog log : current.dirtyFiles.values()) {
      try {
        log.writeBack();
      } catch (Throwable e) {
        monitor.failed("write to " + log.directory(), e);
      }
    }
  }

  /**
   * Recovers from a failed write or fsync. Makes all acknowledged batches durable in their log
   * files, then deletes the commit file along with any unacknowledged groups.
   *
   * @throws IOException if the repair fails; nothing may be committed then, not even directly to
   *     the log files
   */
  void repair() throws IOException {
    if (!broken) {
      return;
    }
    CommitFile damaged = active;
    if (damaged != null) {
      Files.deleteIfExists(flush(damaged).path); // if this fails, the file stays open for a retry
      active = null;
      damaged.file.close();
    }
    storage.syncDirectory(directory); // otherwise the file could reappear after a power failure
    broken = false;
  }

  /** Stops retrying failed flushes. Call this first at shutdown, or a commit may stay blocked. */
  void stopRetrying() {
    closing = true;
  }

  /** Flushes and deletes the commit files. If a flush fails, keeps them and returns false. */
  boolean close() {
    boolean done = true;
    offering.lock();
    try {
      offersEnded = true;
    } finally {
      offering.unlock();
    }
    try {
      CommitFile other = NodeRuntime.current().await(flushing);
      if (other != null) {
        other.delete();
      }
      if (active != null) {
        flush(active).delete();
      }
      storage.syncDirectory(directory);
    } catch (IOException | CompletionException e) {
      monitor.failed("emptying the commit log", e);
      done = false;
    }
    flusher.shutdown();
    fsync.close();
    return done;
  }

  static ByteBuffer fileHeader(long firstGroup) {
    var header = ByteBuffer.allocate(HEADER_BYTES);
    header.putLong(CommitFile.MAGIC).putInt(CommitFile.VERSION).putInt(0).putLong(firstGroup);
    return header.putInt(checksum(header)).flip();
  }

  private static int checksum(ByteBuffer header) {
    return LogRecord.crc32c(header.duplicate().position(0).limit(CHECKED_BYTES));
  }

  /**
   * One of the two commit files. It is preallocated and reused, because an fsync that changes no
   * metadata takes 25 to 50% less time than one that extends the file (ext4, virtual disk). Stale
   * groups from an earlier use may follow the last group; their numbers identify them.
   *
   * <pre>
   *  0  magic         8  "HERALDCL"
   *  8  version       4  1
   * 12  reserved      4  0
   * 16  first group   8  number of the first group in this use; groups are numbered consecutively
   * 24  checksum      4  CRC32C of bytes 0 to 23
   * 28  groups, see {@link Group}
   * </pre>
   */
  private static final class CommitFile {
    private static final long MAGIC = 0x48455241_4C44434CL;
    private static final int VERSION = 1;
    private static final int ALLOCATED_AHEAD = 4 * 1024 * 1024;
    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(WriteBuffer.BYTES);

    private final Path path;
    private final Storage.File file;

    /** The log files whose newest batches may be stored only in this file. */
    private final Map<LogFile, EventLog> dirtyFiles = new ConcurrentHashMap<>();

    /** The persistence IDs of the previous use, whose batches may not be overwritten yet. */
    private Set<String> staleIds = Set.of();

    private volatile boolean mustBeErased;
    private long allocated;
    private long end; // bytes used
    private long staleEnd; // bytes used in the previous use

    private CommitFile(Path path, Storage.File file) {
      this.path = path;
      this.file = file;
    }

    static CommitFile create(Storage storage, Path path) throws IOException {
      return create(storage, path, storage.createNew(path));
    }

    /** Creates a memory-mapped file; null if the storage does not support that. */
    static CommitFile createMapped(Storage storage, Path path, long bytes) throws IOException {
      Storage.File file = storage.createMapped(path, bytes);
      return file == null ? null : create(storage, path, file);
    }

    private static CommitFile create(Storage storage, Path path, Storage.File file)
        throws IOException {
      try {
        storage.syncDirectory(path.getParent());
      } catch (IOException e) {
        file.close();
        throw e;
      }
      return new CommitFile(path, file);
    }

    /** Appends a group of batches, preceded by the file header if the file is empty. */
    void append(Group group, long bytesMax) throws IOException {
      long bytes = HEADER_BYTES + group.bytes();
      allocate(end + bytes, bytesMax);
      WriteBuffer buffer = file.writeAt(end);
      if (end == 0) {
        buffer.put(fileHeader(group.number()));
      }
      group.writeTo(buffer);
      end = buffer.finish();
      for (PlacedBatch placement : group.placements()) {
        dirtyFiles.putIfAbsent(placement.file(), placement.log());
      }
    }

    private void allocate(long needed, long bytesMax) throws IOException {
      if (needed <= allocated) {
        return;
      }
      long wanted = Math.max(needed, Math.min(bytesMax, needed + ALLOCATED_AHEAD));
      writeZeros(allocated, wanted);
      allocated = wanted;
    }

    private void writeZeros(long from, long to) throws IOException {
      for (long at = from; at < to; ) {
        at = file.writeFully(ZEROS.slice(0, (int) Math.min(ZEROS.capacity(), to - at)), at);
      }
    }

    void force() throws IOException {
      file.force();
    }

    /** Marks this file for erasure if it may have batches of these logs, and returns the mark. */
    boolean markIfHas(Set<String> persistenceIds) {
      if (Stream.concat(staleIds.stream(), ids()).anyMatch(persistenceIds::contains)) {
        mustBeErased = true;
      }
      return mustBeErased;
    }

    private Stream<String> ids() {
      return dirtyFiles.values().stream().map(EventLog::persistenceId);
    }

    /**
     * Empties the file for its next use. All its batches must be durable in their log files. Unless
     * the file is marked for erasure, they stay in it until that use ends.
     */
    void clear() throws IOException {
      writeZeros(0, HEADER_BYTES);
      if (mustBeErased) {
        file.force(); // after a power failure, a header before erased groups would look like damage
        writeZeros(HEADER_BYTES, Math.max(end, staleEnd));
        file.force();
        staleIds = Set.of();
        staleEnd = 0;
        mustBeErased = false;
      } else {
        writeZeros(end, staleEnd);
        staleIds = ids().collect(Collectors.toSet());
        staleEnd = end;
      }
      dirtyFiles.clear();
      end = 0;
    }

    void delete() throws IOException {
      file.close();
      Files.deleteIfExists(path);
    }
  }

  /**
   * A batch in the commit log that still has to be written to its position in a log file.
   *
   * @param position the byte offset in the log file
   * @param bytes its size in the log file
   * @param mark the end of the log after this batch
   */
  record PlacedBatch(
      EventLog log,
      LogFile file,
      long position,
      int bytes,
      LogRecord.Batch batch,
      EventLog.Mark mark) {}

  /**
   * The batches, from any number of logs, that share one fsync of the commit log. After a power
   * failure, either the group is complete or none of its batches was acknowledged. Big-endian
   * layout:
   *
   * <pre>
   *  0  magic           4  "HGRP"
   *  4  reserved        4  0
   *  8  number          8  the previous group's number plus one
   * 16  body bytes      8
   * 24  checksum        4  CRC32C of bytes 0 to 23
   * 28  body: for each batch
   *       name bytes    2
   *       name             directory of the log, see {@link EscapedName}
   *       first         8  first sequence number of its file, which is the file's name
   *       incarnation   4  of its file, see {@link LogFile}
   *       position      8  in its file
   *       bytes         4
   *       records          exactly as in its file
   *     checksum        4  CRC32C of the body
   * </pre>
   */
  record Group(long number, List<PlacedBatch> placements, long bodyBytes) {
    static final int CHECKSUM_BYTES = 4;

    /** Size of an entry without its name and its records. */
    private static final int ENTRY_BYTES = 26;

    private static final int PLACE_BYTES = 24;
    private static final int MAGIC = 0x48475250;

    /** A batch as read back from a group's body. */
    record Entry(
        String name, long firstSequenceNr, int incarnation, long position, ByteBuffer records) {

      static Entry read(ByteBuffer body) {
        var name = new byte[body.getShort()];
        body.get(name);
        long firstSequenceNr = body.getLong();
        int incarnation = body.getInt();
        long position = body.getLong();
        int bytes = body.getInt();
        ByteBuffer records = body.slice(body.position(), bytes);
        body.position(body.position() + bytes);
        return new Entry(
            new String(name, StandardCharsets.US_ASCII),
            firstSequenceNr,
            incarnation,
            position,
            records);
      }

      /** Encodes a group that contains only this batch. */
      ByteBuffer toGroup(long number) {
        int bodyBytes = ENTRY_BYTES + name.length() + records.remaining();
        var group = ByteBuffer.allocate(HEADER_BYTES + bodyBytes + CHECKSUM_BYTES);
        group.put(header(number, bodyBytes));
        group.putShort((short) name.length()).put(name.getBytes(StandardCharsets.US_ASCII));
        group.putLong(firstSequenceNr).putInt(incarnation).putLong(position);
        group.putInt(records.remaining()).put(records.duplicate());
        return group.putInt(LogRecord.crc32c(group.slice(HEADER_BYTES, bodyBytes))).flip();
      }
    }

    private static ByteBuffer header(long number, long bodyBytes) {
      var header = ByteBuffer.allocate(HEADER_BYTES);
      header.putInt(MAGIC).putInt(0).putLong(number).putLong(bodyBytes);
      return header.putInt(checksum(header)).flip();
    }

    /** The body without the checksum at its end, or null if the checksum is wrong. */
    static ByteBuffer checkedBody(ByteBuffer bytes) {
      int length = bytes.remaining() - CHECKSUM_BYTES;
      ByteBuffer body = bytes.slice(bytes.position(), length);
      return LogRecord.crc32c(body.duplicate()) == bytes.getInt(bytes.position() + length)
          ? body
          : null;
    }

    Group(long number, List<PlacedBatch> placements) {
      this(number, placements, bytesOf(placements));
    }

    private static long bytesOf(List<PlacedBatch> placements) {
      long bytes = 0;
      for (PlacedBatch placement : placements) {
        bytes += ENTRY_BYTES + placement.log().directoryName().length + placement.bytes();
      }
      return bytes;
    }

    long bytes() {
      return HEADER_BYTES + bodyBytes() + CHECKSUM_BYTES;
    }

    void writeTo(WriteBuffer buffer) throws IOException {
      buffer.put(header(number, bodyBytes));
      buffer.startChecksum();
      for (PlacedBatch placement : placements) {
        byte[] name = placement.log().directoryName();
        buffer.room(Short.BYTES).putShort((short) name.length);
        buffer.put(name);
        buffer
            .room(PLACE_BYTES)
            .putLong(placement.file().firstSequenceNr())
            .putInt(placement.file().incarnation())
            .putLong(placement.position())
            .putInt(placement.bytes());
        placement.batch().writeTo(buffer, placement.file().salt());
      }
      int checksum = buffer.finishChecksum();
      buffer.room(CHECKSUM_BYTES).putInt(checksum);
    }
  }

  /** Sequentially reads the groups written since the file was last cleared. */
  static final class Reader {
    private final Storage.File file;
    private final long firstGroup;
    private long position = HEADER_BYTES;
    private long number;

    Reader(Storage.File file) throws IOException {
      this.file = file;
      this.firstGroup = readFirstGroup(file);
      this.number = firstGroup;
    }

    /** The first group number in the file header, or 0 if the header is not intact. */
    private static long readFirstGroup(Storage.File file) throws IOException {
      var header = ByteBuffer.allocate(HEADER_BYTES);
      if (file.readFully(header, 0) < HEADER_BYTES || header.getLong(0) != CommitFile.MAGIC) {
        return 0;
      }
      boolean isIntact = header.getInt(CHECKED_BYTES) == checksum(header);
      VersionField.check(file, header.getInt(8), CommitFile.VERSION, isIntact);
      return isIntact && header.getInt(8) == CommitFile.VERSION ? header.getLong(16) : 0;
    }

    long firstGroup() {
      return firstGroup;
    }

    /**
     * The body of the next group, or null at the end. An incomplete group also marks the end: it
     * was being written during the crash, so none of its batches was acknowledged.
     */
    ByteBuffer next() throws IOException {
      ByteBuffer body = firstGroup == 0 ? null : body();
      if (body != null) {
        position += HEADER_BYTES + body.remaining() + Group.CHECKSUM_BYTES;
        number++;
      }
      return body;
    }

    /**
     * Whether newer groups exist beyond the position where {@link #next} returned null. If so,
     * reading stopped at corrupt data. False for a file that was cleared for reuse.
     */
    boolean hasUnreachableGroups() throws IOException {
      var header = ByteBuffer.allocate(HEADER_BYTES);
      file.readFully(header, 0);
      if (Arrays.equals(header.array(), new byte[HEADER_BYTES])) {
        return false;
      }
      var chunk = ByteBuffer.allocate(WriteBuffer.BYTES);
      for (long at = position; at < file.bytes(); at += chunk.capacity() - HEADER_BYTES) {
        int last = file.readFully(chunk.clear(), at) - HEADER_BYTES;
        for (int n = 0; n <= last; n++) {
          if (isGroupHeader(chunk, n) && chunk.getLong(n + 8) > number) {
            return true;
          }
        }
      }
      return false;
    }

    private static boolean isGroupHeader(ByteBuffer bytes, int at) {
      return bytes.getInt(at) == Group.MAGIC
          && bytes.getInt(at + CHECKED_BYTES) == checksum(bytes.slice(at, HEADER_BYTES));
    }

    private ByteBuffer body() throws IOException {
      var header = ByteBuffer.allocate(HEADER_BYTES);
      if (file.readFully(header, position) < HEADER_BYTES
          || !isGroupHeader(header, 0)
          || header.getLong(8) != number) {
        return null;
      }
      long bytes = header.getLong(16) + Group.CHECKSUM_BYTES;
      long bodyAt = position + HEADER_BYTES;
      if (bodyAt + bytes > file.bytes()) {
        return null;
      }
      var body = ByteBuffer.allocate((int) bytes);
      file.readFully(body, bodyAt);
      return Group.checkedBody(body.flip());
    }
  }
}
