package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import io.herald.common.file.IoCallable;
import io.herald.config.Durability;
import io.herald.persistence.journal.Storage.WriteBuffer;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The events of one persistence ID, stored in log files of which only the newest is appended to.
 * One thread writes at a time; readers use the published {@link View} without locking.
 */
final class EventLog {
  private static final Logger LOG = LoggerFactory.getLogger(EventLog.class);

  private final Context context;
  private final String persistenceId;
  private final Path directory;
  private final byte[] directoryName; // ASCII
  private final long fileBytesMax;
  private final Object deletion = new Object(); // lock it before synchronized (this), never after
  private boolean purged; // guarded by deletion

  // The following fields are guarded by this object's monitor.
  private List<LogFile> files;
  private LogFile active; // if null, the next append creates a file
  private long writtenSequenceNr;
  private final List<LogRecord.Batch> unwritten = new ArrayList<>(); // not in the log file yet
  private volatile long unwrittenBytes; // bytes not yet in the log file; any thread may read

  // Leftovers of failed writes that must be cleaned up. Guarded by this object's monitor.
  private LogFile toTruncate; // the last file, if it still has bytes beyond its valid end
  private final List<LogFile> toDelete = new ArrayList<>(); // created by failed writes
  private final List<LogFile> shortened = new ArrayList<>(); // truncated, not yet fsynced

  private final AtomicInteger failedFsyncs = new AtomicInteger();
  private volatile View view;
  private volatile boolean directoryDurable;
  private volatile long journalVersion; // the parent directory's version that lists this log
  private volatile boolean closed; // purged, or to be recovered again before its next use
  private volatile List<Long> missingFiles = List.of();
  private volatile Size listed; // the total size of the log files at the last check
  private volatile boolean isReplaced; // whether a copy from another node replaced this log

  EventLog(Context context, String persistenceId, Path directory, View recovered) {
    this.context = context;
    this.persistenceId = persistenceId;
    this.directory = directory;
    this.directoryName = directory.getFileName().toString().getBytes(StandardCharsets.US_ASCII);
    // A replica must fsync a file before it starts the next one, and its Raft group would wait for
    // that. Its files stay bounded: a partition limits its segments, and deletions roll other logs.
    this.fileBytesMax =
        context.isReplicated() ? Long.MAX_VALUE : context.settings().segmentFileBytes();
    this.files = recovered.files();
    this.view = recovered;
    this.writtenSequenceNr = recovered.highestSequenceNr();
    LogFile newest = files.isEmpty() ? null : files.get(files.size() - 1);
    this.active = newest == null || newest.isSealed() ? null : newest;
    this.journalVersion = context.journal().version();
    this.directoryDurable = active != null && active.isNameDurable();
  }

