package io.herald.multijvm.raft;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import io.herald.cluster.runtime.Timeouts;
import io.herald.multijvm.raft.ModelLog.Entry;
import io.herald.multijvm.raft.ModelReplica.Append;
import io.herald.multijvm.raft.ModelReplica.Outcome;
import io.herald.multijvm.raft.ModelReplica.Reply;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.journal.FileTask;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.FollowerPacing;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftGroup.Follower;
import io.herald.persistence.replicated.raft.RaftGroup.NotLeaderException;
import io.herald.persistence.replicated.raft.RaftState.Configuration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** One term of a model replica as the leader. */
final class ModelLeader {
  private static final long RETRY_NANOS = Duration.ofMillis(100).toNanos();
  private static final long NOTICE_NANOS = Duration.ofMillis(50).toNanos();
  private static final long READ_RETRY_NANOS = Duration.ofMillis(20).toNanos();

  /** A new member may be this many entries behind when it joins. */
  private static final int STAGING_GAP = 1000;

  private record Read(long index, long sinceNanos, CompletableFuture<Long> result) {}

  private final ModelReplica replica;
  private final ModelNode node;
  private final Host host;
  private final ModelLog log;
  private final long term;
  private final long electedNanos;
  private final int entriesPerRequest;

  private final Map<RaftMember, Sender> senders = new LinkedHashMap<>();
  private final Map<Long, CompletableFuture<Done>> proposals = new LinkedHashMap<>();
  private final FollowerPacing<RaftMember> pacing = new FollowerPacing<>();
  private final List<Read> reads = new ArrayList<>();
  private final CompletableFuture<Long> ready = new CompletableFuture<>();
  private long startIndex = -1;
  private long confirmedIndex = -1;
  private List<RaftMember> staged = List.of(); // the next members, while new ones catch up
  private CompletableFuture<Done> change = completedFuture(Done.getInstance());
  private RaftMember successor; // null unless a transfer is in progress
  private long eventNanos;
  private boolean isStopped;

  ModelLeader(ModelReplica replica) {
    this.replica = replica;
    this.node = replica.node;
    this.host = replica.host;
    this.log = replica.log;
    this.term = replica.term;
    this.electedNanos = host.nanos();
    this.entriesPerRequest = host.simulation().oneOf(3, 50, 1000);
  }

  /** Ratis drops the old members from its first entry, even if their removal is not committed. */
  void start() {
    for (RaftMember member : replica.configuration().all()) {
      if (!member.equals(replica.self)) {
        senders.put(member, new Sender(member, false));
      }
    }
    startIndex = log.next();
    appendMembers(replica.configuration().current(), List.of());
    eventNanos = host.nanos();
    checkWhenIdle();
  }

  void stop() {
    isStopped = true;
    node.network.onSteppedDown(replica, term);
    List<CompletableFuture<?>> pending = new ArrayList<>(proposals.values());
    reads.forEach(read -> pending.add(read.result()));
    pending.addAll(List.of(change, ready));
    pending.forEach(each -> replica.failSoon(each, new NotLeaderException()));
  }

  boolean isReady() {
    return ready.isDone() && !isStopped;
  }

  boolean isStable() {
    Configuration members = replica.configuration();
    return !members.isChanging() && members.index() <= log.committed && staged.isEmpty();
  }

  boolean hasRemoved(RaftMember candidate, LogPosition last) {
    Configuration members = replica.configuration();
    return !members.isChanging()
        && members.index() <= log.committed
        && last.index() < members.index()
        && !replica.isCurrent(candidate)
        && !staged.contains(candidate);
  }

  List<Follower> followers() {
    return senders.values().stream().map(Sender::describe).toList();
  }

  boolean hasBlockedSender(long nanos) {
    return senders.values().stream()
        .anyMatch(each -> each.isReading && each.silence() > nanos && each.isRunning());
  }

