package io.herald.multijvm.raft;

import static io.herald.multijvm.raft.ContractMember.GROUP;
import static io.herald.multijvm.raft.ContractMember.STARTS_SEGMENT;
import static io.herald.multijvm.raft.ContractMember.bytes;
import static io.herald.multijvm.raft.ContractMember.text;
import static io.herald.testkit.Await.until;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.PeerCalls.Kind;
import io.herald.persistence.replicated.raft.RaftGroup.Follower;
import io.herald.persistence.replicated.raft.RaftGroup.NotLeaderException;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.raft.RaftState.Phase;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.testkit.Await;
import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * What the replication code may expect of Raft, and what it must put up with. Each public method
 * whose name is a sentence is a case, which {@link RaftContractTest} runs on Ratis and the model.
 */
final class RaftContract implements Closeable {
  /** No timer fires after the first election, so a slow machine changes nothing. */
  private static final Duration STEADY = Duration.ofMinutes(10);

  private static final Duration QUICK = Duration.ofSeconds(1);
  private static final Duration CALL = Duration.ofMinutes(1);
  private static final int SEGMENT_BYTES = 1024;

  private final Function<ReplicaSettings, RaftNode> nodes;
  private final Supplier<Endpoint> addresses;
  private final Path directory;
  private final List<ContractMember> all = new CopyOnWriteArrayList<>();
  private final List<String> written = new ArrayList<>();
  private Duration failureAfter = STEADY;

  private ContractMember a;
  private ContractMember b;
  private ContractMember c;

  RaftContract(
      Function<ReplicaSettings, RaftNode> nodes, Supplier<Endpoint> addresses, Path directory) {
    this.nodes = nodes;
    this.addresses = addresses;
    this.directory = directory;
  }

  public void entriesAreAppliedInOrderAndReplayedAfterARestart() throws Exception {
    startThree(STEADY);
    assertThat(a.events).containsExactly("open while LOADING", "leader a", "ready");
    assertThat(a.state.last().index()).as("the entry that starts the term").isZero();
    write(a, 20);
    sync(b);
    b.durable = b.state;
    write(a, 20);
    sync(b, c);
    assertThat(failure(b.propose("x"))).isInstanceOf(NotLeaderException.class);
    assertThat(b.group.followers()).isEmpty();
    until("the leader knows", () -> a.group.commitIndexes().get("b"), index -> index == 40);

    b.stop();
    b.accepts = any -> false;
    start(b);
    assertThat(b.raft().committed()).as("the commit index is not stored").isEqualTo(20);
    assertThat(b.raft().leader()).isEmpty();
    assertThat(b.group.log().everApplied()).isEqualTo(a.state.last());
    assertThat(b.group.log().syncedIndex()).isEqualTo(40);
    b.accepts = any -> true;
    write(a, 1);
    sync(b);
    assertThat(b.events).containsSubsequence("close", "open while LOADING", "leader a");
  }

  public void aProposalWaitsForItsResultButTheNextEntryDoesNot() throws Exception {
    startThree(STEADY);
    a.applyGate = new CompletableFuture<>();
    List<CompletableFuture<Done>> both = List.of(a.propose("one"), a.propose("two"));
    until("both are applied", () -> a.state.texts().size() == 2);
    assertThat(both).noneMatch(Future::isDone);
    a.applyGate.completeExceptionally(new IOException("rejected by the store"));
    assertThat(both).allMatch(each -> failure(each) instanceof IOException);

    var unused = a.propose(ContractMember.UNAPPLIABLE);
    until("an exception closes the replica", () -> a.events.contains("close"));
    assertThat(a.raft().phase()).isEqualTo(Phase.CLOSED);
    assertThat(a.node.has(GROUP)).isTrue();
    a.node.remove(GROUP);
    assertThatThrownBy(() -> a.group.log().nextIndex()).isInstanceOf(NotRunningException.class);
    a.node.stop();
    assertThatThrownBy(() -> a.node.add(GROUP, List.of())).isInstanceOf(NotRunningException.class);
  }

