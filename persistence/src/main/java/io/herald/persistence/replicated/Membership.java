package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.StatusExchange.GroupStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * This node's membership in one Raft group. Raft's configuration says whether this disk is a
 * member; {@link Admission} decides when it joins and leaves.
 *
 * <pre>
 *            Step.COPY            change committed
 *  nothing ───────────► copying ─────────────────────► member
 *    ▲ ▲                   │                             │
 *    │ └───────────────────┘ Step.PASS                   │
 *    └───────────────────────────────────────────────────┘ Step.LEAVE, or enough other replicas
 * </pre>
 *
 * <p>A quarantined replica ({@link OwnDisk}) counts as nothing, and joins again after Step.RESIGN.
 */
final class Membership {
  /** A leader copies its whole store before it answers, and does so for one node at a time. */
  private static final long ASK_AGAIN_NANOS = TimeUnit.SECONDS.toNanos(3);

  private final int number;
  private final ReplicaGroup group;
  private final Member self;
  private final EmbeddedStore store;
  private final Predicate<String> isMine;
  private final Path files;
  private volatile boolean isQuarantined;
  private RaftTransport transport;
  private volatile RaftServer server; // null before Raft runs
  private volatile Optional<ReplicaMachine> machine = Optional.empty(); // of this node's copy
  private volatile Optional<GroupStatus> seenLeader =
      Optional.empty(); // while this disk is no member
  private volatile Admission.Step step = Admission.Step.WAIT; // the last one with a leader
  private volatile boolean hasWithdrawn;
  private long formerBytes; // guarded by this
  private long askedNanos = System.nanoTime() - ASK_AGAIN_NANOS;

  /**
   * @param isMine selects the persistence ids of the group
   * @param directory of the Raft logs of all groups
   */
  Membership(
      ReplicaGroup group,
      Member self,
      EmbeddedStore store,
      Predicate<String> isMine,
      Path directory) {
    this.number = group.number();
    this.store = store;
    this.isMine = isMine;
    this.files = directory.resolve(group.id().getUuid().toString());
    this.isQuarantined = Files.exists(RaftFiles.quarantine(files));
    this.group = group;
    this.self = self;
  }

  void start(RaftServer started, RaftTransport others) {
    transport = others;
    server = started;
    group.start(started, others);
  }

  int number() {
    return number;
  }

  ReplicaGroup group() {
    return group;
  }

  Optional<ReplicaMachine> machine() {
    return machine;
  }

  /** Sets the state machine; null if the group no longer runs on this node. */
  synchronized void machine(ReplicaMachine created) {
    formerBytes = appliedBytes();
    machine = Optional.ofNullable(created);
  }

  /** The size of all entries that this process has applied, also to copies that it has left. */
  synchronized long appliedBytes() {
    return formerBytes + machine.map(ReplicaMachine::appliedBytes).orElse(0L);
  }

  RaftServer.Division division() throws IOException {
    return server.getDivision(group.id());
  }

  /** Whether this disk has a copy, or has begun to make one. */
  boolean isJoined() {
    for (RaftGroupId known : server.getGroupIds()) {
      if (known.equals(group.id())) {
        return true;
      }
    }
    return false;
  }

  /** The status of this disk's replica; empty if it has none. */
  Optional<GroupStatus> part() {
    if (hasWithdrawn || server == null) {
      return Optional.empty();
    }
    try {
      RaftServer.Division own = division();
      RaftConfiguration members = own.getRaftConf();
      long committed = own.getRaftLog().getLastCommittedIndex(); // before others confirm more
      return Optional.of(
          new GroupStatus(
              number,
              self,
              committed,
              own.getInfo().isLeaderReady(),
              // Those that leave count until the change is complete.
              members.getAllPeers().stream().map(Member::of).toList(),
              joining(members),
              members.getLogEntryIndex(),
              confirmed(own)));
    } catch (IOException | IllegalStateException notJoined) { // or Raft is about to read its log
      return Optional.empty();
    }
  }

