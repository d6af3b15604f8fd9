package io.herald.persistence.replicated.ratis.workarounds;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.BusyTime;
import io.herald.persistence.journal.DiskTimer;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.NotificationProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogBase;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.ProtoUtils;
import org.apache.ratis.util.TimeDuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Shows what Ratis does without Herald's workarounds. If a test fails after an upgrade, check
 * whether its workaround can go (docs/reference/library-workarounds.md).
 */
@Execution(ExecutionMode.CONCURRENT) // Ratis takes a second to close
@Tag("long")
class StockRatisTest {
  private static final TimeDuration NEVER = TimeDuration.valueOf(1, TimeUnit.HOURS);
  private static final TimeDuration SOON = TimeDuration.valueOf(50, TimeUnit.MILLISECONDS);

  @TempDir Path directory;
  private final RaftGroupId group = RaftGroupId.randomId();
  private final List<Object> sent = new CopyOnWriteArrayList<>();
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile CompletableFuture<Void> flushed = completedFuture(null);
  private volatile SnapshotInfo snapshot;
  private RaftServer server;

  @AfterEach
  void close() throws IOException {
    ended.countDown();
    flushed.complete(null);
    server.close();
  }

  @Test
  void aHeartbeatWithoutAPreviousEntryCommitsTheEntryOfADeposedLeader() throws Exception {
    Division own = start(NEVER, "self", "a", "b");
    var unused = server.appendEntries(firstEntry());
    var heartbeat = entries("b", 2).setLeaderCommit(0).build();

    unused = server.appendEntries(AppenderCalls.withVerifiedCommit(heartbeat));
    assertThat(own.getRaftLog().getLastCommittedIndex()).isEqualTo(-1);
    unused = server.appendEntries(heartbeat);
    assertThat(own.getRaftLog().getLastCommittedIndex()).isZero();
  }

  @Test
  void theOpenSegmentIsNeverPurged() throws Exception {
    RaftLog log = start(NEVER, "self", "a", "b").getRaftLog();
    RatisInternals.rollSegment(log); // there is no segment yet
    var unused = server.appendEntries(firstEntry());
    log.purge(0).join();
    assertThat(log.get(0)).isNotNull();

    RatisInternals.rollSegment(log);
    RatisInternals.rollSegment(log); // the new segment is empty
    assertThat(log.getLastEntryTermIndex().getIndex()).isZero();
    log.purge(1).join();
    assertThat(log.get(0)).isNull();
  }

  @Test
  void aResentEntryIsAcknowledgedBeforeItIsDurable() throws Exception {
    Division own = start(NEVER, "self", "a", "b");
    flushed = new CompletableFuture<>();
    var first = RatisInternals.forMembers(own).appendEntriesAsync(firstEntry());

    assertThat(server.appendEntries(firstEntry()).getMatchIndex()).isZero();
    assertThat(own.getRaftLog().getFlushIndex()).isEqualTo(-1);
    assertThat(first).isNotDone();
  }

  @Test
  void aNominationStartsAnElectionOnlyOnTheFollowerWithTheBetterLogAndId() throws Exception {
    Division own = start(NEVER, "self", "a", "b");
    var unused = server.appendEntries(firstEntry());

    assertThat(isNominated(own, "b", TermIndex.valueOf(1, 1))).as("a longer log").isFalse();
    assertThat(isNominated(own, "z", TermIndex.valueOf(1, 0))).as("a higher ID").isFalse();
    assertThat(Nomination.of(own, RaftPeerId.valueOf("b"))).as("b is not the leader").isEmpty();
    assertThat(isNominated(own, "b", TermIndex.valueOf(1, 0))).isTrue();
  }

  /** Whether this replica starts an election after another follower of "a" has nominated it. */
  private boolean isNominated(Division own, String by, TermIndex theirLast) throws IOException {
    var request =
        RatisInternals.electionRequest(
            RaftGroupMemberId.valueOf(RaftPeerId.valueOf("a"), group),
            own.getId(),
            Nomination.required(theirLast, RaftPeerId.valueOf(by), own.getId()));
    return server.startLeaderElection(request).getServerReply().getSuccess();
  }

  @Test
  void aRequestForAnotherMemberIsHandled() throws Exception {
    var unused = start(NEVER, "self", "a", "b");
    var toOldDisk = from("a").setReplyId(RaftPeerId.valueOf("old").toByteString());
    var reply = server.appendEntries(firstEntry().toBuilder().setServerRequest(toOldDisk).build());
    assertThat(reply.getResult()).isEqualTo(AppendResult.SUCCESS);
  }