  /** Thrown for sequence numbers that already exist. All replicas agree, so this is not damage. */
  static final class AlreadyWrittenException extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    AlreadyWrittenException(String message) {
      super(message);
    }
  }

  /** The end of the written data, whether committed or not. */
  record Mark(LogFile file, long end, long sequenceNr) {}

  View view() {
    return view;
  }

  String persistenceId() {
    return persistenceId;
  }

  Path directory() {
    return directory;
  }

  byte[] directoryName() {
    return directoryName;
  }

  Context context() {
    return context;
  }

  /**
   * Writes a batch into the page cache, without making it visible or durable. If that fails the
   * file is truncated to its previous end.
   */
  synchronized Mark append(LogRecord.Batch batch) throws IOException {
    if (closed) {
      throw new IOException("the log of " + persistenceId + " has been closed");
    }
    checkIsNext(batch);
    undoPending();
    writeBack();
    rollIfFull(batch);
    if (active == null) {
      // Name the file after the next expected sequence number, even if the batch starts at a higher
      // one. Recovery then knows from this name where the previous file ends.
      active = new LogFile(persistenceId, directory, writtenSequenceNr + 1, indexIntervalBytes());
    }
    long end = write(batch);
    if (!active.isCreated()) {
      active.markCreated();
      files = with(active);
    }
    Mark mark = advance(batch, end);
    active.markCached();
    context.sync().written(this, active);
    return mark;
  }

  private long write(LogRecord.Batch batch) throws IOException {
    LogFile file = active;
    FileHandles.Lease opened =
        file.isCreated() ? context.handles().open(file.path()) : create(file);
    try (FileHandles.Lease lease = opened) {
      WriteBuffer buffer = writeAt(file, lease, file.isCreated() ? file.end() : 0);
      if (!file.isCreated()) {
        file.encodeHeader(buffer.room(LogFile.HEADER_BYTES));
      }
      batch.writeTo(buffer, file.salt());
      return buffer.finish();
    } catch (Throwable e) {
      if (file.isCreated()) {
        toTruncate = file;
      } else {
        active = null;
        toDelete.add(file);
      }
      undo(e);
      throw e;
    }
  }

  private static WriteBuffer writeAt(LogFile file, FileHandles.Lease lease, long position) {
    file.noteWrite(lease, position);
    return lease.file().writeAt(position);
  }

  /**
   * Creates the next log file. If an operator has put files back into the directory since this log
   * was recovered, the write fails instead, and the log is recovered again on its next use.
   */
  private FileHandles.Lease create(LogFile file) throws IOException {
    active = null;
    createDirectory();
    try {
      if (files.isEmpty() && !LogFile.firstSequenceNrs(directory).isEmpty()) {
        throw new FileAlreadyExistsException(directory.toString());
      }
      FileHandles.Lease created = context.handles().create(file.path());
      active = file;
      return created;
    } catch (FileAlreadyExistsException e) {
      closed = true;
      throw new IOException(
          "unexpected log files have appeared in "
              + directory
              + "; the log will be recovered again before the next write",
          e);
    }
  }

  private void createDirectory() throws IOException {
    if (!FileStatus.isDirectory(directory)) {
      LogDirectories.create(context.storage(), directory, persistenceId);
      journalVersion = context.journal().changed();
    }
  }

  /** Removes the leftovers of failed writes. This must succeed before the next write. */
  private void undo(Throwable cause) {
    try {
      undoPending();
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
  }

  /** Tries once more to remove the leftovers of failed writes. Returns false if some remain. */
  synchronized boolean undoAtShutdown() {
    try {
      if (!closed) {
        undoPending();
        shortened.forEach(file -> context.sync().written(this, file));
      }
      return true;
    } catch (NoSuchFileException gone) { // the next startup reports the missing file
      return true;
    } catch (IOException e) {
      context.monitor().failed("rolling back a write to " + directory, e);
      return false;
    }
  }

  private void undoPending() throws IOException {
    while (!toDelete.isEmpty()) { // newest first, so that a crash leaves no gap
      discard(toDelete.get(toDelete.size() - 1));
      toDelete.remove(toDelete.size() - 1);
    }
    if (toTruncate != null) {
      try (FileHandles.Lease lease = context.handles().open(toTruncate.path())) {
        lease.file().truncate(writtenTo(toTruncate));
      }
      toTruncate.markTruncated();
      if (!shortened.contains(toTruncate)) {
        shortened.add(toTruncate);
      }
      toTruncate = null;
    }
  }

  private void discard(LogFile file) throws IOException {
    synchronized (this) {
      file.markDiscarded();
      shortened.remove(file);
      toTruncate = toTruncate == file ? null : toTruncate;
    }
    context.storage().delete(file.path());
    context.handles().forget(file.path());
  }

  private void checkIsNext(LogRecord.Batch batch) {
    long first = batch.firstSequenceNr();
    if (first <= writtenSequenceNr) {
      long last = batch.lastSequenceNr();
      if (last > writtenSequenceNr && writtenSequenceNr == view.deletedTo()) {
        // Recovery took this write for a torn tail, although it was fsynced before its first
        // events were deleted. The Raft log cannot replay the rest.
        String what = "it ends at event " + writtenSequenceNr + " instead of " + last;
        context.damaged().add(persistenceId, last, what);
      }
      throw new AlreadyWrittenException(
          ("sequence number %d of %s has already been written (the highest is %d); is"
                  + " another actor writing to the same persistence ID?")
              .formatted(first, persistenceId, writtenSequenceNr));
    }
  }

  private Mark advance(LogRecord.Batch batch, long end) {
    indexRecords(active, batch);
    active.end(end);
    writtenSequenceNr = batch.lastSequenceNr();
    return new Mark(active, end, writtenSequenceNr);
  }

  /**
   * Whether a batch of this size may be written to the {@link CommitLog} now and to its log file
   * later. The log file must have space for the batch. Its existing contents must already be safe
   * from a process crash, and with {@link Durability#POWER} also from a power failure.
   */
  synchronized boolean canReserve(long bytes, Durability durability) {
    return !closed
        && active != null
        && toTruncate == null
        && (durability == Durability.POWER
            ? active.isDurable() && shortened.isEmpty()
            : active.isCreated())
        && bytes <= LogRecord.Header.BODY_BYTES_MAX
        && active.end() + bytes <= fileBytesMax;
  }

  /** Assigns a batch its position in the file without writing it. Requires {@link #canReserve}. */
  synchronized CommitLog.PlacedBatch reserve(LogRecord.Batch batch) {
    checkIsNext(batch);
    long position = active.end();
    long bytes = batch.recordBytes();
    unwritten.add(batch);
    unwrittenBytes += bytes;
    Mark mark = advance(batch, position + bytes);
    return new CommitLog.PlacedBatch(this, active, position, (int) bytes, batch, mark);
  }

  /** Writes buffered batches to their reserved positions. On failure, they stay buffered. */
  void writeBack() throws IOException {
    if (unwrittenBytes == 0) {
      return;
    }
    synchronized (this) {
      if (unwrittenBytes > 0) {
        try (FileHandles.Lease lease = context.handles().open(active.path())) {
          WriteBuffer buffer = writeAt(active, lease, active.end() - unwrittenBytes);
          for (LogRecord.Batch batch : unwritten) {
            batch.writeTo(buffer, active.salt());
          }
          buffer.finish();
          retainUnwritten(0);
        }
      }
    }
  }

  private void retainUnwritten(int count) {
    unwritten.subList(count, unwritten.size()).clear();
    unwrittenBytes = unwritten.stream().mapToLong(LogRecord.Batch::recordBytes).sum();
  }

  /** Discards all batches that are not yet visible to readers, after a failed write or fsync. */
  synchronized void rollBack(Throwable cause) {
    View confirmed = view;
    long writtenTo = active == null ? Long.MAX_VALUE : writtenTo(active);
    writtenSequenceNr = confirmed.highestSequenceNr();
    long kept =
        unwritten.stream()
            .filter(batch -> batch.firstSequenceNr() <= confirmed.highestSequenceNr())
            .count();
    retainUnwritten((int) kept);
    toDelete.addAll(without(files, confirmed.files()));
    toDelete.sort(Comparator.comparingLong(LogFile::firstSequenceNr));
    files = confirmed.files();
    active = active != null && files.contains(active) ? active : null;
    if (!files.isEmpty()) {
      LogFile last = files.get(files.size() - 1);
      last.end(confirmed.end());
      last.index().dropFrom(confirmed.end());
      if (last != active || writtenTo > confirmed.end()) {
        toTruncate = last;
      }
    }
    undo(cause);
  }

  /** The end of a file, excluding the batches that are only in the {@link CommitLog}. */
  private synchronized long writtenTo(LogFile file) {
    return file == active ? file.end() - unwrittenBytes : file.end();
  }

  private int indexIntervalBytes() {
    return context.settings().indexIntervalBytes();
  }

  private List<LogFile> with(LogFile created) {
    var all = new ArrayList<>(files);
    all.add(created);
    return List.copyOf(all);
  }

  private void rollIfFull(LogRecord.Batch batch) throws IOException {
    if (active == null || active.end() == LogFile.HEADER_BYTES) {
      return;
    }
    if (active.end() + batch.recordBytes() > fileBytesMax) {
      seal();
    }
  }

  private void seal() throws IOException {
    writeBack();
    if (context.isReplicated()) { // fsync now, so only the newest file can lose its tail
      try (FileHandles.Lease lease = context.handles().open(active.path())) {
        if (active.mustBeRewritten()) {
          restore(active);
        }
        fsync(active, lease, active.end(), active.truncations());
      } catch (IOException e) {
        noteFailedFsync(active);
        throw e;
      }
      context.storage().syncDirectory(directory);
    }
    active.seal();
    context.sync().written(this, active); // the next fsync also finishes the file's index
    active = null;
  }

  /**
   * Makes the current files immutable and durable, and returns them. The next append starts a new
   * file.
   *
   * @throws IOException if a write is in progress, or the disk fails
   */
  List<LogFile> sealAll() throws IOException {
    synchronized (deletion) {
      List<LogFile> sealed;
      synchronized (this) {
        if (closed || writtenSequenceNr != view.highestSequenceNr()) {
          throw new IOException("the log is being written or deleted");
        }
        undoPending();
        // Do not seal a file without records. Files are named after their first sequence number,
        // so the next file would get the same name.
        if (active != null && active.end() > LogFile.HEADER_BYTES) {
          notingDamage(this::seal);
        }
        sealed = files;
      }
      for (LogFile file : sealed) {
        notingDamage(() -> force(file));
      }
      return sealed;
    }
  }

  /** Runs an fsync. If it fails, marks the log as damaged, as the background fsync would. */
  private void notingDamage(FileTask fsync) throws IOException {
    try {
      fsync.run();
    } catch (IOException e) {
      noteDamage(e);
      throw e;
    }
  }

  /**
   * Renames a durable {@link CompressedFile} over its sealed and durable original. Readers that
   * have the original open finish with it, and backups keep their hard links to it.
   *
   * @return false if the original has been deleted, or this log has been closed
   */
  boolean replace(LogFile file, Path compressed) throws IOException {
    synchronized (deletion) {
      if (closed || file.isDiscarded()) {
        return false;
      }
      context.storage().move(compressed, file.path());
      file.markCompressed();
      file.index().releaseMemory();
      context.handles().forget(file.path());
      context.storage().delete(file.indexPath());
      context.storage().syncDirectory(directory);
    }
    context.storage().syncDirectory(compressed.getParent());
    return true;
  }

  /**
   * Moves a durable {@link CompressedFile} from another replica to the end of this log. No write
   * may be in progress. After a crash, the log contains either all of the file's events or none of
   * them.
   *
   * @return false if the file does not start at the log's next sequence number, or if an empty file
   *     with its name exists
   */
  boolean appendFile(Path compressed, CompressedFile.Summary summary) throws IOException {
    var file =
        new LogFile(persistenceId, directory, summary.firstSequenceNr(), indexIntervalBytes());
    file.markCreated();
    file.adoptCompressed(summary.bytes());
    synchronized (deletion) {
      var unused = sealAll(); // fsyncs the earlier files, so a power failure leaves no gap
      synchronized (this) {
        if (summary.firstSequenceNr() != writtenSequenceNr + 1
            || active != null
            || FileStatus.exists(file.path())) {
          return false;
        }
        createDirectory();
        context.storage().move(compressed, file.path());
        files = with(file);
        writtenSequenceNr = summary.lastSequenceNr();
        publish(new Mark(file, summary.bytes(), writtenSequenceNr));
      }
      notingDamage(() -> force(file));
    }
    context.storage().syncDirectory(compressed.getParent());
    return true;
  }

  private void indexRecords(LogFile file, LogRecord.Batch batch) {
    long position = file.end();
    for (List<LogRecord> write : batch.writes()) {
      file.index().offer(position, write.get(0).sequenceNr());
      for (LogRecord record : write) {
        position += record.recordBytes();
      }
    }
  }

  /** Fsyncs a file and its directory entry. Returns the position up to which it is durable. */
  long force(LogFile file) throws IOException {
    // First fsync the earlier files that were truncated to roll back a write. Otherwise a power
    // failure could bring back those events, whose sequence numbers this file has reused.
    for (LogFile before : shortenedBefore(file)) {
      unlessDeleted(before, () -> force(before));
    }
    synchronized (file) { // concurrent fsyncs would report an I/O error to only one caller
      long end;
      int truncations;
      try (FileHandles.Lease lease = context.handles().open(file.path())) {
        if (file.isDiscarded()) { // deleted; the path may now belong to a newer file
          throw new NoSuchFileException(file.path().toString());
        } else if (file.mustBeRewritten()) {
          restore(file);
        }
        synchronized (this) {
          end = writtenTo(file);
          truncations = file.truncations();
        }
        fsync(file, lease, end, truncations);
      } catch (IOException e) {
        noteFailedFsync(file);
        throw e;
      }
      if (!file.isNameDurable()) {
        forceName(file);
      }
      synchronized (this) {
        if (file.markDurable(end, truncations)) {
          shortened.remove(file);
        }
      }
      return end;
    }
  }

  /**
   * Fsyncs a file, and also fails if a write before {@code end} was lost while the file was closed.
   * Like the operating system, it reports each loss once.
   */
  private void fsync(LogFile file, FileHandles.Lease lease, long end, int truncations)
      throws IOException {
    lease.file().force();
    UnsyncedWrites writes;
    synchronized (this) {
      writes = file.unsynced();
    }
    boolean isLost =
        writes != null && writes.areLost(file, lease, end, context.settings().readChunkBytes());
    synchronized (this) {
      if (file.truncations() != truncations) {
        return; // the range has changed, so this fsync does not count
      }
      file.unsynced(writtenTo(file) > end ? new UnsyncedWrites(lease.opening(), end) : null);
    }
    if (isLost) {
      throw new IOException("the disk has lost a write to " + file.path());
    }
  }

  private void noteFailedFsync(LogFile file) {
    if (!file.isDiscarded()) {
      file.markFsyncFailed();
      failedFsyncs.incrementAndGet();
    }
  }

  private void forceName(LogFile file) throws IOException {
    context.storage().syncDirectory(directory);
    forceDirectoryName();
    file.markNameDurable();
  }

  private void forceDirectoryName() throws IOException {
    if (!directoryDurable) {
      LogDirectories.syncId(context.storage(), directory, persistenceId);
      context.journal().sync(journalVersion, context.storage(), directory.getParent());
      directoryDurable = true;
    }
  }

  /** Fsyncs the names of a deletion mark and a snapshot whose writes a crash has interrupted. */
  void forceDirectories() throws IOException {
    Path snapshots = context.data().snapshots().resolve(directory.getFileName());
    if (FileStatus.exists(snapshots)) {
      context.storage().syncDirectory(snapshots);
    }
    if (view.deletedTo() > 0) {
      context.storage().syncDirectory(directory);
      forceDirectoryName();
    }
  }

  private synchronized List<LogFile> shortenedBefore(LogFile file) {
    return shortened.isEmpty()
        ? List.of()
        : shortened.stream().filter(any -> any.firstSequenceNr() < file.firstSequenceNr()).toList();
  }

  /** Runs a task, ignoring a failure if the file has been deleted. */
  private static void unlessDeleted(LogFile file, FileTask task) throws IOException {
    try {
      task.run();
    } catch (IOException e) {
      boolean isGone = e instanceof NoSuchFileException && !FileStatus.exists(file.path());
      if (!isGone && !file.isDiscarded()) {
        throw e;
      }
      LOG.debug("{} was deleted before it could be fsynced", file.path(), e);
    }
  }

  int failedFsyncs() {
    return failedFsyncs.get();
  }

  /**
   * Tries to repair corrupt data that a reader found in the part of a file that is not fsynced yet.
   * An fsync reveals whether the operating system failed to write that data, which is then restored
   * from the commit log. Returns false if the damage is in another part of the file.
   */
  boolean tryRepair(LogFile file, long damageEnd) throws IOException {
    synchronized (this) {
      if (file.durableTo() >= damageEnd || writtenTo(file) < damageEnd) {
        return false;
      }
    }
    force(file);
    return true;
  }

  private synchronized boolean isSynced(LogFile file, long bytes) {
    boolean isUnwritten = file.end() == LogFile.HEADER_BYTES; // no writes since recovery
    return isUnwritten || file.isCompressed() || file.durableTo() >= Math.min(bytes, file.end());
  }

  /** Uses the {@link CommitLog} to restore data that a failed fsync may have lost. */
  private synchronized void restore(LogFile file) throws IOException {
    long end = writtenTo(file);
    LOG.debug(
        "An fsync of {} failed; rewriting its last {} bytes", file.path(), end - file.durableTo());
    if (file.durableTo() < LogFile.HEADER_BYTES) {
      restoreHeader(file);
    }
    new CommitReplay(context.storage(), context.data(), 1).restore(file, end);
    rewrite(file);
  }

  /** Rewrites a file's header, because replaying the commit log skips a file that lacks one. */
  private void restoreHeader(LogFile file) throws IOException {
    try (FileHandles.Lease lease = context.handles().open(file.path())) {
      if (!(lease.file() instanceof CompressedFile)) {
        var header = ByteBuffer.allocate(LogFile.HEADER_BYTES);
        file.encodeHeader(header);
        lease.file().writeFully(header.flip(), 0);
      }
    }
  }

  /** Writes the unsynced end of a file again, because a failed fsync marks its pages as clean. */
  synchronized void rewrite(LogFile file) throws IOException {
    long end = writtenTo(file);
    long position = file.durableTo();
    var chunk = ByteBuffer.allocate((int) Math.min(WriteBuffer.BYTES, end - position));
    try (FileHandles.Lease lease = context.handles().open(file.path())) {
      // A compressed file needs no rewrite: it was fsynced before it replaced the original.
      while (position < end && !(lease.file() instanceof CompressedFile)) {
        chunk.clear().limit((int) Math.min(chunk.capacity(), end - position));
        if (lease.file().readFully(chunk, position) == 0) {
          throw new EOFException(file.path() + " ends at " + position + ", not at " + end);
        }
        position = lease.file().writeFully(chunk.flip(), position);
      }
    }
  }

  /** Fsyncs a file and updates its sparse index on disk, unless the file has been deleted. */
  void sync(LogFile file) throws IOException {
    synchronized (deletion) {
      if (!purged) {
        unlessDeleted(file, () -> forceWithIndex(file));
      }
    }
  }

  private void forceWithIndex(LogFile file) throws IOException {
    writeBack();
    boolean isSealed = isSealed(file);
    long end = force(file);
    if (isClosed()) {
      return;
    }
    addMarker(file);
    LogFile.SparseIndex index = file.index();
    if (isSealed || index.hasUnflushed(end)) {
      index.flush(context.storage(), file.indexPath(), end);
    }
    if (isSealed) {
      index.releaseMemory();
    }
  }

  private synchronized boolean isSealed(LogFile file) {
    return file.isSealed();
  }

  /** Makes all events up to the given position visible to readers. */
  synchronized void publish(Mark mark) {
    View old = view;
    if (mark.sequenceNr() <= old.highestSequenceNr()) {
      return;
    }
    List<LogFile> visible = old.files();
    if (!old.isLast(mark.file())) {
      visible =
          files.stream()
              .filter(file -> file.firstSequenceNr() <= mark.file().firstSequenceNr())
              .toList();
    }
    view = new View(visible, mark.end(), mark.sequenceNr(), old.deletedTo());
    context.monitor().succeeded();
    boolean isNewFile = !old.isLast(mark.file());
    context
        .compressor()
        .written(persistenceId, mark.end() - (isNewFile ? 0 : old.end()), isNewFile);
    context.backups().changed(persistenceId);
    addMarker(mark.file());
  }

  /**
   * Creates a marker file that lets recovery detect the loss of this log file. Does nothing until
   * the log file is durable and has committed events; the next write or fsync tries again.
   */
  private synchronized void addMarker(LogFile file) {
    if (file.needsMarker() && file.isNameDurable() && !closed && view.files().contains(file)) {
      try {
        LogMarker.create(context, persistenceId, file);
        file.markerCreated();
      } catch (IOException e) {
        LOG.debug("Cannot create the marker of {}", file.path(), e);
      }
    }
  }

  boolean isClosed() {
    return closed;
  }

  /** Makes all current readers fail and reopen the log. */
  void markReplaced() {
    isReplaced = true;
  }

  /** Marks the log as damaged after a disk error, unless it has been closed or replaced. */
  void noteDamage(Exception cause) {
    if (!isReplaced && !closed) {
      context.damaged().add(persistenceId, 0, cause);
    }
  }

  /**
   * Whether this replica is damaged and the batch would skip sequence numbers. Writing the batch
   * would hide the loss of the skipped events: after a restart, the log would look complete, and
   * replaying the Raft log could not insert them.
   */
  boolean wouldHideLoss(LogRecord.Batch batch) {
    return batch.firstSequenceNr() > view.highestSequenceNr() + 1
        && context.damaged().contains(persistenceId);
  }

  /** Fails if the log may be missing events that other nodes have. */
  void checkIsComplete() throws IOException {
    if (isReplaced) {
      throw new IOException(
          "the log of " + persistenceId + " was replaced by a copy from another node; retry");
    }
    context.damaged().check(persistenceId);
  }

  /** Whether recovery found a {@link LogMarker} whose log file is missing. */
  boolean lacksFiles() {
    return !missingFiles.isEmpty();
  }

  boolean wasNeverWritten() {
    return !lacksFiles() && view.files().isEmpty() && view.highestSequenceNr() == 0;
  }

  /** Whether the newest file of the log is missing. */
  boolean lacksItsEnd() {
    return missingFiles.stream().anyMatch(first -> first > view.highestSequenceNr());
  }

  void missingFiles(List<Long> firstSequenceNrs) {
    missingFiles = firstSequenceNrs;
  }

  /** Whether the directory contains log files that this instance has not recovered or created. */
  boolean hasNewFiles() throws IOException {
    List<Long> found =
        FileStatus.exists(directory) ? LogFile.firstSequenceNrs(directory) : List.of();
    return !view.files().stream().map(LogFile::firstSequenceNr).toList().containsAll(found);
  }

  /**
   * Whether the total size of the log files has been stable for a second. If not, an operator may
   * still be copying a file back, and recovery would truncate it.
   */
  boolean hasKeptItsSize() throws IOException {
    long bytes = 0;
    for (long first : LogFile.firstSequenceNrs(directory)) {
      bytes += Files.size(directory.resolve(LogFile.name(first)));
    }
    Size before = listed;
    long now = NodeClock.monotonicMillis();
    if (before == null || before.bytes() != bytes) {
      listed = new Size(bytes, now);
      return false;
    }
    return now - before.sinceMillis() >= 1000;
  }

  private record Size(long bytes, long sinceMillis) {}

  /** Closes an idle log. The store reopens it from its files when it is next used. */
  synchronized void close() {
    closed = true;
  }

  /** Closes this log and removes its files; later appends fail. */
  void purge(FileTask removal) throws IOException {
    synchronized (deletion) {
      synchronized (this) {
        closed = true;
        retainUnwritten(0);
      }
      purged = true;
      try {
        removal.run();
      } finally {
        context.handles().forgetAll(directory);
      }
    }
  }

  /** Runs a task while no file of this log can be deleted. Returns 0 if the log has been purged. */
  long withDeletionLock(IoCallable<Long> task) throws IOException {
    synchronized (deletion) {
      return purged ? 0 : task.run();
    }
  }

  /**
   * Deletes all events up to a sequence number. They become invisible immediately, and files that
   * contain no other events are removed. Runs on the store's dispatcher.
   */
  void deleteTo(long sequenceNr) throws IOException {
    synchronized (deletion) {
      long deletedTo = Math.min(sequenceNr, view.highestSequenceNr());
      if (deletedTo <= view.deletedTo()) {
        return;
      }
      List<LogFile> dropped = filesWithin(deletedTo);
      syncEventsAfter(deletedTo);
      // Store deletedTo before deleting the files. If none remain, it is the only record of the
      // highest sequence number.
      DeletionMark.write(context.storage(), directory, deletedTo);
      forceDirectoryName(); // no file may be left whose fsync would do that
      synchronized (this) {
        files = without(files, dropped);
        View old = view;
        view =
            new View(without(old.files(), dropped), old.end(), old.highestSequenceNr(), deletedTo);
      }
      for (LogFile file : dropped) {
        discard(file);
        context.storage().delete(file.indexPath());
      }
    }
  }

  /**
   * Fsyncs a replica's atomic write of which only the first events are being deleted. If a power
   * failure kept the deletion but lost that write, the Raft log could not replay it, because its
   * first sequence number would count as written.
   */
  private void syncEventsAfter(long deletedTo) throws IOException {
    View now = view;
    if (context.isReplicated() && deletedTo < now.highestSequenceNr() && !now.files().isEmpty()) {
      LogFile newest = now.files().get(now.files().size() - 1);
      if (!isSynced(newest, now.end())) {
        notingDamage(() -> force(newest));
      }
    }
  }

  private synchronized List<LogFile> filesWithin(long deletedTo) throws IOException {
    if (active != null && active.isCreated() && isMostlyDeleted(active, deletedTo)) {
      seal();
    }
    var within = new ArrayList<LogFile>();
    for (int i = 0; i < files.size(); i++) {
      boolean isNewest = i == files.size() - 1;
      long last = isNewest ? writtenSequenceNr : files.get(i + 1).firstSequenceNr() - 1;
      if (last <= deletedTo && files.get(i) != active) {
        within.add(files.get(i));
      }
    }
    return within;
  }

  /**
   * Whether deleted events make up at least half of a file. If so, the caller starts a new file, so
   * that the old file can be removed later. This is needed because an actor that takes snapshots
   * never deletes all of its events.
   */
  private boolean isMostlyDeleted(LogFile file, long deletedTo) {
    long deleted = file.end();
    if (deletedTo < writtenSequenceNr) {
      LogFile.SparseIndex.Entry kept = file.index().floor(deletedTo + 1);
      deleted = kept == null ? 0 : kept.position();
    }
    return deleted > context.settings().rollDeletedBytes() && deleted >= file.end() / 2;
  }

  private static List<LogFile> without(List<LogFile> all, List<LogFile> dropped) {
    return all.stream().filter(file -> !dropped.contains(file)).toList();
  }

  /**
   * The part of a log that readers may see: an immutable snapshot of everything committed so far.
   *
   * @param files oldest first
   * @param end position in the last file after the last committed record
   * @param highestSequenceNr the highest committed sequence number, even if its event has been
   *     deleted
   * @param deletedTo the highest deleted sequence number, 0 if none
   */
  record View(List<LogFile> files, long end, long highestSequenceNr, long deletedTo) {
    /** The index of the file that contains a sequence number or, if none does, of the next file. */
    int fileOf(long sequenceNr) {
      int at = files.size() - 1;
      while (at > 0 && files.get(at).firstSequenceNr() > sequenceNr) {
        at--;
      }
      return at;
    }

    boolean isLast(LogFile file) {
      return !files.isEmpty() && files.get(files.size() - 1) == file;
    }

    /** The next file, even if the given one has been deleted; null if there is none. */
    LogFile after(LogFile file) {
      for (LogFile candidate : files) {
        if (candidate.firstSequenceNr() > file.firstSequenceNr()) {
          return candidate;
        }
      }
      return null;
    }
  }

  /**
   * The settings and services that all logs of a store share.
   *
   * @param before the marker from the last clean shutdown
   * @param isReplicated whether the store is replicated, so that writes that are not durable yet
   *     will be replayed from the Raft log after a crash
   */
  record Context(
      DataDirectory data,
      EmbeddedStoreSettings settings,
      CleanMark before,
      Storage storage,
      FileHandles handles,
      LogDirectories.Parent journal,
      RepairReport.Collector repairs,
      DamagedLogs damaged,
      StoreMonitor monitor,
      BackgroundSync sync,
      Compressor compressor,
      RunningBackups backups,
      boolean isReplicated) {}
}
