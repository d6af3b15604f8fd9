package io.herald.persistence.journal;

import akka.Done;
import akka.actor.ClassicActorSystemProvider;
import akka.actor.Extension;
import akka.persistence.SnapshotSelectionCriteria;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.concurrent.Failures;
import io.herald.common.file.FileStatus;
import io.herald.common.file.IoCallable;
import io.herald.config.Durability;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The store in one data directory, shared by the journals, the snapshot store and the read journal
 * of an actor system. Anything that may block on disk I/O runs on the store's executor or on
 * dedicated threads, with one exception: with {@link Durability#PROCESS}, page cache writes run on
 * the caller's thread.
 */
public final class EmbeddedStore implements Extension, PersistenceIdPurge, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(EmbeddedStore.class);

  /** Starts a thread per task, so that waiting for other nodes cannot exhaust the store's pool. */
  private static final Executor COPYING =
      task -> {
        ExecutorService thread = NodeRuntime.current().pool("herald-store-copy", 1);
        thread.execute(task);
        thread.shutdown();
      };

  private final DataDirectory data;
  private final Optional<Object> journalKey;
  private final Durability durability;
  private final Executor executor;
  private final StoreMonitor monitor;
  private final EventLog.Context context;
  private final CommitLog commitLog;
  private final Map<Durability, CommitStage> stages;
  private final Trash trash;
  private final SnapshotFiles snapshots;
  private final DamagedLogs damaged;
  private final Map<String, LogSlot> slots = new ConcurrentHashMap<>();
  private final Map<String, CompletableFuture<Done>> lastChanges = new ConcurrentHashMap<>();
  private final Optional<Replication> replication;
  private final long openedNanos = NodeClock.monotonicNanos();
  private final AtomicLong expectedLogs = new AtomicLong();
  private final BusyTime commitTime = new BusyTime();
  private boolean closed;

  private EmbeddedStore(
      DataDirectory data,
      EmbeddedStoreSettings settings,
      CleanMark before,
      StoreMonitor monitor,
      Optional<Replication> replication,
      Executor executor)
      throws IOException {
    this.data = data;
    this.journalKey = journalKey();
    this.durability = settings.durability();
    this.replication = replication;
    this.executor = executor;
    this.monitor = monitor;
    Storage storage = monitor.storage();
    boolean isReplicated = replication.isPresent();
    this.damaged = new DamagedLogs(isReplicated);
    this.commitLog = new CommitLog(storage, data.commit(), settings, monitor);
    this.context =
        new EventLog.Context(
            data,
            settings,
            before,
            storage,
            new FileHandles(storage, settings.openFilesMax()),
            new LogDirectories.Parent(),
            new RepairReport.Collector(damaged),
            damaged,
            monitor,
            new BackgroundSync(monitor, settings, commitLog::writeBack),
            new Compressor(this, storage),
            new RunningBackups(),
            isReplicated);
    boolean isPower = durability == Durability.POWER;
    this.stages =
        Map.of(
            Durability.POWER,
            new CommitStage.GroupCommit(monitor, commitLog, settings, commitTime),
            Durability.PROCESS,
            new CommitStage.CachedCommit(
                monitor,
                isPower || isReplicated ? null : commitLog,
                isPower ? NodeRuntime.current().pool("herald-store-cursors", 1) : null));
    this.trash = new Trash(storage, data, new ConcurrentHashMap<>(), ConcurrentHashMap.newKeySet());
    this.snapshots = new SnapshotFiles(data, storage, context.repairs());
  }

  public static EmbeddedStore of(ClassicActorSystemProvider system) {
    return EmbeddedStoreExtension.ID.get(system);
  }

  static EmbeddedStore open(
      DataDirectory data,
      EmbeddedStoreSettings settings,
      Storage storage,
      Optional<Replication> replication,
      Executor executor) {
    try {
      if (FileStatus.exists(data.commit()) && !FileStatus.exists(data.cleanMark())) {
        Incident.CRASH.report();
      }
      if (replication.isEmpty()) {
        checkHasJournal(data);
        RestoreMark.forgetPoint(data.path());
      } else if (FrameCodec.failure().isPresent()) { // it could not read what its leaders write
        throw new IOException("a replica needs zstd, but it " + FrameCodec.failure().get());
      }
      for (Path directory :
          List.of(data.journal(), data.commit(), data.snapshots(), data.trash())) {
        PrivateDirectory.create(directory);
      }
      CleanMark before = CleanMark.read(data.cleanMark());
      Files.deleteIfExists(data.cleanMark());
      storage.syncDirectory(data.path());
      new CommitReplay(storage, data, settings.openFilesMax()).run();
      var store =
          new EmbeddedStore(
              data,
              settings,
              before,
              new StoreMonitor(storage, data.path()).start(),
              replication,
              executor);
      store.trash.empty();
      return store;
    } catch (IOException e) {
      throw new UncheckedIOException(
          "cannot open the store in " + data.path() + ": " + FileErrors.describe(e), e);
    }
  }

  /**
   * Fails if a previously used store has lost its journal directory. Starting with an empty journal
   * would discard the commit log and show no topics.
   */
  private static void checkHasJournal(DataDirectory data) throws IOException {
    boolean wasUsed =
        FileStatus.exists(data.cleanMark()) || !FileStatus.listIfExists(data.commit()).isEmpty();
    if (wasUsed && !FileStatus.exists(data.journal())) {
      throw new IOException(
          data.journal()
              + " is missing. Put it back, or create it to start without its topics and messages");
    }
  }

  /** Whether the journal directory is still the one that the store has opened. */
  boolean hasItsJournal() throws IOException {
    return journalKey().equals(journalKey);
  }

  private Optional<Object> journalKey() throws IOException {
    return FileStatus.of(data.journal()).map(BasicFileAttributes::fileKey);
  }

  /** Whether the last write succeeded and the disk is responding. */
  public StoreHealth health() {
    return monitor.health();
  }

  /** Why the disk counts as stalled; empty while no operation has been waiting for 5 s. */
  public Optional<String> stall() {
    return monitor.stall();
  }

  /** The timer with which all code that uses this store's disk must register its operations. */
  public DiskTimer diskTimer() {
    return monitor.timer();
  }

  /** How busy the commit thread is; empty if this store's writes do not pass through it. */
  Optional<BusyTime> commitTime() {
    return durability == Durability.POWER && replication.isEmpty()
        ? Optional.of(commitTime)
        : Optional.empty();
  }

  /** Damage found since the store was opened, oldest first, at most 1000. */
  public List<RepairReport> repairReports() {
    return context.repairs().all();
  }

  public Compressor compression() {
    return context.compressor();
  }

  public RunningBackups backups() {
    return context.backups();
  }

  /** Makes everything that has been written durable. */
  public void syncAll() {
    context.sync().syncAll();
  }

  /** Fsyncs what was acknowledged from the page cache. Replicas have it in their Raft logs. */
  CompletableFuture<Done> syncCursors() {
    if (replication.isPresent()) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    return async(
        () -> {
          syncAll();
          return Done.getInstance();
        });
  }

  /** Whether a file has been written since its last successful fsync. */
  public boolean hasUnsyncedFiles() {
    return context.sync().hasUnsyncedFiles();
  }

  /**
   * Makes the acknowledged writes durable without blocking, if the durability has not done so. The
   * resulting health says whether that has succeeded.
   */
  public CompletionStage<StoreHealth> makeDurable() {
    return durability == Durability.POWER
        ? CompletableFuture.completedFuture(health())
        : async(
            () -> {
              syncAll();
              return health();
            },
            COPYING);
  }

  CommitLog commitLog() {
    return commitLog;
  }

  int openFileCount() {
    return context.handles().openCount();
  }

  int logCount() {
    return slots.size();
  }

  public DataDirectory dataDirectory() {
    return data;
  }

  public Durability durability() {
    return durability;
  }

  /**
   * Finds logs that have disappeared since the store was closed, so that the loss is reported
   * immediately. Other damage is found when a log is first used.
   */
  public CompletionStage<List<RepairReport>> findMissing() {
    return async(this::ids)
        .thenCompose(
            present -> {
              Set<String> missing = new HashSet<>(context.before().persistenceIds());
              present.forEach(missing::remove);
              return CompletableFuture.allOf(
                  missing.stream().map(this::afterWrites).toArray(CompletableFuture[]::new));
            })
        .thenApply(all -> repairReports());
  }

  /** All persistence IDs, including those that exist only on other nodes. */
  public CompletableFuture<List<String>> persistenceIds() {
    return replication.isEmpty()
        ? localIds()
        : async(() -> replication.get().allIds(this::ids), COPYING); // waits for other nodes
  }

  CompletableFuture<List<String>> localIds() {
    return async(this::ids);
  }

  /** The persistence IDs on this node's disk; blocks. */
  public List<String> ids() throws IOException {
    return LogDirectories.persistenceIds(data.journal());
  }

  /** The persistence IDs that have a snapshot directory, even if they have no log. Blocks. */
  public List<String> idsWithSnapshots() throws IOException {
    return LogDirectories.persistenceIds(data.snapshots());
  }

  /**
   * Maps the persistence ID of each damaged local log to the highest sequence number known to exist
   * on other nodes. Such a log cannot be read until {@link #replaceLog} has replaced it.
   */
  public Map<String, Long> damaged() {
    Map<String, Long> all = new HashMap<>();
    damaged
        .all()
        .forEach((id, highest) -> all.put(id, Math.max(highest, highestSequenceNr(slots.get(id)))));
    all.replaceAll((id, highest) -> damaged.isObsolete(id) ? 0 : highest);
    return all;
  }

  /**
   * Logs an error, once, for a damaged log. Call this only after the Raft log has been replayed, or
   * a log that was deleted on purpose just before a crash would be reported as lost.
   */
  public void reportDamage(String persistenceId) {
    damaged.report(persistenceId);
  }

  /** The highest sequence number of a log; fails if the log is damaged. */
  public CompletableFuture<Long> highestSequenceNr(String persistenceId) {
    return afterWrites(persistenceId).thenApply(events -> events.view().highestSequenceNr());
  }

  /** Marks a log as damaged because other nodes have events up to a higher sequence number. */
  public void markIncomplete(String persistenceId, long sequenceNr) {
    damaged.reject(persistenceId);
    damaged.add(persistenceId, sequenceNr, "other nodes have events up to " + sequenceNr);
  }

  void noteDamage(String persistenceId, Throwable cause) {
    damaged.add(persistenceId, 0, cause);
  }

  void checkIsComplete(String persistenceId) throws IOException {
    damaged.check(persistenceId);
  }

  /** Whether a replica's log has a file of a later release, and so must not be repaired. */
  public boolean hasLaterFormat(String persistenceId) {
    return damaged.isLater(persistenceId);
  }

  /** Fails with the reason if {@link #hasLaterFormat} is true. */
  public void checkFormat(String persistenceId) throws IOException {
    damaged.checkFormat(persistenceId);
  }

  /** Allows reading a damaged log, because no node has a better replica. */
  public void accept(String persistenceId) {
    log.error(
        "No node has an intact replica of {};"
            + " continuing with the readable part of the local replica",
        persistenceId);
    damaged.accept(persistenceId);
  }

  boolean isAccepted(String persistenceId) {
    return damaged.isAccepted(persistenceId);
  }

  /** See {@link EventWriter#lacksFiles}. */
  boolean lacksFiles(String persistenceId) {
    LogSlot slot = slots.get(persistenceId);
    return slot != null && slot.isOpen() && slot.opening().join().lacksFiles();
  }

  /** See {@link EventWriter#reopen}. */
  CompletableFuture<Boolean> reopen(String persistenceId) {
    LogSlot slot = slots.get(persistenceId);
    EventLog events = slot != null && slot.isOpen() ? slot.opening().join() : null;
    if (events == null || !(events.lacksFiles() || events.wasNeverWritten())) {
      return CompletableFuture.completedFuture(false);
    }
    return async(
        () -> {
          boolean hasNewFiles = events.hasNewFiles();
          if (hasNewFiles && events.hasKeptItsSize()) {
            retire(persistenceId, slot);
            backups().changed(persistenceId);
          }
          return hasNewFiles;
        });
  }

  /**
   * Replaces the local replica of a persistence ID. Reads and writes wait until it is done. If this
   * fails, the log stays damaged.
   */
  public CompletableFuture<?> replaceLog(String persistenceId, CopyTarget.Filler filler) {
    LogSlot renewed =
        slots.compute(
            persistenceId,
            (id, old) ->
                new LogSlot(
                    removal(id, old, true).thenApplyAsync(done -> copied(id, filler), COPYING),
                    executor));
    return renewed
        .opening()
        .thenAccept(
            copy -> {
              if (copy.wasNeverWritten()) { // the other replica has purged it
                retire(persistenceId, renewed);
                context.compressor().changed(persistenceId);
              }
            });
  }

  /** Whether a log counts as damaged only because of I/O errors, so a replay may complete it. */
  public boolean hasOnlyFailed(String persistenceId) {
    return damaged.hasOnlyFailed(persistenceId);
  }

  /**
   * Forgets a log's damage, and recovers it from its files as after a crash. Nothing may use the
   * log meanwhile, and the caller must then replay all changes since its last checkpoint.
   *
   * @param expected the highest sequence number at that checkpoint; 0 if there is none
   */
  public CompletableFuture<?> recoverAgain(String persistenceId, long expected) {
    Function<Done, EventLog> recovery =
        closed -> {
          context.before().clean().remove(persistenceId);
          if (expected > 0) {
            context.before().expect(persistenceId, expected);
          }
          damaged.remove(persistenceId);
          backups().changed(persistenceId);
          return recover(persistenceId);
        };
    return slots
        .compute(
            persistenceId,
            (id, old) -> new LogSlot(closing(old).thenApplyAsync(recovery, executor), executor))
        .opening();
  }

  /** Closes a log after its writes, and stops its background fsyncs. */
  private CompletableFuture<Done> closing(LogSlot slot) {
    if (slot == null) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    return slot.afterWrites()
        .handleAsync(
            (events, unreadable) ->
                run(
                    () -> {
                      if (events != null) {
                        events.markReplaced();
                        events.purge(() -> {});
                      }
                      return Done.getInstance();
                    }),
            executor);
  }

  private EventLog copied(String persistenceId, CopyTarget.Filler filler) {
    EventLog copy = recover(persistenceId);
    return run(
        () -> {
          filler.fill(new CopyTarget(this, copy));
          damaged.remove(persistenceId);
          return copy;
        });
  }

  /** Applies a change locally, or on all replicas if the store is replicated. */
  private CompletableFuture<Done> change(
      String persistenceId, Supplier<CompletableFuture<Done>> here, Supplier<ByteBuffer> forAll) {
    return replication.isEmpty()
        ? here.get()
        : replication.get().replicate(persistenceId, forAll.get());
  }

  /** The largest event that can currently be written for a persistence ID, in bytes. */
  int eventBytesMax(String persistenceId) {
    int replicated =
        replication.map(all -> all.changeBytesMax(persistenceId)).orElse(Integer.MAX_VALUE);
    return Math.min(replicated, LogRecord.Header.BODY_BYTES_MAX);
  }

  CompletableFuture<Done> write(LogRecord.Batch batch, Durability durability) {
    return change(
        batch.persistenceId(), () -> writeHere(batch, durability), () -> StoreChange.write(batch));
  }

  /**
   * Like {@link #write}, but a leader compresses the events for all replicas. A single node leaves
   * that to the {@link Compressor}, which no publisher waits for.
   */
  CompletableFuture<Done> writeCompressed(LogRecord.Batch batch) {
    return replication.isEmpty()
        ? writeHere(batch, durability)
        : replication.get().replicateCompressed(batch.persistenceId(), StoreChange.write(batch));
  }

  /**
   * Applies a change delivered by {@link Replication}. Changes to one persistence ID are applied in
   * call order. The bytes must not be modified until the returned future completes.
   */
  public CompletableFuture<?> apply(ByteBuffer change) {
    return StoreChange.apply(change, this);
  }

  CompletableFuture<Done> writeHere(LogRecord.Batch batch, Durability durability) {
    CompletableFuture<Done> written = null;
    while (written == null) { // null: the log was just evicted from the cache, so retry
      written = slot(batch.persistenceId()).write(stages.get(durability), batch);
    }
    return written;
  }

  /**
   * Returns the log for reading, once all writes submitted so far have completed. A log that was
   * never written is not cached, because clients can ask for any number of names.
   */
  CompletableFuture<EventLog> afterWrites(String persistenceId) {
    LogSlot slot = slot(persistenceId);
    return slot.afterWrites()
        .whenComplete(
            (events, unreadable) -> {
              if (unreadable != null || events.wasNeverWritten()) {
                retire(persistenceId, slot);
              }
            })
        .thenApply(EmbeddedStore::complete);
  }

  /** Like {@link #afterWrites}, for a caller that changes the log. */
  CompletableFuture<EventLog> forChange(String persistenceId) {
    LogSlot slot = slot(persistenceId);
    while (!slot.tryUse()) { // the log was just evicted from the cache, so retry
      slot = slot(persistenceId);
    }
    return slot.afterWrites().thenApply(EmbeddedStore::complete);
  }

  private static EventLog complete(EventLog events) {
    return run(
        () -> {
          events.checkIsComplete();
          return events;
        });
  }

  CompletableFuture<Done> saveSnapshot(String persistenceId, LogRecord record, long timestamp) {
    return change(
        persistenceId,
        () -> saveSnapshotHere(persistenceId, record, timestamp),
        () -> StoreChange.saveSnapshot(persistenceId, record, timestamp));
  }

  CompletableFuture<Done> saveSnapshotHere(String persistenceId, LogRecord record, long timestamp) {
    IoCallable<Done> save =
        () -> {
          try {
            snapshots.save(persistenceId, record, timestamp);
            monitor.succeeded();
            return Done.getInstance();
          } catch (IOException e) {
            monitor.failed("snapshot of " + persistenceId, e);
            throw e;
          }
        };
    return inOrder(persistenceId, () -> async(save));
  }

  /**
   * Starts a snapshot, deletion or purge when the previous one of its log has ended. A replica that
   * lags applies many changes at once, and the store's threads would reorder them. Writes do not
   * wait for these fsyncs; their {@link LogSlot} orders them.
   */
  private CompletableFuture<Done> inOrder(
      String persistenceId, Supplier<CompletableFuture<Done>> change) {
    // Chain the futures. Completing one in a callback would recurse once per waiting change.
    var previous = new CompletableFuture<CompletableFuture<Done>>();
    CompletableFuture<Done> changed =
        previous.thenCompose(Function.identity()).thenCompose(done -> change.get());
    CompletableFuture<Done> ended = changed.exceptionally(failure -> Done.getInstance());
    var unused = ended.thenRun(() -> lastChanges.remove(persistenceId, ended));
    CompletableFuture<Done> before = lastChanges.put(persistenceId, ended);
    previous.complete(
        before == null ? CompletableFuture.completedFuture(Done.getInstance()) : before);
    return changed;
  }

  SnapshotFiles snapshots() {
    return snapshots;
  }

  CompletableFuture<Done> deleteSnapshots(String persistenceId, SnapshotSelectionCriteria which) {
    return change(
        persistenceId,
        () -> deleteSnapshotsHere(persistenceId, which),
        () -> StoreChange.deleteSnapshots(persistenceId, which));
  }

  CompletableFuture<Done> deleteSnapshotsHere(
      String persistenceId, SnapshotSelectionCriteria which) {
    IoCallable<Done> deletion =
        () -> {
          snapshots.delete(persistenceId, name -> name.matches(which));
          return Done.getInstance();
        };
    return inOrder(persistenceId, () -> async(deletion));
  }

  CompletableFuture<Done> deleteTo(String persistenceId, long sequenceNr) {
    return change(
        persistenceId,
        () -> deleteToHere(persistenceId, sequenceNr),
        () -> StoreChange.deleteEvents(persistenceId, sequenceNr));
  }

  CompletableFuture<Done> deleteToHere(String persistenceId, long sequenceNr) {
    CompletableFuture<EventLog> written = forChange(persistenceId);
    Function<EventLog, Done> deletion =
        events -> {
          try {
            events.deleteTo(sequenceNr);
            return Done.getInstance();
          } catch (IOException e) {
            monitor.failed("deletion in " + events.directory(), e);
            throw new CompletionException(e);
          }
        };
    return inOrder(persistenceId, () -> written.thenApplyAsync(deletion, executor));
  }

  @Override
  public CompletionStage<Done> purge(String persistenceId) {
    return change(
        persistenceId, () -> purgeHere(persistenceId), () -> StoreChange.purge(persistenceId));
  }

  /** Deletes a persistence ID on this node only. */
  public CompletableFuture<Done> purgeHere(String persistenceId) {
    var purged = new CompletableFuture<Done>();
    LogSlot next =
        slots.compute(
            persistenceId,
            (id, old) -> {
              CompletableFuture<Done> removal = removal(id, old, false);
              var unused =
                  removal.whenComplete(
                      (done, error) -> {
                        if (error == null) {
                          damaged.remove(id);
                          context.repairs().deleted(id);
                          context.compressor().changed(id);
                          purged.complete(done);
                        } else {
                          damaged.onPurgeFailed(id);
                          purged.completeExceptionally(Failures.unwrap(error));
                        }
                      });
              // Writes that arrive in the meantime wait until the old files are deleted.
              return new LogSlot(removal.thenApplyAsync(done -> recover(id), executor), executor);
            });
    var unused = next.opening().whenComplete((log, error) -> retire(persistenceId, next));
    return purged;
  }

  /** Removes all files of a persistence ID, even if they cannot be read. */
  private CompletableFuture<Done> removal(String persistenceId, LogSlot old, boolean isReplaced) {
    CompletableFuture<EventLog> written =
        (isUsable(old) ? old : slotFor(persistenceId)).afterWrites();
    return inOrder(
        persistenceId,
        () ->
            written.handleAsync(
                (events, unreadable) -> {
                  Optional<EventLog> readable = Optional.ofNullable(events);
                  if (isReplaced) {
                    requireKnownFormat(persistenceId);
                    readable.ifPresent(EventLog::markReplaced);
                  }
                  return remove(persistenceId, readable, isReplaced);
                },
                executor));
  }

  private void requireKnownFormat(String persistenceId) {
    try {
      checkFormat(persistenceId);
    } catch (IOException later) {
      throw new CompletionException(later);
    }
  }

  void discard(Path temporary) {
    trash.discard(temporary);
  }

  /**
   * Evicts a log from the cache of open logs, unless it has been written to. Otherwise the cache
   * would fill up with purged and unknown persistence IDs.
   */
  private void retire(String persistenceId, LogSlot slot) {
    if (slot.retire()) {
      slots.remove(persistenceId, slot);
    }
  }

  private Done remove(String persistenceId, Optional<EventLog> events, boolean isReplaced) {
    String name = EscapedName.of(persistenceId);
    FileTask removal =
        () -> snapshots.exclusively(persistenceId, () -> trash.remove(name, isReplaced));
    return run(
        () -> {
          if (events.isPresent()) {
            events.get().purge(removal);
          } else {
            try {
              removal.run();
            } finally {
              context.handles().forgetAll(data.journal().resolve(name));
            }
          }
          backups().changed(persistenceId);
          var unused = context.before().take(persistenceId); // forget the expected sequence number
          if (replication.isEmpty()) { // otherwise the Raft log takes the place of the commit log
            commitLog.onDeleted(persistenceId);
          }
          return Done.getInstance();
        });
  }

  private LogSlot slot(String persistenceId) {
    LogSlot slot = slots.get(persistenceId);
    if (isUsable(slot)) {
      return slot;
    }
    return slots.compute(persistenceId, (id, old) -> isUsable(old) ? old : slotFor(id));
  }

  private static boolean isUsable(LogSlot slot) {
    return slot != null && !slot.isBroken();
  }

  private LogSlot slotFor(String persistenceId) {
    return new LogSlot(
        CompletableFuture.supplyAsync(() -> recover(persistenceId), executor), executor);
  }

  private EventLog recover(String persistenceId) {
    Path directory = data.journal().resolve(EscapedName.of(persistenceId));
    try {
      return LogRecovery.open(context, persistenceId, directory);
    } catch (IOException e) {
      throw new CompletionException(new IOException(FileErrors.describe(e), e));
    }
  }

  <T> CompletableFuture<T> async(IoCallable<T> work) {
    return async(work, executor);
  }

  private static <T> CompletableFuture<T> async(IoCallable<T> work, Executor executor) {
    return CompletableFuture.supplyAsync(() -> run(work), executor);
  }

  /** Runs an operation inside a future; an IOException fails the future. */
  private static <T> T run(IoCallable<T> work) {
    try {
      return work.run();
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  /** Commits all submitted writes, fsyncs them and closes all files. */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    commitLog.stopRetrying();
    context.compressor().close();
    stages.values().forEach(CommitStage::close);
    boolean isClean = commitLog.close();
    Set<String> synced = new HashSet<>(context.before().clean());
    for (Map.Entry<String, LogSlot> slot : slots.entrySet()) {
      if (slot.getValue().isOpen()) {
        isClean &= slot.getValue().opening().join().undoAtShutdown();
        synced.add(slot.getKey());
      } else { // still being recovered or copied, so the final fsync may miss this log
        synced.remove(slot.getKey());
      }
    }
    isClean &= context.sync().close();
    try {
      context.handles().close();
      if (isClean) {
        new CleanMark(synced, highestSequenceNrs()).write(context.storage(), data.cleanMark());
      }
    } catch (IOException e) {
      log.warn(
          "Could not close the store in {} cleanly; the next startup will check its logs",
          data.path(),
          e);
    }
    monitor.close();
    data.detach();
  }

  /** The highest sequence number of each log. */
  public Map<String, Long> highestSequenceNrs() {
    Map<String, Long> highest = context.before().all();
    slots.forEach(
        (id, slot) -> {
          if (highestSequenceNr(slot) > 0) {
            highest.put(id, highestSequenceNr(slot));
          }
        });
    return highest;
  }

  /** The size of an open log that has a single file; empty for any other log. Does not block. */
  OptionalLong singleFileBytes(String persistenceId) {
    LogSlot slot = slots.get(persistenceId);
    EventLog.View view = slot != null && slot.isOpen() ? slot.opening().join().view() : null;
    return view == null || view.files().size() != 1
        ? OptionalLong.empty()
        : OptionalLong.of(view.end());
  }

  private static long highestSequenceNr(LogSlot slot) {
    return slot != null && slot.isOpen() ? slot.opening().join().view().highestSequenceNr() : 0;
  }

  /**
   * Declares that the logs come from a backup, so that recovery reports and skips a corrupt record
   * as on a standalone node, instead of truncating the log there. Blocks.
   */
  public void expectRestored() throws IOException {
    damaged.onRestored(ids());
  }

  /** Sets the sequence number that a log must reach in recovery; otherwise it counts as damaged. */
  public void expect(String persistenceId, long sequenceNr) {
    context.before().expect(persistenceId, sequenceNr);
    expectedLogs.incrementAndGet();
  }

  /**
   * How much longer background scans of all logs must wait after startup; zero or less if they may
   * run. Scanning right after a cluster restart would double the time until clients are served.
   */
  public long scanDelayNanos() {
    long millis = Math.min(60_000, 2 * expectedLogs.get());
    return openedNanos + TimeUnit.MILLISECONDS.toNanos(millis) - NodeClock.monotonicNanos();
  }

  void endScanDelay() {
    expectedLogs.set(0);
  }

  /** An entry in the cache of open logs. It queues writes in order until its log is recovered. */
  static final class LogSlot {
    private final CompletableFuture<EventLog> opening;
    private final Executor executor;
    private volatile CompletableFuture<Done> lastWrite =
        CompletableFuture.completedFuture(Done.getInstance());
    private boolean isQueueing;
    private boolean isUsed; // whether the log has been changed since it was opened
    private boolean isRetired;

    LogSlot(CompletableFuture<EventLog> opening, Executor executor) {
      this.opening = opening;
      this.executor = executor;
    }

    CompletableFuture<EventLog> opening() {
      return opening;
    }

    /** True if the log must be recovered again before its next use. */
    boolean isBroken() {
      if (!opening.isDone()) {
        return false;
      }
      return opening.isCompletedExceptionally() || opening.join().isClosed();
    }

    /**
     * Closes the log so that it can be evicted from the cache, unless it is still being opened or
     * has been changed. Returns whether it can be evicted.
     */
    synchronized boolean retire() {
      if (isOpen() && !isUsed) {
        opening.join().close();
        isRetired = true;
      }
      isRetired |= opening.isCompletedExceptionally() && !isUsed;
      return isRetired;
    }

    /** Keeps this log in the cache for a write. Returns false if it has already been evicted. */
    synchronized boolean tryUse() {
      isUsed = true;
      return !isRetired;
    }

    /**
     * Writes immediately on this thread if the log is open and no earlier write is queued.
     *
     * @return null if this entry was evicted from the cache; the caller must look the log up again
     */
    synchronized CompletableFuture<Done> write(CommitStage stage, LogRecord.Batch batch) {
      if (!tryUse()) {
        return null;
      }
      if (isIdle()) {
        var commit = new CommitStage.Commit(opening.join(), batch);
        lastWrite = commit.confirmed();
        stage.submit(commit);
        return commit.confirmed();
      }
      CompletableFuture<Done> mine =
          afterWrites().thenComposeAsync(log -> submit(stage, log, batch), executor);
      lastWrite = mine;
      // Assign lastWrite before setting isQueueing. If the previous write completed in between,
      // its call to caughtUp would see itself as the last write and clear the flag.
      isQueueing = true;
      var unused = mine.whenComplete((done, error) -> caughtUp(mine));
      return mine;
    }

    private boolean isIdle() {
      return isOpen() && !isQueueing;
    }

    private static CompletableFuture<Done> submit(
        CommitStage stage, EventLog log, LogRecord.Batch batch) {
      var commit = new CommitStage.Commit(log, batch);
      stage.submit(commit);
      return commit.confirmed();
    }

    private synchronized void caughtUp(CompletableFuture<Done> write) {
      if (lastWrite == write) {
        isQueueing = false;
      }
    }

    private boolean isOpen() {
      return opening.isDone() && !opening.isCompletedExceptionally();
    }

    /**
     * Returns the log once it is open and all writes submitted so far have completed. Event loops
     * call this, so it must not take the lock, which a write holds while the disk is stalled.
     */
    CompletableFuture<EventLog> afterWrites() {
      return lastWrite
          .handle((done, error) -> Done.getInstance())
          .thenCombine(opening, (done, log) -> log);
    }
  }
}