  /** Ratis does not ask the followers again about a commit index that they have confirmed. */
  public void anIsolatedLeaderPassesAReadBarrierIfItHasCommittedNothingSinceTheLast()
      throws Exception {
    startThree(STEADY);
    write(a, 1);
    isolate(a, true);
    CompletableFuture<Done> first = a.group.readBarrier();
    Await.pass(Duration.ofMillis(200));
    assertThat(first.isDone() && !first.isCompletedExceptionally()).isFalse();
    isolate(a, false);
    sync(a);
    isolate(a, true);
    until("the barrier is passed", () -> failure(a.group.readBarrier()) == null);
  }

  public void aProposalThatHasFailedMayStillBeCommitted() throws Exception {
    startThree(QUICK);
    isolate(a, true);
    assertThat(failure(a.propose("late"))).isInstanceOf(NotLeaderException.class);
    assertThat(failure(a.group.readBarrier())).isNotNull();
    until("the follower has lost its leader", () -> b.raft().leader().isEmpty());
    assertThat(b.events).as("that is not reported").doesNotContain("leader ");
    isolate(a, false);
    elect(a);
    written.add("late");
    sync(a, b, c);
    assertThat(a.events).containsSubsequence("ready", "not leader", "leader a", "ready");
  }

  public void theEntriesOfADeposedLeaderAreReplaced() throws Exception {
    startThree(QUICK);
    write(a, 3);
    sync(b, c);
    isolate(a, true);
    propose(a, 30);
    elect(b);
    write(b, 2);
    isolate(a, false);
    sync(a);
    a.stop();
    start(a);
    sync(a);
    assertThat(a.group.log().last()).contains(b.state.last());
  }

  public void aFollowerCatchesUpAfterAPurge() throws Exception {
    startThree(STEADY);
    purgeWhatIsMissingOn(c);
    var failing = new CompletableFuture<Void>();
    c.catchUpGate = failing;
    c.accepts = any -> true;
    until("it is told to catch up", () -> c.count("catch-up") == 1);
    assertThat(failure(c.group.readBarrier())).isNotNull();
    c.catchUpGate = new CompletableFuture<>();
    failing.completeExceptionally(new IOException("interrupted"));
    until("it is told again", () -> c.count("catch-up") == 2);

    a.maySend = false;
    c.catchUpGate.complete(null);
    until(
        "it resumes without the leader",
        () -> {
          c.group.resumeAfter(a.state.last());
          return c.events.contains("reload");
        });
    assertThat(c.group.log().last()).isEmpty();
    assertThat(c.group.log().firstIndex()).isEqualTo(-1);
    assertThat(c.group.log().nextIndex()).isEqualTo(61);
    a.maySend = true;
    write(a, STARTS_SEGMENT); // although no segment is open
    write(a, 1);
    sync(c);
    c.stop();
    start(c);
    write(a, 1);
    sync(c);
    assertThat(c.count("catch-up")).isEqualTo(2);
  }

  public void aReplicaRestartsWhileItsLeaderAsksItToCatchUp() throws Exception {
    startThree(STEADY);
    purgeWhatIsMissingOn(c);
    sync(b);
    c.catchUpGate = new CompletableFuture<>();
    c.accepts = any -> true;
    until("it is told to catch up", () -> c.count("catch-up") == 1);
    c.node.remove(GROUP);
    c.catchUpGate = completedFuture(null);
    c.whileOpening =
        () -> {
          int before = a.sent.get();
          until("requests have arrived", () -> a.sent.get() > before + 5);
        };
    c.node.add(GROUP, List.of());
    until("it has caught up", () -> c.events.contains("reload"));
    write(a, 1);
    sync(c);
    assertThat(c.count("close")).isOne();
  }

  public void onlyClosedSegmentsArePurged() throws Exception {
    startThree(STEADY);
    write(a, 2);
    write(a, STARTS_SEGMENT);
    write(a, STARTS_SEGMENT);
    sync(a, b, c);
    for (ContractMember each : all) {
      until("the files are closed", () -> each.raft().flushed() == 4);
      assertThat(each.group.log().segmentEnds(9)).containsExactly(2L, 3L);
      each.durable = each.state;
      each.group.log().purge(1);
      assertThat(each.group.log().firstIndex()).isZero();
      each.group.log().purge(2);
      assertThat(each.group.log().firstIndex()).isEqualTo(3);
      each.group.log().purge(4);
      assertThat(each.group.log().firstIndex()).isEqualTo(4);
      until("the files are deleted", () -> each.group.log().segmentEnds(9).count() == 0);
    }
  }