  /** Ratis checks its quorum only when nothing has happened for a while, not even an fsync. */
  private void checkWhenIdle() {
    FileTask check =
        () -> {
          if (!isStopped) {
            boolean isIdle = host.nanos() - eventNanos >= replica.timeoutMax;
            eventNanos = isIdle ? host.nanos() : eventNanos;
            checkWhenIdle();
            if (isIdle && staged.isEmpty()) {
              var unused = checkQuorum();
            } else if (isIdle) {
              checkStaging();
            }
          }
        };
    host.after(eventNanos + replica.timeoutMax - host.nanos(), () -> replica.lock.run(check));
  }

  boolean checkQuorum() throws IOException {
    boolean hasQuorum =
        host.nanos() - electedNanos < replica.timeoutMax
            || isQuorum(each -> each.silence() <= replica.timeoutMax, true);
    if (!hasQuorum) {
      replica.onQuorumLost();
    }
    return hasQuorum;
  }

  private boolean isQuorum(Predicate<Sender> counts, boolean countsSelf) {
    return replica.isQuorum(
        member ->
            member.equals(replica.self)
                ? countsSelf
                : senders.containsKey(member) && counts.test(senders.get(member)));
  }

  /** If the write fails, Ratis closes the log, and the leader falls silent. */
  CompletableFuture<Done> propose(ByteBuffer proposal) throws IOException {
    log.checkOpen();
    Entry entry = Entry.of(term, log.next(), proposal);
    if (entry.frame().limit() > node.requestBytesMax) {
      throw new IOException("the entry is too large");
    }
    CompletableFuture<Done> result = new CompletableFuture<>();
    proposals.put(entry.index(), result);
    node.then(log.append(entry), (done, failure) -> log.isOpen &= failure == null);
    senders.values().forEach(Sender::wake);
    return result;
  }

  private void appendMembers(List<RaftMember> current, List<RaftMember> previous) {
    var members = new Configuration(current, previous, log.next());
    var unused = log.append(Entry.of(term, members));
    replica.configure(members);
    senders.values().forEach(Sender::wake);
  }

  void onApplied(LogPosition position, Throwable failure) {
    CompletableFuture<Done> proposal = proposals.remove(position.index());
    if (proposal != null) {
      ModelNode.complete(
          proposal, Done.getInstance(), failure == null ? null : new IOException(failure));
    } else if (position.index() == startIndex && ready.complete(startIndex)) {
      if (staged.isEmpty()
          && !replica.configuration().isChanging()) { // RatisInternals.dropFormerMembers
        senders.keySet().retainAll(replica.configuration().current());
      }
      replica.listener.onLeaderReady(term);
    }
  }

  /** Called after this leader's fsync or a follower's. */
  void onProgress() {
    eventNanos = host.nanos();
    replica.lock.run(this::commit);
  }

  private void commit() {
    long from = log.committed + 1;
    long last = log.flushed; // RaftLogBase.updateCommitIndex
    long index = Math.max(from, startIndex) - 1;
    while (index < last && isStored(index + 1)) {
      index++;
    }
    if (isStopped || !log.isOpen || startIndex < 0 || index < Math.max(from, startIndex)) {
      return;
    }
    for (long each = from; each <= index; each++) {
      node.network.onCommitted(replica, log.get(each));
    }
    replica.commit(index);
    Configuration members = replica.configuration();
    if (members.index() < from || members.index() > index) {
      return;
    }
    if (members.isChanging()) {
      senders.keySet().retainAll(members.current()); // they never learn of their removal
      appendMembers(members.current(), List.of());
      return;
    }
    CompletableFuture<Done> ended = change;
    node.soon(() -> ended.complete(Done.getInstance()));
    if (!replica.isCurrent(replica.self)) {
      host.pause(replica.timeoutMin);
      replica.close();
    }
  }

  private boolean isStored(long index) {
    return isQuorum(each -> each.match >= index, log.flushed >= index);
  }

