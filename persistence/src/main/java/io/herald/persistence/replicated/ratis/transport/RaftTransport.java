package io.herald.persistence.replicated.ratis.transport;

import io.herald.cluster.runtime.Timeouts;
import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.FileTask;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RequestFilter;
import io.herald.persistence.replicated.ratis.transport.RaftConnections.Kind;
import io.herald.persistence.replicated.ratis.workarounds.AppenderCalls;
import io.herald.persistence.replicated.ratis.workarounds.IncomingRequests;
import io.herald.persistence.replicated.ratis.workarounds.Nomination;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import io.herald.persistence.replicated.ratis.workarounds.RatisInternals;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftClientReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexReplyProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.SetConfigurationRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.ProtoUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries Ratis requests over {@link RaftConnections} and makes no Raft decisions. Rejects requests
 * addressed to an old disk ID of this node, because their senders would assume that the entries on
 * the old disk still exist.
 */
public final class RaftTransport
    implements ServerFactory, RaftServerRpc, RaftServerAsynchronousProtocol {
  private static final Logger LOG = LoggerFactory.getLogger(RaftTransport.class);

  private final Endpoint listen;
  private final RaftConnections connections;
  private final PeerCalls.Service service;
  private final Map<RaftGroupMemberId, LogAppender> appenders = new ConcurrentHashMap<>();
  private final Set<LogAppender> sending = ConcurrentHashMap.newKeySet();
  private final PacedAppends paced = new PacedAppends();
  private final Map<RaftPeerId, Endpoint> nodes = new ConcurrentHashMap<>();
  private final Map<List<?>, CompletableFuture<ReadIndexReplyProto>> nextReads =
      new ConcurrentHashMap<>();
  private final Map<List<?>, Object> readLocks = new ConcurrentHashMap<>();
  private final IncomingRequests incoming =
      new IncomingRequests(Timeouts.RAFT_CALL, Timeouts.RAFT_SLOW_CALL);
  // The nodes that are being checked for a crash.
  private final Set<Endpoint> suspects = ConcurrentHashMap.newKeySet();
  private final Set<RaftGroupId> starting = ConcurrentHashMap.newKeySet();
  private volatile RaftServer server;

  /** Creates a transport that is inactive until Ratis starts it. */
  public RaftTransport(Endpoint listen, RaftConnections connections, PeerCalls.Service service) {
    this.listen = listen;
    this.connections = connections;
    this.service = service;
  }

  /** Loaded by Ratis by class name. Looks up the transport in {@link #parameters}. */
  public static final class Type implements RpcType {
    @Override
    public String name() {
      return Type.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
      return parameters.getNonNull(name(), RaftTransport.class);
    }
  }

  public Parameters parameters() {
    var parameters = new Parameters();
    parameters.put(getRpcType().name(), this, RaftTransport.class);
    return parameters;
  }

  @Override
  public RpcType getRpcType() {
    return new Type();
  }

  @Override
  public RaftServerRpc newRaftServerRpc(RaftServer created) {
    server = created;
    return this;
  }

  @Override
  public LogAppender newLogAppender(Division own, LeaderState leader, FollowerInfo follower) {
    LogAppender appender = ServerFactory.super.newLogAppender(own, leader, follower);
    appenders.values().removeIf(old -> !old.getServer().getInfo().isAlive());
    LogAppender former =
        appenders.put(
            RaftGroupMemberId.valueOf(follower.getId(), own.getMemberId().getGroupId()), appender);
    // Ratis reports no failure to read its log. It only replaces the appender in the same term.
    if (former != null && former.getLeaderState().equals(leader)) {
      FilterOwner.filterOf(own).onSenderFailed(former.getFollower().getNextIndex());
    }
    return appender;
  }

  @Override
  public void start() throws IOException {
    var entries = RaftServerConfigKeys.Log.Appender.bufferByteLimit(server.getProperties());
    connections.listen(
        listen,
        entries.getSize(),
        new RaftConnections.Service() {
          @Override
          public MessageLite answer(Kind kind, byte[] request) throws IOException {
            return RaftTransport.this.answer(kind, request);
          }

          @Override
          public void onClosed(Endpoint caller) {
            checkForCrash(caller);
          }
        });
  }

  /**
   * Rejects the requests for a group while a task starts its replica. Ratis accepts a request to
   * catch up before it has read its term and its log, and then fails to start. Calls for one group
   * must not overlap.
   */
  public void whileStarting(RaftGroupId group, FileTask start) throws IOException {
    starting.add(group);
    try {
      start.run();
    } finally {
      starting.remove(group);
    }
  }

  /** If a node's process has died, starts an election in each group that it was leading. */
  private void checkForCrash(Endpoint node) {
    if (!suspects.add(node)) { // a crash closes many connections at once
      return;
    }
    try {
      Map<Division, RaftPeerId> led = groupsLedBy(node);
      if (!led.isEmpty() && connections.checkRefusing(node)) {
        led.forEach(
            (own, leader) -> {
              var unused = connections.async(() -> nominate(own, leader));
            });
      }
    } finally {
      suspects.remove(node);
    }
  }

  private Map<Division, RaftPeerId> groupsLedBy(Endpoint node) {
    Map<Division, RaftPeerId> led = new HashMap<>();
    for (RaftGroupId id : server.getGroupIds()) {
      try {
        Division own = server.getDivision(id);
        RaftPeerId leader = own.getInfo().getLeaderId();
        if (leader != null && node.equals(nodes.get(leader))) {
          led.put(own, leader);
        }
      } catch (IOException stopped) {
        LOG.debug("Raft group {} has stopped on this node", id, stopped);
      }
    }
    return led;
  }

  private boolean nominate(Division own, RaftPeerId leader) throws IOException {
    var request = incoming.inOrder(own, () -> Nomination.of(own, leader));
    if (request.isPresent()) {
      var unused = call(request.get().getServerRequest(), Kind.NOMINATION, request.get());
    }
    return request.isPresent();
  }

  private MessageLite onNomination(StartLeaderElectionRequestProto request) throws IOException {
    Endpoint leader = nodes.get(RaftPeerId.valueOf(request.getServerRequest().getRequestorId()));
    if (leader == null
        || !Nomination.qualifies(division(request.getServerRequest()), request)
        || !connections.checkRefusing(leader)) {
      return StartLeaderElectionReplyProto.getDefaultInstance();
    }
    StartLeaderElectionReplyProto reply = stand(request);
    if (reply.getServerReply().getSuccess()) {
      LOG.info(
          "The Raft leader {} refuses connections from both followers; starting an election",
          leader);
    }
    return reply;
  }

  @Override
  public InetSocketAddress getInetSocketAddress() {
    return RaftMember.raftAddress(listen).socketAddress();
  }

  @Override
  public void addRaftPeers(Collection<RaftPeer> peers) {
    peers.forEach(peer -> nodes.put(peer.getId(), RaftPeers.member(peer).node()));
  }

  /** A failed connection is never reused, so there is nothing to do. */
  @Override
  public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {}

  @Override
  public void close() throws IOException {
    connections.stopListening();
  }

  /** Whether the last connection to a member's port was refused. */
  public boolean isRefusing(RaftPeerId member) {
    Endpoint node = nodes.get(member);
    return node != null && connections.isRefusing(node);
  }

  private Endpoint node(RaftRpcRequestProto request) throws IOException {
    Endpoint node = nodes.get(RaftPeerId.valueOf(request.getReplyId()));
    if (node == null) {
      throw new IOException("this node does not know the member's address");
    }
    return node;
  }

  /**
   * Sends entries to a follower. Uses a long timeout to tolerate a slow disk or network, as long as
   * the follower responds to heartbeats.
   */
  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    LogAppender appender = appender(request.getServerRequest());
    BooleanSupplier isAlive = () -> AppenderCalls.keepAlive(appender, this::heartbeat);
    sending.add(appender);
    try {
      FilterOwner.filterOf(appender.getServer()).checkSend();
      Endpoint node = node(request.getServerRequest());
      return paced.send(
          appender,
          request,
          () ->
              AppendEntriesReplyProto.parseFrom(
                  connections.call(node, Kind.ENTRIES, request, Timeouts.RAFT_SLOW_CALL, isAlive)));
    } catch (IOException e) {
      AppenderCalls.checkJoining(appender);
      throw new IOException(e); // a subclass such as SocketTimeoutException would end the appender
    } finally {
      sending.remove(appender);
    }
  }

  /** Runs a leadership transfer, which blocks writes until its target has all entries. */
  public boolean withoutPacing(RaftGroupId group, IoCallable<Boolean> transfer) throws IOException {
    return paced.without(group, transfer);
  }

  /**
   * Whether this leader has sent a follower nothing for some time, although it is not waiting for a
   * response. Its appender is then blocked on the Raft log.
   */
  public boolean hasBlockedAppender(RaftGroupId group, Duration time) {
    return appenders.entrySet().stream()
        .filter(each -> each.getKey().getGroupId().equals(group))
        .map(Map.Entry::getValue)
        .filter(appender -> appender.isRunning() && !sending.contains(appender))
        .anyMatch(
            appender -> appender.getFollower().getLastRpcTime().elapsedTimeMs() > time.toMillis());
  }

  private LogAppender appender(RaftRpcRequestProto to) throws IOException {
    LogAppender appender =
        appenders.get(RaftGroupMemberId.valueOf(RaftPeerId.valueOf(to.getReplyId()), group(to)));
    if (appender == null) {
      throw new IOException("the group has stopped on this node");
    }
    return appender;
  }

  /** Sends a request without entries that bypasses the group's request queue. */
  private AppendEntriesReplyProto heartbeat(AppendEntriesRequestProto request) throws IOException {
    senderFilter(request.getServerRequest()).checkSend();
    return AppendEntriesReplyProto.parseFrom(
        call(request.getServerRequest(), Kind.HEARTBEAT, request));
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    RequestFilter filter = senderFilter(request.getServerRequest());
    filter.checkSend();
    filter.checkCandidate(position(request.getCandidateLastEntry()));
    return RequestVoteReplyProto.parseFrom(call(request.getServerRequest(), Kind.VOTE, request));
  }

  private RequestFilter senderFilter(RaftRpcRequestProto request) throws IOException {
    return FilterOwner.filterOf(server.getDivision(group(request)));
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    LogAppender appender = appender(request.getServerRequest());
    sending.add(appender);
    try {
      return RaftServerConfigKeys.Log.Appender.installSnapshotEnabled(server.getProperties())
          ? sendSnapshot(request)
          : AppenderCalls.notifyOfSnapshot(appender, this::sendSnapshot);
    } catch (IOException e) {
      AppenderCalls.checkJoining(appender);
      throw new IOException(e); // Ratis stops the appender on some subclasses
    } finally {
      sending.remove(appender);
    }
  }

  private InstallSnapshotReplyProto sendSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    senderFilter(request.getServerRequest()).checkSend();
    return InstallSnapshotReplyProto.parseFrom(
        call(request.getServerRequest(), Kind.SNAPSHOT, request));
  }

  /**
   * Asks a follower to start an election. If the call fails, returns a rejection instead of
   * throwing. An exception would make Ratis skip the timeout of the leadership transfer, so this
   * leader would reject writes for the rest of its term.
   */
  @Override
  public StartLeaderElectionReplyProto startLeaderElection(
      StartLeaderElectionRequestProto request) {
    try {
      return StartLeaderElectionReplyProto.parseFrom(
          call(request.getServerRequest(), Kind.ELECTION, request));
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot ask a follower to start an election", e);
      return StartLeaderElectionReplyProto.getDefaultInstance();
    }
  }

  private byte[] call(RaftRpcRequestProto to, Kind kind, MessageLite request) throws IOException {
    return connections.call(node(to), kind, request, Timeouts.RAFT_CALL);
  }

  @Override
  public RaftServerAsynchronousProtocol async() {
    return this;
  }

  @Override
  public CompletableFuture<AppendEntriesReplyProto> appendEntriesAsync(
      AppendEntriesRequestProto request) {
    return connections.async(() -> appendEntries(request));
  }

  /** Reads that arrive while a request to the leader is in flight share the next request. */
  @Override
  public CompletableFuture<ReadIndexReplyProto> readIndexAsync(ReadIndexRequestProto request) {
    RaftRpcRequestProto to = request.getServerRequest();
    List<?> leader = List.of(to.getRaftGroupId(), to.getReplyId());
    IoCallable<ReadIndexReplyProto> read =
        () -> {
          synchronized (readLocks.computeIfAbsent(leader, first -> new Object())) {
            nextReads.compute(
                leader, (same, begun) -> null); // blocks until computeIfAbsent below is done
            return ReadIndexReplyProto.parseFrom(callLeader(to, Kind.READ_INDEX, request));
          }
        };
    return nextReads.computeIfAbsent(leader, first -> connections.async(read));
  }

  /** Calls the group's leader, and aborts the call as soon as the leader changes. */
  private byte[] callLeader(RaftRpcRequestProto to, Kind kind, MessageLite request)
      throws IOException {
    Division own = server.getDivision(group(to));
    RaftPeerId leader = RaftPeerId.valueOf(to.getReplyId());
    return connections.call(
        node(to),
        kind,
        request,
        Timeouts.RAFT_CALL,
        () -> leader.equals(own.getInfo().getLeaderId()));
  }

  /**
   * Requests a configuration change from the leader, which may be this node. The change continues
   * even if this call times out.
   */
  public RaftClientReply changeMembers(RaftMember leader, SetConfigurationRequest request)
      throws IOException {
    // Behind NAT, a node may be unable to reach its own advertised address.
    if (RaftPeers.id(leader).equals(server.getId())) {
      return IncomingRequests.await(server.setConfigurationAsync(request), Timeouts.RAFT_CALL);
    }
    MessageLite proto = ClientProtoUtils.toSetConfigurationRequestProto(request);
    return reply(connections.call(leader.node(), Kind.MEMBERS, proto, Timeouts.RAFT_CALL));
  }

  private static RaftClientReply reply(byte[] answer) throws IOException {
    return ClientProtoUtils.toRaftClientReply(RaftClientReplyProto.parseFrom(answer));
  }

  private MessageLite answer(Kind kind, byte[] request) throws IOException {
    return switch (kind) {
      case HELLO, STATUS, ADMIN, BACKUP, REPLICA, PROBE ->
          SocketCalls.answer(service, kind, request);
      case ENTRIES, HEARTBEAT -> append(request, kind);
      case VOTE -> vote(RequestVoteRequestProto.parseFrom(request));
      case SNAPSHOT -> copy(InstallSnapshotRequestProto.parseFrom(request));
      case ELECTION -> stand(StartLeaderElectionRequestProto.parseFrom(request));
      case NOMINATION -> onNomination(StartLeaderElectionRequestProto.parseFrom(request));
      case READ_INDEX -> readIndex(ReadIndexRequestProto.parseFrom(request));
      case MEMBERS -> change(SetConfigurationRequestProto.parseFrom(request));
    };
  }

  private MessageLite append(byte[] bytes, Kind kind) throws IOException {
    var input = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
    input.enableAliasing(true); // the entries are views of the request, not copies
    var request = AppendEntriesRequestProto.parseFrom(input);
    Division own = division(request.getServerRequest());
    RequestFilter filter = FilterOwner.filterOf(own);
    RequestFilter.Append append = describe(request);
    filter.checkAppend(append);
    AppendEntriesReplyProto reply =
        kind == Kind.ENTRIES ? incoming.append(own, request) : incoming.heartbeat(own, request);
    if (reply.getResult() == AppendEntriesReplyProto.AppendResult.SUCCESS) {
      filter.onAppended(append);
    }
    return reply;
  }

  private static RequestFilter.Append describe(AppendEntriesRequestProto request) {
    List<LogPosition> positions = new ArrayList<>();
    if (request.hasPreviousLog()) {
      positions.add(position(request.getPreviousLog()));
    }
    request
        .getEntriesList()
        .forEach(entry -> positions.add(new LogPosition(entry.getTerm(), entry.getIndex())));
    return new RequestFilter.Append(
        request.getLeaderTerm(),
        request.getLeaderCommit(),
        positions,
        request.getEntriesCount() > 0);
  }

  private static LogPosition position(TermIndexProto entry) {
    return new LogPosition(entry.getTerm(), entry.getIndex());
  }

  private MessageLite vote(RequestVoteRequestProto request) throws IOException {
    Division own = division(request.getServerRequest());
    FilterOwner.filterOf(own).checkCandidate(position(request.getCandidateLastEntry()));
    return incoming.vote(own, request);
  }

  private MessageLite copy(InstallSnapshotRequestProto request) throws IOException {
    Division own = division(request.getServerRequest());
    InstallSnapshotReplyProto reply = incoming.catchUp(own, request);
    if (reply.getResult() != InstallSnapshotResult.IN_PROGRESS) {
      RaftFiles.syncConfiguration(own.getRaftStorage().getStorageDir().getRoot().toPath());
    }
    return reply;
  }

  private StartLeaderElectionReplyProto stand(StartLeaderElectionRequestProto request)
      throws IOException {
    Division own = division(request.getServerRequest());
    return incoming.inOrder(own, () -> RatisInternals.forReplica(own).startLeaderElection(request));
  }

  private MessageLite readIndex(ReadIndexRequestProto request) throws IOException {
    var own = RatisInternals.forMembers(division(request.getServerRequest()));
    var read =
        own.readIndexAsync(request).orTimeout(Timeouts.RAFT_CALL.toMillis(), TimeUnit.MILLISECONDS);
    confirm(read, group(request.getServerRequest()));
    return IncomingRequests.await(read, Timeouts.RAFT_CALL);
  }

  /**
   * Speeds up a linearizable read by sending heartbeats until it completes, if this node leads the
   * group. The read must have a timeout.
   */
  public void confirm(CompletableFuture<?> read, RaftGroupId group) {
    AppenderCalls.heartbeatUntil(
        read,
        appenders.entrySet().stream()
            .filter(each -> each.getKey().getGroupId().equals(group))
            .map(Map.Entry::getValue)
            .toList());
  }

  private MessageLite change(SetConfigurationRequestProto request) throws IOException {
    var unused = division(request.getRpcRequest());
    return ClientProtoUtils.toRaftClientReplyProto(
        IncomingRequests.await(
            server.setConfigurationAsync(ClientProtoUtils.toSetConfigurationRequest(request)),
            Timeouts.RAFT_CALL));
  }

  private Division division(RaftRpcRequestProto request) throws IOException {
    if (!request.getReplyId().equals(server.getId().toByteString())) {
      throw new IOException("this node's disk has been replaced");
    }
    Division own = server.getDivision(group(request)); // first, or a start could begin in between
    if (starting.contains(group(request))) {
      throw new ServerNotReadyException("this node's replica is starting");
    }
    return own;
  }

  private static RaftGroupId group(RaftRpcRequestProto request) {
    return ProtoUtils.toRaftGroupId(request.getRaftGroupId());
  }
}