  @Test
  void aCandidateOutsideTheVotersConfigurationGetsNoVote() throws Exception {
    Division own = start(NEVER, "self", "a", "b");
    var unused = server.appendEntries(firstEntry());

    assertThat(server.requestVote(vote("new")).getServerReply().getSuccess()).isFalse();
    assertThat(VoteHandler.answer(own, vote("new")).getServerReply().getSuccess()).isTrue();
  }

  @Test
  void aJoiningReplicaDoesNotVote() throws Exception {
    Division own = start(NEVER);
    var members =
        RaftConfigurationProto.newBuilder()
            .addAllPeers(ProtoUtils.toRaftPeerProtos(peers("self", "a")));
    var entry = LogEntryProto.newBuilder().setTerm(1).setConfigurationEntry(members);
    var unused =
        server.appendEntries(
            entries("a", 1).setLeaderCommit(-1).setInitializing(true).addEntries(entry).build());

    assertThatThrownBy(() -> server.requestVote(vote("a")))
        .isInstanceOf(ServerNotReadyException.class);
    assertThat(VoteHandler.answer(own, vote("a")).getServerReply().getSuccess()).isTrue();
  }

  @Test
  void aRequestToCatchUpDropsTheConfigurationThatItRepeats() throws Exception {
    Division own = start(NEVER);
    var members =
        RaftConfigurationProto.newBuilder()
            .addAllPeers(ProtoUtils.toRaftPeerProtos(peers("self", "a", "b")));
    var first = TermIndex.valueOf(1, 8).toProto();
    var request =
        InstallSnapshotRequestProto.newBuilder()
            .setServerRequest(from("a"))
            .setLeaderTerm(1)
            .setNotification(NotificationProto.newBuilder().setFirstAvailableTermIndex(first))
            .setLastRaftConfigurationLogEntryProto(
                LogEntryProto.newBuilder().setIndex(3).setConfigurationEntry(members))
            .build();
    var incoming = new IncomingRequests(Duration.ofMinutes(1), Duration.ofMinutes(1));
    var unused = incoming.catchUp(own, request);
    RaftConfiguration adopted = own.getRaftConf();
    assertThat(adopted.getCurrentPeers()).hasSize(3);

    unused = incoming.catchUp(own, request);
    assertThat(own.getRaftConf()).isSameAs(adopted);
    unused = server.installSnapshot(request);
    assertThat(own.getRaftConf()).isEqualTo(adopted).isNotSameAs(adopted);

    Files.delete(groupDirectory().resolve("current/raft-meta.conf"));
    unused = incoming.catchUp(own, request);
    assertThat(RaftFiles.configuration(groupDirectory())).as("it is still stored").isPresent();
  }

  @Test
  void aFollowerThatHasFetchedASnapshotRejectsEntriesUntilItIsNotifiedAgain() throws Exception {
    var fetched = new CompletableFuture<TermIndex>();
    Division own = start(NEVER, fetched, "self", "a", "b");
    var first = TermIndex.valueOf(1, 8).toProto();
    var unused =
        server.installSnapshot(
            InstallSnapshotRequestProto.newBuilder()
                .setServerRequest(from("a"))
                .setLeaderTerm(1)
                .setNotification(NotificationProto.newBuilder().setFirstAvailableTermIndex(first))
                .build());
    fetched.complete(TermIndex.valueOf(1, 7));

    var reply = server.appendEntries(entries("b", 2).setLeaderCommit(-1).build());
    assertThat(reply.getResult()).isEqualTo(AppendResult.INCONSISTENCY);
    assertThat(own.getRaftLog().getSnapshotIndex()).isEqualTo(-1);
  }

  @Test
  void theInitialMembersCanBeReadBeforeTheFirstElection() throws Exception {
    var unused = start(NEVER, "self", "a", "b");
    var stored = RaftFiles.configuration(groupDirectory()).orElseThrow();
    assertThat(stored.getConfigurationEntry().getPeersList()).hasSize(3);
    assertThat(RaftFiles.hasNeverStarted(groupDirectory())).isFalse();
  }

