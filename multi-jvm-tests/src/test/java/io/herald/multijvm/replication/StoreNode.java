package io.herald.multijvm.replication;

import akka.Done;
import akka.actor.typed.ActorSystem;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.runtime.Timeouts;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.node.store.ReplicatedNodeStore;
import io.herald.node.store.StoreEnvironment;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.SimulatedLogs;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;

/** One process: a {@link ReplicatedNodeStore} without an actor system, a broker or an archive. */
final class StoreNode implements StoreEnvironment {
  final Host host;
  private final StoreCluster cluster;
  private final Machine machine;
  private ReplicatedNodeStore replicated;
  RaftNode raft;
  ReplicationService service;
  EmbeddedStore store;
  Topics topics;
  Backups backups;
  boolean hasStarted;

  /** Delays the next proposal on its way to Raft, as if its thread were not scheduled. */
  Runnable beforeProposal = () -> {};

  /** Is told of each call to a proxy, and may replace its arguments. */
  private interface Spy {
    void onCall(String method, Object[] arguments);
  }

  StoreNode(StoreCluster cluster, Machine machine) {
    this.cluster = cluster;
    this.machine = machine;
    this.host = cluster.simulation.new Host(machine.toString(), 64 << 20);
    host.after(0, this::start);
  }

  private void start() {
    try {
      machine.disk.mount(host, machine::kill);
      DataDirectory data = DataDirectory.open(machine.disk.path());
      replicated = new ReplicatedNodeStore(cluster.settings(machine), data, this);
      store = SimulatedLogs.open(data, service, host.pool("herald-store", 4));
      topics = new Topics(cluster, this);
      replicated.start(store, topics);
      service.allowJoining();
      replicated.startBackups(Optional.empty());
      backups = new Backups(replicated.backups().orElseThrow(), new OpenSite());
      service.leadership().listen(topics);
      hasStarted = true;
      var unused =
          replicated
              .recover()
              .thenApply(this::observe)
              .exceptionally(
                  failure -> exit(failure.getCause() == null ? failure : failure.getCause()));
    } catch (IOException | RuntimeException failure) {
      var unused = exit(failure);
    }
  }

  private Done observe(Done recovered) {
    replicated.observe(() -> cluster.reachableFrom(machine), TransferDamper.detached());
    return recovered;
  }

  @Override
  public Optional<RaftTls> raftTls() {
    return Optional.empty();
  }

  @Override
  public ReplicationService replication(ReplicaSettings real) {
    ReplicaSettings tuned = cluster.tuned(real);
    raft = spy(RaftNode.class, cluster.network.node(host, tuned), this::onRaftCall);
    service = new ReplicationService(tuned, raft);
    return service;
  }

  @Override
  public Optional<SegmentArchive> archive(ActorSystem<?> system, Supplier<ArchiveOwner> owner) {
    return Optional.empty();
  }

  private static final class OpenSite implements Backups.Site {
    @Override
    public String id() {
      return "simulation";
    }

    @Override
    public OptionalLong completedFreeze() {
      return OptionalLong.empty();
    }
  }

  private Done exit(Throwable failure) {
    cluster.client.after(0, () -> cluster.onExit(machine, this, failure));
    return Done.getInstance();
  }

  /** Shuts down as after SIGTERM. */
  void stop() {
    host.after(
        0,
        () -> {
          var unused =
              host.await(service.leadership().leave().toCompletableFuture(), Timeouts.LEAVING);
          hasStarted = false;
          replicated.close();
          store.close();
          cluster.count("clean stop");
          cluster.client.after(0, () -> cluster.onExit(machine, this, null));
        });
  }

  /** Runs a task in this process, and waits. Fails with a TimeoutException after 90 s. */
  <T> T call(Callable<T> task) throws Exception {
    var result = new CompletableFuture<T>();
    host.after(
        0,
        () -> {
          try {
            result.complete(task.call());
          } catch (Exception failure) {
            result.completeExceptionally(failure);
          }
        });
    for (int n = 0; n < 90 && host.isAlive() && !result.isDone(); n++) {
      var unused = cluster.client.await(result, Duration.ofSeconds(1));
    }
    try {
      return result.get(0, TimeUnit.SECONDS);
    } catch (ExecutionException failure) {
      throw (Exception) failure.getCause();
    }
  }

  /** Like {@link #call}, for a request that does not block. */
  <T> T ask(Function<ReplicationService, CompletionStage<T>> request) throws Exception {
    return call(() -> host.await(request.apply(service).toCompletableFuture()));
  }

  /** Calls what the HTTP API and the broker's monitors call. None of it may throw. */
  void poll() {
    Object[] unused = {
      service.layout(),
      service.replicaStatuses(),
      service.unavailableReason(),
      service.healthProblem(),
      service.lagReason(),
      service.cutOffReason(),
      service.activeNodes(),
      service.busyTimes(),
      service.isDiskSlow(),
      service.expectedClusterId(),
      service.restoredMillis(),
      service.copiedMillis(),
      service.peerDisks().needed(),
      service.peerArchives().exchange("", 0),
      service.leadership().acceptsShards(),
      service.peerDisks().failOverIf(machine.disk.freeBytes() < 64 << 10, 64 << 10)
    };
    if (service.restartReason().isPresent()) {
      var unusedExit = exit(null);
    }
  }

  @SuppressWarnings("unchecked") // the types are those of RaftNode's parameters
  private void onRaftCall(String method, Object[] arguments) {
    if (method.equals("start")) {
      machine.member = (RaftMember) arguments[0];
      arguments[2] = ((Function<UUID, RaftListener>) arguments[2]).andThen(this::spyOnGroup);
    } else if (method.equals("changeMembers")) {
      cluster.onChangeRequested(
          machine,
          (UUID) arguments[0],
          (List<RaftMember>) arguments[2],
          (List<RaftMember>) arguments[3]);
    }
  }

  private RaftListener spyOnGroup(RaftListener listener) {
    Spy calls =
        (method, arguments) -> {
          if (method.equals("propose")) {
            beforeProposal.run();
          } else if (method.equals("purge")) {
            long durable = listener.durable().orElse(LogPosition.NONE).index();
            cluster.check(
                (long) arguments[0] <= durable,
                "%s purges entries after %d, which are not durable in its store",
                machine,
                durable);
          }
        };
    return spy(
        RaftListener.class,
        listener,
        (method, arguments) -> {
          if (method.equals("onOpen")) {
            arguments[0] = spy(RaftGroup.class, (RaftGroup) arguments[0], calls);
          }
        });
  }

  private static <T> T spy(Class<T> type, T target, Spy spy) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          spy.onCall(method.getName(), arguments);
          try {
            Object result = method.invoke(target, arguments);
            return result instanceof RaftLog log ? spy(RaftLog.class, log, spy) : result;
          } catch (InvocationTargetException failure) {
            throw failure.getCause();
          }
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