  public void aLeaderReportsASegmentThatItCannotSend() throws Exception {
    startThree(QUICK);
    sync(c);
    isolate(c, true);
    write(a, STARTS_SEGMENT);
    write(a, STARTS_SEGMENT);
    write(a, 60);
    a.durable = a.state;
    a.stop();
    start(a); // empties the cache
    Path segment = a.settings.directory().resolve(GROUP + "/current/log_1-1");
    Files.write(segment, new byte[] {1});
    elect(a);
    isolate(c, false);
    until("the sender fails", () -> a.events.contains("sender failed"));
    assertThat(a.group.log().isReadable(1)).isFalse();
    until("the follower is treated like a new member", () -> c.events.contains("reload"));
    purge(a);
    assertThat(a.group.log().isReadable(a.group.log().firstIndex())).isTrue();
    isolate(b, true);
    write(a, 1);
  }

  public void aJoiningMemberCatchesUpBeforeItJoins() throws Exception {
    startThree(STEADY);
    write(a, 2);
    a.durable = a.state;
    ContractMember d = start(create("d"));
    assertThat(d.raft().phase()).isEqualTo(Phase.JOINING);
    assertThat(d.raft().configuration().all()).isEmpty();
    d.catchUpGate = new CompletableFuture<>();
    assertThatThrownBy(() -> change(a, ids(a, b, c), ids(a, b, c, d)))
        .as("the call ends, and the change continues")
        .isInstanceOf(IOException.class);
    until("it copies, although the log is complete", () -> d.events.contains("catch-up"));
    assertThat(a.group.followers()).extracting(Follower::disk).containsOnly("b", "c", "d");
    assertThat(d.raft().phase()).isEqualTo(Phase.JOINING);
    until("it learns the members", () -> d.raft().configuration().all().size() == 3);
    assertThatThrownBy(() -> change(a, ids(a, b, c), ids(a, b))).isInstanceOf(IOException.class);
    write(a, 1);
    d.catchUpGate.complete(null);
    until("it has copied", () -> d.events.contains("reload"));
    write(a, 1); // with a steady leader, only an entry makes Ratis check the progress
    awaitMembers(d, ids(a, b, c, d));
    assertThat(d.raft().phase()).isEqualTo(Phase.RUNNING);
    sync(d);
  }

  public void aTransferEndsTheCatchUpOfAJoiningMember() throws Exception {
    startThree(STEADY);
    ContractMember d = start(create("d"));
    d.accepts = any -> false;
    var unused = inBackground(() -> change(a, ids(a, b, c), ids(a, b, c, d)));
    until("the leader sends its log", () -> d.events.contains("blocked an append"));
    assertThat(d.events).as("the leader has nothing to copy").doesNotContain("catch-up");
    transfer(a, b);
    assertThat(b.group.followers()).extracting(Follower::disk).containsOnly("a", "c");
  }

