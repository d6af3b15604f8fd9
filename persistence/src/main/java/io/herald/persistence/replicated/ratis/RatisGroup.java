package io.herald.persistence.replicated.ratis;

import akka.Done;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.ratis.transport.RaftPeers;
import io.herald.persistence.replicated.ratis.transport.RaftTransport;
import io.herald.persistence.replicated.ratis.workarounds.RatisInternals;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.LifeCycle;

/** One replica in the Ratis server. */
final class RatisGroup implements RaftGroup {
  private static final Duration READ_LIMIT = Duration.ofSeconds(10);

  /** A configuration of Ratis and its translation, which is needed for every request. */
  private record Translated(RaftConfiguration original, RaftState.Configuration configuration) {}

  private final Division division;
  private final RaftGroupId id;
  private final RaftLog log;
  private final RaftTransport transport;
  private final ClientId client = ClientId.randomId();
  private volatile Translated translated = new Translated(null, null);

  RatisGroup(Division division, RaftLog log, RaftTransport transport) {
    this.division = division;
    this.id = division.getMemberId().getGroupId();
    this.log = log;
    this.transport = transport;
  }

  @Override
  public RaftState state() {
    DivisionInfo info = division.getInfo();
    try {
      return info.getCurrentRole() == null ? RaftState.LOADING : state(info);
    } catch (IllegalStateException uninitialized) { // Ratis assigns a role before it has started
      return RaftState.LOADING;
    }
  }

  private RaftState state(DivisionInfo info) {
    RaftState state;
    do {
      long term = info.getCurrentTerm();
      var opened = division.getRaftLog();
      state =
          new RaftState(
              phase(info.getLifeCycleState()),
              RaftState.Role.valueOf(info.getCurrentRole().name()),
              term,
              storedTerm(),
              Optional.ofNullable(info.getLeaderId()).map(RaftPeerId::toString),
              info.isLeaderReady(),
              configuration(),
              opened.getLastCommittedIndex(),
              opened.getFlushIndex(),
              info.getLastAppliedIndex());
    } while (state.term() != info.getCurrentTerm()); // the leader may belong to another term
    return state;
  }

  private static RaftState.Phase phase(LifeCycle.State state) {
    if (state.isClosingOrClosed()) {
      return RaftState.Phase.CLOSED;
    }
    return state.isRunning() ? RaftState.Phase.RUNNING : RaftState.Phase.JOINING;
  }

  private long storedTerm() {
    try {
      return division.getRaftStorage().getMetadataFile().getMetadata().getTerm();
    } catch (IOException impossible) { // a replica with an open log has already read that file
      throw new UncheckedIOException(impossible);
    }
  }

  private RaftState.Configuration configuration() {
    RaftConfiguration now = division.getRaftConf();
    Translated last = translated;
    if (!now.equals(last.original())) {
      var configuration =
          new RaftState.Configuration(
              members(now.getCurrentPeers()),
              members(now.getPreviousPeers()),
              now.getLogEntryIndex());
      last = new Translated(now, configuration);
      translated = last;
    }
    return last.configuration();
  }

  private static List<RaftMember> members(Collection<RaftPeer> peers) {
    return peers.stream().map(RaftPeers::member).toList();
  }

  @Override
  public RaftLog log() {
    return log;
  }

  @Override
  public List<Follower> followers() {
    long[] matching = division.getInfo().getFollowerMatchIndices(); // null unless this node leads
    if (matching == null) {
      return List.of();
    }
    List<Follower> all = new ArrayList<>();
    for (ServerRpcProto each :
        division.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList()) {
      RaftPeerId follower = RaftPeerId.valueOf(each.getId().getId());
      all.add(
          new Follower(
              follower.toString(),
              all.size() < matching.length ? matching[all.size()] : -1,
              Duration.ofMillis(each.getLastRpcElapsedTimeMs()),
              transport.isRefusing(follower)));
    }
    return all;
  }

  @Override
  public Map<String, Long> commitIndexes() {
    Map<String, Long> all = new HashMap<>();
    division
        .getCommitInfos()
        .forEach(
            each ->
                all.put(
                    RaftPeerId.valueOf(each.getServer().getId()).toString(),
                    each.getCommitIndex()));
    return all;
  }

  @Override
  public boolean hasBlockedSender(Duration time) {
    return transport.hasBlockedAppender(id, time);
  }

  @Override
  public CompletableFuture<Done> propose(ByteBuffer entry) {
    return submit(
        RaftClientRequest.writeRequestType(),
        Message.valueOf(UnsafeByteOperations.unsafeWrap(entry)));
  }

  @Override
  public CompletableFuture<Done> readBarrier() {
    CompletableFuture<Done> read =
        submit(RaftClientRequest.readRequestType(), Message.EMPTY)
            .orTimeout(READ_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
    if (!read.isDone()) {
      transport.confirm(read, id);
    }
    return read;
  }

  /** Ratis appends a write on the calling thread, so writes stay in order. */
  private CompletableFuture<Done> submit(RaftClientRequest.Type type, Message message) {
    RaftClientRequest request =
        RaftClientRequest.newBuilder()
            .setClientId(client)
            .setServerId(division.getId())
            .setGroupId(id)
            .setCallId(CallId.getAndIncrement())
            .setType(type)
            .setMessage(message)
            .build();
    try {
      return RatisInternals.forClients(division)
          .submitClientRequestAsync(request)
          .thenCompose(RatisGroup::outcome);
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  private static CompletableFuture<Done> outcome(RaftClientReply reply) {
    if (reply.getException() == null) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    return CompletableFuture.failedFuture(
        reply.getNotLeaderException() == null ? reply.getException() : new NotLeaderException());
  }

  @Override
  public boolean transferTo(RaftMember target) throws IOException {
    return transport.withoutPacing(id, () -> transfer(target));
  }

  private boolean transfer(RaftMember target) throws IOException {
    if (followers().size() >= configuration().current().size()) { // a new member is catching up
      return RatisInternals.handOver(division, RaftPeers.id(target), Timeouts.RAFT_TRANSFER);
    }
    var request =
        new TransferLeadershipRequest(
            client,
            division.getId(),
            id,
            0,
            RaftPeers.id(target),
            Timeouts.RAFT_TRANSFER.toMillis());
    return division.getRaftServer().transferLeadership(request).isSuccess();
  }

  @Override
  public void resumeAfter(LogPosition caughtUp) throws IOException {
    RatisInternals.resumeAfter(division, RaftPeers.termIndex(caughtUp));
  }
}
