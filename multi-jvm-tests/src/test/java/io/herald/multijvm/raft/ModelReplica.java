package io.herald.multijvm.raft;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import akka.Done;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.multijvm.raft.ModelLog.Entry;
import io.herald.multijvm.raft.ModelLog.Vote;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.journal.FileTask;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.raft.RaftState.Configuration;
import io.herald.persistence.replicated.raft.RaftState.Phase;
import io.herald.persistence.replicated.raft.RaftState.Role;
import io.herald.persistence.replicated.raft.RequestFilter;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One run of a model replica: follower, candidate and the thread that applies entries. Only one
 * task runs at a time, so locks matter only where a task waits for the disk.
 */
final class ModelReplica implements RaftGroup {
  private static final Logger LOG = LoggerFactory.getLogger(ModelReplica.class);
  static final Duration READ_LIMIT = Duration.ofSeconds(10);

  /** A timer that fires this late reveals a pause of the process, and starts no election. */
  private static final long PAUSE_NANOS = Duration.ofMillis(300).toNanos();

  /** How Ratis describes an empty log in an election. */
  private static final LogPosition EMPTY = new LogPosition(0, 0);

  /** A leader's entries or heartbeat. A joining replica stays so while it is bootstrapped. */
  record Append(
      RaftMember leader,
      long term,
      Optional<LogPosition> previous,
      List<Entry> entries,
      long commit,
      boolean isBootstrap,
      Map<String, Long> commits) {}

  enum Outcome {
    ACCEPTED,
    WRONG_TERM,
    WRONG_INDEX,
    CATCHING_UP
  }

  /** The response to an append or a catch-up notice, with the index that the follower needs. */
  record Reply(Outcome outcome, long term, long next, long commit) {}

  private record Ballot(boolean isGranted, long term, boolean isEmpty, boolean mustClose) {}

  final ModelNode node;
  final Host host;
  final UUID group;
  final RaftMember self;
  final RaftListener listener;
  final long timeoutMin;
  final long timeoutMax;
  final TaskLock lock; // held while the term, vote or leader changes
  final Map<String, Long> commits = new HashMap<>();
  private final TaskLock requests; // held until a request's entries are durable
  private final Path directory;
  private final Executor applier;
  private final Configuration founders;
  private final NavigableMap<Long, Configuration> configurations = new TreeMap<>();
  private final NavigableMap<Long, CompletableFuture<Done>> reads = new TreeMap<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  ModelLog log;
  long term;
  private Phase phase = Phase.LOADING;
  private Role role = Role.FOLLOWER;
  private String votedFor = "";
  private RaftMember leader; // null if it is unknown
  private ModelLeader leading; // null unless this replica leads
  private CompletableFuture<Boolean> transfer = completedFuture(false);
  private long round; // ends the election timer and the ballots of an earlier role
  private long heardNanos;
  private long standsAfterNanos;
  private boolean isFirstElection = true;
  private int appending;
  private long catchUpIndex = -1; // the entry that has caused the current catch-up
  private LogPosition caughtUp; // null unless a finished catch-up waits for the next notice
  private boolean mustReload;
  private boolean isApplying;
  private CompletableFuture<?> results = completedFuture(null);
  private long applied = -1;
  private long readable = -1;

  ModelReplica(ModelNode node, UUID group, RaftListener listener, List<RaftMember> founders) {
    this.node = node;
    this.host = node.host;
    this.group = group;
    this.self = node.self;
    this.listener = listener;
    this.founders = new Configuration(List.copyOf(founders), List.of(), -1);
    this.directory = node.settings.directory().resolve(group.toString());
    this.timeoutMin = node.settings.failureAfter().toNanos() * 2 / 5;
    this.timeoutMax = node.settings.failureAfter().toNanos() * 2 / 3;
    this.lock = new TaskLock(node, Duration.ofDays(1));
    this.requests = new TaskLock(node, Timeouts.RAFT_CALL);
    this.applier = host.pool("raft-apply", 1);
  }

