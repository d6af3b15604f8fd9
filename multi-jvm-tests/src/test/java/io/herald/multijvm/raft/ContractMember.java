package io.herald.multijvm.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.raft.RequestFilter;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;

/** A node of {@link RaftContract}, whose state is a list of texts. It records what Raft does. */
final class ContractMember implements RaftListener, RequestFilter {
  static final UUID GROUP = new UUID(1, 1);
  static final String STARTS_SEGMENT = "roll";
  static final String UNAPPLIABLE = "poison";

  record State(LogPosition last, List<String> texts) {}

  final RaftMember self;
  final ReplicaSettings settings;
  final List<String> events = new CopyOnWriteArrayList<>();
  final List<Append> appended = new CopyOnWriteArrayList<>();
  final AtomicInteger sent = new AtomicInteger();
  private final Function<RaftMember, State> others;
  volatile RaftNode node; // null while it is stopped
  volatile RaftGroup group;
  volatile State state;
  volatile State durable = new State(LogPosition.NONE, List.of());
  volatile boolean maySend; // so that the case decides who is elected
  volatile Runnable whileOpening = () -> {};
  volatile boolean mayVote = true;
  volatile Predicate<Append> accepts = any -> true;
  volatile CompletableFuture<Void> catchUpGate = completedFuture(null);
  volatile CompletableFuture<Void> applyGate = completedFuture(null);

  ContractMember(RaftMember self, ReplicaSettings settings, Function<RaftMember, State> others) {
    this.self = self;
    this.settings = settings;
    this.others = others;
  }

  static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  static String text(ByteBuffer bytes) {
    return UTF_8.decode(bytes.duplicate()).toString();
  }

  /** Restarts the replica if it has files, and otherwise adds it. */
  void start(RaftNode created, List<RaftMember> initial) throws IOException {
    node = created;
    node.start(self, 1 << 16, any -> this, this::answer);
    if (!node.has(GROUP)) {
      node.add(GROUP, initial);
    }
  }

  void stop() throws IOException {
    if (node != null) {
      node.close();
      node = null;
    }
  }

  private ByteBuffer answer(PeerCalls.Kind kind, ByteBuffer request) throws IOException {
    if (text(request).equals("fail")) {
      throw new IOException("as requested");
    } else if (text(request).equals("wait")) {
      NodeRuntime.current().await(applyGate);
    }
    return bytes(kind + " " + text(request));
  }

  RaftState raft() {
    return group.state();
  }

  CompletableFuture<Done> propose(String text) {
    return group.propose(bytes(text));
  }

  long count(String event) {
    return events.stream().filter(event::equals).count();
  }

  @Override
  public DiskTimer diskTimer() {
    return new DiskTimer();
  }

  @Override
  public BusyTime fsyncing() {
    return new BusyTime();
  }

  @Override
  public void onOpen(RaftGroup opened) {
    group = opened;
    state = durable;
    events.add("open while " + opened.state().phase());
    whileOpening.run();
  }

  @Override
  public RequestFilter filter() {
    return this;
  }

  @Override
  public boolean startsSegment(ByteBuffer entry) {
    return text(entry).equals(STARTS_SEGMENT);
  }

  @Override
  public CompletableFuture<?> apply(LogPosition position, ByteBuffer entry) {
    if (text(entry).equals(UNAPPLIABLE)) {
      throw new IllegalStateException("as requested");
    }
    List<String> texts = new ArrayList<>(state.texts());
    texts.add(position.index() == state.last().index() + 1 ? text(entry) : "out of order");
    state = new State(position, texts);
    return applyGate;
  }

  @Override
  public void skip(LogPosition position) {
    state = new State(position, state.texts());
  }

  @Override
  public Optional<LogPosition> durable() {
    return Optional.of(durable.last()).filter(last -> last.index() >= 0);
  }

  @Override
  public CompletableFuture<LogPosition> catchUpFrom(RaftMember leader) {
    CompletableFuture<Void> gate = catchUpGate;
    events.add("catch-up");
    return gate.thenApply(
        open -> {
          durable = others.apply(leader);
          return durable.last();
        });
  }

  @Override
  public void reload() {
    state = durable;
    events.add("reload");
  }

  @Override
  public void onLeaderChanged(String leader) {
    events.add("leader " + leader);
  }

  @Override
  public void onLeaderReady(long term) {
    events.add("ready");
  }

  @Override
  public void onNotLeader() {
    events.add("not leader");
  }

  @Override
  public void onDiskError(Throwable error) {
    events.add("disk error");
  }

  @Override
  public void onClose() {
    events.add("close");
  }

  private void check(boolean passes, String event) throws IOException {
    if (!passes) {
      events.addAll(events.contains(event) ? List.of() : List.of(event));
      throw new IOException(event);
    }
  }

  @Override
  public void checkSend() throws IOException {
    if (!maySend) {
      throw new IOException("silent");
    }
    sent.incrementAndGet();
  }

  @Override
  public void checkCandidate(LogPosition lastEntry) throws IOException {
    check(mayVote, "blocked a vote");
  }

  @Override
  public void checkAppend(Append request) throws IOException {
    check(accepts.test(request), "blocked an append");
  }

  @Override
  public void onAppended(Append request) {
    appended.add(request);
  }

  @Override
  public void onSenderFailed(long index) {
    events.addAll(events.contains("sender failed") ? List.of() : List.of("sender failed"));
  }

  @Override
  public String toString() {
    return self + " " + events + " " + state + (group == null ? "" : " " + raft());
  }
}