  private static List<Member> joining(RaftConfiguration members) {
    Collection<RaftPeer> before = members.getPreviousPeers();
    return members.getCurrentPeers().stream()
        .filter(peer -> !before.isEmpty() && !before.contains(peer))
        .map(Member::of)
        .toList();
  }

  /**
   * The last index that each member is known to have: its commit index, or on the leader its match
   * index.
   */
  static Map<String, Long> confirmed(RaftServer.Division own) {
    Map<String, Long> confirmed = new HashMap<>();
    own.getCommitInfos()
        .forEach(other -> confirmed.put(name(other.getServer().getId()), other.getCommitIndex()));
    long[] matching = own.getInfo().getFollowerMatchIndices(); // null if it does not lead
    List<ServerRpcProto> followers =
        matching == null
            ? List.of()
            : own.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList();
    for (int i = 0; i < followers.size() && i < matching.length; i++) {
      confirmed.merge(name(followers.get(i).getId().getId()), matching[i], Math::max);
    }
    return confirmed;
  }

  private static String name(ByteString peer) {
    return RaftPeerId.valueOf(peer).toString();
  }

  /** Whether this disk is a voting member. */
  boolean isMember() {
    return part().filter(own -> own.hasMember(self)).isPresent();
  }

  /**
   * Whether this replica is joining or leaving. Ratis closes it if the leader fails meanwhile, but
   * the next leader may need its vote, so {@link #update} starts it again.
   */
  boolean isInTransition() throws IOException {
    return !isMember() || !division().getRaftConf().getCurrentPeers().contains(self.toPeer());
  }

  private boolean isClosed() throws IOException {
    return division().getInfo().getLifeCycleState().isClosingOrClosed();
  }

  /** Whether this disk's replica is damaged, and waits to be removed from the group. */
  boolean isQuarantined() {
    return isQuarantined;
  }

  /** Whether the group has enough replicas on other nodes, and none on this one. */
  boolean isElsewhere() {
    return step == Admission.Step.PASS;
  }

  /** Whether this disk was removed from the group while it was offline. */
  boolean isExcluded() {
    return step == Admission.Step.LEAVE;
  }

  /** Whether the group has a leader and more than one member, or does not need this node. */
  boolean hasPlace() {
    return isElsewhere() || (!isQuarantined && members().size() > 1 && leader().isPresent());
  }

  /** Makes this node a mere observer of the group, because it has stopped replicating. */
  void withdraw() {
    hasWithdrawn = true;
    step = Admission.Step.PASS;
    group.withdraw();
  }

  /** The members, as far as this node knows, in the same order on all nodes. */
  List<Member> members() {
    return part()
        .filter(own -> own.hasMember(self))
        .or(() -> seenLeader)
        .map(GroupStatus::members)
        .orElse(List.of())
        .stream()
        .sorted(Comparator.comparing(member -> member.node().toString()))
        .toList();
  }

  /** The nodes of the members; empty if they are not known. */
  List<Endpoint> nodes() {
    return members().stream().map(Member::node).toList();
  }

  /** All members but this one. */
  List<Member> others() {
    return members().stream().filter(each -> !each.equals(self)).toList();
  }

  /** The nodes that can use the group; empty if they are not known. */
  List<Endpoint> users() {
    return (isMember() ? members() : others()).stream().map(Member::node).toList();
  }

  Member member(Endpoint node) {
    return members().stream()
        .filter(member -> member.node().equals(node))
        .findFirst()
        .orElseThrow();
  }

  /** The member that leads the group; empty if none does now. */
  Optional<Member> leader() {
    String known = group.leader();
    return isMember()
        ? members().stream().filter(member -> member.disk().equals(known)).findFirst()
        : seenLeader.map(GroupStatus::self);
  }

  boolean leads() {
    return group.leader().equals(self.disk());
  }

  boolean hasLeader() {
    return isMember() ? group.hasLeader() : leader().isPresent();
  }