  /** A restarted server has no initial members to fall back on, so it is a learner afterward. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aConfigurationIsDroppedWithTheEntryThatItReplaces(boolean isStock) throws Exception {
    Division own = start(NEVER);
    append(own, isStock, entries("a", 1).addEntries(members(1, 0, "self", "a", "b")));
    append(own, isStock, entries("b", 2).addEntries(members(2, 0, "self", "a", "b")));

    assertThat(own.getRaftLog().getLastEntryTermIndex()).isEqualTo(TermIndex.valueOf(2, 0));
    assertThat(own.getRaftConf().getCurrentPeers()).hasSize(isStock ? 0 : 3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRepeatedRequestDropsLaterConfigurations(boolean isStock) throws Exception {
    Division own = start(NEVER);
    var first = entries("a", 1).addEntries(members(1, 0, "a", "b"));
    append(own, isStock, first.clone().addEntries(members(1, 1, "self", "a", "b")));
    append(own, isStock, first);

    assertThat(own.getRaftLog().getLastEntryTermIndex()).isEqualTo(TermIndex.valueOf(1, 1));
    assertThat(own.getRaftConf().getCurrentPeers()).hasSize(isStock ? 2 : 3);
  }

  private void append(Division own, boolean isStock, AppendEntriesRequestProto.Builder entries)
      throws IOException {
    var request = entries.setLeaderCommit(-1).setInitializing(true).build();
    Duration limit = Duration.ofMinutes(1);
    var reply =
        isStock
            ? server.appendEntries(request)
            : new IncomingRequests(limit, limit).append(own, request);
    assertThat(reply.getResult()).isEqualTo(AppendResult.SUCCESS);
  }

  private static LogEntryProto members(long term, long index, String... ids) {
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setConfigurationEntry(
            RaftConfigurationProto.newBuilder()
                .addAllPeers(ProtoUtils.toRaftPeerProtos(peers(ids))))
        .build();
  }

  /** On a full disk, Ratis leaves such a file. */
  @Test
  void anEmptyVoteFilePreventsTheStart() throws Exception {
    var unused = start(NEVER, "self", "a", "b");
    server.close();
    Files.write(groupDirectory().resolve("current").resolve("raft-meta"), new byte[0]);
    assertThatThrownBy(() -> start(NEVER, "self", "a", "b")).hasStackTraceContaining("raft-meta");
  }

  /** On a full disk, Ratis leaves such a file. */
  @ParameterizedTest
  @ValueSource(strings = {"raft-meta.conf", "raft-meta.bootstrap"})
  void anEmptyConfigurationPreventsTheStart(String name) throws Exception {
    var unused = start(NEVER, "self", "a", "b");
    server.close();
    Files.write(groupDirectory().resolve("current").resolve(name), new byte[0]);
    assertThatThrownBy(() -> start(NEVER, "self", "a", "b")).isInstanceOf(Exception.class);

    server.close();
    RaftFiles.repairMetadata(groupDirectory());
    assertThat(start(NEVER, "self", "a", "b").getRaftConf().getCurrentPeers()).hasSize(3);
  }

