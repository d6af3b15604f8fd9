package io.herald.persistence.replicated;

import io.herald.persistence.LocalPart;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.LogSum;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.replicated.Comparison.BehindException;
import io.herald.persistence.replicated.Comparison.Lengths;
import io.herald.persistence.replicated.Comparison.Piece;
import io.herald.persistence.replicated.RemoteReplica.Fitness;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.zip.CRC32C;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.NotificationProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.AwaitToRun;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.ProtoUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies what Raft has committed to the store of this node. There are no snapshots as Raft knows
 * them: the store itself is one. Now and then all of it is forced to the disk, and a file remembers
 * up to which entry of Raft's log that was; from there the log is applied again after a crash.
 */
final class ReplicaMachine extends BaseStateMachine {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaMachine.class);
  private static final String MARK = "applied";
  private static final String COPYING = "copying";
  private static final int COPIED_MAX = 99; // log files are not read to the byte
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Instead of the number of a copy: this node's own one is damaged. */
  static final long NO_COPY = 0;

  /** The least of Raft's log that is retained, unless the settings ask for less. */
  private static final long LOG_BYTES_MIN = 4 << 20;

  /** After so many calls of {@link #purgeLog}, the size of the store is measured again. */
  private static final int TRIMS_PER_MEASUREMENT = 60;

  private final EmbeddedStore store;
  private final ReplicaGroup group;
  private final Predicate<String> isMine;
  private final Consumer<Throwable> diskHasFailed;
  private final long keptLogBytes;
  private final List<Member> founders;
  private final LeaseRows leases = new LeaseRows();
  private final Copying.Source source;
  private final RemotePart.Source backups = new RemotePart.Source(this::part);
  private final Object order = new Object(); // held while changes are applied or logs are copied
  private final Object marking = new Object();
  private volatile RaftServer.Division started; // null before Raft has started it
  private RaftFiles files;
  private Path mark;
  private CompletableFuture<?> applying = CompletableFuture.completedFuture(null);
  private final AtomicLong bytes = new AtomicLong(); // of all entries applied
  private volatile long bytesDurable; // up to the last durable entry
  private long bytesAtTrim; // up to where the next one ends
  private long bytesTrimmed;
  private long nextTrim = RaftLog.INVALID_LOG_INDEX;
  private int trims; // used by one thread, as is the next one
  private long storeBytes;
  private volatile int copiedPercent;
  private volatile TermIndex durable; // null: nothing
  private volatile boolean isCopying;
  private volatile long appliedBefore = RaftLog.INVALID_LOG_INDEX;

  /**
   * Creates the machine of a group.
   *
   * @param isMine selects the persistence ids of the group
   * @param founders the members if this disk begins the group. A single one begins it with what the
   *     store has
   */
  ReplicaMachine(
      EmbeddedStore store,
      ReplicaGroup group,
      Predicate<String> isMine,
      long keptLogBytes,
      List<Member> founders,
      Consumer<Throwable> diskHasFailed) {
    this.store = store;
    this.source = new Copying.Source(store);
    this.group = group;
    this.isMine = isMine;
    this.keptLogBytes = keptLogBytes;
    this.founders = founders;
    this.diskHasFailed = diskHasFailed;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId id, RaftStorage storage)
      throws IOException {
    super.initialize(server, id, storage);
    started = server.getDivision(id);
    files = new RaftFiles(storage.getStorageDir().getRoot().toPath(), PrivateDirectory::sync);
    files.makeDurable();
    mark = storage.getStorageDir().getStateMachineDir().toPath().resolve(MARK);
    Files.createDirectories(mark.getParent());
    files.begin(founders);
    if (founders.size() == 1 && Files.notExists(mark)) {
      // Raft's log begins behind what the store has, so that other nodes copy that.
      writeMark(TermIndex.valueOf(0, 0), leases.toBytes(), lengths().toBytes());
    }
    getLifeCycle().startAndTransition(this::readMark, IOException.class);
  }

  /** Also before Raft has started it. */
  @Override
  public RaftGroupId getGroupId() {
    return group.id();
  }

  @Override
  public DataApi data() {
    return files;
  }

  private void readMark() throws IOException {
    boolean isStart = durable == null;
    if (Files.exists(mark)) {
      durable = read(mark, leases, isStart ? store::expect : (id, highest) -> {});
      setLastAppliedTermIndex(durable);
    }
  }

  private static TermIndex read(Path mark, LeaseRows leases, BiConsumer<String, Long> lengths)
      throws IOException {
    byte[] content = Files.readAllBytes(mark);
    int bytes = content.length - Long.BYTES;
    try (var in = new DataInputStream(new ByteArrayInputStream(content, Long.BYTES, bytes))) {
      TermIndex applied = TermIndex.valueOf(in.readLong(), in.readLong());
      leases.read(in);
      Lengths.from(in).byId().forEach(lengths);
      return applied;
    }
  }

  /**
   * Reads the index of the last entry that is durable in the store of a stopped node.
   *
   * @param leases receives the rows as of that entry
   * @param lengths receives the minimum length of each log
   * @return −1 if no entry is known to be durable
   */
  static long durable(Path group, LeaseRows leases, BiConsumer<String, Long> lengths)
      throws IOException {
    Path mark = markOf(group);
    return Files.exists(mark) ? read(mark, leases, lengths).getIndex() : -1;
  }

  private static Path markOf(Path group) {
    return group.resolve(RaftStorageDirectory.STATE_MACHINE_DIR_NAME).resolve(MARK);
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    synchronized (order) {
      return apply(transaction.getLogEntry());
    }
  }

  /** As a whole: the leases that are stored or copied must be those of the last applied entry. */
  private synchronized CompletableFuture<Message> apply(LogEntryProto entry) {
    ByteBuffer content = entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer();
    Proposal own = null;
    List<CompletableFuture<?>> all = List.of();
    try {
      own = group.proposal(content.getLong(), content.getLong());
      all = Proposal.apply(content, store, leases);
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
            .exceptionally(refused -> null); // its sender knows
    bytes.addAndGet(content.capacity());
    applying = applying.isDone() ? whole : applying.thenCombine(whole, (one, other) -> null);
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return whole.thenApply(done -> Message.EMPTY);
  }

  private void logUnreadable(Object done, Throwable failure) {
    if (failure instanceof UnreadableException) {
      skipped(failure);
    }
  }

  private void skipped(Throwable malformed) {
    LOG.error(
        "Skipped a change in Raft's log of {} that cannot be read ({}). If this node's release is"
            + " older than that of others, upgrade it",
        getGroupId(),
        malformed.toString());
  }

  /** Answers a question of {@link LeaseRows.Table} from the rows as this node has them. */
  Object answer(ByteBuffer question) {
    return leases.run(question.position(1), 0, 0);
  }

  /** See {@link LeaseRows#keysOf}. */
  Set<String> leasesOf(Predicate<String> session, boolean mustLive) {
    return leases.keysOf(session, mustLive);
  }

  /** Completes when all entries so far have been applied to the store, snapshots included. */
  synchronized CompletableFuture<?> applied() {
    return applying;
  }

  /** All persistence ids of the group. */
  List<String> ids() throws IOException {
    return store.ids().stream().filter(isMine).toList();
  }

  /** The state after an entry of Raft's log; the store has it when {@code applying} completes. */
  private record State(
      TermIndex applied, CompletableFuture<?> applying, byte[] leases, long bytes) {}

  private synchronized State state() {
    return new State(getLastAppliedTermIndex(), applying, leases.toBytes(), bytes.get());
  }

  /** Forces the store to the disk and records the last entry that it contains. */
  void makeDurable() throws IOException {
    State now = state();
    TermIndex applied = now.applied();
    if (applied.getIndex() < 0 || applied.equals(durable) || !isIntact()) {
      return;
    }
    now.applying().join();
    byte[] lengths = lengths().toBytes();
    store.syncAll();
    boolean isInLog = // a leader can have applied what only the others have forced to their disks
        division().getRaftLog().getFlushIndex() >= applied.getIndex();
    if (isInLog && isIntact()) { // else Raft's log must keep what may be missing
      writeMark(applied, now.leases(), lengths);
      bytesDurable = now.bytes();
    }
  }

  /** The length of each log; so one that has lost its end is recognized after a crash. */
  Lengths lengths() {
    long index = getLastAppliedTermIndex().getIndex();
    Map<String, Long> byId = store.highestSequenceNrs();
    byId.keySet().removeIf(isMine.negate());
    return new Lengths(index, byId);
  }

  /** Does nothing if another node's store, which has more, has been copied meanwhile. */
  private void writeMark(TermIndex applied, byte[] rows, byte[] lengths) throws IOException {
    synchronized (marking) {
      if (durable == null || applied.compareTo(durable) >= 0) {
        replaceMark(applied, rows, lengths);
      }
      if (!isCopying && isIntact()) { // also if a copy has failed, and was repaired log by log
        Files.deleteIfExists(mark.resolveSibling(COPYING));
      }
    }
  }

  private void replaceMark(TermIndex applied, byte[] rows, byte[] lengths) throws IOException {
    ByteBuffer content = ByteBuffer.allocate(3 * Long.BYTES + rows.length + lengths.length);
    content.putLong(0).putLong(applied.getTerm()).putLong(applied.getIndex());
    content.put(rows).put(lengths).putLong(0, checksum(content.array()));
    PrivateDirectory.replace(mark, content.array());
    PrivateDirectory.sync(mark.getParent());
    durable = applied;
  }

  /** The checksum of everything after the checksum field. */
  private static long checksum(byte[] content) {
    var checksum = new CRC32C();
    checksum.update(content, Long.BYTES, content.length - Long.BYTES);
    return checksum.getValue();
  }

  /**
   * Drops entries of Raft's log that recovery no longer needs, if the log has grown large. Ratis
   * would do so for a snapshot, but not unless something has been stored since this one.
   */
  void purgeLog() throws IOException {
    backups.endSilent();
    long end;
    boolean isMeasuring = trims++ % TRIMS_PER_MEASUREMENT == 0;
    if (isMeasuring) {
      storeBytes = new StoreCopy(store, isMine).bytes();
    }
    // To copy a small store costs no more than to read as much of the log.
    long enough = Math.min(keptLogBytes, Math.max(LOG_BYTES_MIN, storeBytes));
    long kept = Math.max(enough, source.bytesInUse());
    synchronized (this) {
      boolean isLong =
          bytes.get() - bytesAtTrim >= kept
              || (isMeasuring && bytes.get() - bytesTrimmed >= 2 * kept);
      // Ratis would take a copy for committed, and look for its entries without end.
      if (durable == null || !isLong || isCopying || awaitsResume()) {
        return;
      }
      bytesTrimmed = bytesAtTrim;
      bytesAtTrim = bytesDurable;
      end = nextTrim;
      nextTrim = durable.getIndex();
    }
    var unused = division().getRaftLog().purge(end);
  }

  /** The size of all entries that this machine has applied; does not block. */
  long appliedBytes() {
    return bytes.get();
  }

  /** Answers when this node has applied what was committed before. */
  @Override
  public CompletableFuture<Message> query(Message nothing) {
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  /** Answers the {@link RemoteReplica} of this machine on another node. */
  @Override
  public CompletableFuture<Message> queryStale(Message question, long minIndex) {
    try {
      ByteBuffer answer = RemoteReplica.answer(question.getContent().asReadOnlyByteBuffer(), this);
      return CompletableFuture.completedFuture(
          Message.valueOf(UnsafeByteOperations.unsafeWrap(answer)));
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  /**
   * The beginning of a copy.
   *
   * @param term of the last entry of Raft's log that is surely in it, with the next one
   * @param bytes about how many will come
   * @param leases after that entry
   */
  record CopyHead(long number, long term, long index, long bytes, ByteBuffer leases) {}

  /**
   * Begins a copy of the whole group for another node. What is applied while the copy is read is
   * applied again behind it.
   */
  CopyHead beginCopy() throws IOException {
    if (!isIntact()) {
      throw new IOException("this node's own copy is damaged and must be repaired first");
    }
    State now = state();
    now.applying().join();
    long number = source.begin(isMine);
    TermIndex from = now.applied();
    ByteBuffer rows = ByteBuffer.wrap(now.leases());
    return new CopyHead(number, from.getTerm(), from.getIndex(), source.bytes(number), rows);
  }

  /** Begins a copy of a log that must reach {@code highest}, once {@code index} is applied. */
  long beginCopy(String id, long highest, long index) throws IOException {
    var unused = appliedTo(index);
    return highest(id) >= highest ? source.begin(id::equals) : NO_COPY;
  }

  /** Topics of the group for a backup, or all: with everything that is committed. */
  LocalPart part(Collection<String> topics) {
    Predicate<String> isWanted = LocalPart.ofTopics(topics);
    return new LocalPart(
        store,
        id -> isMine.test(id) && isWanted.test(id),
        () -> group.catchUp().thenCompose(done -> applied()).join());
  }

  /** The checkpoints for backups that other nodes make. */
  RemotePart.Source backups() {
    return backups;
  }

  ByteBuffer page(long copy, long page) throws IOException {
    return source.page(copy, page);
  }

  /** The highest sequence number of a log; −1 if it is damaged. */
  long highest(String id) {
    return store.highestSequenceNr(id).exceptionally(damaged -> -1L).join();
  }

  /** The last entry of Raft's log that has been applied, which must not be before this one. */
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
    before.join();
    return last.getIndex();
  }

  /** Reads a piece of a log, after an entry of Raft's log has been applied. */
  Piece piece(String id, long from, long to, long index) throws IOException {
    return new Piece(appliedTo(index), LogSum.of(store, id, from, to));
  }

  /** Marks a log for repair, because it is longer on another node. */
  boolean lacks(String id, long highest) {
    store.lacks(id, highest);
    return true;
  }

  /** Copies the leader's store, because its log no longer has the entries that this node needs. */
  @Override
  public CompletableFuture<TermIndex> notifyInstallSnapshotFromLeader(
      RoleInfoProto role, TermIndex firstInLog) {
    Member leader =
        Member.of(ProtoUtils.toRaftPeer(role.getFollowerInfo().getLeaderInfo().getId()));
    return CompletableFuture.supplyAsync(
        () -> {
          synchronized (marking) {
            isCopying = true;
          }
          try {
            return copyFrom(leader);
          } catch (IOException e) {
            throw new CompletionException(e);
          } finally {
            isCopying = false;
          }
        });
  }

  private TermIndex copyFrom(Member leader) throws IOException {
    awaitApplied();
    var remote = new RemoteReplica(group, leader);
    CopyHead head = remote.copy();
    LOG.info(
        "Copying a part of the store (Raft {}, {} KiB) from {}, because this node is new or far"
            + " behind",
        getGroupId(),
        head.bytes() >> 10,
        leader.node());
    Path copying = mark.resolveSibling(COPYING);
    Files.write(copying, new byte[0]);
    PrivateDirectory.sync(mark.getParent());
    Map<String, Long> had = lengths().byId();
    Map<String, Long> lost = damaged();
    had.putAll(lost);
    try {
      drop();
      copyAll(remote.pages(head.number()), head.bytes());
    } catch (IOException | RuntimeException e) {
      had.forEach(store::lacks); // the next leader's log may go on where this node was
      throw e;
    }
    for (String id : ids()) {
      if (lost.containsKey(id)) {
        LOG.warn(
            "This node's copy of {} was damaged; replaced it with that of {}", id, leader.node());
      }
    }
    var from = TermIndex.valueOf(head.term(), head.index());
    writeMark(from, head.leases().array(), lengths().toBytes());
    Files.delete(copying);
    PrivateDirectory.sync(mark.getParent());
    return from;
  }

  /** What this node is still applying would change the copy, which has come further. */
  private void awaitApplied() throws IOException {
    RaftLog log = division().getRaftLog();
    long last = Math.min(log.getLastCommittedIndex(), log.getNextIndex() - 1);
    var unused =
        RemoteReplica.withRetries(
            () -> appliedTo(last), PATIENCE_NANOS, BehindException.class::isInstance);
  }

  /**
   * Resumes replication after {@link #copyFrom}. Ratis waits until the leader asks, and refuses all
   * entries before that, for ever if a new leader has no reason to ask. So this node asks itself.
   */
  void resume() throws IOException {
    DivisionInfo info = division().getInfo();
    if (isCopying || !awaitsResume() || info.getLeaderId() == null) {
      return;
    }
    TermIndex copied = durable;
    RaftServer server = started.getRaftServer();
    var next = TermIndex.valueOf(copied.getTerm(), copied.getIndex() + 1);
    var leader = RaftGroupMemberId.valueOf(info.getLeaderId(), getGroupId());
    var unused =
        server.installSnapshot(
            InstallSnapshotRequestProto.newBuilder()
                .setServerRequest(
                    ClientProtoUtils.toRaftRpcRequestProtoBuilder(leader, server.getId()))
                .setLeaderTerm(info.getCurrentTerm())
                .setNotification(
                    NotificationProto.newBuilder().setFirstAvailableTermIndex(next.toProto()))
                .build());
  }

  /** Whether a store has been copied of which Ratis does not know yet. */
  private boolean awaitsResume() {
    return durable != null && durable.compareTo(getLastAppliedTermIndex()) > 0;
  }

  /** Fails after this node has left the group. */
  RaftServer.Division division() throws IOException {
    if (started == null) { // for good if its files could not be opened
      throw new IllegalStateException("Raft has not started " + getGroupId());
    }
    return started.getRaftServer().getDivision(getGroupId());
  }

  private void copyAll(Copying.Pages pages, long total) throws IOException {
    List<CompletableFuture<?>> applied = new ArrayList<>();
    for (ByteBuffer change = pages.next(); change != null; change = pages.next()) {
      applied.add(store.apply(change));
      if (pages.isAtPageEnd()) {
        CompletableFuture.allOf(applied.toArray(CompletableFuture<?>[]::new)).join();
        applied.clear();
        copiedPercent = (int) Math.min(COPIED_MAX, 100 * pages.bytes() / Math.max(1, total));
      }
    }
    store.syncAll();
    if (!isIntact()) {
      throw new IOException("this node's disk has failed while the store was copied");
    }
    LOG.info("Finished copying Raft {}: {} bytes", getGroupId(), pages.bytes());
  }

  /** Deletes all logs of the group from this node's store, including damaged ones. */
  void drop() throws IOException {
    Set<String> all = new HashSet<>(damaged().keySet());
    all.addAll(ids());
    for (String id : all) {
      store.purgeHere(id).join();
    }
  }

  /** How much of another node's store this one has copied, as far as it is known before the end. */
  int copiedPercent() {
    return copiedPercent;
  }

  /**
   * Whether a crash has interrupted {@link #copyFrom}, or the record of the last durable entry is
   * corrupt. Then the replica is unusable.
   */
  static boolean isHalfCopied(Path group) throws IOException {
    Path mark = markOf(group);
    boolean isCopying = Files.exists(mark.resolveSibling(COPYING));
    if (isCopying || Files.notExists(mark)) {
      return isCopying;
    }
    byte[] content = Files.readAllBytes(mark);
    return content.length < Long.BYTES || ByteBuffer.wrap(content).getLong() != checksum(content);
  }

  Fitness fitness() {
    return !isCopying && isIntact() ? group.fitness() : Fitness.UNFIT;
  }

  /** Whether no log of the group is damaged or incomplete on this node. */
  boolean isIntact() {
    return damaged().isEmpty();
  }

  void reportDamage() {
    damaged().keySet().forEach(store::reportDamage);
  }

  private Map<String, Long> damaged() {
    Map<String, Long> damaged = store.damaged();
    damaged.keySet().removeIf(isMine.negate());
    return damaged;
  }

  /**
   * Sets up to which entry of Raft's log changes may have been applied before this start. Until
   * they have been applied again, a log may look damaged that has been deleted since.
   */
  void appliedBefore(long index) {
    appliedBefore = index;
  }

  /**
   * Copies the damaged logs of this node from others. Meanwhile, one of them leads.
   *
   * @throws IOException if this node's disk goes on failing
   */
  void repair(List<Member> others) throws IOException {
    if (isIntact()) {
      return;
    }
    var unused = group.transferLeadershipToAny(others);
    String leader = group.leader(); // it is in sync and most likely to answer
    List<Member> sources =
        others.stream()
            .sorted(Comparator.comparing(other -> !other.disk().equals(leader)))
            .toList();
    long last = division().getRaftLog().getNextIndex() - 1;
    if (isCopying || getLastAppliedTermIndex().getIndex() < Math.min(appliedBefore, last)) {
      return;
    }
    applied().join(); // a deletion may still be under way
    reportDamage();
    for (Map.Entry<String, Long> log : damaged().entrySet()) {
      synchronized (order) { // so the copy is exact, and what comes next follows it
        applying.join();
        if (!isRepaired(log.getKey(), log.getValue(), sources)) {
          return;
        }
      }
    }
  }

  private boolean isRepaired(String id, long highest, List<Member> others) throws IOException {
    long index = getLastAppliedTermIndex().getIndex();
    int damaged = 0;
    for (Member other : others) {
      var remote = new RemoteReplica(group, other);
      try {
        long number = remote.copy(id, highest, index);
        if (number == NO_COPY) {
          damaged++;
        } else {
          readAll(id, remote); // before anything is deleted here: what is left may be the best
          store.lacks(id, highest); // nobody else knows that when the files are gone
          store.renew(id, remote.pages(number)::next).join();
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

  /** Fails if a log on another node turns out to be damaged as well. */
  private static void readAll(String id, RemoteReplica remote) throws IOException {
    LogSum read = remote.piece(id, 1, Long.MAX_VALUE, 0).sum();
    while (read.to() < read.highest()) {
      read = remote.piece(id, read.to() + 1, Long.MAX_VALUE, 0).sum();
    }
  }

  /** Raft's own log cannot be written. */
  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
    diskHasFailed.accept(cause);
  }

  /**
   * Ends the thread that evicts Raft's log from memory. Ratis (3.2.2 and 3.3.0) closes the log
   * next, and would wait for that thread while it holds a lock that the thread may be waiting for.
   */
  @Override
  public void close() {
    RaftLog log = started.getRaftLog();
    try {
      Field eviction = log.getClass().getDeclaredField("cacheEviction");
      eviction.setAccessible(true);
      ((AwaitToRun) eviction.get(log)).close();
    } catch (ReflectiveOperationException otherRatis) {
      throw new LinkageError("Ratis's log has changed", otherRatis);
    }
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
    return known == null ? null : new FileListSnapshotInfo(List.of(), known);
  }

  /** Ratis tells a new leader before that leads. */
  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, RaftPeerId leader) {
    if (member.getPeerId().equals(leader)) {
      try {
        files.syncVote();
      } catch (IOException e) {
        diskHasFailed.accept(e);
        throw new UncheckedIOException(e);
      }
    }
    group.onLeaderChanged(leader == null ? "" : leader.toString());
  }
}