  /** Records the statuses of the other replicas, and joins the group if this node should. */
  void update(Collection<GroupStatus> others, boolean isWanted) throws IOException {
    seenLeader = Admission.leader(others);
    if (hasWithdrawn) {
      return;
    }
    if (isJoined() && isInTransition() && isClosed()) {
      stopGroup();
      startGroup(List.of());
    }
    Admission.Step next = Admission.next(self, part(), others, isWanted || isQuarantined);
    if (next == Admission.Step.PASS && step != next) {
      leave(); // the node may have stopped while it deleted its logs
    }
    if (next != Admission.Step.WAIT) { // the replicas are where they were, also without a leader
      step = next;
    }
    if (next == Admission.Step.RESIGN) {
      remove(self.node());
    } else if (next == Admission.Step.COPY) {
      if (!isJoined()) {
        RaftFiles.deleteAll(RaftFiles.quarantine(files)); // the logs stay, for the catch-up
        isQuarantined = false;
        join(List.of());
      }
      requestMembership();
    }
  }

  /**
   * Starts the group in this node's Raft server.
   *
   * @param founders the first members, if this disk is one of them. Otherwise it gets entries, but
   *     has no vote before the members' configuration says so
   */
  void join(List<Member> founders) throws IOException {
    if (RaftFiles.hasNoEntries(files)) {
      RaftFiles.deleteAll(files); // what a failed attempt has left, which Ratis still locks
    }
    startGroup(founders);
  }

  private void startGroup(List<Member> founders) throws IOException {
    RaftGroup all = RaftGroup.valueOf(group.id(), peers(founders));
    check(
        server.groupManagement(
            GroupManagementRequest.newAdd(ClientId.randomId(), server.getId(), 0, all, false)));
  }

  /** Keeps the group's files. */
  private void stopGroup() throws IOException {
    machine.ifPresent(own -> own.backups().endAll());
    machine(null);
    check(
        server.groupManagement(
            GroupManagementRequest.newRemove(
                ClientId.randomId(), server.getId(), 0, group.id(), false, false)));
  }

  private static List<RaftPeer> peers(Collection<Member> members) {
    return members.stream().map(Member::toPeer).toList();
  }

  private static void check(RaftClientReply reply) throws IOException {
    if (reply.getException() != null) {
      throw reply.getException();
    }
  }

  /** Deletes this node's copy, which is no member any more. */
  void leave() throws IOException {
    step = Admission.Step.PASS; // first, or the replica would be reported as lagging meanwhile
    if (isJoined()) {
      stopGroup();
    }
    RaftFiles.deleteAll(files);
    for (String id : ReplicaMachine.allIds(store, isMine)) {
      store.purgeHere(id).join();
    }
  }

  /** Asks the leader to make this disk a member as soon as it has copied everything. */
  private void requestMembership() throws IOException {
    long now = System.nanoTime();
    Optional<GroupStatus> leader = seenLeader;
    if (leader.isPresent() && now - askedNanos >= ASK_AGAIN_NANOS) {
      askedNanos = now;
      List<Member> members = leader.get().members();
      change(members, Admission.with(self, members), leader.get().self());
    }
  }

  /** Asks the leader to remove a node, unless the members have changed meanwhile. */
  void remove(Endpoint node) throws IOException {
    List<Member> members = members();
    Member leader =
        leader().orElseThrow(() -> new IOException("the nodes that keep copies have no leader"));
    change(members, members.stream().filter(each -> !each.node().equals(node)).toList(), leader);
  }

  private void change(List<Member> from, List<Member> to, Member leader) throws IOException {
    var request =
        new SetConfigurationRequest(
            ClientId.randomId(),
            leader.id(),
            group.id(),
            CallId.getAndIncrement(),
            SetConfigurationRequest.Arguments.newBuilder()
                .setServersInCurrentConf(peers(from))
                .setServersInNewConf(peers(to))
                .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                .build());
    check(transport.changeMembers(leader, request));
  }
}