  CompletableFuture<Done> changeMembers(List<RaftMember> from, List<RaftMember> to)
      throws IOException {
    log.checkOpen();
    List<RaftMember> current = replica.configuration().current();
    List<RaftMember> added = to.stream().filter(each -> !current.contains(each)).toList();
    if (!isStable() || !Set.copyOf(from).equals(Set.copyOf(current))) {
      throw new IOException("the members are changing, or have changed");
    } else if (Set.copyOf(to).equals(Set.copyOf(current))) {
      return completedFuture(Done.getInstance());
    } else if (2 * added.size() >= to.size()
        && !(current.size() == 1 && to.size() == 2 && added.size() == 1)) {
      throw new IOException("half of the members would be new");
    }
    change = new CompletableFuture<>();
    if (added.isEmpty()) {
      appendMembers(List.copyOf(to), current);
    } else {
      staged = List.copyOf(to);
      added.forEach(member -> senders.put(member, new Sender(member, true)));
    }
    return change;
  }

  private void checkStaging() {
    List<Sender> added = senders.values().stream().filter(each -> each.isBootstrap).toList();
    if (isStopped || !log.isOpen) {
      return;
    } else if (staged.isEmpty()) {
      commit();
    } else if (added.stream().anyMatch(each -> each.silence() > 3 * replica.timeoutMax)) {
      senders.values().removeIf(each -> each.isBootstrap && !replica.isCurrent(each.member));
      staged = List.of();
      replica.failSoon(change, new IOException("a new member is not responding"));
    } else if (added.stream().allMatch(Sender::hasCaughtUp)) {
      appendMembers(staged, replica.configuration().current());
      staged = List.of();
      added.forEach(each -> each.isBootstrap = false);
    }
  }

  /** Ratis confirms each commit index only once, so a deposed leader may answer too. */
  CompletableFuture<Long> readIndex() {
    Configuration members = replica.configuration();
    if (members.current().size() == 1 && members.previous().size() <= 1) {
      return completedFuture(log.committed);
    } else if (!isReady()) {
      return ready;
    } else if (log.committed <= confirmedIndex) {
      return completedFuture(log.committed);
    }
    if (reads.isEmpty() || reads.get(reads.size() - 1).index() < log.committed) {
      reads.add(new Read(log.committed, host.nanos(), new CompletableFuture<>()));
    }
    Read read = reads.get(reads.size() - 1);
    heartbeatUntil(read.result(), host.nanos() + ModelReplica.READ_LIMIT.toNanos());
    return read.result();
  }

  private void heartbeatUntil(CompletableFuture<?> read, long endNanos) {
    if (!read.isDone() && host.nanos() < endNanos) {
      sendHeartbeat(any -> true);
      host.after(READ_RETRY_NANOS, () -> heartbeatUntil(read, endNanos));
    }
  }

  private void confirmReads() {
    while (!reads.isEmpty() && isQuorum(each -> each.confirms(reads.get(0)), true)) {
      Read read = reads.remove(0);
      confirmedIndex = read.index();
      node.soon(() -> read.result().complete(read.index()));
    }
  }

  void sendHeartbeat(Predicate<RaftMember> isChosen) {
    for (Sender each : senders.values()) {
      if (isChosen.test(each.member)) {
        each.owesHeartbeat = true;
        each.wake();
      }
    }
  }

  void transferTo(RaftMember target, CompletableFuture<Boolean> transfer) {
    successor = target;
    node.then(transfer, (isOver, failure) -> successor = null);
    if (senders.get(target).match == log.next() - 1) {
      askToStand(target);
    }
  }

  void askToStand(RaftMember target) {
    LogPosition last = log.lastEntry().orElse(null);
    if (!isStopped && last != null) {
      var unused =
          node.ask(target, replica.group, to -> to.onElectionRequest(replica.self, last)).send();
    }
  }

  /** Sends one request at a time to a follower, and heartbeats while it waits for the response. */
  private final class Sender {
    final RaftMember member;
    boolean isBootstrap;
    boolean wasToldToCatchUp;
    long next;
    long match = -1;
    long snapshot; // where the follower has said that its snapshot ends
    long heardNanos = host.nanos() - replica.timeoutMax;
    long confirmedNanos = -1; // when the last accepted request was sent
    long heartbeatNanos = heardNanos;
    boolean owesHeartbeat;
    boolean isBusy;
    boolean isReading;
    boolean hasTimer;

