package io.herald.persistence.replicated.ratis;

import io.herald.common.file.FileSupport;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RequestFilter;
import io.herald.persistence.replicated.ratis.transport.FilterOwner;
import io.herald.persistence.replicated.ratis.transport.RaftPeers;
import io.herald.persistence.replicated.ratis.transport.RaftTransport;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import io.herald.persistence.replicated.ratis.workarounds.RatisInternals;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.ProtoUtils;

/** Passes the calls of Ratis to a {@link RaftListener}, and keeps the replica's files durable. */
final class RatisStateMachine extends BaseStateMachine implements FilterOwner {
  private final RaftGroupId id;
  private final RaftListener listener;
  private final RaftTransport transport;
  private final LogShare share;
  private volatile RaftServer.Division division; // null until Ratis calls initialize()
  private volatile RaftFiles files; // likewise
  private volatile RequestFilter filter = RequestFilter.NONE;
  private Path directory;

  RatisStateMachine(
      RaftGroupId id, RaftListener listener, RaftTransport transport, LogShare share) {
    this.id = id;
    this.listener = listener;
    this.transport = transport;
    this.share = share;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage)
      throws IOException {
    super.initialize(server, group, storage);
    division = server.getDivision(group);
    directory = storage.getStorageDir().getRoot().toPath();
    files =
        new RaftFiles(
            directory, FileSupport::syncDirectory, listener.diskTimer(), listener.fsyncing());
    listener.diskTimer().run("fsync of", directory, files::makeDurable);
    listener.onOpen(
        new RatisGroup(division, new RatisReplicaLog(division, files, share), transport));
    filter = listener.filter();
    getLifeCycle().startAndTransition(this::continueAfterDurable, IOException.class);
  }

  private void continueAfterDurable() {
    listener.durable().map(RaftPeers::termIndex).ifPresent(this::setLastAppliedTermIndex);
  }

  /** Works even before Ratis has started this state machine. */
  @Override
  public RaftGroupId getGroupId() {
    return id;
  }

  @Override
  public DataApi data() {
    return files;
  }

  @Override
  public RequestFilter filter() {
    return filter;
  }

  /** Called on the leader before it appends an entry. */
  @Override
  public TransactionContext preAppendTransaction(TransactionContext transaction) {
    if (startsSegment(
        division.getRaftLog().getNextIndex(),
        transaction.getClientRequest().getMessage().getContent().asReadOnlyByteBuffer())) {
      RatisInternals.rollSegment(division.getRaftLog());
    }
    return transaction;
  }

  /** Called on a follower before it appends an entry, and before an entry is replayed. */
  @Override
  public TransactionContext startTransaction(LogEntryProto entry, RaftPeerRole role) {
    if (startsSegment(entry.getIndex(), RatisLogFiles.proposal(entry))
        && entry.getIndex() == division.getRaftLog().getNextIndex()) {
      RatisInternals.rollSegment(division.getRaftLog());
    }
    return super.startTransaction(entry, role);
  }

  private boolean startsSegment(long index, ByteBuffer entry) {
    return share.startsSegment(index) || listener.startsSegment(entry);
  }

  @Override
  public TransactionContext applyTransactionSerial(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    try {
      files.progress().onApplying(entry.getTerm(), entry.getIndex());
    } catch (IOException e) {
      listener.onDiskError(e);
    }
    return transaction;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    CompletableFuture<?> applying =
        listener.apply(
            new LogPosition(entry.getTerm(), entry.getIndex()), RatisLogFiles.proposal(entry));
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return applying.thenApply(done -> Message.EMPTY);
  }

  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    listener.skip(new LogPosition(term, index));
    super.notifyTermIndexUpdated(term, index);
  }

  /** Serves an empty read, which Ratis runs only after all committed entries are applied. */
  @Override
  public CompletableFuture<Message> query(Message nothing) {
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  @Override
  public CompletableFuture<TermIndex> notifyInstallSnapshotFromLeader(
      RoleInfoProto role, TermIndex firstInLog) {
    RaftPeer leader = ProtoUtils.toRaftPeer(role.getFollowerInfo().getLeaderInfo().getId());
    return listener.catchUpFrom(RaftPeers.member(leader)).thenApply(RaftPeers::termIndex);
  }

  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle()
        .startAndTransition(
            () -> {
              listener.reload();
              continueAfterDurable();
            },
            IOException.class);
  }

  @Override
  public SnapshotInfo getLatestSnapshot() {
    return listener
        .durable()
        .map(RaftPeers::termIndex)
        .map(last -> files.snapshot(last))
        .orElse(null);
  }

  /** Fsyncs the vote of a new leader. Ratis calls this before the leader accepts writes. */
  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, RaftPeerId leader) {
    if (member.getPeerId().equals(leader)) {
      try {
        listener
            .diskTimer()
            .run("fsync of the vote in", directory, () -> RaftFiles.syncVote(directory));
      } catch (IOException e) {
        listener.onDiskError(e);
        throw new UncheckedIOException(e);
      }
    }
    listener.onLeaderChanged(leader == null ? "" : leader.toString());
  }

  @Override
  public void notifyLeaderReady() {
    RatisInternals.dropFormerMembers(division);
    listener.onLeaderReady(division.getInfo().getCurrentTerm());
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    listener.onNotLeader();
  }

  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
    files.onLogFailed();
    listener.onDiskError(cause);
  }

  /** Ratis closes the log next. */
  @Override
  public void close() {
    listener.onClose();
    RatisInternals.stopEviction(division.getRaftLog());
  }

  /** Closes this state machine's own files, once Ratis has stopped the replica. */
  void release() throws IOException {
    if (files != null) {
      files.close();
    }
  }

  /** Frees everything after Ratis has failed to start the replica, which Ratis itself does not. */
  void abandon() throws IOException {
    if (division != null) {
      division.close();
      RatisInternals.stopOrphanedEviction(division);
    }
    release();
  }
}
