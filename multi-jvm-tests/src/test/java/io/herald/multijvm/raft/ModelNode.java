package io.herald.multijvm.raft;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.herald.cluster.runtime.Timeouts;
import io.herald.common.file.FileStatus;
import io.herald.config.Endpoint;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** One process of the Raft model: its replicas, and its calls to other nodes. */
final class ModelNode implements RaftNode, PeerCalls {
  private static final long RETRANSMIT_NANOS = Duration.ofMillis(200).toNanos();
  private static final int TICKS_PER_FAILURE = 12;

  /** Handles a request on the host that has received it. */
  interface Handler<R, T> {
    CompletableFuture<T> handle(R receiver) throws IOException;
  }

  final RaftNetwork network;
  final Host host;
  final ReplicaSettings settings;
  final Set<Endpoint> refusing = new HashSet<>();
  private final Endpoint address;
  private final long tickNanos;
  private final Map<UUID, ModelReplica> replicas = new LinkedHashMap<>();
  private final Set<Call<?>> calls = new LinkedHashSet<>();
  private final Map<Endpoint, ModelNode> callees = new HashMap<>();
  private final Map<Endpoint, ModelNode> callers = new LinkedHashMap<>();
  private final Set<Endpoint> broken = new HashSet<>();
  private final Set<Endpoint> cutLinks = new HashSet<>();
  RaftMember self;
  int requestBytesMax;
  private Function<UUID, RaftListener> listeners;
  private Service service; // null unless this node listens
  private boolean isClosed;

  ModelNode(RaftNetwork network, Host host, ReplicaSettings settings) {
    this.network = network;
    this.host = host;
    this.settings = settings;
    this.address = settings.self();
    this.tickNanos = Duration.ofMillis(settings.usualSilenceMillis()).toNanos() / TICKS_PER_FAILURE;
    host.after(network.simulation.random().nextLong(tickNanos), this::tick);
  }

  @Override
  public PeerCalls peers() {
    return this;
  }

  @Override
  public RaftLogFiles files() {
    return new RatisLogFiles();
  }

  @Override
  public void start(
      RaftMember member, int entryBytesMax, Function<UUID, RaftListener> factory, Service calls)
      throws IOException {
    self = member;
    requestBytesMax = ReplicaSettings.bufferBytes(entryBytesMax);
    listeners = factory;
    List<UUID> stored =
        FileStatus.listIfExists(settings.directory()).stream()
            .map(Path::getFileName)
            .map(Path::toString)
            .filter(name -> name.matches("[-0-9a-f]{36}"))
            .sorted()
            .map(UUID::fromString)
            .toList();
    for (UUID group : stored) {
      open(group, List.of(), RaftBudget.shareAtStart(stored.size()));
    }
    service = calls;
  }

  boolean isListening() {
    return service != null && host.isAlive();
  }

  @Override
  public boolean has(UUID group) {
    return replicas.containsKey(group);
  }

  @Override
  public void add(UUID group, List<RaftMember> founders) throws IOException {
    if (service == null || has(group)) {
      throw new NotRunningException("Raft has stopped, or already runs " + group);
    }
    open(group, founders, RaftBudget.shareBeside(replicas.size()));
  }

  private void open(UUID group, List<RaftMember> founders, double share) throws IOException {
    var replica = new ModelReplica(this, group, listeners.apply(group), founders);
    replicas.put(group, replica);
    try {
      replica.open(RaftBudget.logShare(share, host.heapBytes(), settings.keptLogBytes()));
    } catch (IOException e) {
      replicas.remove(group, replica);
      replica.release();
      throw e;
    }
  }

  @Override
  public void remove(UUID group) throws IOException {
    ModelReplica replica = replica(group);
    replicas.remove(group);
    replica.release();
  }

  private ModelReplica replica(UUID group) throws IOException {
    ModelReplica replica = replicas.get(group);
    if (replica == null) {
      throw new IOException("this node has no replica of " + group);
    }
    return replica;
  }

  @Override
  public void changeMembers(
      UUID group, RaftMember leader, List<RaftMember> from, List<RaftMember> to)
      throws IOException {
    var unused = await(ask(leader, group, replica -> replica.changeMembers(from, to)).send());
  }