    Sender(RaftMember member, boolean isBootstrap) {
      this.member = member;
      this.isBootstrap = isBootstrap;
      this.next = isBootstrap ? 0 : log.next();
      replica.commits.putIfAbsent(member.disk(), -1L);
      wake();
    }

    long silence() {
      return host.nanos() - heardNanos;
    }

    Follower describe() {
      boolean isRefusing = node.refusing.contains(member.node());
      return new Follower(member.disk(), match, Duration.ofNanos(silence()), isRefusing);
    }

    boolean hasCaughtUp() {
      return wasToldToCatchUp
          && match + STAGING_GAP > log.committed
          && match >= replica.configuration().index()
          && silence() < replica.timeoutMax;
    }

    boolean confirms(Read read) {
      return confirmedNanos >= read.sinceNanos()
          && replica.commits.get(member.disk()) >= read.index();
    }

    boolean isRunning() {
      return !isStopped && log.isOpen && senders.get(member) == this;
    }

    void wake() {
      if (!isBusy) {
        isBusy = true;
        node.soon(this::step);
      }
    }

    /** A new commit index alone is no reason to send anything. */
    void step() {
      if (!isRunning()) {
        return;
      }
      long wait =
          Math.max(
              replica.timeoutMin / 2 - silence(),
              heartbeatNanos + replica.timeoutMin / 4 - host.nanos());
      boolean isDue = owesHeartbeat || wait <= 0;
      if (!isDue && next >= log.next()) {
        isBusy = false;
        if (!hasTimer) {
          hasTimer = true;
          host.after(wait, this::onTimer);
        }
      } else if (mustCatchUp()) {
        sendNotice();
      } else {
        readAndSend(isDue);
      }
    }

    void onTimer() {
      hasTimer = false;
      wake();
    }

    boolean mustCatchUp() {
      if (replica.listener.durable().isEmpty()) {
        wasToldToCatchUp |= isBootstrap;
        return false;
      }
      return (isBootstrap && !wasToldToCatchUp)
          || (next < log.next() && (next < log.first() || lacksPrevious(next)));
    }

    boolean lacksPrevious(long index) {
      return index > 0 && index != snapshot + 1 && log.position(index - 1).isEmpty();
    }

    void readAndSend(boolean isHeartbeat) {
      Optional<LogPosition> previous = log.position(next - 1);
      try {
        isReading = true;
        List<Entry> entries =
            isHeartbeat
                ? List.of()
                : log.read(next, Math.min(entriesPerRequest, log.share().segmentEntries()));
        isReading = false;
        send(request(previous, entries));
      } catch (IOException unreadable) { // Ratis starts again, as with a new member
        isReading = false;
        replica.listener.filter().onSenderFailed(next);
        isBootstrap = true;
        wasToldToCatchUp = false;
        next = 0;
        match = -1;
        snapshot = 0;
        host.after(RETRY_NANOS, this::step);
      }
    }

    Append request(Optional<LogPosition> previous, List<Entry> entries) {
      long last = previous.orElse(LogPosition.NONE).index() + entries.size();
      long commit = Math.min(log.committed, last);
      Map<String, Long> commits = replica.commitIndexes();
      return new Append(replica.self, term, previous, entries, commit, isBootstrap, commits);
    }

    ModelNode.Call<Reply> call(ModelNode.Handler<ModelReplica, Reply> handler) throws IOException {
      replica.listener.filter().checkSend();
      return node.ask(member, replica.group, handler);
    }

    /** Repeats a failed request with entries unchanged, and sends no heartbeat in between. */
    void send(Append request) {
      if (!isRunning()) {
        return;
      }
      long sentNanos = host.nanos();
      int bytes = ModelLog.bytes(request.entries());
      owesHeartbeat &= bytes > 0;
      heartbeatNanos = bytes == 0 ? sentNanos : heartbeatNanos;
      pacing.onSending(member, sentNanos);
      node.then(
          node.attempt(
              () ->
                  call(to -> to.onAppend(request, true))
                      .send(bytes, Timeouts.RAFT_SLOW_CALL, this::keepAlive)),
          (reply, failure) -> {
            if (failure != null) {
              retry(RETRY_NANOS, bytes == 0 ? this::step : () -> send(request));
            } else if (reply.outcome() == Outcome.ACCEPTED) {
              pacing.onStored(member, bytes == 0 ? -1 : reply.next() - 1, bytes, host.nanos());
              pace(() -> onReply(request, reply, sentNanos));
            } else if (isRunning()) {
              onReply(request, reply, sentNanos);
            }
          });
    }