  void open(LogShare share) throws IOException {
    log = new ModelLog(this, directory, share);
    log.storeFounders(founders);
    log.storedConfiguration().ifPresent(this::configure);
    listener.diskTimer().run("fsync of", directory, log.files::makeDurable);
    listener.onOpen(this);
    log.load().forEach(entry -> entry.configuration().ifPresent(this::configure));
    term = log.vote.term();
    votedFor = log.vote.candidate();
    applied = log.snapshotIndex;
    readable = applied;
    if (phase == Phase.LOADING) {
      phase = Phase.JOINING;
      if (isCurrent(self) && !configuration().joining().contains(self)) {
        run();
      }
    }
  }

  private void run() {
    phase = Phase.RUNNING;
    restartTimer();
  }

  /** Begins to stop. Ratis first applies all committed entries, and waits for their results. */
  void close() {
    if (phase != Phase.CLOSED) {
      phase = Phase.CLOSED;
      round++;
      applier.execute(
          () -> {
            stopLeading();
            applyCommitted();
            var unused = host.await(results);
            if (log != null) {
              listener.onClose();
              log.close();
            }
            closed.complete(null);
          });
    }
  }

  void release() throws IOException {
    close();
    host.await(closed);
    if (log != null) {
      log.files.close();
    }
  }

  Configuration configuration() {
    return configurations.isEmpty() ? founders : configurations.lastEntry().getValue();
  }

  void configure(Configuration members) {
    configurations.put(members.index(), members);
  }

  boolean isCurrent(RaftMember member) {
    return configuration().current().contains(member);
  }

  /** Whether a condition holds for a majority of the new members, and of the old ones. */
  boolean isQuorum(Predicate<RaftMember> counts) {
    Configuration members = configuration();
    return isMajority(members.current(), counts)
        && (!members.isChanging() || isMajority(members.previous(), counts));
  }

  private static boolean isMajority(List<RaftMember> members, Predicate<RaftMember> counts) {
    return 2 * members.stream().filter(counts).count() > members.size();
  }

  private Optional<LogPosition> last() throws IOException {
    log.checkOpen();
    return log.lastEntry().or(listener::durable);
  }

  private void require(boolean isReady) throws IOException {
    if (!isReady) {
      throw new IOException(self + " is " + phase);
    }
  }

  private boolean isActive() {
    return phase == Phase.JOINING || phase == Phase.RUNNING;
  }

  @Override
  public RaftState state() {
    return phase == Phase.LOADING || log == null || log.vote == null
        ? RaftState.LOADING
        : new RaftState(
            phase,
            role,
            term,
            log.vote.term(),
            Optional.ofNullable(leader).map(RaftMember::disk),
            leading != null && leading.isReady(),
            configuration(),
            log.committed,
            log.flushed,
            applied);
  }

  @Override
  public RaftLog log() {
    return log;
  }

  @Override
  public List<Follower> followers() {
    return leading == null ? List.of() : leading.followers();
  }

  @Override
  public Map<String, Long> commitIndexes() {
    Map<String, Long> known = new HashMap<>(commits);
    Stream<String> listed =
        leading == null
            ? configuration().all().stream().map(RaftMember::disk)
            : leading.followers().stream().map(Follower::disk);
    known.keySet().retainAll(listed.toList());
    known.put(self.disk(), log.committed);
    return known;
  }

  @Override
  public boolean hasBlockedSender(Duration time) {
    return leading != null && leading.hasBlockedSender(time.toNanos());
  }

  // Elections

  private long electionTimeout() {
    long first = Duration.ofMillis(node.settings.usualSilenceMillis()).toNanos();
    return isFirstElection
        ? host.simulation().random().nextLong(first / 3, first / 2)
        : host.simulation().random().nextLong(timeoutMin, timeoutMax);
  }

  private void restartTimer() {
    heardNanos = host.nanos();
    awaitLeader(++round);
  }

  /** Ratis looks only once per timeout, so it notices a silent leader after one or two. */
  private void awaitLeader(long own) {
    long timeout = electionTimeout();
    long due = host.nanos() + timeout;
    FileTask check =
        () -> {
          long now = host.nanos();
          if (round != own || phase != Phase.RUNNING) {
            return;
          }
          boolean mayStand = appending == 0 && now >= standsAfterNanos && now < due + PAUSE_NANOS;
          if (mayStand && now - heardNanos >= timeout) {
            stand(true, false);
          } else {
            awaitLeader(own);
          }
        };
    host.after(timeout, () -> lock.run(check));
  }