  @Override
  public void stop() throws IOException {
    replicas.values().forEach(ModelReplica::close);
    for (ModelReplica replica : List.copyOf(replicas.values())) {
      replica.release();
    }
    service = null;
  }

  @Override
  public void close() throws IOException {
    stop();
    isClosed = true;
    List.copyOf(calls).forEach(call -> call.fail("this node has stopped"));
  }

  @Override
  public ByteBuffer call(
      Endpoint node, Kind kind, ByteBuffer request, Duration limit, BooleanSupplier isWorthWaiting)
      throws IOException {
    ByteBuffer sent = copy(request);
    Call<ByteBuffer> call = new Call<>(node, callee -> callee.answer(kind, copy(sent)));
    call.isProbe = kind == Kind.PROBE;
    return await(
        call.send(sent.remaining(), limit, () -> completedFuture(isWorthWaiting.getAsBoolean())));
  }

  private CompletableFuture<ByteBuffer> answer(Kind kind, ByteBuffer request) throws IOException {
    try {
      return completedFuture(copy(service.answer(kind, request)));
    } catch (RuntimeException e) {
      throw new IOException(e);
    }
  }

  static ByteBuffer copy(ByteBuffer bytes) {
    return ByteBuffer.allocate(bytes.remaining()).put(bytes.duplicate()).flip().asReadOnlyBuffer();
  }

  /** Prepares a call to a member's replica. */
  <T> Call<T> ask(RaftMember member, UUID group, Handler<ModelReplica, T> handler) {
    return new Call<>(
        member.node(),
        callee -> {
          if (!callee.self.equals(member)) {
            throw new IOException("this node's disk has been replaced");
          }
          return handler.handle(callee.replica(group));
        });
  }

  @Override
  public Set<Endpoint> takeBroken() {
    Set<Endpoint> taken = Set.copyOf(broken);
    broken.clear();
    return taken;
  }

  @Override
  public Set<Endpoint> cutLinks() {
    return cutLinks;
  }

  @Override
  public int packetBytes() {
    return RaftNetwork.PACKET_BYTES;
  }

  @Override
  public Optional<String> misdirected() {
    return Optional.empty();
  }

  /** Ends overdue calls, and notices the connections that a crash has closed. */
  private void tick() {
    calls.stream().filter(Call::isSlow).toList().forEach(call -> soon(call::check));
    for (ModelNode caller : List.copyOf(callers.values())) {
      if (!caller.host.isAlive() || caller.isClosed) {
        callers.remove(caller.address);
        if (network.refuses(address, caller.address)) {
          replicas.values().forEach(replica -> soon(() -> replica.onCrash(caller.address)));
        }
      }
    }
    if (!isClosed) {
      host.after(tickNanos, this::tick);
    }
  }

  /** Runs a task as if on another thread of this process. */
  void soon(Runnable task) {
    host.after(network.simulation.delay(30), task);
  }

  /** Turns an IOException into a failed future. Any other exception fails the simulation. */
  <T> CompletableFuture<T> attempt(Callable<CompletableFuture<T>> task) {
    try {
      return task.call();
    } catch (IOException e) {
      return failedFuture(e);
    } catch (Exception bug) {
      network.simulation.failures().add(bug);
      return failedFuture(new IOException(bug));
    }
  }

  /** Like {@code whenComplete}, but does not wrap failures or swallow exceptions. */
  <T> void then(CompletableFuture<T> future, BiConsumer<T, Throwable> next) {
    var unused =
        future.whenComplete(
            (value, failure) -> {
              try {
                next.accept(
                    value, failure instanceof CompletionException ? failure.getCause() : failure);
              } catch (RuntimeException bug) {
                network.simulation.failures().add(bug);
              }
            });
  }

  static <T> void complete(CompletableFuture<T> future, T value, Throwable failure) {
    var unused = failure == null ? future.complete(value) : future.completeExceptionally(failure);
  }

  <T> T await(CompletableFuture<T> future) throws IOException {
    try {
      return host.await(future);
    } catch (CompletionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    }
  }