  public void membersChangeOnlyFromTheExpectedOnes() throws Exception {
    startThree(STEADY);
    ContractMember d = start(create("d"));
    var oldDisk = new RaftMember("old", a.self.node());
    assertThatThrownBy(() -> d.node.changeMembers(GROUP, oldDisk, ids(a, b, c), ids(a, b)))
        .hasMessageContaining("disk has been replaced");
    assertThatThrownBy(() -> change(b, ids(a, b, c), ids(a, b))).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> change(a, ids(a, b), ids(a))).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> change(a, ids(a, b, c), ids(a, d)))
        .as("half of the members would be new")
        .isInstanceOf(IOException.class);
    assertThat(a.raft().configuration().index()).isZero();
    var unused = inBackground(() -> change(a, ids(c, b, a), ids(a, b, d)));
    awaitMembers(d, ids(a, b, d));
    assertThat(a.raft().configuration().index()).as("the joint entry, then the last").isEqualTo(2);
    assertThat(c.raft().configuration().all()).as("it is not told").contains(c.self);
  }

  public void removedReplicasAreClosed() throws Exception {
    startThree(QUICK);
    c.accepts = request -> !request.hasEntries();
    c.maySend = true;
    var unused = inBackground(() -> change(a, ids(a, b, c), ids(a, b)));
    until("the leader rejects the follower", () -> c.raft().phase() == Phase.CLOSED);
    unused = inBackground(() -> change(a, ids(a, b), ids(b)));
    until("the leader closes itself", () -> a.raft().phase() == Phase.CLOSED);
    elect(b);
    write(b, 1);
  }

  public void theNextLeaderCompletesAnInterruptedChangeWithItsFirstEntry() throws Exception {
    failureAfter = QUICK;
    ContractMember d = create("d");
    startThree(QUICK);
    for (ContractMember each : List.of(b, c, d)) {
      each.accepts = request -> !request.hasEntries() || !each.raft().configuration().isChanging();
    }
    sync(b, c, d);
    var unused = inBackground(() -> change(a, ids(a, b, c, d), ids(a, b, c)));
    for (ContractMember each : List.of(b, c, d)) {
      until("it has the joint entry", () -> each.raft().flushed() == 1);
    }
    assertThat(d.raft().configuration().leaving()).containsExactly(d.self);
    a.stop();
    until("the leaving member gives up", () -> d.raft().phase() == Phase.CLOSED);
    d.stop();
    all.forEach(each -> each.accepts = any -> true);
    start(d);
    assertThat(d.raft().phase()).isEqualTo(Phase.JOINING);
    elect(b); // needs its vote
    assertThat(b.raft().configuration().all()).hasSameElementsAs(ids(a, b, c));
    assertThat(b.raft().configuration().index()).isEqualTo(2);
    until("it drops the old member", () -> b.group.followers().size() == 2);
    assertThat(b.group.commitIndexes()).doesNotContainKey("d");
  }

  public void aMemberVotesForACandidateThatJoinedWhileItWasOffline() throws Exception {
    startThree(QUICK);
    c.stop();
    ContractMember d = start(create("d"));
    var unused = inBackground(() -> change(a, ids(a, b, c), ids(a, b, c, d)));
    awaitMembers(d, ids(a, b, c, d));
    write(a, 1);
    a.stop();
    start(c);
    elect(d);
    sync(c);
  }

  /** This is why a leader must not remove itself. */
  public void aFollowerNeverCatchesUpFromALeaderThatIsLeaving() throws Exception {
    startThree(STEADY);
    purgeWhatIsMissingOn(c);
    var unused = inBackground(() -> change(a, ids(a, b, c), ids(b, c)));
    until("the change has begun", () -> a.raft().configuration().isChanging());
    c.accepts = any -> true;
    Await.pass(QUICK);
    assertThat(c.events).doesNotContain("catch-up");
  }

  public void aTransferRejectsProposalsUntilItHasFailed() throws Exception {
    startThree(STEADY);
    isolate(c, true);
    assertThat(b.group.transferTo(a.self)).as("only a leader can transfer").isFalse();
    Future<Boolean> transfer = completedFuture(false);
    for (boolean isRejected = false; !isRejected; ) {
      transfer = transfer.isDone() ? inBackground(() -> a.group.transferTo(c.self)) : transfer;
      isRejected = failure(a.propose("meanwhile")) != null;
    }
    until("the transfer has ended", transfer::isDone);
    assertThat(transfer.get()).isFalse();
    written.addAll(a.state.texts());
    write(a, 1);
    transfer(a, b);
    write(b, 1);
    sync(a);
    assertThat(a.events).containsSubsequence("ready", "not leader", "leader b");
  }

  public void filtersBlockVotesAndEntries() throws Exception {
    failureAfter = QUICK;
    createThree();
    for (ContractMember each : List.of(b, c, a)) {
      each.mayVote = each == a;
      each.start(nodes.apply(each.settings), ids(a, b, c));
    }
    a.maySend = true;
    until("a voter blocks", () -> b.events.contains("blocked a vote"));
    a.mayVote = false;
    until("the candidate blocks", () -> a.events.contains("blocked a vote"));
    assertThat(a.events).doesNotContain("leader a");
    all.forEach(each -> each.mayVote = true);
    elect(a);
    sync(b, c);

    all.forEach(each -> each.accepts = request -> !request.hasEntries());
    var unused = a.propose("blocked");
    until("a follower blocks", () -> b.events.contains("blocked an append"));
    assertThat(b.group.log().nextIndex()).isOne();
    b.accepts = any -> true;
    long term = a.raft().term();
    List<LogPosition> positions = List.of(new LogPosition(term, 0), new LogPosition(term, 1));
    until(
        "it is reported", () -> b.appended.stream().anyMatch(r -> r.positions().equals(positions)));
    assertThat(b.raft().flushed()).isPositive();
  }

  public void theFollowersOfACrashedLeaderNeedNoTimeout() throws Exception {
    startThree(STEADY);
    write(a, 1);
    sync(b, c);
    all.forEach(each -> each.maySend = true);
    a.stop();
    elect(c); // the higher ID wins a tie
    until("the port refuses", () -> c.group.followers().stream().anyMatch(Follower::isRefusing));
  }

  /** The pre-votes of b are blocked, so only a nomination can raise its term. */
  public void aFollowerWithALongerLogStandsInForOneThatTimesOutFirst() throws Exception {
    startThree(QUICK);
    c.accepts = request -> !request.hasEntries();
    write(a, 1);
    long term = a.raft().term();
    int sent = c.sent.get();
    c.maySend = true;
    until("c asks for pre-votes repeatedly", () -> c.sent.get() > sent + 4);
    assertThat(b.raft().term()).as("b still hears the leader").isEqualTo(term);

    until(
        "the pre-vote of c comes before the timeout of b",
        Duration.ofMinutes(3),
        () -> {
          elect(a);
          write(a, 1);
          long before = b.raft().term();
          a.maySend = false;
          until("b stands", () -> b.raft().leader().isEmpty());
          until("a steps down", () -> !a.raft().isLeader());
          return b.raft().term() - before;
        },
        raised -> raised > 0);
  }

  public void nodesCallEachOtherWithoutAGroup() throws Exception {
    a = start(create("a"));
    b = create("b");
    PeerCalls calls = a.node.peers();
    assertThatThrownBy(() -> call(Kind.STATUS, "one")).isInstanceOf(ConnectException.class);
    start(b);
    assertThat(call(Kind.ADMIN, "one")).isEqualTo("ADMIN one");
    assertThatThrownBy(() -> call(Kind.BACKUP, "fail")).hasMessageContaining("as requested");
    b.applyGate = new CompletableFuture<>();
    assertThatThrownBy(
            () -> calls.call(b.self.node(), Kind.REPLICA, bytes("wait"), CALL, () -> false))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(
            () -> calls.call(b.self.node(), Kind.REPLICA, bytes("wait"), QUICK, () -> true))
        .isInstanceOf(IOException.class);
    b.applyGate.complete(null);

    isolate(b, true);
    assertThatThrownBy(() -> call(Kind.STATUS, "two")).hasMessageContaining("link");
    assertThat(call(Kind.PROBE, "two")).isEqualTo("PROBE two");
    assertThat(calls.takeBroken()).isEmpty();
    b.stop();
    start(b);
    assertThat(call(Kind.STATUS, "three")).isEqualTo("STATUS three");
    assertThat(calls.takeBroken()).containsExactly(b.self.node());
    assertThat(calls.takeBroken()).isEmpty();
  }

  /** Continues the log of a single member that either implementation has left in the directory. */
  void continueLog(int entriesBefore) throws Exception {
    failureAfter = QUICK;
    a = create("a");
    a.start(nodes.apply(a.settings), ids(a));
    elect(a);
    IntStream.range(0, entriesBefore).forEach(index -> written.add(entry(index)));
    write(a, 30);
    sync(a);
  }

  /** Whether the case has timeouts so short that a busy machine may depose its leader. */
  boolean hasShortTimeouts() {
    return failureAfter.equals(QUICK);
  }

  @Override
  public String toString() {
    return all.stream().map(each -> "\n" + each).reduce("", String::concat);
  }

  @Override
  public void close() throws IOException {
    for (ContractMember each : all) {
      each.applyGate.complete(null);
      each.stop();
    }
  }

  private ContractMember create(String disk) throws IOException {
    Endpoint address = addresses.get();
    var settings =
        new ReplicaSettings(
            "contract",
            address,
            "",
            address,
            List.of(address),
            Files.createDirectories(directory.resolve(disk)),
            failureAfter,
            Duration.ZERO,
            Duration.ZERO,
            false,
            1 << 16,
            SEGMENT_BYTES,
            Long.MAX_VALUE,
            Optional.empty());
    var member =
        new ContractMember(
            new RaftMember(disk, address),
            settings,
            leader ->
                all.stream().filter(m -> m.self.equals(leader)).findAny().orElseThrow().state);
    all.add(member);
    return member;
  }

  private ContractMember start(ContractMember member) throws IOException {
    member.start(nodes.apply(member.settings), List.of());
    return member;
  }

  private void createThree() throws IOException {
    c = create("c");
    b = create("b");
    a = create("a");
  }

  /** Founds a group of a, b, c and any earlier member, with a as its leader. */
  private void startThree(Duration timeout) throws IOException {
    failureAfter = timeout;
    createThree();
    a.maySend = true;
    for (ContractMember each : all) { // the candidate last, so that its first election succeeds
      each.start(nodes.apply(each.settings), ids(all.toArray(ContractMember[]::new)));
    }
    elect(a);
    sync(b, c);
  }

  private void elect(ContractMember leader) {
    leader.maySend = true;

    until("it leads", () -> leader.raft().isLeaderReady() && leader.events.contains("ready"));
  }

  private void transfer(ContractMember from, ContractMember to) throws IOException {
    to.maySend = true;
    until("it is transferred", () -> from.group.transferTo(to.self) || to.raft().isLeader());
    elect(to);
  }

  private void isolate(ContractMember member, boolean isCut) {
    var cut = member.node.peers().cutLinks();
    cut.clear();
    all.stream().filter(any -> isCut).forEach(each -> cut.add(each.self.node()));
  }

  private static List<RaftMember> ids(ContractMember... members) {
    return Stream.of(members).map(each -> each.self).toList();
  }

  private static String entry(int number) {
    return "entry " + number;
  }

  private List<CompletableFuture<Done>> propose(ContractMember leader, int count) {
    return IntStream.range(0, count)
        .mapToObj(n -> leader.propose(entry(written.size() + n)))
        .toList();
  }

  private void write(ContractMember leader, int count) {
    for (CompletableFuture<Done> each : propose(leader, count)) {
      assertThat(failure(each)).isNull();
      written.add(entry(written.size()));
    }
  }

  private void write(ContractMember leader, String text) {
    assertThat(failure(leader.propose(text))).isNull();
    written.add(text);
  }

  /** Checks that a read barrier gives these members all that was written. */
  private void sync(ContractMember... members) {
    for (ContractMember each : members) {
      until("a read barrier is passed", () -> failure(each.group.readBarrier()), e -> e == null);
      assertThat(each.state.texts()).isEqualTo(written);
    }
  }

  /** Leaves a follower blocked. */
  private void purgeWhatIsMissingOn(ContractMember follower) throws IOException {
    follower.accepts = request -> !request.hasEntries();
    write(a, 1);
    until("the leader repeats this request", () -> follower.events.contains("blocked an append"));
    write(a, 59);
    purge(a);
  }

  private static void purge(ContractMember member) throws IOException {
    member.durable = member.state;
    member.group.log().purge(member.durable.last().index());
  }

  private boolean change(ContractMember leader, List<RaftMember> from, List<RaftMember> to)
      throws IOException {
    b.node.changeMembers(GROUP, leader.self, from, to);
    return true;
  }

  private static void awaitMembers(ContractMember member, List<RaftMember> expected) {
    until(
        "the change is complete",
        () -> member.raft().configuration(),
        now -> !now.isChanging() && now.all().containsAll(expected));
  }

  private String call(Kind kind, String request) throws IOException {
    return text(a.node.peers().call(b.self.node(), kind, bytes(request), CALL, () -> true));
  }

  private static <T> Future<T> inBackground(Callable<T> task) {
    return NodeRuntime.current().pool("contract", 1).submit(task);
  }

  /** Waits for a future, and returns why it has failed; null if it has not. */
  private static Throwable failure(CompletableFuture<?> future) {
    until("a future completes", future::isDone);
    return future.thenRun(() -> {}).handle((done, e) -> e == null ? null : e.getCause()).join();
  }
}