  /** If the vote cannot be stored, the candidate never asks again. */
  private void stand(boolean isPreVote, boolean isForced) throws IOException {
    long own = ++round;
    role = Role.CANDIDATE;
    leader = null;
    if (!isPreVote) {
      term++;
      votedFor = self.disk();
      log.store(new Vote(term, votedFor));
    }
    if (!isCurrent(self)) {
      close();
    } else {
      new Election(own, isPreVote, isForced).start();
    }
  }

  private final class Election {
    final long own;
    final boolean isPreVote;
    final boolean isForced;
    final List<RaftMember> granted = new ArrayList<>(List.of(self));
    final List<RaftMember> rejected = new ArrayList<>();
    int waiting = configuration().all().size() - 1;

    Election(long own, boolean isPreVote, boolean isForced) {
      this.own = own;
      this.isPreVote = isPreVote;
      this.isForced = isForced;
    }

    void start() throws IOException {
      LogPosition last = last().orElse(EMPTY);
      long asked = term;
      for (RaftMember voter : configuration().all()) {
        if (!voter.equals(self)) {
          node.then(
              node.attempt(() -> ask(voter, asked, last)),
              (ballot, failure) -> lock.run(() -> count(voter, ballot)));
        }
      }
      host.after(waiting == 0 ? 0 : electionTimeout(), () -> lock.run(() -> end(true)));
    }

    CompletableFuture<Ballot> ask(RaftMember voter, long asked, LogPosition last)
        throws IOException {
      listener.filter().checkSend();
      listener.filter().checkCandidate(last);
      return node.ask(voter, group, to -> to.onVote(self, asked, last, isPreVote)).send();
    }

    void count(RaftMember voter, Ballot ballot) throws IOException {
      if (round != own) {
        return;
      }
      if (ballot != null) {
        boolean counts = ballot.isGranted() && (log.committed < 0 || !ballot.isEmpty());
        (counts ? granted : rejected).add(voter);
      }
      if (ballot != null && ballot.mustClose()) {
        close();
      } else if ((ballot != null && ballot.term() > term) || !isQuorum(this::mayGrant)) {
        follow(ballot.term(), true);
      } else if (--waiting == 0 || isQuorum(granted::contains)) {
        end(false);
      }
    }

    boolean mayGrant(RaftMember voter) {
      return !rejected.contains(voter);
    }

    void end(boolean isOverdue) throws IOException {
      if (round != own) {
        return;
      }
      // While a group grows from one member to two, Ratis elects the first without a vote.
      if (isQuorum(granted::contains) || configuration().previous().equals(List.of(self))) {
        if (isPreVote) {
          stand(false, false);
        } else {
          lead();
        }
      } else if (isOverdue) {
        stand(!isForced, isForced);
      } else {
        follow(term, true);
      }
    }
  }

  /** If the vote cannot be made durable, this replica leads, but never sends anything. */
  private void lead() throws IOException {
    round++;
    role = Role.LEADER;
    var elected = new ModelLeader(this);
    leading = elected;
    try {
      listener.diskTimer().run("fsync of the vote in", directory, this::syncVote);
    } catch (IOException e) {
      listener.onDiskError(e);
      leader = self;
      throw e;
    }
    setLeader(self);
    require(isActive());
    node.network.onElected(this);
    elected.start();
  }

  private void syncVote() throws IOException {
    RaftFiles.syncVote(directory);
  }

  private void setLeader(RaftMember known) {
    if (!known.equals(leader)) {
      leader = known;
      isFirstElection = false;
      listener.onLeaderChanged(known.disk());
      transfer.complete(true);
    }
  }

  private void stopLeading() {
    ModelLeader former = leading;
    if (former != null) {
      leading = null;
      former.stop();
      listener.onNotLeader();
    }
  }

  /** Becomes a follower. A failure to store a new term is not reported, and not retried. */
  void follow(long newTerm, boolean storesTerm) throws IOException {
    require(isActive());
    if (role != Role.FOLLOWER) {
      role = Role.FOLLOWER;
      leader = null;
      isFirstElection = false;
      stopLeading();
      restartTimer();
    }
    if (newTerm > term) {
      term = newTerm;
      votedFor = "";
      leader = null;
      if (storesTerm) {
        log.store(new Vote(term, votedFor));
      }
    }
  }

  void onQuorumLost() throws IOException {
    standsAfterNanos = host.nanos() + node.settings.failureAfter().toNanos();
    follow(term, true);
  }