  /** A request and its response. The result completes on the caller's host. */
  final class Call<T> {
    private final Endpoint to;
    private final Handler<ModelNode, T> handler;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private final long begun = host.nanos();
    private boolean isProbe;
    private int bytes;
    private Duration limit;
    private Callable<CompletableFuture<Boolean>> isWorthWaiting;
    private boolean isChecking;
    private ModelNode callee; // null until the request is on its way

    private Call(Endpoint to, Handler<ModelNode, T> handler) {
      this.to = to;
      this.handler = handler;
    }

    CompletableFuture<T> send() {
      return send(0, Timeouts.RAFT_CALL, () -> completedFuture(true));
    }

    CompletableFuture<T> send(
        int size, Duration timeout, Callable<CompletableFuture<Boolean>> check) {
      bytes = size;
      limit = timeout;
      isWorthWaiting = check;
      if (isClosed || (!isProbe && cutLinks.contains(to))) {
        fail("the link to " + to + " is closed");
      } else {
        calls.add(this);
        transmit(host, address, to, bytes, RETRANSMIT_NANOS, this::connect);
      }
      return result;
    }

    private void transmit(
        Host sender, Endpoint from, Endpoint target, int size, long pause, Runnable deliver) {
      if (network.carries(from, target, size)) {
        deliver.run();
      } else if (!result.isDone()) {
        sender.after(pause, () -> transmit(sender, from, target, size, 2 * pause, deliver));
      }
    }

    private void connect() {
      ModelNode target = network.listener(to).orElse(null);
      ModelNode former = target == null ? callees.remove(to) : callees.put(to, target);
      if (former != null && former != target) {
        broken.add(to);
      }
      if (target == null) {
        if (network.refuses(address, to)) {
          refusing.add(to);
          host.after(network.latency(), () -> end(null, new ConnectException(to + " refuses")));
        } else {
          host.after(RETRANSMIT_NANOS, () -> fail("cannot connect to " + to));
        }
        return;
      }
      refusing.remove(to);
      callee = target;
      boolean isReset = network.drawReset();
      if (!isReset || network.simulation.random().nextBoolean()) {
        target.host.after(network.latency(), () -> receive(target, !isReset));
      }
      if (isReset) {
        host.after(2 * network.latency(), () -> onReset(former == target));
      }
    }

    /** Only a call on a pooled connection is repeated. */
    private void onReset(boolean wasPooled) {
      broken.add(to);
      callees.remove(to);
      if (wasPooled && !result.isDone()) {
        transmit(host, address, to, bytes, RETRANSMIT_NANOS, this::connect);
      } else {
        fail(to + " has reset the connection");
      }
    }

    private void receive(ModelNode target, boolean responds) {
      if (!target.isListening()) {
        return;
      }
      target.callers.put(address, ModelNode.this);
      CompletableFuture<T> answer =
          !isProbe && target.cutLinks.contains(address)
              ? failedFuture(new IOException("the link to " + address + " is closed"))
              : attempt(() -> handler.handle(target));
      then(
          answer,
          (value, failure) -> {
            IOException error = failure == null ? null : new IOException(to + ": " + failure);
            Runnable deliver = () -> host.after(network.latency(), () -> end(value, error));
            int size = value instanceof ByteBuffer response ? response.remaining() : 0;
            if (responds && target.isListening()) {
              transmit(target.host, to, address, size, RETRANSMIT_NANOS, deliver);
            }
          });
    }

    private boolean isSlow() {
      return host.nanos() - begun > tickNanos / 2;
    }

    private void check() {
      if (host.nanos() - begun > limit.toNanos()) {
        fail(to + " is not responding");
      } else if (callee != null && !callee.isListening() && network.carries(to, address, 0)) {
        callee = null;
        onReset(true);
      } else if (!isChecking && !result.isDone()) {
        isChecking = true;
        then(
            attempt(isWorthWaiting),
            (isWorthIt, failure) -> {
              isChecking = false;
              if (failure == null && !isWorthIt) {
                fail(to + " is not worth waiting for");
              }
            });
      }
    }

    private void fail(String reason) {
      end(null, new IOException(reason));
    }

    private void end(T value, IOException failure) {
      calls.remove(this);
      complete(result, value, failure);
    }
  }
}