    /** {@code PacedAppends}. */
    void pace(Runnable passOn) {
      List<RaftMember> voters = new ArrayList<>(replica.configuration().current());
      boolean isSteady =
          !replica.configuration().isChanging() && successor == null && voters.remove(replica.self);
      long pause = pacing.pauseNanos(member, isSteady ? voters : List.of(), host.nanos());
      if (pause > 0) {
        host.after(pause, () -> pace(passOn));
      } else if (isRunning()) {
        passOn.run();
      }
    }

    void retry(long nanos, Runnable again) {
      if (isBootstrap && isRunning()) {
        onBootstrapEvent();
      }
      host.after(nanos, again);
    }

    void onBootstrapEvent() {
      eventNanos = host.nanos();
      replica.lock.run(ModelLeader.this::checkStaging);
    }

    CompletableFuture<Boolean> keepAlive() {
      Append heartbeat = request(Optional.empty(), List.of());
      return node.attempt(() -> call(to -> to.onAppend(heartbeat, false)).send())
          .handle(
              (reply, failure) -> {
                boolean isAlive = failure == null && reply.outcome() != Outcome.WRONG_TERM;
                heardNanos = isAlive ? host.nanos() : heardNanos;
                return isAlive && !isStopped;
              });
    }

    void onReply(Append request, Reply reply, long sentNanos) {
      heardNanos = host.nanos();
      replica.commits.merge(member.disk(), reply.commit(), Math::max);
      if (reply.outcome() == Outcome.ACCEPTED) {
        confirmedNanos = sentNanos;
        confirmReads();
        if (!request.entries().isEmpty()) {
          onStored(reply.next());
        }
        step();
        return;
      }
      if (reply.outcome() == Outcome.WRONG_TERM) {
        onTerm(reply.term());
      } else {
        // Ratis trusts the match index, unless the follower has rejected the entry after it.
        long first = request.entries().isEmpty() ? -1 : request.entries().get(0).index();
        next = match + 1 > reply.next() && match + 1 != first ? match + 1 : reply.next();
        next -= next == first && next > 0 ? 1 : 0;
      }
      host.after(reply.outcome() == Outcome.WRONG_INDEX ? 0 : NOTICE_NANOS, this::step);
    }

    void onStored(long newNext) {
      next = newNext;
      match = Math.max(match, next - 1);
      if (isBootstrap) {
        node.soon(this::onBootstrapEvent);
      } else {
        node.soon(ModelLeader.this::onProgress);
      }
      if (member.equals(successor) && match == log.next() - 1) {
        askToStand(member);
      }
    }

    void onTerm(long theirs) {
      if (!isBootstrap && theirs > term) {
        replica.lock.run(
            () -> {
              if (!isStopped) {
                replica.follow(theirs, true);
              }
            });
      }
    }

    void sendNotice() {
      long first = log.first() < 0 ? log.next() : log.first();
      Configuration members = replica.configuration();
      node.then(
          node.attempt(
              () -> call(to -> to.onCatchUpNotice(replica.self, term, first, members)).send()),
          (reply, failure) -> {
            if (failure != null) {
              retry(NOTICE_NANOS, this::step);
              return;
            }
            heardNanos = host.nanos();
            if (reply.outcome() == Outcome.ACCEPTED) {
              wasToldToCatchUp = true;
              next = reply.next();
              match = next - 1;
              snapshot = match;
            } else if (reply.outcome() == Outcome.WRONG_TERM) {
              onTerm(reply.term());
            }
            host.after(NOTICE_NANOS, this::step);
          });
    }
  }
}