  private CompletableFuture<Ballot> onVote(
      RaftMember candidate, long asked, LogPosition last, boolean isPreVote) throws IOException {
    require(isActive());
    listener.filter().checkCandidate(last);
    return requests
        .hold(
            () ->
                lock.call(
                    () -> {
                      Ballot ballot = vote(candidate, asked, last, isPreVote);
                      if (isPreVote && isNominatedBy(candidate, asked, last)) {
                        stand(false, true);
                      }
                      return ballot;
                    }))
        .thenCompose(
            ballot ->
                node.attempt(
                    () -> {
                      if (ballot.isGranted() && !isPreVote) {
                        syncVote();
                      }
                      return completedFuture(ballot);
                    }));
  }

  /** The rules of Ratis, with the exceptions that {@code VoteHandler} adds. */
  private Ballot vote(RaftMember asking, long asked, LogPosition theirs, boolean isPreVote)
      throws IOException {
    boolean isEmpty = last().isEmpty();
    int order = last().orElse(EMPTY).compareTo(theirs);
    RaftMember candidate = asking;
    if (!isEmpty && leading == null && (asked > term || isPreVote)) {
      if (phase == Phase.JOINING) {
        if (isPreVote && !isCurrent(self)) {
          return new Ballot(order <= 0, term, false, false);
        }
        setLeader(leader == null ? asking : leader);
        run();
      }
      candidate = configuration().all().contains(asking) ? asking : self;
    }
    require(phase == Phase.RUNNING);
    boolean isFree = votedFor.isEmpty() || votedFor.equals(candidate.disk());
    boolean isEligible =
        isCurrent(candidate)
            && (isPreVote || asked > term || (asked == term && isFree))
            && ((!isPreVote && asked > term) || !hasOtherLeader(candidate));
    boolean isGranted =
        isEligible && (order < 0 || (order == 0 && configuration().all().contains(self)));
    if (isEligible && !isPreVote) {
      follow(asked, false);
      isFirstElection = false;
      standsAfterNanos = 0;
      restartTimer();
      if (isGranted) {
        votedFor = candidate.disk();
        leader = null;
      }
      log.store(new Vote(term, votedFor));
    }
    heardNanos = isGranted ? host.nanos() : heardNanos;
    return new Ballot(
        isGranted, term, isEmpty, leading != null && leading.hasRemoved(asking, theirs));
  }

  /** {@code Nomination.inPreVote}. */
  private boolean isNominatedBy(RaftMember candidate, long asked, LogPosition theirs) {
    return phase == Phase.RUNNING
        && leader != null
        && asked <= term
        && log.lastEntry()
            .filter(own -> own.term() == term && own.compareTo(theirs) > 0)
            .isPresent()
        && !configuration().isChanging()
        && configuration().current().size() == 3
        && configuration().current().stream().allMatch(List.of(self, leader, candidate)::contains)
        && appending == 0
        && host.nanos() - heardNanos >= timeoutMin;
  }

  private boolean hasOtherLeader(RaftMember candidate) throws IOException {
    return leading != null
        ? leading.checkQuorum()
        : leader != null && !leader.equals(candidate) && host.nanos() - heardNanos < timeoutMin;
  }

  /** Nominates the other follower if a group of three has lost its leader's process. */
  void onCrash(Endpoint crashed) {
    RaftMember former = leader;
    List<RaftMember> others =
        configuration().all().stream().filter(m -> !m.equals(self) && !m.equals(former)).toList();
    if (former == null || !former.node().equals(crashed) || !isActive()) {
      return;
    }
    if (configuration().all().size() == 3 && others.size() == 1 && log.lastEntry().isPresent()) {
      LogPosition own = log.lastEntry().orElseThrow();
      int tie = self.disk().compareTo(others.get(0).disk()) > 0 ? 1 : 0;
      var required = new LogPosition(own.term(), own.index() + tie);
      ModelNode.Handler<ModelReplica, Boolean> nomination =
          to ->
              node.network.refuses(to.self.node(), crashed) && to.log.lastEntry().isPresent()
                  ? to.onElectionRequest(former, required)
                  : completedFuture(false);
      var unused = node.ask(others.get(0), group, nomination).send();
    }
  }