  @Test
  void theLogIsLockedForClosingWhileItsEvictionThreadIsRunning() throws Exception {
    Division own = start(NEVER, "self", "a", "b");
    var log = (RaftLogBase) own.getRaftLog();
    var closing =
        new Thread(
            () -> {
              try {
                log.close();
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            });
    var lock = log.readLock();
    try (lock) {
      closing.start();
      Await.until("it waits for the lock", () -> closing.getState() == Thread.State.WAITING);
      assertThat(Thread.getAllStackTraces().keySet())
          .anyMatch(thread -> thread.getName().startsWith(own.getMemberId() + "-cacheEviction"));
    }
    closing.join();
  }

  @Test
  void theDefaultAppenderSendsNoHeartbeatWhileItWaitsForAFollower() throws Exception {
    Division own = start(SOON, "self", "a");
    var unused =
        Await.until("it has sent a request", () -> List.copyOf(sent), all -> !all.isEmpty());
    Await.until("it has lost its quorum", () -> own.getInfo().isFollower());
    assertThat(sent)
        .extracting(request -> ((AppendEntriesRequestProto) request).getLeaderTerm())
        .doesNotHaveDuplicates();
  }

  @Test
  void theDefaultAppenderSendsFilesAlthoughNotificationsAreConfigured() throws Exception {
    Division own = start(SOON, "self");
    Await.until("it leads", () -> own.getInfo().isLeaderReady());
    try (var files = new RaftFiles(groupDirectory(), any -> {}, new DiskTimer(), new BusyTime())) {
      snapshot = files.snapshot(TermIndex.valueOf(1, 0));
    }
    var both =
        SetConfigurationRequest.Arguments.newBuilder().setServersInNewConf(peers("self", "a"));
    var unused =
        server.setConfigurationAsync(
            new SetConfigurationRequest(ClientId.randomId(), own.getId(), group, 1, both.build()));

    Await.until("it has sent a request", () -> !sent.isEmpty());
    assertThat(((InstallSnapshotRequestProto) sent.get(0)).hasSnapshotChunk()).isTrue();
  }

  private Path groupDirectory() {
    return directory.resolve(group.getUuid().toString());
  }

  private RaftRpcRequestProto.Builder from(String sender) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(RaftPeerId.valueOf(sender).toByteString())
        .setReplyId(server.getId().toByteString())
        .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(group));
  }

  private AppendEntriesRequestProto.Builder entries(String leader, long term) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(from(leader))
        .setLeaderTerm(term);
  }

  private AppendEntriesRequestProto firstEntry() {
    var entry =
        LogEntryProto.newBuilder()
            .setTerm(1)
            .setStateMachineLogEntry(
                StateMachineLogEntryProto.newBuilder()
                    .setClientId(ClientId.emptyClientId().toByteString()));
    return entries("a", 1).setLeaderCommit(-1).addEntries(entry).build();
  }

  private RequestVoteRequestProto vote(String candidate) {
    return RequestVoteRequestProto.newBuilder()
        .setServerRequest(from(candidate))
        .setCandidateTerm(2)
        .setCandidateLastEntry(TermIndex.valueOf(1, 5).toProto())
        .build();
  }

  private static List<RaftPeer> peers(String... ids) {
    return Stream.of(ids).map(id -> RaftPeer.newBuilder().setId(id).build()).toList();
  }

  private Division start(TimeDuration timeout, String... members) throws IOException {
    return start(timeout, new CompletableFuture<>(), members);
  }

  private Division start(TimeDuration timeout, CompletableFuture<TermIndex> fetched, String... ids)
      throws IOException {
    var properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new Stub());
    RaftServerConfigKeys.setStorageDir(properties, List.of(directory.toFile()));
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, timeout);
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, timeout.multiply(2));
    RaftServerConfigKeys.setSleepDeviationThreshold(properties, NEVER);
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
    RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(properties, false);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    var parameters = new Parameters();
    parameters.put(Stub.class.getName(), new SilentPeers(), RpcFactory.class);
    server =
        RaftServer.newBuilder()
            .setServerId(RaftPeerId.valueOf("self"))
            .setGroup(RaftGroup.valueOf(group, peers(ids)))
            .setProperties(properties)
            .setParameters(parameters)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .setStateMachine(
                new BaseStateMachine() {
                  @Override
                  public CompletableFuture<Void> flush(long index) {
                    return flushed;
                  }

                  @Override
                  public SnapshotInfo getLatestSnapshot() {
                    return snapshot;
                  }

                  @Override
                  public CompletableFuture<TermIndex> notifyInstallSnapshotFromLeader(
                      RoleInfoProto role, TermIndex first) {
                    return fetched;
                  }
                })
            .build();
    server.start();
    return server.getDivision(group);
  }

  static final class Stub implements RpcType {
    @Override
    public String name() {
      return Stub.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
      return parameters.getNonNull(name(), RpcFactory.class);
    }
  }

  /** Peers that grant every vote, and record but never respond to other requests. */
  private final class SilentPeers implements ServerFactory {
    @Override
    public RpcType getRpcType() {
      return new Stub();
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer created) {
      InvocationHandler handler =
          (proxy, method, arguments) ->
              switch (method.getName()) {
                case "getRpcType" -> getRpcType();
                case "getInetSocketAddress" ->
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
                case "requestVote" -> granted((RequestVoteRequestProto) arguments[0]);
                case "appendEntries", "installSnapshot" -> {
                  sent.add(arguments[0]);
                  ended.await();
                  throw new IOException("the test has ended");
                }
                default -> null;
              };
      return (RaftServerRpc)
          Proxy.newProxyInstance(
              getClass().getClassLoader(), new Class<?>[] {RaftServerRpc.class}, handler);
    }

    private RequestVoteReplyProto granted(RequestVoteRequestProto request) {
      var voter = request.getServerRequest().getReplyId();
      return RequestVoteReplyProto.newBuilder()
          .setServerReply(RaftRpcReplyProto.newBuilder().setReplyId(voter).setSuccess(true))
          .setTerm(request.getCandidateTerm())
          .setLastEntry(request.getCandidateLastEntry())
          .build();
    }
  }
}
