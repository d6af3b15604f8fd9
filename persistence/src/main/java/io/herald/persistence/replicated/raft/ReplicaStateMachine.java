package io.herald.persistence.replicated.raft;

import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Backoff;
import io.herald.persistence.LocalBackupPart;
import io.herald.persistence.journal.ByteThrottle;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.LogChecksum;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.RemoteReplica.BehindException;
import io.herald.persistence.replicated.raft.RemoteReplica.Lengths;
import io.herald.persistence.replicated.raft.RemoteReplica.Piece;
import io.herald.persistence.replicated.raft.RemoteReplica.Query;
import io.herald.persistence.replicated.raft.RemoteReplica.Snapshot;
import io.herald.persistence.replicated.raft.transport.RaftPeers;
import io.herald.persistence.replicated.raft.transport.RequestFilter;
import io.herald.persistence.replicated.raft.workarounds.RaftFiles;
import io.herald.persistence.replicated.raft.workarounds.RatisInternals;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.ProtoUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft state machine: applies committed entries to the local store. There are no separate Raft
 * snapshots, because the store itself serves as one. The store is fsynced periodically, and a file
 * records the last Raft log entry that it contains. After a crash, the log is replayed from that
 * entry.
 */
public final class ReplicaStateMachine extends BaseStateMachine implements RequestFilter.Owner {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaStateMachine.class);
  private static final int COPIED_MAX = 99; // percent; below 100 because the total is an estimate
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final Backoff CATCH_UP_BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(2));

  /** How long {@code close} waits for a catch-up to stop. This suffices unless the disk stalls. */
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(5);

  /** The minimum amount of the Raft log to retain, unless a lower limit is configured. */
  private static final long LOG_BYTES_MIN = 4 << 20;

  /** The Raft log's size limit is recalculated once in this many calls of {@code purgeLog}. */
  private static final int TRIMS_PER_RESIZE = 60;

  /**
   * The pause between measurements of the store's size, as a multiple of the time that one takes.
   */
  private static final int MEASUREMENT_REST_FACTOR = 500;

  /** For how many terms a replica remembers the first entry. */
  private static final int TERMS_MAX = 1000;

  private final EmbeddedStore store;
  private final ReplicaGroup group;
  private final GroupKeys isMine;
  private final StoredIdentity identity;
  private final Consumer<String> onConflict;
  private final RaftBudget budget;
  private final DeletedMessages deleted;
  private final List<RaftMember> founders;
  private final Object order = new Object(); // held while changes are applied or logs are copied
  private final Object marking = new Object();
  private final NavigableMap<Long, Long> termStarts = new ConcurrentSkipListMap<>();
  private volatile RaftServer.Division started; // null until Raft calls initialize()
  private volatile RaftFiles files; // null until Raft calls initialize()
  private volatile ReplicaGuard guard; // likewise
  private volatile Optional<Throwable> diskError = Optional.empty();
  private Path directory;
  private CompletableFuture<?> applying = CompletableFuture.completedFuture(null);
  private final AtomicLong bytes = new AtomicLong(); // of all applied entries, uncompressed
  private final AtomicLong expandedBytes = new AtomicLong(); // decompressed, but not yet stored
  private volatile long bytesDurable; // bytes applied up to the last fsynced entry
  private long bytesAtTrim; // bytes applied up to the index nextTrim
  private long bytesTrimmed;
  private long nextTrim = RaftLog.INVALID_LOG_INDEX;
  private volatile long rolledIndex = RaftLog.INVALID_LOG_INDEX; // the last entry without changes
  private long settledIndex = RaftLog.INVALID_LOG_INDEX; // durable at the last call of eraseDeleted
  private int trims; // not shared between threads
  private volatile long storeBytes; // the size of this group's data on disk
  private long measureAtNanos = NodeClock.monotonicNanos(); // not shared between threads
  private long usefulLogBytes; // not shared between threads
  private volatile IntSupplier copiedPercent = () -> 0;
  private volatile LongSupplier fetchedBytes = () -> 0;
  private volatile long pageServedNanos =
      NodeClock.monotonicNanos() - Timeouts.CATCH_UP_IDLE.toNanos();
  private volatile long catchUpIndex; // guarded by the lock "marking" for writes
  private volatile CompletableFuture<TermIndex> catchingUp =
      CompletableFuture.completedFuture(null);
  private final AtomicInteger failedCatchUps =
      new AtomicInteger(); // reset by a successful catch-up
  private volatile boolean isClosed;
  private volatile TermIndex durable; // null if nothing is durable
  private volatile boolean isCopying;

  /**
   * The last Raft log index that may have been applied before this replica started. Repairs wait
   * until replay reaches that index, because a store log that a replayed entry is about to delete
   * may already be gone, and would look damaged.
   */
  private volatile long appliedBefore = RaftLog.INVALID_LOG_INDEX;

  /**
   * Creates a state machine, which bootstraps its group if this node has yet to do so.
   *
   * @param onConflict receives the reason if a leader contradicts what this replica has applied
   */
  public ReplicaStateMachine(
      EmbeddedStore store, ReplicaGroup group, RaftBudget budget, Consumer<String> onConflict) {
    this.store = store;
    this.group = group;
    this.isMine = group.keys();
    this.identity = isMine.identity();
    this.budget = budget;
    this.deleted = new DeletedMessages(isMine);
    this.storeBytes = store.scanDelayNanos() > 0 ? ReplicaStatus.Content.UNMEASURED : 0;
    this.founders =
        identity.current().founds(group.number()) ? group.definition().founders() : List.of();
    this.onConflict = onConflict;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId id, RaftStorage storage)
      throws IOException {
    super.initialize(server, id, storage);
    started = server.getDivision(id);
    directory = storage.getStorageDir().getRoot().toPath();
    files =
        new RaftFiles(
            directory, PrivateDirectory::sync, store.diskTimer(), group.busyTimes().fsyncing());
    store.diskTimer().run("fsync of", directory, files::makeDurable);
    appliedBefore = files.progress().syncedIndex();
    guard =
        new ReplicaGuard(
            group, files, started.getInfo()::getCurrentTerm, this::hasRoom, onConflict);
    files.begin(founders.stream().map(RaftPeers::peer).toList());
    if (!founders.isEmpty()
        && group.definition().inheritsData()
        && AppliedState.read(directory).index() < 0) {
      // Start the Raft log after the existing data, so that other nodes fetch that data as a
      // snapshot.
      new AppliedState(0, 0, lengths().byId(), -1, Map.of()).write(directory);
    }
    getLifeCycle().startAndTransition(this::readMark, IOException.class);
    group.onStarted(started);
  }

  /** Works even before Raft has started this state machine. */
  @Override
  public RaftGroupId getGroupId() {
    return group.id();
  }

  @Override
  public DataApi data() {
    return files;
  }

  @Override
  public RequestFilter filter() {
    return guard == null ? RequestFilter.NONE : guard;
  }

  /** Whether the Raft log may grow. It cannot be purged while the store is damaged. */
  private boolean hasRoom() {
    return isIntact()
        || bytes.get() - bytesDurable < Math.max(LOG_BYTES_MIN, 2 * budget.keptLogBytes());
  }

  /** See {@link RaftFiles#hasSuspectTail}. */
  public boolean hasSuspectTail() {
    return files != null && files.hasSuspectTail();
  }

  /** The first disk error after which this replica must restart from its files, if any. */
  Optional<Throwable> diskError() {
    return diskError;
  }

  private void onDiskError(Throwable error) {
    if (diskError.isEmpty() && !isClosed) {
      diskError = Optional.of(error);
    }
  }

  /** The last entry of the last successful fsync of the Raft log. */
  long syncedIndex() {
    return files.progress().syncedIndex();
  }

  private void readMark() throws IOException {
    synchronized (marking) {
      AppliedState stored = AppliedState.read(directory);
      catchUpIndex = stored.catchUpIndex();
      stored.termStarts().forEach(this::rememberTerm);
      deleted.resume(stored.index(), files.progress().eraseIndex());
      if (stored.index() >= 0) {
        durable = TermIndex.valueOf(stored.term(), stored.index());
        setLastAppliedTermIndex(durable);
      }
    }
  }

  /** Called for the entries that Raft writes itself, one of which starts each term. */
  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    rememberTerm(term, index);
    super.notifyTermIndexUpdated(term, index);
  }

  private void rememberTerm(long term, long index) {
    termStarts.merge(term, index, Math::min);
    if (termStarts.size() > TERMS_MAX) {
      termStarts.pollFirstEntry();
    }
  }

  /** Called on the leader before it appends an entry. */
  @Override
  public TransactionContext preAppendTransaction(TransactionContext transaction) {
    if (Proposal.isEmpty(transaction.getClientRequest().getMessage().getContent())) {
      RatisInternals.rollSegment(started.getRaftLog());
    }
    return transaction;
  }

  /** Called on a follower before it appends an entry, and before an entry is replayed. */
  @Override
  public TransactionContext startTransaction(LogEntryProto entry, RaftPeerRole role) {
    if (Proposal.isEmpty(entry.getStateMachineLogEntry().getLogData())
        && entry.getIndex() == started.getRaftLog().getNextIndex()) {
      RatisInternals.rollSegment(started.getRaftLog());
    }
    return super.startTransaction(entry, role);
  }

  @Override
  public TransactionContext applyTransactionSerial(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    try {
      files.progress().onApplying(entry.getTerm(), entry.getIndex());
    } catch (IOException e) {
      onDiskError(e);
    }
    return transaction;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    BusyTime time = group.busyTimes().applying();
    time.busy(true);
    try {
      synchronized (order) {
        if (expandedBytes.get() > RaftBudget.expandedBytesMax(NodeRuntime.current().heapBytes())) {
          NodeRuntime.current()
              .await(applied()); // wait for the store, or decompressed entries could fill the heap
        }
        return apply(transaction.getLogEntry());
      }
    } finally {
      time.busy(false);
    }
  }

  /** Synchronized, so that an fsync or a snapshot never sees a partly applied entry. */
  private synchronized CompletableFuture<Message> apply(LogEntryProto entry) {
    ByteBuffer content =
        entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer().slice();
    long index = entry.getIndex();
    if (Proposal.isEmpty(entry.getStateMachineLogEntry().getLogData())) {
      rolledIndex = index;
    }
    Proposal own = null;
    List<CompletableFuture<?>> all = List.of();
    try {
      own = group.queue().proposalOf(content);
      all =
          Proposal.apply(
              entry.getTerm(),
              content,
              change -> onChange(index, change),
              map -> onMap(index, map));
      for (int i = 0; i < all.size(); i++) {
        var unused = all.get(i).whenComplete(this::logUnreadable);
        if (own != null) {
          own.complete(i, all.get(i));
        }
      }
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      skipped(malformed);
      if (own != null) {
        own.failed(malformed);
      }
    }
    CompletableFuture<?> whole =
        CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
            .exceptionally(failure -> null); // the proposing node handles the failure
    count(content, whole);
    applying = applying.isDone() ? whole : applying.thenCombine(whole, (one, other) -> null);
    updateLastAppliedTermIndex(entry.getTerm(), index);
    return whole.thenApply(done -> Message.EMPTY);
  }

  private CompletableFuture<?> onChange(long index, ByteBuffer change) {
    try {
      deleted.onChange(index, StoreChange.persistenceId(change), StoreChange.isPurge(change));
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new UnreadableException(malformed));
    }
    return isMine.apply(store, change);
  }

  private void count(ByteBuffer entry, CompletableFuture<?> written) {
    int size = Proposal.bytes(entry);
    bytes.addAndGet(size);
    if (size > entry.limit()) {
      expandedBytes.addAndGet(size);
      var unused = written.thenRun(() -> expandedBytes.addAndGet(-size));
    }
  }

  private void logUnreadable(Object done, Throwable failure) {
    if (failure instanceof UnreadableException) {
      skipped(failure);
    }
  }

  private void skipped(Throwable malformed) {
    LOG.error(
        "Skipped an unreadable change in the Raft log of {} ({}). If this node runs"
            + " an older release than the others, upgrade it",
        getGroupId(),
        malformed.toString());
  }

  GroupKeys keys() {
    return isMine;
  }

  /**
   * Applies a new cluster map. If the map splits this group, the store is fsynced first. After the
   * split, this group's Raft log can no longer be replayed to recover the data that has moved.
   */
  private void onMap(long index, ClusterMap map) {
    if (!identity.current().splits(group.number(), map)) {
      identity.learn(map);
      return;
    }
    int child = map.groups().size() - 1;
    NodeRuntime.current().await(applying);
    store.syncAll();
    // A failed write or fsync marks a log as damaged, so check the new group's logs. The
    // store's health check would be too strict, because it also fails on a slow fsync.
    boolean hasData = damaged().keySet().stream().noneMatch(id -> map.keys().groupOf(id) == child);
    try {
      store
          .diskTimer()
          .run(
              "recording a split in",
              directory,
              () -> identity.update(own -> own.splitting(group.number(), map, hasData)));
    } catch (IOException e) {
      onDiskError(e);
      throw new UncheckedIOException(e);
    }
    deleted.onSplit(index);
    LOG.info("Raft group {} has split off group {}", group.number(), child);
  }

  /** The position, size and completeness of this replica's data. Does not block. */
  ReplicaStatus.Content content(RaftLog log) {
    TermIndex applied = getLastAppliedTermIndex();
    TermIndex logged = group.lastEntry().orElseGet(log::getLastEntryTermIndex);
    TermIndex last = logged == null || logged.compareTo(applied) < 0 ? applied : logged;
    boolean isPartial = isCopying || applied.getIndex() < catchUpIndex;
    return new ReplicaStatus.Content(
        last.getTerm(),
        last.getIndex(),
        storeBytes,
        isPartial ? copiedPercent() : ReplicaStatus.Content.ALL_COPIED,
        isIntact());
  }

  /** Waits until a closed state machine no longer changes the store or its files. */
  void awaitIdle() {
    NodeRuntime.current().await(catchingUp.handle((reached, failure) -> null));
    synchronized (order) {
      synchronized (marking) {
        NodeRuntime.current().await(applied());
      }
    }
  }

  /** Closes this state machine's own files, once Ratis has stopped the replica. */
  void release() throws IOException {
    if (files != null) {
      files.close();
    }
  }

  /** Frees everything after Ratis has failed to start the replica, which Ratis itself does not. */
  void abandon() throws IOException {
    if (started != null) {
      started.close();
      RatisInternals.stopOrphanedEviction(started);
    }
    release();
  }

  /** Completes when the store has written all entries applied so far, including actor snapshots. */
  synchronized CompletableFuture<?> applied() {
    return applying;
  }

  List<String> ids() throws IOException {
    return store.ids().stream().filter(isMine).toList();
  }

  /** The state after a Raft log entry. The store reaches it when {@code applying} completes. */
  private record State(TermIndex applied, CompletableFuture<?> applying, long bytes) {}

  private synchronized State state() {
    return new State(getLastAppliedTermIndex(), applying, bytes.get());
  }

  /** Fsyncs the store and records the last entry that it contains. */
  public void makeDurable() throws IOException {
    long before;
    synchronized (marking) {
      before = catchUpIndex;
    }
    State now = state();
    TermIndex applied = now.applied();
    if (applied.getIndex() < 0 || applied.equals(durable) || isCopying || !isIntact()) {
      return;
    }
    NodeRuntime.current().await(now.applying());
    Map<String, Long> lengths = lengths().byId();
    store.syncAll();
    identity.flush();
    boolean isInLog = // a leader may have applied entries that only its followers have fsynced
        division().getRaftLog().getFlushIndex() >= applied.getIndex();
    synchronized (marking) {
      // Record nothing if a catch-up began during the fsync. It may have deleted logs.
      if (isInLog && !isClosed && isIntact() && !isCopying && catchUpIndex == before) {
        files.progress().mustErase(deleted.lastIndex()); // the deletions will not be replayed
        writeMark(applied, lengths);
        bytesDurable = now.bytes();
      }
    }
  }

  /** The length of each log, used to detect a truncated log after a crash. */
  Lengths lengths() {
    long index = getLastAppliedTermIndex().getIndex();
    Map<String, Long> byId = store.highestSequenceNrs();
    byId.keySet().removeIf(isMine.negate());
    return new Lengths(index, byId);
  }

  /** Records on disk that the store is fsynced up to this entry. The position never moves back. */
  private void writeMark(TermIndex applied, Map<String, Long> lengths) throws IOException {
    synchronized (marking) {
      if (durable == null || applied.compareTo(durable) >= 0) {
        var state =
            new AppliedState(
                applied.getTerm(),
                applied.getIndex(),
                lengths,
                catchUpIndex,
                Map.copyOf(termStarts));
        store
            .diskTimer()
            .run("writing the applied state in", directory, () -> state.write(directory));
        durable = applied;
      }
    }
  }

  /**
   * Purges Raft log entries that recovery no longer needs, if the log has grown large. Ratis itself
   * purges only on a snapshot, and only if something was stored since the previous snapshot.
   */
  public void purgeLog() throws IOException {
    long end;
    boolean mayMeasure = store.scanDelayNanos() <= 0 || isServingCatchUp();
    boolean isResizing = mayMeasure && trims++ % TRIMS_PER_RESIZE == 0;
    long kept = mayMeasure ? keptLogBytes(isResizing) : budget.keptLogBytes();
    synchronized (this) {
      boolean isLong =
          bytes.get() - bytesAtTrim >= kept
              || (isResizing && bytes.get() - bytesTrimmed >= 2 * kept);
      if (!isLong || !mayPurge()) {
        return;
      }
      bytesTrimmed = bytesAtTrim;
      bytesAtTrim = bytesDurable;
      end = nextTrim;
      nextTrim = durable.getIndex();
    }
    var unused = division().getRaftLog().purge(end);
  }

  /**
   * False during and right after a catch-up, until replication has resumed. Ratis would treat the
   * copied state as committed, and search the log forever for entries that it never received.
   */
  private boolean mayPurge() {
    return durable != null && !isClosed && !isCopying && !awaitsResume();
  }

  /**
   * Purges the entries that contain deleted messages. That takes up to three calls: the leader
   * makes all replicas close the file with those entries, and each replica then purges only entries
   * that were durable at its previous call, so that the followers have had time to receive them.
   */
  public void eraseDeleted() throws IOException {
    long last = deleted.lastIndex();
    long before;
    synchronized (this) {
      if (last < 0 || !mayPurge()) {
        return;
      }
      before = Math.min(settledIndex + 1, durable.getIndex()); // the log keeps one entry
      settledIndex = durable.getIndex();
    }
    // Ratis itself starts a new file in each term.
    if (last > rolledIndex && termStarts.values().stream().allMatch(first -> first <= last)) {
      group.rollLogs();
    }
    RaftLog log = division().getRaftLog();
    if (last >= log.getStartIndex()) {
      OptionalLong end = files.segmentEnds(last).filter(index -> index < before).max();
      if (end.isPresent() && !isNeededAfterCatchUp(end.getAsLong())) {
        var unused = log.purge(end.getAsLong() + 1); // Ratis ignores an index that it has seen
      }
    }
  }

  /** Whether a follower that is catching up would have to start again if an entry were purged. */
  private boolean isNeededAfterCatchUp(long index) {
    long[] matching = started.getInfo().getFollowerMatchIndices(); // null unless this node leads
    return isServingCatchUp()
        && matching != null
        && Arrays.stream(matching).anyMatch(match -> match <= index);
  }

  /**
   * Purges the Raft log if this leader cannot read the entries that a follower needs. The store has
   * them too, so the follower then catches up from the store.
   */
  public void purgeIfUnreadable() throws IOException {
    OptionalLong unsent = guard == null ? OptionalLong.empty() : guard.takeUnsentIndex();
    if (unsent.isEmpty()) {
      return;
    }
    RaftLog log = division().getRaftLog();
    try {
      readRequest(log, unsent.getAsLong());
    } catch (RaftLogIOException unreadable) {
      makeDurable();
      long start = log.getStartIndex();
      if (mayPurge()) {
        var unused = log.purge(durable.getIndex());
      }
      if (log.getStartIndex() != start) {
        Incident.DISK_DAMAGE.report();
        LOG.warn(
            "The log of Raft group {} is damaged after entry {} on this node; deleted its old"
                + " segments. No data is lost, and followers catch up from the store",
            group.number(),
            unsent.getAsLong() - 1);
      }
    }
  }

  /** Reads as many entries as a request to a follower can have. */
  private void readRequest(RaftLog log, long from) throws RaftLogIOException {
    long left =
        RaftServerConfigKeys.Log.Appender.bufferByteLimit(started.getRaftServer().getProperties())
            .getSize();
    for (long index = from; left >= 0; index++) {
      LogEntryProto entry = log.get(index);
      left = entry == null ? -1 : left - entry.getSerializedSize();
    }
  }

  private long keptLogBytes(boolean isResizing) throws IOException {
    long begun = NodeClock.monotonicNanos();
    if (isResizing || begun - measureAtNanos >= 0) {
      storeBytes = StoreCopy.diskBytes(store, ids());
      measureAtNanos = begun + MEASUREMENT_REST_FACTOR * (NodeClock.monotonicNanos() - begun);
    }
    if (isResizing) { // a Raft log larger than the store costs more to send than a snapshot
      usefulLogBytes = Math.max(LOG_BYTES_MIN, storeBytes);
    }
    long enough = Math.min(budget.keptLogBytes(), usefulLogBytes);
    if (!isServingCatchUp()) {
      return enough;
    }
    // Retain more of the Raft log while another replica is catching up from this one. That
    // replica needs the entries written since its catch-up began, or it must catch up again.
    return Math.max(enough, Math.min(storeBytes, DiskSpace.of(store).freeBytes() / 4));
  }

  private boolean isServingCatchUp() {
    return NodeClock.monotonicNanos() - pageServedNanos < Timeouts.CATCH_UP_IDLE.toNanos();
  }

  /** The uncompressed size of all entries that this state machine has applied. Does not block. */
  long appliedBytes() {
    return bytes.get();
  }

  /** Serves an empty read, which Ratis runs only after all committed entries are applied. */
  @Override
  public CompletableFuture<Message> query(Message nothing) {
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  @Override
  public CompletableFuture<Message> queryStale(Message queryBytes, long minIndex) {
    try {
      ByteBuffer answer = answer(queryBytes.getContent().asReadOnlyByteBuffer());
      return CompletableFuture.completedFuture(
          Message.valueOf(UnsafeByteOperations.unsafeWrap(answer)));
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  /** Serves a query from another node. An empty response tells that node to retry later. */
  private ByteBuffer answer(ByteBuffer request) throws IOException {
    Query asked = Json.read(request, Query.class);
    String id = asked.id();
    List<Long> numbers = asked.numbers();
    asked.check(isMine);
    try {
      Object result =
          switch (asked.kind()) {
            case SNAPSHOT -> snapshot();
            case HAS_LOG -> hasLog(id, numbers.get(0), numbers.get(1));
            case PAGE ->
                RemoteReplica.encode(
                    page(
                        asked.positions(), numbers.get(0), numbers.get(1) == 1, asked.pageBytes()));
            case FILE ->
                file(numbers.get(0), asked.positions().get(0), numbers.get(1), asked.pageBytes());
            case CHARGE -> charge(numbers.get(0));
            case PIECE -> piece(id, numbers.get(0), numbers.get(1), numbers.get(2));
            case LENGTHS -> lengths();
            case MARK_INCOMPLETE -> markIncomplete(id, numbers.get(0));
            case IDS -> {
              List<String> ids = ids();
              checkHasAll(asked.groups());
              yield ids;
            }
          };
      asked.check(isMine);
      return result instanceof ByteBuffer raw ? raw : ByteBuffer.wrap(Json.write(result));
    } catch (BehindException behind) {
      return ByteBuffer.allocate(0);
    }
  }

  /** Describes this replica's state to a replica that is about to catch up from it. */
  public Snapshot snapshot() throws IOException {
    if (isCopying || !isIntact()) {
      throw new IOException("this node's own replica is incomplete and must be repaired first");
    }
    State now = state();
    NodeRuntime.current().await(now.applying());
    Set<String> ids = new TreeSet<>(ids());
    ids.addAll(
        lengths().byId().keySet()); // a log that is missing locally must not be treated as deleted
    pageServedNanos = NodeClock.monotonicNanos();
    storeBytes = StoreCopy.diskBytes(store, ids);
    return new Snapshot(
        now.applied().getTerm(),
        now.applied().getIndex(),
        StoreCopy.originalBytes(store, ids),
        List.copyOf(ids),
        isMine.groups(),
        identity.map(),
        Map.copyOf(termStarts));
  }

  /**
   * Whether this replica can repair another replica's log. That requires the local log to be intact
   * and to reach sequence number {@code highest} once Raft entry {@code index} is applied.
   *
   * @throws IOException if the local log is longer but damaged; the caller must retry later. If all
   *     copies are damaged, the replica with the longest copy keeps what it can read, and the
   *     others then copy from that replica
   */
  boolean hasLog(String id, long highest, long index) throws IOException {
    var unused = appliedTo(index);
    if (store.damaged().getOrDefault(id, 0L) > highest) {
      throw new IOException("that node's copy of the log is longer, but also needs a repair");
    }
    return highest(id) >= highest;
  }

  /**
   * Backs up this group's committed data for the given topics, or for all topics if none are given.
   * {@code groups} is the number of Raft groups that the caller knows of. The backup fails if this
   * group has split since then.
   */
  LocalBackupPart part(Collection<String> topics, int groups) {
    long lastCatchUp = catchUpIndex;
    return new LocalBackupPart(
        store,
        isMine.and(LocalBackupPart.ofTopics(topics)),
        new LocalBackupPart.Replica() {
          @Override
          public void catchUp() {
            NodeRuntime.current().await(group.readBarrier().thenCompose(done -> applied()));
          }

          @Override
          public void checkIsComplete() throws IOException {
            checkHasAll(groups);
            if (catchUpIndex != lastCatchUp) {
              throw new IOException("Raft group " + group.number() + " had to catch up");
            }
          }
        });
  }

  /**
   * Verifies that a completed read has missed no data. Fails if the replica is closed or catching
   * up, or has split. {@code groups} is the number of Raft groups that the reader knows of.
   */
  public void checkHasAll(int groups) throws IOException {
    checkIsOpen(); // a node that has left the group deletes its logs
    isMine.checkHasKeysOf(groups);
    if (isCopying) {
      throw new IOException("Raft group " + group.number() + " is catching up on this node");
    }
  }

  /**
   * Reads the data that another replica is missing.
   *
   * @param index the Raft log index that this replica must have applied
   * @throws BehindException if that index has not been applied, for example because this node
   *     restarted and lost the end of its logs
   */
  public Page page(List<Position> positions, long index, boolean takesFiles, long bytes)
      throws IOException {
    var unused = appliedTo(index);
    pageServedNanos = NodeClock.monotonicNanos();
    Page page = StoreCopy.read(store, positions, takesFiles, pageBytes(bytes));
    checkIsOpen(); // a node that has left the group deletes its logs
    return page;
  }

  /** Reads part of a compressed log file for a replica that is catching up. */
  ByteBuffer file(long first, Position end, long offset, long bytes) throws IOException {
    pageServedNanos = NodeClock.monotonicNanos();
    return StoreCopy.readFile(store, first, end, offset, pageBytes(bytes));
  }

  private int pageBytes(long wanted) {
    return (int) Math.min(wanted, budget.pageBytesMax());
  }

  /** Charges the bytes that another replica has fetched to this node's catch-up rate limit. */
  RemoteReplica.Charged charge(long fetched) {
    return new RemoteReplica.Charged(
        budget.served().charge(fetched, NodeClock.monotonicNanos()), appliedBytes());
  }

  /** The highest sequence number of a log; −1 if it is damaged. */
  long highest(String id) {
    return NodeRuntime.current().await(store.highestSequenceNr(id).exceptionally(damaged -> -1L));
  }

  /**
   * Waits until the store has written all applied entries, and returns the last applied Raft index.
   * Fails if entry {@code index} has not been applied yet.
   */
  long appliedTo(long index) throws BehindException {
    TermIndex last;
    CompletableFuture<?> before;
    synchronized (this) {
      last = getLastAppliedTermIndex();
      before = applying;
    }
    if (last.getIndex() < index) {
      throw new BehindException();
    }
    NodeRuntime.current().await(before);
    return last.getIndex();
  }

  /** Reads a chunk of a log once the given Raft log entry has been applied. */
  Piece piece(String id, long from, long to, long index) throws IOException {
    return new Piece(appliedTo(index), LogChecksum.of(store, id, from, to));
  }

  /** Marks a log for repair, because it is longer on another node. */
  boolean markIncomplete(String id, long highest) {
    store.markIncomplete(id, highest);
    return true;
  }

  /**
   * Catches up from the leader's store, because the leader's log no longer has the entries that
   * this replica needs.
   */
  @Override
  public CompletableFuture<TermIndex> notifyInstallSnapshotFromLeader(
      RoleInfoProto role, TermIndex firstInLog) {
    RaftMember leader =
        RaftPeers.member(ProtoUtils.toRaftPeer(role.getFollowerInfo().getLeaderInfo().getId()));
    catchingUp =
        CompletableFuture.supplyAsync(
            () -> {
              synchronized (order) { // waits for a repair that is running
                isCopying = true;
              }
              try {
                return catchUpFrom(leader);
              } catch (IOException | RuntimeException e) {
                onCatchUpFailed(leader, e);
                throw new CompletionException(e);
              } finally {
                isCopying = false;
              }
            },
            NodeRuntime.current().pool("herald-replica-catch-up", 1));
    return catchingUp;
  }

  /** Logs a failed catch-up and sleeps, because the leader would otherwise restart it at once. */
  private void onCatchUpFailed(RaftMember leader, Exception cause) {
    if (!isClosed) {
      if (failedCatchUps.get() == 0) {
        LOG.warn(
            "The catch-up of Raft group {} from {} was interrupted ({}); resuming it",
            group.number(),
            leader.node(),
            (cause instanceof CompletionException ? cause.getCause() : cause).getMessage());
      }
      NodeRuntime.current()
          .pause(CATCH_UP_BACKOFF.delay(failedCatchUps.getAndIncrement()).toNanos());
    }
  }

  private TermIndex catchUpFrom(RaftMember leader) throws IOException {
    awaitApplied();
    var remote =
        new RemoteReplica(group, leader, () -> !isClosed && group.leader().equals(leader.disk()));
    Snapshot snapshot = snapshotOf(remote);
    deleteObsolete(snapshot);
    long kept = StoreCopy.originalBytes(store, snapshot.ids());
    if (failedCatchUps.get() == 0) {
      LOG.info(
          "Raft group {} is catching up from {}: this node has {} of about {} KiB",
          group.number(),
          leader.node(),
          kept >> 10,
          snapshot.bytes() >> 10);
    }
    var catchUp = catchUp(remote, snapshot.index(), Optional.of(budget.received()));
    long total = Math.max(1, snapshot.bytes());
    copiedPercent =
        () -> (int) Math.min(COPIED_MAX, 100 * (kept + catchUp.originalBytes()) / total);
    fetchedBytes = catchUp::bytes;
    catchUp.fetch(snapshot.ids());
    Map<String, Long> lengths = lengths().byId();
    store.syncAll();
    checkIsOpen();
    if (!isIntact()) {
      throw new IOException("this node's disk failed during the catch-up");
    }
    var reached = TermIndex.valueOf(snapshot.term(), snapshot.index());
    writeMark(reached, lengths);
    failedCatchUps.set(0);
    LOG.info("Raft group {} has caught up: fetched {} bytes", group.number(), catchUp.bytes());
    return reached;
  }

  /**
   * Fetches the description of the leader's snapshot. If this replica has missed a split of its
   * Raft group, it stops serving the topics and partitions that moved to other groups.
   */
  private Snapshot snapshotOf(RemoteReplica leader) throws IOException {
    Snapshot snapshot = leader.snapshot();
    guard.checkSnapshot(snapshot.termStarts());
    snapshot.termStarts().forEach(this::rememberTerm);
    if (snapshot.index() < getLastAppliedTermIndex().getIndex()) {
      throw new IOException("the leader has applied fewer entries than this replica");
    }
    checkIsOpen();
    identity.update(own -> own.skipping(group.number(), snapshot.map(), snapshot.groups()));
    return snapshot.only(isMine);
  }

  /** Records the start of a catch-up and frees space by deleting logs that the leader deleted. */
  private void deleteObsolete(Snapshot snapshot) throws IOException {
    Set<String> obsolete = allIds(store, isMine);
    snapshot.ids().forEach(obsolete::remove);
    synchronized (marking) {
      checkIsOpen();
      AppliedState.read(directory).catchingUp(snapshot.index(), obsolete).write(directory);
      catchUpIndex = snapshot.index();
    }
    for (String id : obsolete) {
      checkIsOpen();
      NodeRuntime.current().await(store.purgeHere(id));
    }
  }

  private CatchUp catchUp(RemoteReplica remote, long index, Optional<ByteThrottle> throttle) {
    return new CatchUp(
        store, new RemoteSource(remote, index, this::checkIsOpen, throttle, budget.pageBytesMax()));
  }

  private void checkIsOpen() throws IOException {
    if (isClosed) {
      throw new IOException("Raft group " + group.number() + " has stopped on this node");
    }
  }

  /**
   * Waits until all committed entries in the local Raft log are applied, so that none of them can
   * later modify the newer data that a catch-up copies.
   */
  private void awaitApplied() throws IOException {
    RaftLog log = division().getRaftLog();
    long last = Math.min(log.getLastCommittedIndex(), log.getNextIndex() - 1);
    var unused =
        RemoteReplica.withRetries(
            () -> appliedTo(last), TIMEOUT_NANOS, BehindException.class::isInstance);
  }

  /** Tells Ratis that a catch-up is complete, so that this replica accepts entries again. */
  public void resume() throws IOException {
    if (!isCopying && awaitsResume()) {
      RatisInternals.resumeAfter(division(), durable);
    }
  }

  /** Whether a catch-up has copied the leader's store, but Ratis has not been notified yet. */
  private boolean awaitsResume() {
    return durable != null && durable.compareTo(getLastAppliedTermIndex()) > 0;
  }

  /** The Ratis server's instance of this replica. Fails after this node has left the group. */
  public RaftServer.Division division() throws IOException {
    if (started == null) { // stays null if Raft could not open the group's files
      throw new IllegalStateException("Raft has not started " + getGroupId());
    }
    return started.getRaftServer().getDivision(getGroupId());
  }

  /** The logs of a group that a store has, or should have. */
  public static Set<String> allIds(EmbeddedStore store, Predicate<String> isMine)
      throws IOException {
    Set<String> all = new HashSet<>(store.ids());
    all.addAll(store.damaged().keySet());
    all.addAll(store.highestSequenceNrs().keySet());
    all.removeIf(isMine.negate());
    return all;
  }

  /** The progress of a catch-up as a percentage, from 0 to 99. */
  public int copiedPercent() {
    return copiedPercent.getAsInt();
  }

  public long fetchedBytes() {
    return fetchedBytes.getAsLong();
  }

  /** Whether a snapshot is being fetched, during which this replica cannot accept entries. */
  public boolean isCopying() {
    return isCopying;
  }

  /** Whether all of the group's logs on this node are complete and undamaged. */
  public boolean isIntact() {
    return damaged().isEmpty();
  }

  public void reportDamage() {
    damaged().keySet().forEach(store::reportDamage);
  }

  private Map<String, Long> damaged() {
    Map<String, Long> damaged = store.damaged();
    damaged.keySet().removeIf(isMine.negate());
    return damaged;
  }

  /**
   * Repairs this node's damaged logs by copying them from other nodes.
   *
   * @throws IOException if this node's disk keeps failing
   */
  public void repair(List<RaftMember> others) throws IOException {
    if (isIntact()) {
      return;
    }
    String leader = group.leader(); // the leader is in sync and most likely to respond
    List<RaftMember> sources =
        others.stream()
            .sorted(Comparator.comparing(other -> !other.disk().equals(leader)))
            .toList();
    long last = division().getRaftLog().getNextIndex() - 1;
    if (isCopying || getLastAppliedTermIndex().getIndex() < Math.min(appliedBefore, last)) {
      return;
    }
    NodeRuntime.current().await(applied()); // a deletion may still be in progress
    reportDamage();
    // All replicas repair logs in the same order. Otherwise, two replicas could each wait for
    // the other to repair a different log; see hasLog.
    for (Map.Entry<String, Long> log : new TreeMap<>(damaged()).entrySet()) {
      synchronized (order) { // apply no Raft entries while the log is copied
        NodeRuntime.current().await(applying);
        if (isCopying
            || isClosed
            || !isMine.test(log.getKey())
            || !tryRepair(log.getKey(), log.getValue(), sources)) {
          return;
        }
      }
    }
  }

  private boolean tryRepair(String id, long highest, List<RaftMember> others) throws IOException {
    long index = getLastAppliedTermIndex().getIndex();
    int damaged = 0;
    for (RaftMember other : others) {
      var remote = new RemoteReplica(group, other);
      try {
        if (!remote.hasLog(id, highest, index)) {
          damaged++;
        } else {
          // Copy without a rate limit, because this replica applies no entries meanwhile.
          catchUp(remote, index, Optional.empty()).replace(id, highest);
          LOG.info("Repaired {} with a copy from {}", id, other.node());
          return true;
        }
      } catch (IOException | UncheckedIOException silent) {
        LOG.info("Cannot copy {} from {} yet: {}", id, other.node(), silent.getMessage());
      } catch (CompletionException failure) {
        if (failure.getCause() instanceof IOException disk) {
          throw disk;
        }
        LOG.info("Cannot copy {} from {} yet: {}", id, other.node(), failure.getCause().toString());
      }
    }
    if (damaged == others.size()) {
      store.accept(id);
    }
    return damaged == others.size();
  }

  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
    files.onLogFailed();
    onDiskError(cause);
  }

  /** Stops any catch-up. Ratis closes the log next. */
  @Override
  public void close() {
    isClosed = true;
    NodeRuntime runtime = NodeRuntime.current();
    runtime.await(
        runtime.completeAfter(CLOSE_LIMIT, catchingUp.handle((reached, failure) -> null), null));
    RatisInternals.stopEviction(started.getRaftLog());
  }

  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().startAndTransition(this::readMark, IOException.class);
  }

  @Override
  public SnapshotInfo getLatestSnapshot() {
    TermIndex known = durable;
    return known == null ? null : files.snapshot(known);
  }

  /**
   * Records the new leader. If this node has won the election, its vote is fsynced first. Ratis
   * calls this method before the leader accepts writes.
   */
  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, RaftPeerId leader) {
    if (member.getPeerId().equals(leader)) {
      try {
        store
            .diskTimer()
            .run("fsync of the vote in", directory, () -> RaftFiles.syncVote(directory));
      } catch (IOException e) {
        onDiskError(e);
        throw new UncheckedIOException(e);
      }
    }
    group.onLeaderChanged(leader == null ? "" : leader.toString());
  }

  /**
   * Reports this node as a ready leader once the store has written all entries of earlier terms.
   * Ratis calls this method when those entries are applied, but the writes may still be in
   * progress.
   */
  @Override
  public void notifyLeaderReady() {
    files.trustTail();
    long term = started.getInfo().getCurrentTerm();
    var unused = applied().thenRun(() -> group.onLeaderReady(term));
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    group.onNotLeader();
  }
}