  CompletableFuture<Boolean> onElectionRequest(RaftMember from, LogPosition required) {
    return requests.hold(
        () ->
            lock.call(
                () -> {
                  require(phase == Phase.RUNNING);
                  boolean stands =
                      recognizes(from, required.term())
                          && role == Role.FOLLOWER
                          && last().orElse(EMPTY).compareTo(required) >= 0;
                  if (stands) {
                    stand(false, true);
                  }
                  return stands;
                }));
  }

  // Following

  private boolean recognizes(RaftMember sender, long itsTerm) {
    return itsTerm > term || (itsTerm == term && (leader == null || leader.equals(sender)));
  }

  private boolean accepts(RaftMember sender, long itsTerm) throws IOException {
    require(isActive());
    log.checkOpen();
    if (!recognizes(sender, itsTerm)) {
      return false;
    }
    follow(itsTerm, true);
    setLeader(sender);
    heardNanos = host.nanos();
    require(isActive());
    return true;
  }

  private Reply reply(Outcome outcome, long next) {
    return new Reply(outcome, term, next, log.committed);
  }

  /** Handles a request. One that is not {@code isOrdered} may overtake others. */
  CompletableFuture<Reply> onAppend(Append request, boolean isOrdered) throws IOException {
    require(isActive());
    var checked =
        new RequestFilter.Append(
            request.term(),
            request.commit(),
            Stream.concat(
                    request.previous().stream(), request.entries().stream().map(Entry::position))
                .toList(),
            !request.entries().isEmpty());
    listener.filter().checkAppend(checked);
    CompletableFuture<Reply> result = new CompletableFuture<>();
    node.then(
        isOrdered ? requests.hold(() -> appendLocked(request)) : appendLocked(request),
        (reply, failure) -> {
          if (failure == null && reply.outcome() == Outcome.ACCEPTED) {
            listener.filter().onAppended(checked);
          }
          ModelNode.complete(result, reply, failure);
        });
    return result;
  }

  private CompletableFuture<Reply> appendLocked(Append request) {
    return lock.call(() -> append(request)).thenCompose(durable -> durable);
  }

  private CompletableFuture<Reply> append(Append request) throws IOException {
    if (!accepts(request.leader(), request.term())) {
      return completedFuture(reply(Outcome.WRONG_TERM, -1));
    }
    if (phase == Phase.JOINING && !request.isBootstrap()) {
      run();
    }
    List<Entry> entries = request.entries();
    long known = Math.max(log.committed, listener.durable().orElse(LogPosition.NONE).index());
    long previous = request.previous().orElse(LogPosition.NONE).index();
    long end = entries.isEmpty() ? previous : entries.get(entries.size() - 1).index();
    if (catchUpIndex >= 0) {
      return completedFuture(reply(Outcome.CATCHING_UP, log.next()));
    } else if (!entries.isEmpty() && entries.get(0).index() <= known) {
      return completedFuture(reply(Outcome.WRONG_INDEX, known + 1));
    } else if (!request.previous().map(log::has).orElse(true)) {
      return completedFuture(reply(Outcome.WRONG_INDEX, Math.min(log.next(), previous)));
    } else if (!entries.isEmpty() && entries.get(0).index() > log.next()) {
      throw new IOException("the entries would leave a gap");
    }
    request.commits().forEach((disk, index) -> commits.merge(disk, index, Math::max));
    if (entries.isEmpty()) {
      commit(Math.min(request.commit(), log.flushed));
      return completedFuture(reply(Outcome.ACCEPTED, end + 1));
    }
    configurations.tailMap(entries.get(0).index(), true).clear();
    CompletableFuture<Void> durable = completedFuture(null);
    for (Entry entry : entries) {
      entry.configuration().ifPresent(this::configure);
      Entry own = log.get(entry.index());
      if (own == null || !own.position().equals(entry.position())) {
        if (own != null) {
          log.truncate(entry.index());
        }
        durable = log.append(entry);
      }
    }
    appending++;
    return durable
        .handleAsync((done, failure) -> failure == null && log.flushed >= end, node::soon)
        .thenCompose(
            isDurable -> {
              appending--;
              heardNanos = host.nanos();
              if (!isDurable) {
                return failedFuture(new IOException("the entries are not on this node's disk"));
              }
              commit(request.commit());
              return completedFuture(reply(Outcome.ACCEPTED, end + 1));
            });
  }

  /** The leader's log starts at {@code first}. Ratis adopts the members even from a former one. */
  CompletableFuture<Reply> onCatchUpNotice(
      RaftMember sender, long itsTerm, long first, Configuration members) {
    return requests.hold(
        () ->
            lock.call(
                () -> {
                  boolean isStale = // RatisInternals.withOnlyNewMembers
                      configuration().index() > members.index()
                          && log != null
                          && log.lastEntry().orElse(LogPosition.NONE).term() >= itsTerm;
                  Reply reply = catchUp(sender, itsTerm, first, members);
                  if (!isStale) {
                    adopt(members);
                  }
                  if (reply.outcome() != Outcome.CATCHING_UP) {
                    RaftFiles.syncConfiguration(directory);
                  }
                  return reply;
                }));
  }

  private void adopt(Configuration members) throws IOException {
    boolean isKnown = members.equals(configuration());
    configurations.tailMap(members.index(), true).clear();
    configure(members);
    if (!isKnown) {
      log.store(Entry.of(0, members));
    }
  }

  private Reply catchUp(RaftMember sender, long itsTerm, long first, Configuration members)
      throws IOException {
    if (!accepts(sender, itsTerm)) {
      return reply(Outcome.WRONG_TERM, -1);
    }
    if (catchUpIndex < 0) {
      if (log.snapshotIndex >= 0 && log.snapshotIndex + 1 >= first) {
        return reply(Outcome.ACCEPTED, log.snapshotIndex + 1);
      }
      catchUpIndex = first;
      List.copyOf(reads.values()).forEach(read -> failSoon(read, new IOException("catching up")));
      reads.clear();
      if (!members.current().contains(sender)) { // Ratis then waits for a catch-up forever
        throw new IOException("the leader is not a member");
      }
      node.then(
          listener.catchUpFrom(sender),
          (reached, failure) -> {
            caughtUp = reached;
            catchUpIndex = failure == null ? catchUpIndex : -1;
          });
    }
    if (catchUpIndex > first) {
      throw new IOException("a catch-up to a later entry is in progress");
    } else if (caughtUp == null) {
      return reply(Outcome.CATCHING_UP, -1);
    }
    long reached = caughtUp.index();
    caughtUp = null;
    catchUpIndex = -1;
    mustReload = true;
    log.onCaughtUp(reached);
    applyLater();
    return reply(Outcome.ACCEPTED, reached + 1);
  }

  @Override
  public void resumeAfter(LogPosition reached) throws IOException {
    RaftMember known = leader;
    long itsTerm = term;
    if (known != null) {
      var members = new Configuration(List.of(known), List.of(), -1);
      var unused =
          node.await(lock.call(() -> catchUp(known, itsTerm, reached.index() + 1, members)));
    }
  }

  // Applying

  void commit(long index) {
    if (index > log.committed && isActive()) {
      log.committed = index;
      applyLater();
    }
  }

  void onFlushed() {
    if (leading != null) {
      leading.onProgress();
    }
  }

  private void applyLater() {
    if (!isApplying) {
      isApplying = true;
      applier.execute(this::applyCommitted);
    }
  }

  private void applyCommitted() {
    try {
      while (log != null && log.isOpen && (mustReload || log.get(applied + 1) != null)) {
        if (mustReload) {
          mustReload = false;
          listener.reload();
          applied = listener.durable().orElseThrow().index();
          onReadable(applied);
        } else if (applied < log.committed) {
          apply(log.read(applied + 1, 1).get(0));
        } else {
          break;
        }
      }
      isApplying = false;
    } catch (IOException | RuntimeException e) {
      LOG.warn("Closing {}, which cannot apply entry {}: {}", self, applied + 1, e.toString());
      log.isOpen = false;
      close();
    }
  }

  private void apply(Entry entry) throws IOException {
    LogPosition position = entry.position();
    node.network.checkCommitted(this, position);
    if (entry.proposal().isEmpty()) {
      log.store(entry);
      if (leading != null) {
        leading.onApplied(position, null);
      }
      listener.skip(position);
      applied = position.index();
      onReadable(applied); // Ratis does not wait for the results of earlier entries
      return;
    }
    try {
      log.files.progress().onApplying(position.term(), position.index());
    } catch (IOException e) {
      listener.onDiskError(e);
    }
    CompletableFuture<?> result = listener.apply(position, entry.proposal().orElseThrow());
    applied = position.index();
    CompletableFuture<?> ended = result.handle((value, failure) -> null);
    results = results.isDone() ? ended : CompletableFuture.allOf(results, ended);
    node.then(
        result,
        (value, failure) -> {
          if (leading != null) {
            leading.onApplied(position, failure);
          }
          onReadable(failure == null ? position.index() : -1);
        });
  }

  private void onReadable(long index) {
    readable = Math.max(readable, index);
    while (!reads.isEmpty() && reads.firstKey() <= readable) {
      reads.pollFirstEntry().getValue().complete(Done.getInstance());
    }
  }

  void failSoon(CompletableFuture<?> future, IOException failure) {
    node.soon(() -> future.completeExceptionally(failure));
  }

  // Requests of this node

  private ModelLeader readyLeader() throws IOException {
    require(phase == Phase.RUNNING);
    if (leading == null) {
      throw new NotLeaderException();
    } else if (!leading.isReady() || !transfer.isDone()) {
      throw new IOException("the leader is not ready, or is stepping down");
    }
    return leading;
  }

  @Override
  public CompletableFuture<Done> propose(ByteBuffer entry) {
    try {
      var unused = readyLeader();
      return node.await(lock.call(() -> readyLeader().propose(entry)));
    } catch (IOException e) {
      return failedFuture(e);
    }
  }

  CompletableFuture<Done> changeMembers(List<RaftMember> from, List<RaftMember> to) {
    return lock.call(() -> readyLeader().changeMembers(from, to)).thenCompose(change -> change);
  }

  @Override
  public CompletableFuture<Done> readBarrier() {
    CompletableFuture<Done> read = new CompletableFuture<>();
    node.then(
        node.attempt(this::readIndex).thenCompose(this::awaitApplied),
        (done, failure) -> ModelNode.complete(read, done, failure));
    if (!read.isDone()) {
      var timer =
          host.schedule(READ_LIMIT.toNanos(), () -> failSoon(read, new IOException("timeout")));
      node.then(read, (done, failure) -> timer.cancel(false));
    }
    return read;
  }

  private CompletableFuture<Long> readIndex() throws IOException {
    RaftMember known = leader;
    require(phase == Phase.RUNNING && catchUpIndex < 0 && (known != null || leading != null));
    return leading != null
        ? leading.readIndex()
        : node.ask(known, group, to -> to.readIndexFor(self))
            .send(0, Timeouts.RAFT_CALL, () -> completedFuture(known.equals(leader)));
  }

  private CompletableFuture<Long> readIndexFor(RaftMember follower) throws IOException {
    ModelLeader own = leading;
    require(phase == Phase.RUNNING && own != null);
    return own.readIndex().whenComplete((index, failure) -> own.sendHeartbeat(follower::equals));
  }

  private CompletableFuture<Done> awaitApplied(long index) {
    return index <= readable
        ? completedFuture(Done.getInstance())
        : reads.computeIfAbsent(index, any -> new CompletableFuture<>());
  }

  @Override
  public boolean transferTo(RaftMember target) throws IOException {
    require(phase == Phase.RUNNING);
    ModelLeader own = leading;
    if (own != null && own.followers().size() >= configuration().current().size()) {
      long end = host.nanos() + Timeouts.RAFT_TRANSFER.toNanos();
      while (!target.equals(leader) && host.nanos() < end) { // RatisInternals.handOver
        own.askToStand(target);
        host.pause(Duration.ofMillis(10).toNanos());
      }
      return target.equals(leader);
    }
    CompletableFuture<Boolean> started = node.await(lock.call(() -> startTransfer(target)));
    return host.await(started) && target.equals(leader);
  }

  /** Returns a future that completes with true when any new leader is known. */
  private CompletableFuture<Boolean> startTransfer(RaftMember target) {
    if (leading == null || !leading.isReady() || !transfer.isDone() || target.equals(self)) {
      return completedFuture(target.equals(self));
    } else if (!leading.isStable() || !isCurrent(target)) {
      return completedFuture(false);
    }
    transfer = host.completeAfter(Timeouts.RAFT_TRANSFER, new CompletableFuture<>(), false);
    leading.transferTo(target, transfer);
    return transfer;
  }
}
